//! The examples for the API documentation, which follow one user. The tokens and codes are those that the sandbox
//! generates.

mod access;
pub mod oidc;
mod sign_in;
mod templates;

use super::keys;
use crate::api::*;
use sdk::{Service, Time};

const ID: &str = "user-1";
const EMAIL: &str = "joe@example.com";
const SENDER: &str = "Awesome Dot Com";
const SESSION: &str = "633NsWcNS3IVoWGCdsDUPJ9Kn7YRQWQCh3cMIlbJTRVw4eJY7A4eCOIJtfnVwbKfTRLCRbS5Vvnj9mbJv7cAw8\
    UHqtIFbrPIyDG52MZG8sefVXrFPR5xDRYZIZKXHGWr";
const RESET_CODE: &str = "nX38XoPgQK97";
const VERIFICATION: &str = "633NsWcNS3IVoWGCdsDUPJ9Uni4JcyeoLiJloP7YihBMXxjwxdcUOPIaogSTJYt8y18ZR1ysAI8csiJphgJGHJ\
    7CMhn1FSMZuL9BLRVMKxu6f9072lQkMRiJ9WlPAuIMFgEk2ww4P2tuE2kRqWpMVrIGeEavLOjSg7bvVJPL3S7n\
    2ORx6CqpEisNK8yMsfiJCuFbyukDed74li6lHvDSUKBOalIuvPJy153ZVFliByRcqqvNchOT0tqJrqgoj9zz";
const MAGIC_TOKEN: &str = "633NsWcNS3IVoWGCdsDUPJiWm0DOEcgY9q9KUTUCrWR6RxO7yIuuGfL2VGoUIbafI7kolsinnxCfSDJpdiT7lV\
    uUn8hJkYRC2GSMMiLpeK9z2AewtVmnVgJoKRSc0E1w";
const MAGIC_SESSION: &str = "633NsWcNS3IVoWGCdsDUPJouXkRy1EQYX1y72DwwdYrDBHFPPjTCBB9JcF1Lwyarx6ncBAgzmvERBjBd6jJTz4\
    dq35lJGbUbWRBIJ2KFKHgSaAk6WlOF7kniTjkdysR0";
const TOTP_SECRET: &str = "AIVM6AJ5VASK45DTGSKNTARORZEH6KAN";
const TOTP_CODE: &str = "743957";
const RECOVERY_CODES: &str = "7HQEK-NDJ9D NZQXR-GSQV8 QJ8Z9-AXW4X F27A2-752M0 E2EG6-15HQ0 DN3E1-E694H P4Q4M-X35GX 28FTT-H7HBT XRXH1-Y9EKN 6ZBNB-MNK5W";

pub fn add(service: Service) -> Service {
    let service = changes(second_factor(links(passwords(sessions(sign_up(service))))));
    oidc::add_removal(sign_in::add(oidc::add(templates::add(access::add(service)))))
}

fn joe() -> Account {
    Account { id: ID.into(), username: "joe".into(), email: EMAIL.into(), ..Account::default() }
}

fn session(id: &str) -> Session {
    Session { id: id.into(), user_id: ID.into(), created: 0, expires: 604_800 }
}

fn sign_up(service: Service) -> Service {
    let Account { id, username, email, .. } = joe();
    service
        .example(
            "Sign a user up",
            CreateRequest { id, username, email, password: "Password1".into(), ..Default::default() },
            AccountResponse { account: joe() },
        )
        .example(
            "Find a user by email",
            ReadRequest { email: EMAIL.into(), ..Default::default() },
            AccountResponse { account: joe() },
        )
        .example("List users", ListRequest::default(), ListResponse { users: vec![joe()], cursor: String::new() })
        .stream_example(
            "Follow all users from the first change on",
            EventsRequest { after: "0".into(), ..Default::default() },
            vec![EventsResponse { event: "create".into(), account: joe(), position: "1".into() }],
        )
}

