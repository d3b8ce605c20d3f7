//! Tests the reconciliation of standalone tables after the directory, a head or another part was lost.

use super::*;
use service_db::internals::table::{directory, losses};

const DIRECTORY: &str = "tables";

fn create(s: &Sandbox, table: &str, id: &str) {
    s.ask::<CreateRequest>(json!({"table": table, "record": {"id": id}})).unwrap();
}

fn id_of(s: &Sandbox, table: &str) -> String {
    s.call(inner::FindRequest { table: table.into() }).unwrap().table
}

/// Gives the only table the rows that format 5 stored, in which its head does not know its name.
fn unlabel(s: &Sandbox, table: &str) {
    s.change(&id_of(s, table), |tx| tx.delete(&losses::NAME)).unwrap();
    s.change(DIRECTORY, |tx| tx.delete(&directory::LABELLED)).unwrap();
}

/// Returns each table's name with the ids of its records.
fn contents(s: &Sandbox) -> Vec<String> {
    let tables = s.call(ListTablesRequest {}).unwrap().tables;
    tables.iter().map(|table| format!("{table}: {}", ids(s, json!({"table": table})))).collect()
}

/// Reconciles twice, checks that the second run changes nothing, and returns the problems as one text.
fn reconcile(s: &Sandbox) -> String {
    let first = (s.reconcile().unwrap(), contents(s));
    assert_eq!((s.reconcile().unwrap(), contents(s)), first);
    assert_eq!(s.parked(), []);
    first.0.join("\n")
}

#[test]
fn a_lost_directory_is_rebuilt_from_the_tables() {
    let s = Sandbox::new(service());
    create(&s, "old", "a");
    unlabel(&s, "old");
    create(&s, "draft", "b");
    create(&s, "dropped", "c");
    s.ask::<RenameTableRequest>(json!({"from": "draft", "to": "final"})).unwrap();
    s.ask::<DropTableRequest>(json!({"table": "dropped"})).unwrap();
    s.lose_entity(DIRECTORY).unwrap();
    assert!(contents(&s).is_empty());
    assert_eq!(reconcile(&s), "");
    assert_eq!(contents(&s), ["final: b", "old: a"]);
}

#[test]
fn a_table_whose_name_is_unknown_or_reused_gets_another_and_is_reported() {
    for suffix in ["", "_orders"] {
        let s = Sandbox::new(service());
        create(&s, "orders", "a");
        if suffix.is_empty() {
            unlabel(&s, "orders");
        }
        let name = format!("recovered_{}{suffix}", id_of(&s, "orders"));
        s.lose_entity(DIRECTORY).unwrap();
        create(&s, "orders", "b");
        assert!(reconcile(&s).contains(&name));
        assert_eq!(contents(&s), ["orders: b".into(), format!("{name}: a")]);
    }
}

#[test]
fn a_table_that_is_dropped_during_the_reconciliation_stays_dropped() {
    let s = Sandbox::new(service());
    create(&s, "orders", "a");
    s.hold_messages();
    s.ask::<DropTableRequest>(json!({"table": "orders"})).unwrap_err();
    assert_eq!((reconcile(&s), contents(&s)), (String::new(), vec![]));
}

#[test]
fn the_surviving_records_of_a_large_table_can_be_read_whichever_part_is_lost() {
    for (loses_head, left) in [(true, "default: b"), (false, "default: a")] {
        let s = holding(1, json!([{"id": "a"}, {"id": "b"}]));
        assert_eq!(reconcile(&s), "");
        let head = id_of(&s, "");
        let other = s.call(inner::LookRequest { part: head.clone() }).unwrap().others.remove(0).part;
        s.lose_entity(if loses_head { &head } else { &other }).unwrap();
        assert!(reconcile(&s).starts_with("the parts of table default"));
        assert_eq!(contents(&s), [left]);
        s.call(TruncateRequest::default()).unwrap();
        assert_eq!(reconcile(&s), "");
    }
}
