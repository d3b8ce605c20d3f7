//! Tests of the export and the erasure of a record with its cascade.

use super::history::{erase, firm, ops, tables, undelete};
use super::*;
use service_support_common::user_tables::EraseUserRequest;
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);

/// Returns the table and the id of each erasure that a restore would list.
fn listed(s: &Sandbox) -> Vec<String> {
    let all = s.ask::<inner::ListErasuresRequest>(json!({"database": "app", "since": "1969-12-31T00:00:00Z"})).unwrap();
    all.erasures.iter().map(|it| format!("{} {}", it.table, it.id)).collect()
}

fn delete_user(s: &Sandbox, id: &str) {
    s.ask::<EraseUserRequest>(json!({"attempt": {"key": id, "id": id, "database": "app/"}})).unwrap();
    settle(s);
}

/// Returns a topic that has received all that the database has sent.
fn topic_of(s: &Sandbox) -> Sandbox {
    let topic = Sandbox::new(service_event::service());
    for message in s.sent() {
        match message.request.get("events") {
            Some(_) => drop(topic.ask::<service_event::PublishBatchRequest>(message.request).unwrap()),
            None => drop(topic.ask::<service_event::EraseEventsRequest>(message.request).unwrap()),
        }
    }
    topic
}

fn secret_and_public_events(s: &Sandbox) -> [usize; 2] {
    let events = json!(topic_of(s).ask::<service_event::ReadRequest>(json!({"topic": "news"})).unwrap());
    ["Secret", "Public"].map(|text| events.to_string().matches(text).count())
}

/// Returns tables without histories, of which only the last has these declarations.
fn chain(mut checks: Value) -> Value {
    checks["references"] = json!({"job": "jobs cascade"});
    json!({"customers": {}, "jobs": {"references": {"customer": "customers cascade"}}, "checks": checks})
}

/// Gives the customers `c` and `d` a job with a check each, and deletes those jobs.
fn delete_jobs(s: &Sandbox) {
    for (id, text) in [("c", "Secret"), ("d", "Public")] {
        let check = create("checks", id, json!({"job": id, "text": text}));
        write(s, [create("customers", id, json!({})), create("jobs", id, json!({"customer": id})), check]);
        write(s, [delete("jobs", id)]);
    }
}

#[test]
fn an_erasure_reaches_records_that_were_deleted_or_brought_back_earlier() {
    for is_deleted_first in [false, true] {
        let s = firm(12);
        write(&s, [create("customers", "d", json!({"org": "a"})), create("jobs", "x", json!({"customer": "d"}))]);
        write(&s, [delete("jobs", "0"), delete("customers", "c")]);
        undelete(&s, None, "customers", "c").unwrap();
        write(&s, [delete("checks", "1"), delete("jobs", "2")]);
        write(&s, is_deleted_first.then(|| delete("customers", "c")));

        erase(&s, "customers", "c");
        assert_eq!(
            [ops(&s, None, "customers", ""), ops(&s, None, "jobs", ""), ops(&s, None, "checks", "")],
            ["create", "create", ""]
        );
        assert_eq!([visible(&s, None, "jobs"), visible(&s, None, "notes")], ["x", "n"]);
        refused(undelete(&s, None, "customers", "c"), NOT_FOUND, "");
        assert_eq!(listed(&s), ["customers c"]);
    }
}

#[test]
fn deleting_a_user_erases_even_if_their_record_is_gone() {
    for is_deleted_first in [false, true] {
        let mut of_users = tables();
        of_users["customers"]["ids"] = "users".into();
        let s = firm(2);
        set_schema(&s, json!({"tables": of_users})).unwrap();
        write(&s, is_deleted_first.then(|| delete("customers", "c")));
        delete_user(&s, "c");
        assert_eq!(["customers", "jobs", "checks"].map(|table| ops(&s, None, table, "")), [""; 3]);
    }
}

/// A restore finds the other records of deleted users by itself.
#[test]
fn the_erasure_of_a_user_is_listed_if_a_history_had_their_deleted_record() {
    for with_history in ["customers", "jobs"] {
        let mut tables = chain(json!({}));
        tables["customers"]["ids"] = "users".into();
        tables[with_history]["history"] = json!({"keep": "30d"});
        let s = with_tables(tables);
        for id in ["deleted", "again", "stored"] {
            write(&s, [create("customers", id, json!({})), create("jobs", id, json!({"customer": id}))]);
        }
        write(&s, [delete("customers", "deleted"), delete("customers", "again")]);
        write(&s, [create("customers", "again", json!({}))]);
        ["again", "deleted", "stored", "unknown"].into_iter().for_each(|id| delete_user(&s, id));
        assert_eq!(listed(&s), ["customers again", "customers deleted"]);
    }
}

