//! Tests of the history of records, and of undoing deletions with it.

use super::*;
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);

/// A user is a firm. Deleting a customer deletes their jobs and those jobs' checks, and unsets them in notes.
pub fn tables() -> Value {
    let table = |references: Value| {
        let own = "org == $user";
        let rules = json!({"read": own, "create": own, "update": own, "delete": own});
        json!({"rules": rules, "references": references, "history": {"keep": "30d", "read": own}})
    };
    json!({
        "customers": table(json!({})),
        "jobs": table(json!({"customer": "customers cascade"})),
        "checks": table(json!({"job": "jobs cascade"})),
        "notes": table(json!({"customer": "customers unset"})),
    })
}

/// The customer `c` of the firm `a` has this many jobs, each with one check, and a note.
pub fn firm(jobs: usize) -> Sandbox {
    let s = with_tables(tables());
    write(&s, [create("customers", "c", json!({"org": "a", "name": "Secret"}))]);
    write(&s, [create("notes", "n", json!({"org": "a", "customer": "c"}))]);
    for n in 0..jobs {
        write(&s, [create("jobs", n, json!({"org": "a", "customer": "c", "title": "Secret"}))]);
        write(&s, [create("checks", n, json!({"org": "a", "job": n.to_string(), "text": "Secret"}))]);
    }
    s
}

fn everything(s: &Sandbox) -> Vec<Vec<Value>> {
    let sorted = |table| {
        let mut all = records(s, None, table);
        all.sort_by_key(|record| record["id"].to_string());
        all
    };
    ["customers", "jobs", "checks", "notes"].map(sorted).into()
}

pub fn changes(s: &Sandbox, user: Option<&str>, table: &str, id: &str) -> Vec<RecordChange> {
    let (mut request, mut all) = (json!({"table": format!("app/{table}"), "id": id, "limit": 2}), vec![]);
    loop {
        let page = call::<HistoryRequest>(s, user, request.clone()).unwrap();
        all.extend(page.changes);
        if page.cursor.is_empty() {
            return all;
        }
        request["cursor"] = page.cursor.into();
    }
}

pub fn ops(s: &Sandbox, user: Option<&str>, table: &str, id: &str) -> String {
    Vec::from_iter(changes(s, user, table, id).into_iter().map(|change| change.op)).join(" ")
}

pub fn undelete(s: &Sandbox, user: Option<&str>, table: &str, id: &str) -> Result<UndeleteResponse> {
    call::<UndeleteRequest>(s, user, json!({"table": format!("app/{table}"), "id": id}))
}

/// Begins an erasure and lets it finish. A sandbox's clock stands still while a handler waits.
pub fn erase(s: &Sandbox, table: &str, id: &str) {
    s.ask::<inner::BeginErasureRequest>(json!({"erase": {"table": format!("app/{table}"), "id": id}})).unwrap();
    settle(s);
    assert!(s.ask::<inner::AwaitErasuresRequest>(json!({"database": "app"})).unwrap().done);
}

#[test]
fn an_entry_has_its_author_and_the_changed_fields() {
    let s = with_tables(tables());
    transact(&s, Some("a"), &[create("customers", "c", json!({"org": "a", "name": "Ann", "city": "Bonn"}))]).unwrap();
    s.advance(DAY);
    let edit = json!({"op": "update", "table": "customers", "id": "c", "record": {"name": "Anna"}, "unset": ["city"]});
    s.ask::<TransactRequest>(json!({"database": "app", "writes": [edit], "on_behalf_of": "a"})).unwrap();
    write(&s, [update("customers", "c", json!({"name": "Anna"})), delete("customers", "c")]);

    let shown =
        changes(&s, Some("a"), "customers", "c").into_iter().map(|it| json!([it.op, it.user, it.via, it.old, it.new]));
    let expected = [
        json!(["delete", "", "server", {"org": "a", "name": "Anna"}, {}]),
        json!(["update", "a", "server", {"name": "Ann", "city": "Bonn"}, {"name": "Anna"}]),
        json!(["create", "a", "user", {}, {"org": "a", "name": "Ann", "city": "Bonn"}]),
    ];
    assert_eq!(Vec::from_iter(shown), expected);
    let deleted = call::<HistoryRequest>(&s, Some("a"), json!({"table": "app/customers", "op": "delete"})).unwrap();
    assert_eq!(Vec::from_iter(deleted.changes.iter().map(|it| (&*it.id, it.at))), [("c", sdk::Time(0).plus(DAY))]);
}

