//! Two clients run the same conversions while a third writes to the table and leaders are lost.
//!
//! In the end, every record must have its last acknowledged value, converted exactly once by each conversion. The
//! database is then restored without its index entries, which are rebuilt. That must undo only the record of a later
//! migration.

use super::transactions::typed;
use super::{must_succeed, violation};
use crate::run::{Client, Run};
use actors::system::account_data::{ExportRequest, ImportRequest};
use actors::system::losses::{AUDIT_PENDING, LossesRequest};
use serde_json::{Value, json};
use services::db::internals::inner::RebuildIndexesRequest;
use services::db::*;
use std::collections::BTreeMap;

const RECORDS: u64 = 20;

pub async fn run(run: Run) -> Result<(), String> {
    // With small pages, most faults interrupt a conversion.
    service_support_common::test_limits::lower();
    let (client, mut round) = (run.client(run.account()), 0);
    while run.goes_on() || round == 0 {
        let (database, table) = (format!("app{round}"), format!("app{round}/items"));
        let schema = json!({"database": database, "tables": {"items": {}}});
        must_succeed("the schema", client.call(typed::<SetSchemaRequest>(schema)).await)?;
        let mut written: BTreeMap<String, u64> = (0..RECORDS).map(|n| (n.to_string(), n)).collect();
        must_succeed("the records", client.call(upsert(&database, &written)).await)?;
        let writing = write_until_held(&run, &database, &mut written);
        futures::future::try_join3(migrate(&run, &table), migrate(&run, &table), writing).await?;
        restore_between_migrations(&run, &database).await?;
        let request = typed::<ReadRequest>(json!({"table": table, "limit": 1000}));
        let records = must_succeed("a read", client.call(request).await)?.records;
        let found: Vec<Value> = records.into_iter().map(|record| Value::Object(record.0)).collect();
        let mut expected = written.iter().map(|(id, n)| json!({"id": id, "n": n * 100, "copy": n}));
        if found.len() != written.len() || !expected.all(|record| found.contains(&record)) {
            return violation(format!("a conversion is not exact: wrote {written:?}, found {found:?}"));
        }
        for id in written.keys() {
            let request = typed::<GetRequest>(json!({"table": table, "id": id}));
            must_succeed("a read through the rebuilt index", client.call(request).await)?;
        }
        must_succeed("a drop", client.call(DropDatabaseRequest::default().database(database)).await)?;
        run.pause(500).await;
        round += 1;
    }
    Ok(())
}

/// Records two migrations, and restores the rows that the database had between them.
async fn restore_between_migrations(run: &Run, database: &str) -> Result<(), String> {
    let client = run.client(run.account());
    let record = |name: &str| RecordMigrationRequest::default().database(database.into()).name(name.into());
    must_succeed("a migration", client.call(record("first")).await)?;
    let (account, without_tables) = (run.account().into(), vec!["entries".into()]);
    let mut export = ExportRequest { account, service: "db".into(), cursor: String::new(), without_tables };
    let mut rows = vec![];
    let point = loop {
        let page = must_succeed("an export", client.call(export.clone()).await)?;
        rows.extend(page.rows);
        export.cursor = page.cursor;
        if export.cursor.is_empty() {
            break page.now;
        }
    };
    must_succeed("a migration", client.call(record("second")).await)?;
    check_migrations(&client, database, &["first", "second"]).await?;

    let begin = BeginDatabaseRestoreRequest::default().database(database.into()).replace(true).point(Some(point));
    let entity = must_succeed("the start of a restore", client.call_internal(begin).await)?.entity;
    rows.retain(|row| row.entity == entity && !row.table.starts_with('~'));
    let import = ImportRequest { account: export.account, service: export.service, rows, ..Default::default() };
    let mut imported = client.call(import.clone()).await;
    // After the removal of a node, an import must wait for the audit.
    while imported.as_ref().is_err_and(|error| error.is(&AUDIT_PENDING)) {
        drop(client.call(LossesRequest::default()).await);
        run.pause(500).await;
        imported = client.call(import.clone()).await;
    }
    must_succeed("an import", imported)?;
    let mut next = Some(0);
    while let Some(after) = next {
        let rebuild = RebuildIndexesRequest::default().part(format!("{database}/items")).after(after);
        next = must_succeed("a rebuild", client.call_internal(rebuild).await)?.next;
    }
    let finish = FinishDatabaseRestoreRequest::default().database(database.into());
    must_succeed("the end of a restore", client.call_internal(finish).await)?;
    match check_migrations(&client, database, &["first"]).await? {
        Some(restored) if restored.point == point => Ok(()),
        other => violation(format!("a restore to {point} is recorded as {other:?}")),
    }
}

/// Returns the database's last restore.
async fn check_migrations(client: &Client, database: &str, names: &[&str]) -> Result<Option<DatabaseRestore>, String> {
    let request = DescribeDatabaseRequest::default().database(database.into());
    let described = must_succeed("a description", client.call(request).await)?;
    if described.migrations != names {
        return violation(format!("the migrations {names:?} are recorded as {:?}", described.migrations));
    }
    Ok(described.restores.last().cloned())
}

fn upsert(database: &str, values: &BTreeMap<String, u64>) -> TransactRequest {
    let writes = values.iter().map(|(id, n)| json!({"op": "upsert", "table": "items", "id": id, "record": {"n": n}}));
    typed(json!({"database": database, "writes": Vec::from_iter(writes)}))
}

async fn write_until_held(run: &Run, database: &str, written: &mut BTreeMap<String, u64>) -> Result<(), String> {
    let client = run.client(run.account());
    for _ in 0..2 * RECORDS {
        let value = BTreeMap::from([(run.between(0, 2 * RECORDS).to_string(), run.between(1, 99))]);
        let reply = client.call(upsert(database, &value)).await;
        if reply.as_ref().is_err_and(|error| error.is(&MIGRATING)) {
            break;
        }
        must_succeed("a concurrent write", reply)?;
        written.extend(value);
        run.pause(20).await;
    }
    Ok(())
}

/// Fills `copy` from `n`, and then multiplies `n` in place. Each conversion has the name of the field that it sets.
async fn migrate(run: &Run, table: &str) -> Result<(), String> {
    let client = run.client(run.account());
    for (name, fills) in [("copy", json!(["copy"])), ("n", json!([]))] {
        let begin = json!({"table": table, "name": name, "step": "begin", "fills": fills});
        must_succeed("a beginning", client.call(typed::<ConvertRequest>(begin)).await)?;
        convert(&client, table, "copy", 1).await?;
    }
    convert(&client, table, "n", 100).await
}

async fn convert(client: &Client, table: &str, name: &str, factor: u64) -> Result<(), String> {
    loop {
        let mut request = json!({"table": table, "name": name});
        let page = must_succeed("a page", client.call(typed::<ReadConversionRequest>(request.clone())).await)?;
        if page.status.scanned && page.records.is_empty() {
            return Ok(());
        }
        let result = |at: usize| {
            let value = page.records[at].0["n"].as_u64().unwrap_or(0) * factor;
            json!({"position": page.positions[at], "version": page.versions[at], "set": {name: value}})
        };
        request["records"] = (0..page.records.len()).map(result).collect();
        must_succeed("a batch", client.call(typed::<ConvertRequest>(request)).await)?;
    }
}
