//! Importing users from another system.

use super::*;

const ADA: &str = "ada@example.com";

fn user(id: &str, email: &str) -> ImportedUser {
    ImportedUser::default().id(id.into()).email(email.into())
}

/// Returns each user's status, or the reason of their failure.
fn import(on: &Sandbox, users: &[ImportedUser]) -> Vec<String> {
    let results = on.call(ImportRequest::default().users(users.into())).unwrap().results;
    results.into_iter().map(|result| if result.status == "failed" { result.reason } else { result.status }).collect()
}

#[test]
fn an_import_keeps_ids_hashes_and_dates_and_a_repeat_changes_nothing() {
    let on = Sandbox::new(service());
    on.advance(secs(1000));
    let ada = user("r4nd0m15charsid", "Ada@Example.com").password_hash(BCRYPT.into()).verified(true).created(7);
    let users = [ada, user("", JOE).username("Joe".into()).suspended(true), user("3", "lin@example.com")];
    assert_eq!(import(&on, &users), ["created"; 3]);
    let (ada, joe) = (read(&on, "", "", ADA).unwrap(), read(&on, "", "joe", "").unwrap());
    assert_eq!((ada.id.as_str(), ada.verified, ada.created), ("r4nd0m15charsid", true, 7));
    assert_eq!((joe.id.len(), joe.verified, joe.created, joe.suspended), (36, false, 1000, true));
    assert_eq!(login(&on, &ada.username, "U*U").unwrap().user_id, ada.id);
    refused(on.call(SignInRequest::default().email("lin@example.com".into())), WRONG_CREDENTIALS);

    update(&on, &ada.id, "", "moved@example.com").unwrap();
    let rows = on.dump();
    assert_eq!(import(&on, &users), ["exists"; 3]);
    assert_eq!(on.dump(), rows);
    import(&on.account("other"), &users);
    assert_ne!(read(&on.account("other"), "", "joe", "").unwrap().id, joe.id);
}

#[test]
fn invalid_users_fail_individually_and_no_user_is_merged_or_changed() {
    let on = with_joe(service());
    let cases = [
        (user("1", "other@example.com"), "id_taken"),
        (user("2", JOE).verified(true), "email_taken"),
        (user("3", "c@example.com").username("joe".into()), "username_taken"),
        (user("4", ""), "missing_field"),
        (user("5", "not an address"), "bad_email"),
        (user("6", "f@example.com").username("a b".into()), "bad_username"),
        (user("7", "g@example.com").password_hash("$fbscrypt$v=1,n=14,r=8,p=1$c2FsdA$aGFzaA".into()), "bad_hash"),
        (user("8", "h@example.com").created(1_700_000_000_000), "bad_created"),
        (user(&"9".repeat(257), "i@example.com"), "bad_field"),
        (user("10", "j@example.com").profile([("bio".into(), "a".repeat(1025))].into()), "bad_field"),
        (user("11", ADA), "created"),
        (user("11", "k@example.com"), "id_taken"),
        (user("12", "ADA@example.com"), "email_taken"),
    ];
    let before = read(&on, "1", "", "").unwrap();
    assert_eq!(import(&on, &cases.clone().map(|(user, _)| user)), cases.map(|(_, status)| status));
    assert_eq!(on.call(ListRequest::default()).unwrap().users.len(), 2);
    assert_eq!(read(&on, "1", "", "").unwrap(), before);
    assert_eq!(import(&on, &[user("3", "c@example.com"), user("2", "b@example.com")]), ["created"; 2]);
}

#[test]
fn an_interrupted_import_is_completed_by_a_repeat() {
    let on = Sandbox::new(service());
    let users = vec![user("1", JOE), user("", ADA)];
    on.hold_messages();
    for _ in 0..2 {
        assert!(on.call(ImportRequest::default().users(users.clone())).is_err());
    }
    on.release_messages().unwrap();
    assert_eq!(import(&on, &users), ["exists"; 2]);
    assert_eq!(on.call(ListRequest::default()).unwrap().users.len(), 2);
}

#[test]
fn a_deleted_user_is_skipped_on_request() {
    let on = Sandbox::new(service());
    let users = vec![user("1", JOE)];
    import(&on, &users);
    on.call(DeleteRequest { id: "1".into() }).unwrap();
    let again = on.call(ImportRequest::default().users(users.clone()).skip_deleted(true)).unwrap();
    assert_eq!(again.results[0].status, "deleted");
    assert_eq!(import(&on, &users), ["created"]);
}

#[test]
fn guests_are_imported_by_their_ids_and_can_be_given_an_address() {
    let on = Sandbox::new(service());
    let guest = |id| user(id, "").guest(true);
    let users = [guest("1"), guest("2"), guest(""), guest("4").password_hash(BCRYPT.into())];
    assert_eq!(import(&on, &users), ["created", "created", "missing_field", "missing_field"]);
    update(&on, "1", "", ADA).unwrap();
    assert_eq!(import(&on, &users[..2]), ["exists"; 2]);
    assert_eq!(read(&on, "", "", ADA).unwrap().id, "1");
}