#[test]
fn a_history_follows_renames_and_forgets_dropped_fields() {
    let s = firm(0);
    write(&s, [update("customers", "c", json!({"phone": "123"})), delete("customers", "c")]);
    let mut changed = tables();
    changed["customers"]["renamed"] = json!({"name": "title"});
    changed["customers"]["dropped"] = json!(["phone"]);
    changed["customers"]["backfill"] = json!({"level": 1});
    set_schema(&s, json!({"tables": changed})).unwrap();
    set_schema(&s, json!({"tables": tables()})).unwrap();
    s.advance(5 * DAY);

    let all = changes(&s, None, "customers", "c");
    assert_eq!(json!([all[0].old, all[1].new]), json!([{"org": "a", "title": "Secret", "level": 1}, {}]));
    undelete(&s, None, "customers", "c").unwrap();
    assert_eq!(records(&s, None, "customers"), [json!({"id": "c", "org": "a", "title": "Secret", "level": 1})]);
}

#[test]
fn undelete_brings_back_exactly_what_one_deletion_removed() {
    for is_in_steps in [false, true] {
        let s = firm(12);
        write(&s, [delete("jobs", "0"), delete("checks", "1")]);
        let before = everything(&s);
        if is_in_steps {
            s.ask::<DeleteWhereRequest>(json!({"table": "app/customers", "query": "exists(id)"})).unwrap();
            settle(&s);
        } else {
            transact(&s, Some("a"), &[delete("customers", "c")]).unwrap();
        }
        assert_eq!(everything(&s).concat(), [json!({"id": "n", "org": "a"})]);

        assert_eq!(undelete(&s, Some("a"), "customers", "c").unwrap().records, 1 + 11 + 10);
        assert_eq!(everything(&s), before);
        assert_eq!(ops(&s, Some("a"), "jobs", "2"), "undelete delete create");
        assert_eq!(undelete(&s, Some("a"), "jobs", "0").unwrap().records, 2);
    }
}

#[test]
fn an_undo_that_conflicts_names_the_cause_and_changes_nothing() {
    let other = || create("customers", "d", json!({"org": "a"}));
    let cases = [
        (vec![create("checks", "0", json!({}))], "customers", "c", ALREADY_EXISTS, "checks 0: "),
        (
            vec![other(), update("notes", "n", json!({"customer": "d"}))],
            "customers",
            "c",
            CONFLICT,
            "notes n: customer",
        ),
        (vec![], "jobs", "0", MISSING_REFERENCE, "customer"),
        (
            vec![create("customers", "c", json!({"org": "b"}))],
            "jobs",
            "0",
            CONFLICT,
            "another record has taken this id",
        ),
        (vec![create("customers", "c", json!({"org": "b"}))], "customers", "c", ALREADY_EXISTS, "id"),
        (vec![], "jobs", "none", NOT_FOUND, "no deletion"),
    ];
    for (writes, table, id, reason, words) in cases {
        let s = firm(1);
        write(&s, [delete("customers", "c")]);
        write(&s, writes);
        let before = s.dump();
        refused(undelete(&s, None, table, id), reason, words);
        assert_eq!(s.dump(), before);
    }
}

