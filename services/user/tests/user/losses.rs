//! Tests the reconciliation of users with their addresses and usernames after a loss of writes.

use super::*;

fn after_losing(entities: &[String]) -> Sandbox {
    let on = Sandbox::new(service());
    on.call(imported("1", "joe", JOE)).unwrap();
    let rows = on.dump();
    assert_eq!((on.reconcile().unwrap(), on.dump()), (vec![], rows));
    entities.iter().for_each(|entity| on.lose_entity(entity).unwrap());
    on
}

#[test]
fn the_names_of_a_lost_user_become_free() {
    let on = after_losing(&[keys::of_id("1")]);
    assert!(on.call(imported("2", "joe", JOE)).unwrap_err().is(&EMAIL_TAKEN));
    assert!(on.reconcile().unwrap().is_empty());
    on.call(imported("2", "joe", JOE)).unwrap();
}

#[test]
fn a_user_gets_lost_names_back() {
    let on = after_losing(&[email::key(JOE), keys::of_username("joe")]);
    assert!(read(&on, "", "", JOE).unwrap_err().is(&NOT_FOUND));
    assert!(on.reconcile().unwrap().is_empty());
    assert_eq!([read(&on, "", "", JOE), read(&on, "", "joe", "")].map(|user| user.unwrap().id), ["1", "1"]);
}

#[test]
fn an_address_that_was_given_away_before_the_reconciliation_is_reported() {
    let on = after_losing(&[email::key(JOE)]);
    on.call(imported("2", "other", JOE)).unwrap();
    let problems = on.reconcile().unwrap();
    assert!(matches!(&problems[..], [one] if one.contains(r#"email address of user "1""#)), "{problems:?}");
    update(&on, "1", "", "new@example.com").unwrap();
    assert_eq!((on.reconcile().unwrap(), read(&on, "", "", JOE).unwrap().id), (vec![], "2".to_string()));
}