fn sessions(service: Service) -> Service {
    let handle = keys::digest(SESSION);
    let listed = ListedSession { handle: handle.clone(), expires: 604_800, ..Default::default() };
    service
        .example(
            "Log in",
            LoginRequest { email: EMAIL.into(), password: "Password1".into(), ..Default::default() },
            LoginResponse { session: session(SESSION) },
        )
        .example(
            "Check a session",
            ReadSessionRequest { session_id: SESSION.into() },
            ReadSessionResponse { session: session(SESSION), account: joe() },
        )
        .example(
            "See where a user is logged in",
            ListSessionsRequest { user_id: ID.into() },
            ListSessionsResponse { sessions: vec![listed] },
        )
        .example("End a listed session", RevokeSessionRequest { user_id: ID.into(), handle }, Done {})
        .example("Log out", LogoutRequest { session_id: SESSION.into() }, Done {})
        .example("Log out everywhere", LogoutAllRequest { user_id: ID.into() }, Done {})
}

fn passwords(service: Service) -> Service {
    let (subject, text) = ("Password reset", format!("Your code: {RESET_CODE}"));
    let mail = Mail { to: EMAIL.into(), from_name: SENDER.into(), subject: subject.into(), text, sent: Time(0) };
    service
        .example(
            "Change a password",
            UpdatePasswordRequest {
                user_id: ID.into(),
                old_password: "Password1".into(),
                new_password: "Password2".into(),
                confirm_password: "Password2".into(),
            },
            Done {},
        )
        .example(
            "Mail a reset code",
            SendPasswordResetEmailRequest {
                email: EMAIL.into(),
                subject: subject.into(),
                text_content: "Your code: $code".into(),
                from_name: SENDER.into(),
                expiration: 0,
            },
            Done {},
        )
        .example("Read mails while developing", OutboxRequest::default(), OutboxResponse { mails: vec![mail] })
}

fn links(service: Service) -> Service {
    service
        .example(
            "Mail a verification link",
            SendVerificationEmailRequest {
                email: EMAIL.into(),
                subject: "Email verification".into(),
                text_content: "Please verify your email: $micro_verification_link".into(),
                redirect_url: "https://example.com/welcome".into(),
                failure_redirect_url: "https://example.com/sorry".into(),
                from_name: SENDER.into(),
            },
            Done {},
        )
        .example(
            "Verify an address with the token from its link",
            VerifyEmailRequest { token: VERIFICATION.into() },
            Done {},
        )
        .example(
            "Set a password with the code",
            ResetPasswordRequest {
                email: EMAIL.into(),
                code: RESET_CODE.into(),
                new_password: "Password3".into(),
                confirm_password: "Password3".into(),
            },
            Done {},
        )
        .example(
            "Mail a magic link",
            SendMagicLinkRequest {
                email: EMAIL.into(),
                subject: "Your way in".into(),
                text_content: "Log in here: $micro_verification_link".into(),
                from_name: SENDER.into(),
                address: "www.example.com".into(),
                endpoint: "login".into(),
            },
            Done {},
        )
        .example(
            "Log in with the token from a magic link",
            VerifyTokenRequest { token: MAGIC_TOKEN.into(), ..Default::default() },
            VerifyTokenResponse { is_valid: true, session: Some(session(MAGIC_SESSION)), message: String::new() },
        )
}

fn second_factor(service: Service) -> Service {
    let app = EnrollResponse {
        secret: TOTP_SECRET.into(),
        uri: format!(
            "otpauth://totp/Awesome:joe?secret={TOTP_SECRET}&issuer=Awesome&algorithm=SHA1&digits=6&period=30"
        ),
        recovery_codes: RECOVERY_CODES.split(' ').map(String::from).collect(),
        expires_at: Time(3_600_000_000_000),
    };
    service
        .example("Set up an authenticator app", EnrollTotpRequest { user_id: ID.into(), issuer: "Awesome".into() }, app)
        .example(
            "Turn on the second factor with the first code",
            VerifyTotpRequest { user_id: ID.into(), code: TOTP_CODE.into() },
            VerifyResponse { success: true, recovery: false, recovery_left: 10 },
        )
        .example("Turn off the second factor", DisableTotpRequest { user_id: ID.into() }, Done {})
}

fn changes(service: Service) -> Service {
    service
        .example(
            "Change the email",
            UpdateRequest { id: ID.into(), email: "joe+2@example.com".into(), ..Default::default() },
            Done {},
        )
        .example("Delete a user", DeleteRequest { id: ID.into() }, Done {})
}