#[test]
fn a_record_that_missed_a_conversion_does_not_come_back() {
    let s = firm(1);
    write(&s, [delete("checks", "0")]);
    s.ask::<ConvertRequest>(json!({"table": "app/checks", "name": "m", "step": "begin", "fills": ["x"]})).unwrap();
    refused(undelete(&s, None, "checks", "0"), CONFLICT, "a migration has converted");
}

#[test]
fn taking_an_id_gives_neither_the_history_of_its_record_nor_that_of_its_children() {
    let mut through_customer = tables();
    through_customer["jobs"]["history"]["read"] = "customer.org == $user".into();
    through_customer["customers"]["history"]["read"] = "org == $user or any(notes.customer, org == $user)".into();
    let s = firm(1);
    set_schema(&s, json!({"tables": through_customer})).unwrap();
    write(&s, [delete("customers", "c")]);

    let writes =
        [create("customers", "c", json!({"org": "b"})), create("notes", "m", json!({"org": "b", "customer": "c"}))];
    transact(&s, Some("b"), &writes).unwrap();
    assert_eq!([ops(&s, Some("b"), "customers", "c"), ops(&s, Some("b"), "jobs", "")], ["create", ""]);
    assert_eq!(ops(&s, Some("a"), "customers", "c"), "delete create");
    refused(undelete(&s, Some("b"), "jobs", "0"), NOT_ALLOWED, "");
}

#[test]
fn the_id_of_a_deleted_team_stays_reserved_while_a_history_is_open_to_its_members() {
    let teams = json!({"rules": {"create": "true"}, "fields": {"owner": "creator"}});
    let tasks = json!({"history": {"keep": "1d", "read": "team in $owned"}});
    let lookups = json!({"owned": "teams.id where owner == $user"});
    let s = with_schema(json!({"lookups": lookups, "tables": {"teams": teams, "tasks": tasks}}));
    transact(&s, Some("ann"), &[create("teams", "red", json!({}))]).unwrap();
    write(&s, [create("tasks", "1", json!({"team": "red"})), delete("tasks", "1"), delete("teams", "red")]);
    refused(transact(&s, Some("eve"), &[create("teams", "red", json!({}))]), ALREADY_EXISTS, "");
}

#[test]
fn an_end_user_needs_the_rules_for_the_history_and_for_creating() {
    let s = firm(0);
    write(&s, [delete("customers", "c")]);
    let hidden = undelete(&s, Some("b"), "customers", "c").unwrap_err();
    assert_eq!(hidden, undelete(&s, Some("b"), "customers", "none").unwrap_err());
    for (part, key) in [("rules", "create"), ("history", "read")] {
        let mut closed = tables();
        closed["customers"][part][key] = "".into();
        set_schema(&s, json!({"tables": closed})).unwrap();
        assert_eq!(undelete(&s, Some("a"), "customers", "c").unwrap_err(), hidden);
    }
    refused(call::<HistoryRequest>(&s, Some("a"), json!({"table": "app/customers"})), NOT_ALLOWED, "");
}

#[test]
fn entries_stay_without_their_declaration_until_they_expire_and_then_leave_no_row() {
    let s = firm(6);
    write(&s, [delete("customers", "c")]);
    let mut without = tables();
    without
        .as_object_mut()
        .unwrap()
        .values_mut()
        .for_each(|table| _ = table.as_object_mut().unwrap().remove("history"));
    set_schema(&s, json!({"tables": without})).unwrap();
    s.advance(29 * DAY);
    assert_eq!(ops(&s, None, "jobs", "5"), "delete create");
    s.advance(DAY);
    settle(&s);
    let is_of_history = |row: &String| {
        ["entries", "order", "deleted", "detached"].iter().any(|it| row.contains(&format!("history_{it}")))
    };
    assert_eq!(Vec::from_iter(s.dump().into_iter().filter(is_of_history)), Vec::<String>::new());
}

