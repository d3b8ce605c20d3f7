//! The sign-in options, the length of sessions, and self-deletion.

use super::*;
use sdk::end_user::{CLOSED, NOT_ALLOWED, SIGN_IN_REQUIRED};
use serde_json::json;

const DAY: u64 = 86_400;

fn delete_as(on: &Sandbox, user: &EndUser, id: &str) -> Result<Done> {
    on.call_as_user(user, DeleteRequest { id: id.into() })
}

#[test]
fn optional_sign_in_features_are_refused_until_the_account_enables_them() {
    let on = with_joe(service());
    enable(&on.account("other"), everything());
    let joe = signed_in_joe(&on);
    let [state, code, code_verifier, session_id] = ["a"; 4].map(String::from);
    for refusal in [
        on.call_as_user(&visitor(), SignInAsGuestRequest::default()).map(drop),
        on.call_as_user(&visitor(), SendSignInLinkRequest::default().email(JOE.into())).map(drop),
        on.call_as_user(&visitor(), SignInWithLinkRequest::default().token("a".into())).map(drop),
        on.call_as_user(
            &joe,
            LinkProviderRequest::default().state(state).code(code).code_verifier(code_verifier).session_id(session_id),
        )
        .map(drop),
        on.call_as_user(&joe, ListLinkedProvidersRequest::default().user_id("1".into())).map(drop),
        on.call_as_user(&joe, UnlinkProviderRequest::default().user_id("1".into()).id("a".into())).map(drop),
    ] {
        refused(refusal, NOT_ENABLED);
    }
    for caller in [&joe, &visitor()] {
        refused(delete_as(&on, caller, "1"), CLOSED);
        refused(on.call_as_user(caller, SetSignInOptionsRequest::default().options(everything())), CLOSED);
        refused(on.call_as_user(caller, ImportRequest::default()), CLOSED);
    }
}

#[test]
fn options_are_read_back_as_they_were_set() {
    let on = Sandbox::new(service());
    for options in [everything().session_seconds(300), SignInOptions::default()] {
        enable(&on, options.clone());
        assert_eq!(on.call(GetSignInOptionsRequest::default()).unwrap().options, options);
    }
    let rows = on.dump();
    for url in ["http://example.com/", "https://example.com/#in", "javascript:alert(1)", "https://example.com/a b"] {
        refused(
            on.call(SetSignInOptionsRequest::default().options(everything().magic_link_urls(vec![url.into()]))),
            BAD_OPTION,
        );
    }
    assert!(on.call(SetSignInOptionsRequest::default().options(everything().session_seconds(299))).is_err());
    assert_eq!(on.dump(), rows);
}

#[test]
fn every_kind_of_session_has_the_configured_length() {
    let on = with_joe(service());
    let older = login(&on, "joe", PASSWORD).unwrap();
    enable(&on, everything().sliding_sessions(false).session_seconds(600));
    let by_login = login(&on, "joe", PASSWORD).unwrap();
    let guest = on.call_as_user(&visitor(), SignInAsGuestRequest::default()).unwrap();
    let by_link = follow_link(&on, &mailed_link(&on, "ada@example.com", ""), "").unwrap();
    assert_eq!([by_login.expires, guest.expires, by_link.expires], [600; 3]);
    let ids = [by_login.id, guest.session_id, by_link.session_id, redeem(&on, &magic_token(&on), "").unwrap().id];
    on.advance(secs(599));
    ids.iter().for_each(|id| assert_eq!(refresh(&on, id).unwrap().expires, 600));
    on.advance(secs(1));
    ids.iter().for_each(|id| drop(refused(refresh(&on, id), SESSION_ENDED)));
    assert!(is_alive(&on, &older));
}

#[test]
fn each_renewal_restarts_the_lifetime_of_a_sliding_session() {
    let on = with_joe(service());
    enable(&on, everything().session_seconds(30 * DAY as i64).max_session_seconds(365 * DAY as i64));
    let (used, unused) = (login(&on, "joe", PASSWORD).unwrap(), login(&on, "joe", PASSWORD).unwrap());
    for _ in 0..3 {
        on.advance(secs(30 * DAY - 1));
        refresh(&on, &used.id).unwrap();
    }
    assert!(!is_alive(&on, &unused));
    // A renewal does not count as a recent sign-in, and only the first renewal within an hour writes anything.
    let joe = authenticate(&on, &refresh(&on, &used.id).unwrap().access_token).unwrap();
    refused(delete_as(&on, &joe, "1"), SIGN_IN_AGAIN);
    on.advance(secs(2));
    let rows = on.dump();
    refresh(&on, &used.id).unwrap();
    assert_eq!(on.dump(), rows);
    on.advance(secs(30 * DAY - 2));
    refused(refresh(&on, &used.id), SESSION_ENDED);
}

#[test]
fn extending_a_magic_link_session_does_not_mark_it_as_opened_with_the_password() {
    let on = with_joe(service());
    enable(&on, everything());
    let by_link = redeem(&on, &magic_token(&on), "").unwrap();
    for _ in 0..2 {
        on.advance(secs(6 * DAY));
        refresh(&on, &by_link.id).unwrap();
    }
    take_over_by_link(&on, &mailed_link(&on, JOE, ""), &by_link.id).unwrap();
    refused(login(&on, "joe", PASSWORD), WRONG_CREDENTIALS);
}

#[test]
fn users_delete_only_themselves_within_ten_minutes_of_signing_in_and_each_deletion_is_published() {
    let on = with_joe(service());
    on.call(imported("2", "ada", "ada@example.com")).unwrap();
    enable(&on, everything());
    let early = signed_in_joe(&on);
    refused(delete_as(&on, &visitor(), "1"), SIGN_IN_REQUIRED);
    refused(delete_as(&on, &early, "2"), NOT_ALLOWED);
    on.advance(secs(1));
    let late = signed_in_joe(&on);
    on.advance(secs(600));
    refused(delete_as(&on, &early, "1"), SIGN_IN_AGAIN);
    assert!(on.sent().is_empty());
    delete_as(&on, &late, "1").unwrap();
    refused(read(&on, "", "", JOE), NOT_FOUND);
    on.call(DeleteRequest { id: "2".into() }).unwrap();
    let event = |id| json!({"topic": "deleted", "message": {"event": "delete", "id": id}, "key": id, "delay_ms": 0, "at": null});
    assert_eq!(on.sent().into_iter().map(|message| message.request).collect::<Vec<_>>(), [event("1"), event("2")]);
}
