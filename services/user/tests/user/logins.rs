use super::*;
use service_user::internals::{AdmitRequest, ChallengeRequest};

/// The hash of `password`, from the tests of Argon2's reference implementation.
const ARGON2I: &str = "$argon2i$v=19$m=256,t=2,p=1$c29tZXNhbHQ$iekCn0Y3spW+sCcFanM2xBT63UP2sghkUoHLIUpWRS8";

/// Returns the request that the login handler sends once it has verified the password.
fn checked(on: &Sandbox) -> AdmitRequest {
    let key = keys::of_id("1");
    let stamp = on.call(ChallengeRequest { key: key.clone(), ..Default::default() }).unwrap().stamp;
    AdmitRequest { key, stamp, ..Default::default() }
}

#[test]
fn a_session_lasts_seven_days_and_is_valid_only_in_its_own_account() {
    let on = with_joe(service());
    let session = login(&on, " Joe", PASSWORD).unwrap();
    assert!(session.id.len() == 128 && session.id.bytes().all(|sign| sign.is_ascii_alphanumeric()));
    on.advance(secs(7 * 86_400 - 1));
    assert!(is_alive(&on, &session) && !is_alive(&on.account("other"), &session));
    for id in [session.id[..127].to_string(), keys::digest(&session.id), "€".repeat(30)] {
        assert!(!is_alive(&on, &Session { id, ..Session::default() }));
    }
    on.advance(secs(1));
    assert!(!is_alive(&on, &session));
}

#[test]
fn an_unknown_user_and_a_wrong_password_are_answered_and_limited_alike_without_growing_waits() {
    let on = with_joe(service());
    enable(&on, SignInOptions::default().growing_waits(Some(false)).refuse_common_passwords(Some(false)));
    refused(login(&on, "", PASSWORD), MISSING_FIELD);
    let in_progress = checked(&on);
    for _ in 0..5 {
        let wrong = login(&on, "joe", "wrong");
        assert_eq!(wrong, login(&on, "nobody", "wrong"));
        refused(wrong, WRONG_CREDENTIALS);
        on.advance(secs(10));
    }
    assert_eq!(login(&on, "joe", PASSWORD), login(&on, "nobody", PASSWORD));
    assert_eq!(login(&on, "joe", PASSWORD).unwrap_err().retry_after_ms, 10_000);
    refused(on.call(in_progress), TOO_MANY_LOGINS);
    refused(change_password(&on, PASSWORD, "Password2", "Password2"), TOO_MANY_LOGINS);
    on.advance(secs(10));
    login(&on, "joe", PASSWORD).unwrap();
}

#[test]
fn logging_in_as_an_unknown_user_does_not_trigger_a_rehash() {
    let on = with_joe(service());
    for key in [keys::of_id("1"), keys::of_username("nobody")] {
        let hash = on.call(ChallengeRequest { key, ..Default::default() }).unwrap().hash;
        assert!(!hashes::is_outdated(&hash));
    }
}

#[test]
fn a_new_password_invalidates_sessions_mailed_links_and_logins_in_progress() {
    let on = with_joe(service());
    let (session, token, in_progress) = (login(&on, "joe", PASSWORD).unwrap(), magic_token(&on), checked(&on));
    refused(change_password(&on, "", "Password2", "Password2"), MISSING_FIELD);
    refused(change_password(&on, PASSWORD, "Password2", "Password3"), PASSWORDS_DIFFER);
    refused(change_password(&on, PASSWORD, "short", "short"), SHORT_PASSWORD);
    refused(change_password(&on, "wrong", "Password2", "Password2"), WRONG_CREDENTIALS);
    assert!(is_alive(&on, &session));
    change_password(&on, PASSWORD, "Password2", "Password2").unwrap();
    assert!(!is_alive(&on, &session) && redeem(&on, &token, "").is_none());
    assert_eq!(on.call(in_progress).unwrap().session, None);
    refused(login(&on, "joe", PASSWORD), WRONG_CREDENTIALS);
    login(&on, "joe", "Password2").unwrap();
}

