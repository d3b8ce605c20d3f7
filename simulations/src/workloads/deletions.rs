//! Teams with large cascades are deleted while another client adds records to them and leaders are lost.
//!
//! Each deletion must remove every record of its team, or none. It must be refused exactly if a bill, which restricts
//! a task, was acknowledged. Importing the team again must not bring it back.

use super::transactions::typed;
use super::{must_succeed, violation};
use crate::run::{Client, Run};
use sdk::EndUser;
use serde_json::{Value, json};
use services::db::{self, *};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

const TASKS: u64 = 12;

pub async fn run(run: Run) -> Result<(), String> {
    // With small steps, most faults interrupt a cascade.
    service_support_common::test_limits::lower();
    let (client, service) = (run.client(run.account()), db::service());
    let mut round = 0;
    while run.goes_on() || round == 0 {
        // An end user's `Delete` takes steps only if it exceeds the limit of a transaction.
        let (database, is_end_user) = (format!("app{round}"), round % 8 == 0);
        let mut counts = fill(&client, &database, if is_end_user { 500 } else { 20 }).await?;
        let has_ended = AtomicBool::new(false);
        let deleting = async {
            let result = match is_end_user {
                true => delete(&client, &service, &database).await,
                false => delete_where(&run, &client, &database).await,
            };
            has_ended.store(true, Ordering::Relaxed);
            result
        };
        let writing = add_records(&run, &database, &has_ended, &mut counts);
        let (is_deleted, ()) = futures::future::try_join(deleting, writing).await?;
        import_team(&client, &database, if is_deleted { "deleted" } else { "exists" }).await?;
        let states = describe(&client, &database).await?.states;
        let expected = |table: &str| counts.get(table).copied().filter(|_| !is_deleted).unwrap_or(0);
        if is_deleted == counts.contains_key("bills") || states.iter().any(|it| it.count != expected(&it.name)) {
            return violation(format!("a deletion is not whole: deleted {is_deleted}, wrote {counts:?}, {states:?}"));
        }
        must_succeed("a drop", client.call(DropDatabaseRequest::default().database(database)).await)?;
        run.pause(500).await;
        round += 1;
    }
    Ok(())
}

fn create(table: &str, record: Value) -> Value {
    json!({"op": "create", "table": table, "record": record})
}

/// Creates a team with a chain of tasks and their notes, and returns the number of records in each table.
async fn fill(client: &Client, database: &str, notes: u64) -> Result<BTreeMap<&'static str, i64>, String> {
    let schema = json!({"database": database, "tables": {
        "teams": {"rules": {"delete": "true"}},
        "tasks": {"references": {"team": "teams cascade", "task": "tasks cascade"}},
        "notes": {"references": {"task": "tasks cascade"}},
        "bills": {"references": {"task": "tasks restrict"}},
    }});
    must_succeed("the schema", client.call(typed::<SetSchemaRequest>(schema)).await)?;
    import_team(client, database, "written").await?;
    let mut writes = vec![create("tasks", json!({"id": "0", "team": "a"}))];
    writes.extend((1..TASKS).map(|n| create("tasks", json!({"id": n.to_string(), "task": (n - 1).to_string()}))));
    writes.extend((0..notes).map(|n| create("notes", json!({"task": (n % TASKS).to_string()}))));
    for writes in writes.chunks(25) {
        let request = typed::<TransactRequest>(json!({"database": database, "writes": writes}));
        must_succeed("the records", client.call(request).await)?;
    }
    Ok(BTreeMap::from([("teams", 1), ("tasks", TASKS as i64), ("notes", notes as i64)]))
}

async fn import_team(client: &Client, database: &str, expected: &str) -> Result<(), String> {
    let writes = json!([{"op": "create", "table": "teams", "id": "a"}]);
    let request = typed::<ImportRequest>(json!({"database": database, "writes": writes}));
    let statuses = must_succeed("an import", client.call(request).await)?.statuses;
    if statuses == [expected] { Ok(()) } else { violation(format!("an import gave {statuses:?}, not {expected}")) }
}

async fn add_records(
    run: &Run,
    database: &str,
    has_ended: &AtomicBool,
    counts: &mut BTreeMap<&'static str, i64>,
) -> Result<(), String> {
    let client = run.client(run.account());
    while !has_ended.load(Ordering::Relaxed) {
        let table = ["tasks", "notes", "notes", "bills"][run.between(0, 3) as usize];
        let writes = [create(table, json!({"task": run.between(0, TASKS - 1).to_string()}))];
        let reply = client.call(typed::<TransactRequest>(json!({"database": database, "writes": writes}))).await;
        if !reply.as_ref().is_err_and(|error| error.is(&MISSING_REFERENCE)) {
            must_succeed("a concurrent write", reply)?;
            *counts.entry(table).or_default() += 1;
        }
        run.pause(40).await;
    }
    Ok(())
}

async fn describe(client: &Client, database: &str) -> Result<DescribeDatabaseResponse, String> {
    must_succeed("a description", client.call(DescribeDatabaseRequest::default().database(database.into())).await)
}

/// Returns whether the team was deleted.
async fn delete(client: &Client, service: &sdk::Service, database: &str) -> Result<bool, String> {
    let request = typed::<DeleteRequest>(json!({"table": format!("{database}/teams"), "id": "a"}));
    match client.call_as_user(service, &EndUser::default().id("ann".into()), database, request).await {
        Err(error) if error.is(&STILL_REFERENCED) => Ok(false),
        reply => must_succeed("a deletion", reply).map(|_| true),
    }
}

async fn delete_where(run: &Run, client: &Client, database: &str) -> Result<bool, String> {
    let request = DeleteWhereRequest::default().table(format!("{database}/teams")).query("id == 'a'".into());
    must_succeed("a deletion", client.call(request).await)?;
    loop {
        if let Some(status) = describe(client, database).await?.deletions.pop().filter(|status| status.done) {
            return Ok(status.deleted == 1);
        }
        run.pause(100).await;
    }
}