#[test]
fn an_erasure_reaches_the_events_of_deleted_records_that_no_history_has() {
    for expired in [&[][..], &["jobs"], &["checks"], &["jobs", "checks"]] {
        let mut tables = chain(json!({"topic": "news"}));
        expired.iter().for_each(|table| tables[table]["history"] = json!({"keep": "1d"}));
        let s = with_tables(tables);
        delete_jobs(&s);
        (0..3).for_each(|_| s.advance(DAY));
        erase(&s, "customers", "c");
        assert_eq!(secret_and_public_events(&s), [0, 2], "{expired:?}");
    }
}

#[test]
fn an_erasure_follows_a_reference_that_was_removed_after_the_deletion() {
    let mut tables = chain(json!({"topic": "news"}));
    let s = with_tables(tables.clone());
    delete_jobs(&s);
    tables["jobs"] = json!({});
    set_schema(&s, json!({"tables": tables})).unwrap();
    erase(&s, "customers", "c");
    assert_eq!(secret_and_public_events(&s), [0, 2]);
}

#[test]
fn an_erasure_reaches_past_an_undone_deletion_whose_entries_have_expired() {
    let mut tables = chain(json!({"topic": "news"}));
    tables["jobs"]["history"] = json!({"keep": "1d"});
    let s = with_tables(tables);
    delete_jobs(&s);
    undelete(&s, None, "jobs", "c").unwrap();
    (0..3).for_each(|_| s.advance(DAY));
    erase(&s, "customers", "c");
    assert_eq!(secret_and_public_events(&s), [0, 2]);
}

#[test]
fn an_erasure_spares_the_events_of_an_earlier_record_with_the_same_id() {
    for (declared, is_deleted) in [(json!({}), false), (json!({}), true), (json!({"history": {"keep": "1d"}}), true)] {
        let mut tables = chain(declared);
        tables["checks"]["topic"] = "news".into();
        let s = with_tables(tables);
        delete_jobs(&s);
        let check = create("checks", "d", json!({"job": "new", "text": "Secret"}));
        write(&s, [create("jobs", "new", json!({"customer": "c"})), check]);
        write(&s, is_deleted.then(|| delete("checks", "d")));
        erase(&s, "customers", "c");
        assert_eq!(secret_and_public_events(&s), [0, 2]);
    }
}

#[test]
fn an_erasure_reaches_the_watchers_copies_of_deleted_records_that_no_history_has() {
    let s = with_tables(chain(json!({"rules": {"read": "text == $user"}})));
    write(&s, [create("checks", "first", json!({}))]);
    delete_jobs(&s);
    let watched = || {
        let request = json!({"table": "app/checks", "after": 1, "records": true});
        json!(s.items(serde_json::from_value::<WatchRequest>(request).unwrap()).unwrap()).to_string()
    };
    assert!(watched().contains("Secret"));
    erase(&s, "customers", "c");
    assert!(watched().contains("Public") && !watched().contains("Secret"));
}

#[test]
fn an_erasure_hides_its_records_in_the_events_of_a_topic() {
    let s = with_tables(json!({"customers": {"topic": "news"}}));
    write(&s, [create("customers", "c", json!({"name": "Secret"})), create("customers", "d", json!({"name": "Dora"}))]);
    erase(&s, "customers", "c");
    write(&s, [create("customers", "c", json!({"name": "Carl"}))]);
    let topic = topic_of(&s);
    let read = topic.ask::<service_event::ReadRequest>(json!({"topic": "news"})).unwrap().events;
    let consumed =
        topic.items(service_event::ConsumeRequest::default().topic("news".into()).offset(sdk::Time(-1))).unwrap();
    for messages in [
        Vec::from_iter(read.into_iter().map(|it| it.message)),
        Vec::from_iter(consumed.into_iter().map(|it| it.message)),
    ] {
        let shown = messages
            .iter()
            .map(|message| json!(message))
            .map(|it| json!([it["record"]["name"], it["old"], it["erased"]]));
        let (erased, named) = (json!([null, null, true]), |name: &str| json!([name, null, null]));
        assert_eq!(Vec::from_iter(shown), [erased.clone(), named("Dora"), erased, named("Carl")]);
    }
}

#[test]
fn an_export_has_each_record_that_a_deletion_would_reach() {
    let s = firm(120);
    let items = s.items(ExportRecordRequest::default().table("app/customers".into()).id("c".into())).unwrap();
    let count = |table: &str| items.iter().filter(|item| item.table == table).count();
    assert_eq!(["customers", "jobs", "checks", "notes"].map(count), [1, 120, 120, 0]);
    refused(s.items(ExportRecordRequest::default().table("app/customers".into()).id("x".into())), NOT_FOUND, "");
}

