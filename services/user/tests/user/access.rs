//! Access tokens, and what end users may do with them.

use super::*;
use sdk::end_user::{ACCESS_EXPIRED, CLOSED, NOT_ALLOWED, SIGN_IN_REQUIRED};

#[test]
fn an_access_token_names_its_user_session_and_token() {
    let on = with_joe(service());
    for token in ["root", "0a1b2c", "function my.fn/ü", ""] {
        let signed_in = on.call_as_user(&EndUser::default().token(token.into()), joe_signs_in(PASSWORD)).unwrap();
        assert!(keys::is_word(&signed_in.access_token, "._-"), "{}", signed_in.access_token);
        assert!(!signed_in.access_token.contains(&signed_in.session_id[22..]));
        let want = EndUser::default().id("1".into()).email(JOE.into()).session(keys::digest(&signed_in.session_id));
        assert_eq!(authenticate(&on, &signed_in.access_token).unwrap(), want.token(token.into()));
    }
}

#[test]
fn tampered_access_tokens_and_tokens_of_other_accounts_are_rejected() {
    let on = with_joe(service());
    let token = sign_in(&on, PASSWORD).unwrap().access_token;
    let prefix = "cmn_local_user_";
    for at in prefix.len()..token.len() {
        let other = if &token[at..=at] == "1" { "2" } else { "1" };
        refused(authenticate(&on, &format!("{}{other}{}", &token[..at], &token[at + 1..])), BAD_ACCESS_TOKEN);
        refused(authenticate(&on, &token[..at]), BAD_ACCESS_TOKEN);
    }
    refused(authenticate(&on, &format!("{prefix}{}", "a".repeat(5000))), BAD_ACCESS_TOKEN);
    refused(authenticate(&on.account("other"), &token), BAD_ACCESS_TOKEN);
}

#[test]
fn a_token_lasts_fifteen_minutes_and_is_renewed_until_the_session_ends() {
    let on = with_joe(service());
    let first = sign_in(&on, PASSWORD).unwrap();
    on.advance(secs(899));
    authenticate(&on, &first.access_token).unwrap();
    on.advance(secs(1));
    refused(authenticate(&on, &first.access_token), ACCESS_EXPIRED);
    let second = refresh(&on, &first.session_id).unwrap();
    assert_eq!((first.expires, second.expires, &second.session_id), (900, 1800, &first.session_id));
    assert_eq!(authenticate(&on, &second.access_token).unwrap().id, "1");
    refused(refresh(&on, &second.access_token["cmn_local_user_".len()..]), SESSION_ENDED);
    on.advance(secs(7 * 86_400 - 901));
    assert_eq!(refresh(&on, &first.session_id).unwrap().expires, 7 * 86_400);
    on.advance(secs(1));
    refused(refresh(&on, &first.session_id), SESSION_ENDED);
}

#[test]
fn ending_a_session_in_any_way_invalidates_its_access_token() {
    let endings: [fn(&Sandbox, &str) -> Result<Done>; 6] = [
        |on, session| on.call_as_user(&visitor(), LogoutRequest { session_id: session.into() }),
        |on, _| on.call(LogoutAllRequest { user_id: "1".into() }),
        |on, session| on.call(RevokeSessionRequest { user_id: "1".into(), handle: keys::digest(session) }),
        |on, _| change_password(on, PASSWORD, "Password2", "Password2"),
        |on, _| {
            on.call(SuspendRequest { user_id: "1".into(), lift: false })?;
            on.call(SuspendRequest { user_id: "1".into(), lift: true })
        },
        |on, _| {
            on.call(DeleteRequest { id: "1".into() })?;
            on.call(imported("1", "joe", JOE)).map(|_| Done {})
        },
    ];
    for end in endings {
        let on = with_joe(service());
        let signed_in = sign_in(&on, PASSWORD).unwrap();
        end(&on, &signed_in.session_id).unwrap();
        refused(authenticate(&on, &signed_in.access_token), SESSION_ENDED);
        refused(refresh(&on, &signed_in.session_id), SESSION_ENDED);
    }
}

#[test]
fn sign_up_generates_the_id_and_refuses_a_supplied_id_or_verified_flag() {
    let on = with_joe(service());
    let request = serde_json::json!({"email": "Ada@example.com", "password": PASSWORD});
    for (field, value) in [("verified", serde_json::json!(true)), ("id", "ada".into())] {
        let mut forged = request.clone();
        forged[field] = value;
        refused(on.call_json("SignUp", forged), wire::error::reasons::UNKNOWN_FIELD);
    }
    let user = on.call_json("SignUp", request).unwrap()["user"].clone();
    let id = user["id"].as_str().unwrap();
    assert_eq!((id.len(), &user["verified"]), (36, &false.into()));
    assert_eq!(user["username"], format!("user-{}", &id[24..]));

    let sign_up = |email: &str, username: &str, password: &str| {
        let request = SignUpRequest::default().email(email.into()).username(username.into());
        on.call_as_user(&visitor(), request.password(password.into()))
    };
    refused(sign_up(JOE, "", STRONG), EMAIL_TAKEN);
    refused(sign_up("bob@example.com", "Joe", STRONG), USERNAME_TAKEN);
    refused(sign_up("bob@example.com", "eve@example.com", STRONG), BAD_USERNAME);
    refused(sign_up("bob@example.com", "", "short"), SHORT_PASSWORD);
    let bob = sign_up("bob@example.com", "Bob", STRONG).unwrap();
    let seen = authenticate(&on, &bob.access_token).unwrap();
    assert_eq!((bob.user.username.as_str(), seen.id, seen.token), ("bob", bob.user.id, visitor().token));
}

