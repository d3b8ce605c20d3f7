//! Tests how a server sets a user's password.

use super::*;

const NEW: &str = "another password";

fn request(id: &str, password: &str) -> SetPasswordRequest {
    SetPasswordRequest::default().user_id(id.into()).password(password.into())
}

#[test]
fn a_new_password_ends_sessions_and_links_and_proves_nothing() {
    let on = with_joe(service());
    let (session, link) = (login(&on, "joe", PASSWORD).unwrap(), magic_token(&on));
    on.call(request("1", NEW)).unwrap();
    assert!(!is_alive(&on, &session) && redeem(&on, &link, "").is_none());
    assert!(login(&on, "joe", PASSWORD).unwrap_err().is(&WRONG_CREDENTIALS));
    let joe = authenticate(&on, &sign_in(&on, NEW).unwrap().access_token).unwrap();
    assert!(!joe.verified && joe.proved_email.is_empty());
}

#[test]
fn a_refused_call_changes_nothing() {
    let on = with_joe(service());
    enable(&on, everything());
    let guest = guest(&on);
    for (id, password, reason) in [
        ("1", "short", SHORT_PASSWORD),
        ("1", "", MISSING_FIELD),
        ("2", NEW, NOT_FOUND),
        (guest.user.id.as_str(), NEW, IS_GUEST),
    ] {
        assert_eq!(on.call(request(id, password)).unwrap_err().reason, reason.word);
    }
    assert_eq!(on.call_as_user(&signed_in_joe(&on), request("1", NEW)).unwrap_err().reason, "closed_to_end_users");
    assert!(login(&on, "joe", PASSWORD).is_ok() && refresh(&on, &guest.session_id).is_ok());
}