#[test]
fn a_watcher_that_resumes_gets_nothing_of_an_erased_record() {
    let s = firm(1);
    write(&s, [update("customers", "c", json!({"city": "Bonn"})), delete("jobs", "0")]);
    write(&s, [create("customers", "d", json!({"org": "a", "name": "Dora"}))]);
    let watched = |table: &str, query: &str| {
        let request = json!({"table": format!("app/{table}"), "after": 1, "records": true, "query": query});
        json!(s.items(serde_json::from_value::<WatchRequest>(request).unwrap()).unwrap()).to_string()
    };
    erase(&s, "customers", "c");
    assert!(watched("customers", "").contains("Dora"));
    assert!(!watched("customers", "").contains("Secret") && !watched("jobs", "").contains("Secret"));
    assert_eq!(watched("customers", "name == 'Secret'"), watched("customers", "name == 'Other'"));
}

#[test]
fn an_erasure_finds_a_history_behind_a_table_without_one() {
    let mut gap = tables();
    gap["jobs"].as_object_mut().unwrap().remove("history");
    let s = with_tables(gap);
    let (job, check) = (create("jobs", "j", json!({"customer": "c"})), create("checks", "k", json!({"job": "j"})));
    write(&s, [create("customers", "c", json!({})), job, check, delete("jobs", "j"), delete("customers", "c")]);
    assert_eq!(undelete(&s, None, "customers", "c").unwrap().records, 1);
    erase(&s, "customers", "c");
    assert_eq!(ops(&s, None, "checks", ""), "");
}

#[test]
fn an_erasure_spares_a_record_that_has_come_back_and_moved_on() {
    let s = firm(1);
    write(&s, [create("customers", "d", json!({"org": "a"})), delete("jobs", "0")]);
    let deleted = || s.ask::<HistoryRequest>(json!({"table": "app/jobs", "op": "delete"})).unwrap().changes.len();
    assert_eq!(deleted(), 1);
    undelete(&s, None, "jobs", "0").unwrap();
    assert_eq!(deleted(), 0);
    write(&s, [update("jobs", "0", json!({"customer": "d"}))]);
    erase(&s, "customers", "c");
    assert_eq!(ops(&s, None, "jobs", "0"), "update undelete delete create");
}

#[test]
fn an_erasure_reaches_a_cycle_that_a_large_cascade_has_deleted() {
    for history in [json!({}), json!({"history": {"keep": "1d"}})] {
        let mut jobs = history;
        jobs["topic"] = "news".into();
        jobs["references"] = json!({"customer": "customers cascade", "twin": "jobs cascade"});
        let s = with_tables(json!({"customers": {}, "jobs": jobs, "checks": {"references": {"job": "jobs cascade"}}}));
        let first = create("jobs", "1", json!({"customer": "c", "twin": "2", "text": "Secret"}));
        write(
            &s,
            [create("customers", "c", json!({})), first, create("jobs", "2", json!({"twin": "1", "text": "Secret"}))],
        );
        write(&s, (0..20).map(|at| create("checks", at, json!({"job": "2"}))));
        s.ask::<DeleteWhereRequest>(json!({"table": "app/jobs", "query": "id == '2'"})).unwrap();
        settle(&s);
        erase(&s, "customers", "c");
        assert_eq!(secret_and_public_events(&s), [0, 0]);
    }
}

#[test]
fn truncate_is_refused_if_an_erasure_could_not_find_the_events_of_its_records() {
    let truncate = |s: &Sandbox| s.ask::<TruncateRequest>(json!({"table": "app/checks"}));
    refused(truncate(&with_tables(chain(json!({"topic": "news"})))), TABLE_IN_USE, "DeleteWhere");
    truncate(&with_tables(chain(json!({})))).unwrap();
    truncate(&with_tables(json!({"checks": {"topic": "news"}}))).unwrap();
}

#[test]
fn dropping_a_table_erases_its_events_if_its_records_have_owners() {
    let owned = chain(json!({"topic": "news"}));
    let mut unowned = owned.clone();
    unowned["checks"] = json!({"topic": "news"});
    for (tables, drops_database, secrets) in [(owned.clone(), false, 0), (owned, true, 0), (unowned, false, 1)] {
        let s = with_tables(tables.clone());
        write(&s, [create("checks", "k", json!({"text": "Secret"}))]);
        match drops_database {
            true => drop(s.ask::<DropDatabaseRequest>(json!({"database": "app"})).unwrap()),
            false => drop(s.ask::<DropTableRequest>(json!({"table": "app/checks"})).unwrap()),
        }
        set_schema(&s, json!({"tables": tables})).unwrap();
        write(&s, [create("checks", "k", json!({"text": "Public"}))]);
        assert_eq!(secret_and_public_events(&s), [secrets, 1]);
    }
}