#[test]
fn sessions_end_on_logout_on_revocation_or_when_there_are_too_many() {
    let on = with_joe(service());
    let open = |n: u8| on.call(AdmitRequest { device: n.to_string(), ..checked(&on) }).unwrap().session.unwrap();
    let all: Vec<Session> = (0..101).map(open).collect();
    let listed = on.call(ListSessionsRequest { user_id: "1".into() }).unwrap().sessions;
    assert_eq!((listed.len(), listed[0].device.as_str()), (100, "1"));
    on.call(RevokeSessionRequest { user_id: "1".into(), handle: listed[0].handle.clone() }).unwrap();
    for _ in 0..2 {
        on.call(LogoutRequest { session_id: all[2].id.clone() }).unwrap();
    }
    assert!(all.iter().enumerate().all(|(n, session)| is_alive(&on, session) == (n > 2)));
    refused(on.call(LogoutAllRequest::default()), MISSING_FIELD);
    on.call(LogoutAllRequest { user_id: "1".into() }).unwrap();
    assert!(!all.iter().any(|session| is_alive(&on, session)));
}

#[test]
fn an_imported_hash_is_replaced_at_the_first_login() {
    for (hash, password) in [(BCRYPT, "U*U"), (ARGON2I, "password")] {
        let on = Sandbox::new(service());
        let stored = || on.view(&keys::of_id("1"), |view| view.get(&credentials::PASSWORD).unwrap().unwrap().hash);
        on.call(CreateRequest { password_hash: hash.into(), ..imported("1", "joe", JOE) }).unwrap();
        refused(login(&on, "joe", "wrong"), WRONG_CREDENTIALS);
        assert_eq!(stored(), hash);
        login(&on, "joe", password).unwrap();
        assert!(stored().starts_with("$argon2id$v=19$m=19456,t=2,p=1$"));
        login(&on, "joe", password).unwrap();
    }
}

#[test]
fn a_hash_that_is_too_costly_to_check_is_not_imported() {
    let argon2 = [
        ("m=256", "m=4000000"),
        ("t=2", "t=4000000000"),
        ("p=1", "p=4000000000"),
        ("argon2i", "scrypt"),
        ("$v=19", ""),
    ];
    let others = [BCRYPT.replace("$05$", "$14$"), BCRYPT.replace("CC.", "€"), "$2".into(), "plain".into()];
    for hash in argon2.map(|(from, to)| ARGON2I.replace(from, to)).iter().chain(&others) {
        refused(hashes::check_import(hash), BAD_HASH);
    }
}

#[test]
fn a_suspended_user_cannot_log_in_by_any_method() {
    let on = with_joe(service());
    let (session, token) = (login(&on, "joe", PASSWORD).unwrap(), magic_token(&on));
    on.call(SuspendRequest { user_id: "1".into(), lift: false }).unwrap();
    assert!(!is_alive(&on, &session) && redeem(&on, &token, "").is_none());
    refused(login(&on, "joe", "wrong"), WRONG_CREDENTIALS);
    refused(login(&on, "joe", PASSWORD), SUSPENDED);
    on.call(SuspendRequest { user_id: "1".into(), lift: true }).unwrap();
    login(&on, "joe", PASSWORD).unwrap();
}

/// Returns the code that an authenticator app shows in the 30-second time step `step`.
pub(super) fn app_code(secret: &str, step: u64) -> String {
    let value = |sign: u8| u64::from(if sign.is_ascii_digit() { sign - b'2' + 26 } else { sign - b'A' });
    let five =
        |signs: &[u8]| signs.iter().fold(0_u64, |bits, sign| bits << 5 | value(*sign)).to_be_bytes()[3..].to_vec();
    service_otp::totp::code(&secret.as_bytes().chunks(8).flat_map(five).collect::<Vec<_>>(), step, 6)
}

#[test]
fn with_a_second_factor_neither_password_nor_link_is_enough() {
    let on = with_joe(service());
    let with = |code: &str| on.call(AdmitRequest { code: code.into(), ..checked(&on) }).unwrap().session.is_some();
    let app = on.call(EnrollTotpRequest { user_id: "1".into(), ..Default::default() }).unwrap();
    assert!(with(""), "login must need no code until the app is verified");
    assert!(on.call(VerifyTotpRequest { user_id: "1".into(), code: app_code(&app.secret, 1) }).unwrap().success);
    refused(login(&on, "joe", PASSWORD), SECOND_FACTOR);
    on.advance(secs(60));
    assert_eq!([2, 2].map(|step| with(&app_code(&app.secret, step))), [true, false]);
    assert!((0..4).all(|_| !with("000000")) && !with(&app_code(&app.secret, 3)), "wrong codes must cause a lockout");
    let token = magic_token(&on);
    assert!(redeem(&on, &token, "").is_none() && redeem(&on, &token, &app.recovery_codes[0]).is_some());
    on.call(DisableTotpRequest { user_id: "1".into() }).unwrap();
    assert!(with(""));
}