#[test]
fn sign_in_is_throttled_like_login() {
    let on = with_joe(service());
    for _ in 0..5 {
        refused(sign_in(&on, "wrong"), WRONG_CREDENTIALS);
    }
    refused(sign_in(&on, PASSWORD), TOO_MANY_LOGINS);
}

#[test]
fn a_user_reads_and_changes_only_their_own_account() {
    let on = with_joe(service());
    let ada = on.call(imported("2", "ada", "ada@example.com")).unwrap().account;
    let joe = signed_in_joe(&on);
    let read_as_joe = |id: &str, username: &str, email: &str| {
        on.call_as_user(&joe, ReadRequest { id: id.into(), username: username.into(), email: email.into() })
    };
    assert_eq!(read_as_joe("", "", "").unwrap(), read_as_joe("1", "Joe", JOE).unwrap());
    refused(on.call_as_user(&visitor(), ReadRequest::default()), SIGN_IN_REQUIRED);
    for (id, username, email) in [("2", "", ""), ("", "ada", ""), ("", "", "ada@example.com"), ("nobody", "", "")] {
        refused(read_as_joe(id, username, email), NOT_ALLOWED);
    }

    let user_id = || String::from("2");
    let [old_password, new_password, confirm_password] = ["U*U", PASSWORD, PASSWORD].map(String::from);
    let password = UpdatePasswordRequest { user_id: user_id(), old_password, new_password, confirm_password };
    refused(on.call_as_user(&joe, password), NOT_ALLOWED);
    let rename = UpdateRequest { id: user_id(), username: "eve".into(), ..Default::default() };
    refused(on.call_as_user(&joe, rename), NOT_ALLOWED);
    refused(on.call_as_user(&joe, LogoutAllRequest { user_id: user_id() }), NOT_ALLOWED);
    refused(on.call_as_user(&joe, ListSessionsRequest { user_id: user_id() }), NOT_ALLOWED);
    refused(on.call_as_user(&joe, RevokeSessionRequest { user_id: user_id(), handle: "a".into() }), NOT_ALLOWED);
    refused(on.call_as_user(&joe, EnrollTotpRequest { user_id: user_id(), issuer: String::new() }), NOT_ALLOWED);
    refused(on.call_as_user(&joe, VerifyTotpRequest { user_id: user_id(), code: "1".into() }), NOT_ALLOWED);
    refused(on.call_as_user(&joe, DisableTotpRequest { user_id: user_id() }), NOT_ALLOWED);
    refused(on.call_as_user(&joe, ListRequest::default()), CLOSED);
    assert_eq!(read(&on, "2", "", "").unwrap(), ada);

    let own = || UpdateRequest { id: "1".into(), ..Default::default() };
    refused(on.call_as_user(&joe, UpdateRequest { email: "new@example.com".into(), ..own() }), NOT_ALLOWED);
    let profile = (0..9).map(|n| (n.to_string(), "a".repeat(1000))).collect();
    refused(on.call_as_user(&joe, UpdateRequest { profile, ..own() }), PROFILE_TOO_LARGE);
    let profile = [("name".to_string(), "Joe".to_string())].into();
    on.call_as_user(&joe, UpdateRequest { username: "joey".into(), profile, ..own() }).unwrap();
    let Account { username, email, profile, .. } = read_as_joe("", "", "").unwrap().account;
    assert_eq!((username.as_str(), email.as_str(), profile["name"].as_str()), ("joey", JOE, "Joe"));
}

#[test]
fn changing_the_second_factor_needs_a_proved_address_and_a_recent_sign_in() {
    let on = with_joe(service());
    let enroll = || EnrollTotpRequest { user_id: "1".into(), issuer: "Us".into() };
    let disable = || DisableTotpRequest { user_id: "1".into() };
    refused(on.call_as_user(&signed_in_joe(&on), enroll()), EMAIL_NOT_VERIFIED);
    refused(on.call_as_user(&signed_in_joe(&on).verified(true), enroll()), EMAIL_NOT_VERIFIED);
    let joe = signed_in_joe(&on);
    on.call_as_user(&joe, proof::mailed_token(&on, JOE)).unwrap();
    let app = on.call_as_user(&joe, enroll()).unwrap();
    let first_code = VerifyTotpRequest { user_id: "1".into(), code: logins::app_code(&app.secret, 1) };
    assert!(on.call_as_user(&joe, first_code).unwrap().success);
    refused(sign_in(&on, PASSWORD), SECOND_FACTOR);

    on.advance(secs(601));
    refused(on.call_as_user(&joe, enroll()), SIGN_IN_AGAIN);
    refused(on.call_as_user(&joe, disable()), SIGN_IN_AGAIN);
    let again = on.call_as_user(&visitor(), joe_signs_in(PASSWORD).code(app.recovery_codes[0].clone())).unwrap();
    on.call_as_user(&authenticate(&on, &again.access_token).unwrap(), disable()).unwrap();
    sign_in(&on, PASSWORD).unwrap();
}
