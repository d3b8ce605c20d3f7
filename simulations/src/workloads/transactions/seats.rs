//! Clients take the only front seat from each other, with transactions that break a partial unique index and a
//! reference until their last write. The replies must form one chain, in which each takes the seat from the one before.

use super::{must_succeed, typed, violation};
use crate::run::Run;
use serde_json::json;
use services::db::*;

/// The number of a turn, who had the seat before it, and who took it.
type Turn = (u64, String, &'static str);

pub async fn run(run: &Run) -> Result<(), String> {
    let client = run.client(run.account());
    let front = json!({"fields": ["row"], "unique": true, "where": "row == 1"});
    let schema = json!({"database": "hall", "tables": {
        "seats": {"indexes": [front], "references": {"ticket": "tickets"}},
        "tickets": {},
        "counters": {"indexes": [{"fields": ["name"], "unique": true}]},
    }});
    must_succeed("the schema", client.call(typed::<SetSchemaRequest>(schema)).await)?;
    let first = json!({"table": "hall/seats", "id": "nobody", "record": {"row": 1}});
    must_succeed("the first seat", client.call(typed::<CreateRequest>(first)).await)?;
    let mut turns = futures::future::try_join_all(["ann", "bob", "cy"].map(|name| take(run, name))).await?.concat();
    turns.sort();
    let mut holder = "nobody";
    for ((number, from, to), expected) in turns.iter().zip(1..) {
        if *number != expected || from != holder {
            return violation(format!("turn {expected} does not follow the one before it: {turns:?}"));
        }
        holder = to;
    }
    Ok(())
}

async fn take(run: &Run, name: &'static str) -> Result<Vec<Turn>, String> {
    let (client, mut turns) = (run.client(run.account()), vec![]);
    while run.goes_on() {
        let request = typed::<ReadRequest>(json!({"table": "hall/seats", "query": "row == 1"}));
        let front = must_succeed("a read", client.call(request).await)?.records;
        let [holder] = &front[..] else { return violation(format!("the front seat is held by {front:?}")) };
        let (holder, ticket) = (holder.0["id"].as_str().unwrap_or_default(), format!("{name}{}", turns.len()));
        run.pause(1500).await;
        if holder == name {
            continue;
        }
        let writes = json!([
            {"op": "upsert", "table": "counters", "on": ["name"], "record": {"name": "turns"}, "increment": {"n": 1}},
            {"op": "upsert", "table": "seats", "id": name, "record": {"row": 1, "ticket": ticket}},
            {"op": "update", "table": "seats", "id": holder, "record": {"row": 2}, "where": "row == 1"},
            {"op": "create", "table": "tickets", "id": ticket},
        ]);
        let request = typed::<TransactRequest>(json!({"database": "hall", "writes": writes, "returning": true}));
        let reply = client.call(request).await;
        if !reply.as_ref().is_err_and(|error| error.is(&CONDITION_FAILED)) {
            let records = json!(must_succeed("a turn", reply)?.records);
            turns.push((records[0]["n"].as_u64().unwrap_or(0), holder.into(), name));
        }
    }
    Ok(turns)
}
