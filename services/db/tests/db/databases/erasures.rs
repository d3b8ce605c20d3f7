//! Tests of the export and the erasure of a record with its cascade.

use super::history::{erase, firm, ops, tables, undelete};
use super::*;
use service_support_common::user_tables::EraseUserRequest;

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
        let listed =
            s.ask::<inner::ListErasuresRequest>(json!({"database": "app", "since": "1969-12-31T00:00:00Z"})).unwrap();
        assert_eq!(Vec::from_iter(listed.erasures.iter().map(|it| (&*it.table, &*it.id))), [("customers", "c")]);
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
        s.ask::<EraseUserRequest>(json!({"attempt": {"key": "c", "id": "c", "database": "app/"}})).unwrap();
        settle(&s);
        assert_eq!(["customers", "jobs", "checks"].map(|table| ops(&s, None, table, "")), [""; 3]);
    }
}

#[test]
fn an_erasure_hides_its_records_in_the_events_of_a_topic() {
    let s = with_tables(json!({"customers": {"topic": "news"}}));
    let topic = Sandbox::new(service_event::service());
    write(&s, [create("customers", "c", json!({"name": "Secret"})), create("customers", "d", json!({"name": "Dora"}))]);
    erase(&s, "customers", "c");
    write(&s, [create("customers", "c", json!({"name": "Carl"}))]);
    for message in s.sent() {
        match message.request.get("events") {
            Some(_) => drop(topic.ask::<service_event::PublishBatchRequest>(message.request).unwrap()),
            None => drop(topic.ask::<service_event::EraseEventsRequest>(message.request).unwrap()),
        }
    }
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
