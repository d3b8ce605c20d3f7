//! Counts the log entries of an account's `db` writes with request ids. One caller writes, so no two share an entry.

use crate::Bench;
use crate::report::{Figure, figure};
use crate::stores::call::Call;
use crate::stores::{Commons, records};
use anyhow::Result;
use serde_json::json;
use std::path::Path;

const CALLS: u32 = 200;

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    ours.push(bench, "[databases.app.tables.tasks]", &[]).await?;
    let (table, task) = ("app/tasks", records::task("ann", 0));
    let writes = [
        ("Create", json!({"table": table, "record": task})),
        ("Update", json!({"table": table, "id": "t0", "upsert": true, "increment": {"edits": 1}})),
        ("Batch", json!({"table": table, "writes": [{"record": task}]})),
    ];
    let (mut http, mut figures) = (ours.http().await?, vec![]);
    for (endpoint, request) in writes {
        let call = Call::post(format!("/v1/db/{endpoint}"), &request).with_request_id();
        let before = ours.log_entries().await?;
        for _ in 0..CALLS {
            call.send(&mut http).await?;
        }
        let entries = (ours.log_entries().await? - before) / f64::from(CALLS);
        figures.push(figure("commits", format!("log entries for db.{endpoint} with a request id"), entries));
    }
    let count = Call::post("/v1/db/Count", &json!({"table": table}));
    count.expecting("/count", 2 * CALLS + 1).send(&mut http).await?;
    let edited = Call::post("/v1/db/Get", &json!({"table": table, "id": "t0"}));
    edited.expecting("/record/edits", CALLS).send(&mut http).await?;
    Ok(figures)
}
