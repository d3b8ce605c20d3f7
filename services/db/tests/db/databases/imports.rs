//! `db.Import` can be repeated.

use super::*;

fn import(sandbox: &Sandbox, writes: &[Value], restore_deleted: bool) -> Result<Vec<String>> {
    let request = json!({"database": "app", "writes": writes, "restore_deleted": restore_deleted});
    Ok(sandbox.ask::<ImportRequest>(request)?.statuses)
}

#[test]
fn an_import_keeps_stamps_and_skips_records_that_exist_or_were_deleted() {
    let sandbox = with_schema(json!({"tables": {"t": {"fields": {"at": "updated_at"}}}}));
    let record = json!({"at": "2001-01-01T00:00:00Z"});
    let rows = ["a", "b", "c"].map(|id| create("t", id, record.clone()));
    assert_eq!(import(&sandbox, &rows[..2], false).unwrap(), ["written"; 2]);
    write(&sandbox, [delete("t", "b")]);
    assert_eq!(import(&sandbox, &rows, false).unwrap(), ["exists", "deleted", "written"]);
    let upserts = ["a", "b"].map(|id| json!({"op": "upsert", "table": "t", "id": id, "record": record}));
    assert_eq!(import(&sandbox, &upserts, false).unwrap(), ["exists", "deleted"]);
    assert_eq!(visible(&sandbox, None, "t"), "ac");
    assert_eq!(records(&sandbox, None, "t")[0]["at"], record["at"]);

    assert_eq!(import(&sandbox, &rows, true).unwrap(), ["exists", "written", "exists"]);
    sandbox.ask::<TruncateRequest>(json!({"table": "app/t"})).unwrap();
    assert_eq!(import(&sandbox, &rows, false).unwrap(), ["written"; 3]);
    sandbox.ask::<DropTableRequest>(json!({"table": "app/t"})).unwrap();
    set_schema(&sandbox, json!({"tables": {"t": {}}})).unwrap();
    assert_eq!(import(&sandbox, &rows, false).unwrap(), ["written"; 3]);
}

#[test]
fn a_refused_import_names_its_write_and_remembers_nothing() {
    let sandbox = with_tables(json!({"t": {"references": {"next": "t"}}}));
    let rows = [("a", "a"), ("b", "c"), ("c", "b")].map(|(id, next)| create("t", id, json!({"next": next})));
    import(&sandbox, &rows[..1], false).unwrap();
    refused(import(&sandbox, &rows[..2], false), MISSING_REFERENCE, "writes[1]");
    assert_eq!(import(&sandbox, &rows, false).unwrap(), ["exists", "written", "written"]);
    refused(import(&sandbox, &[delete("t", "a")], false), BAD_RECORD, "cannot delete");
    let tested = json!({"op": "upsert", "table": "t", "id": "a", "where": "next == 'a'"});
    refused(import(&sandbox, &[tested], false), BAD_RECORD, "cannot have `where`");
    refused(import(&sandbox, &[create("t", "", json!({}))], false), BAD_ID, "needs the id");
}