#[test]
fn a_schema_warns_of_a_cascade_that_cannot_be_undone_and_a_history_prevents_truncation() {
    let s = firm(0);
    let mut shorter = tables();
    shorter["checks"]["history"]["keep"] = "1d".into();
    let warnings = set_schema(&s, json!({"tables": shorter.clone()})).unwrap().warnings;
    assert!(
        matches!(&warnings[..], [only] if only.starts_with("tables.checks.references.job: undoing")),
        "{warnings:?}"
    );
    refused(s.ask::<TruncateRequest>(json!({"table": "app/checks"})), TABLE_IN_USE, "DeleteWhere");
    shorter["checks"]["history"]["keep"] = "forever".into();
    refused(set_schema(&s, json!({"tables": shorter})), BAD_SCHEMA, "history.keep");
}

#[test]
fn a_deletion_opens_no_history_by_removing_what_kept_a_user_out() {
    let rules =
        ["not any(checks.job, org == $user)", "count(checks.job) == 0", "customer.name == null", "not id in $banned"];
    for rule in rules {
        let mut guarded = tables();
        guarded["jobs"]["history"]["read"] = format!("{rule} or $user == 'boss'").into();
        let s = firm(1);
        set_schema(&s, json!({"tables": guarded, "lookups": {"banned": "checks.job where org == $user"}})).unwrap();
        assert_eq!(ops(&s, Some("a"), "jobs", "0"), "", "{rule}");
        write(&s, [delete("customers", "c")]);
        assert_eq!(
            [ops(&s, Some("a"), "jobs", "0"), ops(&s, Some("boss"), "jobs", "0")],
            ["", "delete create"],
            "{rule}"
        );
    }
}

#[test]
fn a_user_does_not_regain_a_protected_value_by_undoing_another_ones_deletion() {
    let mut protected = tables();
    protected["customers"]["fields"] = json!({"name": "server"});
    let s = firm(0);
    set_schema(&s, json!({"tables": protected})).unwrap();
    transact(&s, Some("a"), &[delete("customers", "c")]).unwrap();
    undelete(&s, Some("a"), "customers", "c").unwrap();
    write(&s, [delete("customers", "c")]);
    refused(undelete(&s, Some("a"), "customers", "c"), PROTECTED_FIELD, "name");
}

#[test]
fn a_refused_undo_names_no_other_record_to_an_end_user() {
    let s = firm(1);
    write(&s, [delete("customers", "c"), create("checks", "0", json!({}))]);
    let detail = undelete(&s, Some("a"), "customers", "c").unwrap_err().detail;
    assert_eq!(detail, "a record of checks cannot come back with it: already_exists");
}

#[test]
fn a_cascade_of_records_with_long_vectors_takes_steps_that_fit() {
    let mut with_vectors = tables();
    with_vectors["jobs"]["vector"] = json!({"field": "v", "dimensions": 4096});
    let s = with_tables(with_vectors);
    let vector = Vec::from_iter((1..=4096).map(|n| 1.0 / f64::from(n)));
    write(&s, [create("customers", "c", json!({}))]);
    (0..24).for_each(|n| write(&s, [create("jobs", n, json!({"customer": "c", "v": vector}))]));
    let deletion = json!({"apply": {"transaction": {"database": "app", "writes": [delete("customers", "c")]}}});
    assert!(s.ask::<inner::ApplyErasureRequest>(deletion).unwrap().versions.is_empty(), "it goes on in steps");
    settle(&s);
    write(&s, [create("customers", "d", json!({})), create("jobs", "x", json!({"v": vector})), delete("jobs", "x")]);
    undelete(&s, None, "jobs", "x").unwrap();
    assert_eq!(visible(&s, None, "jobs"), "x");
    let read = s.ask::<GetRequest>(json!({"table": "app/jobs", "id": "x", "fields": ["v"]})).unwrap();
    assert_eq!(read.record.0["v"].as_array().unwrap().len(), 4096);
}
