//! The examples of the sign-in options, of what they enable, and of an import. They run after the OpenID Connect
//! examples, in which the user Grace signs in.

use super::access::signed_in;
use super::oidc::{GRACE_ID, ISSUER, NAME, SESSION, STATE, VERIFIER};
use crate::api::*;
use crate::service::keys;
use sdk::Service;

const EMAIL: &str = "lin@example.com";
const GUEST_ID: &str = "60e5ef71-29ed-4a67-809d-c955ef657d30";
const GUEST_SESSION: &str = "1igl6FhyKQq8eaCxGCRma6IjCEpH2HNGa4UDcwUe1fu1O8xixABlOvpsdAiwnKAxsKQ3JnacyO9xGtuXwi5yab\
    UCdm3T6L280cqMproORhFv4NnLR8o77EyWlGN12I4B";
const GUEST_SIGNATURE: &str = "QmWo2J7A9bDu7lW5-N_rjAQjaBiVTarx6ERs3fZJB-g";
const LINK_TOKEN: &str = "bGluQGV4YW1wbGUuY29t.iwJWCZzSJt9G3ulFztnrnX7zNF7wrKMLLDbCAHuHrEz";
const LINK_SESSION: &str = "1igl6FhyKQq8eaCxGCRma6bzftj0C9RJodbp9MrGPg7a9ZfmlmHJaJnjsfQ0Ej9PhPMxyopUYUh8Q9T4m4mOtj\
    WUCIfHanrNPohb4hBv5mOXiO8eXlzuN2EOd47IZgVU";
const LINK_SIGNATURE: &str = "xsZOGUKO2vS6I6xUYlaKd5lyRptiSG30Ttg37SLheOM";

pub fn add(service: Service) -> Service {
    let options =
        SignInOptions::default().guests(true).magic_link_urls(vec!["https://photos.example.com/".into()]).linking(true);
    let service = service
        .example("Allow guests, magic links and linking", SetSignInOptionsRequest { options: options.clone() }, Done {})
        .example("Read the options", GetSignInOptionsRequest {}, GetSignInOptionsResponse { options });
    import(linking(guests(service)))
}

fn guests(service: Service) -> Service {
    let guest = Account { id: GUEST_ID.into(), username: keys::generated_username(GUEST_ID), ..Default::default() };
    let user = Account { email: EMAIL.into(), verified: true, ..guest.clone() };
    service
        .example(
            "Sign in as a guest",
            SignInAsGuestRequest::default(),
            signed_in(guest, GUEST_SESSION, GUEST_SIGNATURE),
        )
        .example(
            "Mail the guest a link",
            SendSignInLinkRequest::default().email(EMAIL.into()).session_id(GUEST_SESSION.into()),
            Done {},
        )
        .example(
            "Sign the guest up with the link's token",
            SignInWithLinkRequest::default().token(LINK_TOKEN.into()).session_id(GUEST_SESSION.into()),
            signed_in(user, LINK_SESSION, LINK_SIGNATURE),
        )
}

fn linking(service: Service) -> Service {
    let linked = |subject: &str, email: &str| {
        LinkedProvider::default()
            .id(keys::digest(&format!("{ISSUER} {subject}")))
            .provider(NAME.into())
            .email(email.into())
    };
    let (work, mut providers) = (linked("w", "grace@work.example"), vec![linked("g", "grace@example.com")]);
    providers.push(work.clone());
    providers.sort_by(|a, b| a.id.cmp(&b.id));
    let [state, code, code_verifier, session_id] = [STATE, "another-code", VERIFIER, SESSION].map(String::from);
    service
        .example(
            "Link a second account at the provider",
            LinkProviderRequest { state, code, code_verifier, session_id },
            Done {},
        )
        .example(
            "List a user's providers",
            ListLinkedProvidersRequest { user_id: GRACE_ID.into() },
            ListLinkedProvidersResponse { providers },
        )
        .example("Unlink a provider", UnlinkProviderRequest { user_id: GRACE_ID.into(), id: work.id }, Done {})
}

fn import(service: Service) -> Service {
    let hash = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";
    let kim = ImportedUser::default().id("kim".into()).email("kim@example.com".into()).password_hash(hash.into());
    let taken = ImportedUser::default().id("lin".into()).email(EMAIL.into());
    let failed = ImportResult::default().id("lin".into()).status("failed".into()).reason("email_taken".into());
    let results = vec![
        ImportResult::default().id("kim".into()).status("created".into()),
        failed.detail("email already exists".into()),
    ];
    let passwords = vec![ExportedPassword::default().id("kim".into()).password_hash(hash.into())];
    service
        .example(
            "Import users",
            ImportRequest::default().users(vec![kim.verified(true), taken]),
            ImportResponse { results },
        )
        .example(
            "Export a password hash",
            ExportPasswordsRequest { ids: vec!["kim".into()] },
            ExportPasswordsResponse { passwords },
        )
        .example(
            "Set a password",
            SetPasswordRequest { user_id: "kim".into(), password: "a long password".into() },
            Done {},
        )
        .example("Suspend a user", SuspendRequest { user_id: "kim".into(), lift: false }, Done {})
}
