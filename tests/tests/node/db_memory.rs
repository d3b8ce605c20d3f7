//! SQL and `expand` keep to the memory budget of a small node.

use anyhow::{Result, ensure};
use serde_json::json;
use tests::{Setup, Verb};

#[tokio::test]
async fn an_sql_query_gets_a_quarter_of_the_budget() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--memory=512MiB").start().await?;
    let request = json!({"sql": "SELECT length(hex(zeroblob(60000000)))"});
    let error = node.caller().call("/v1/db/Sql", &request).await?.json()?;
    ensure!(error["reason"] == "sql_memory_limit" && error["detail"].to_string().contains("128 MiB"), "{error}");
    node.check_no_panic()
}

#[tokio::test]
async fn expanding_records_takes_little_more_memory_than_their_text() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--memory=512MiB").start().await?;
    let http = node.caller();
    let tables = json!({"teams": {}, "notes": {"references": {"team": "teams"}}});
    http.call("/v1/db/SetSchema", &json!({"database": "app", "tables": tables})).await?.done()?;
    let team = json!({"id": "red"});
    http.call("/v1/db/Create", &json!({"table": "app/teams", "record": team})).await?.done()?;
    let note = json!({"table": "app/notes", "record": {"team": "red", "items": vec![json!({"a": 1}); 4000]}});
    for _ in 0..60 {
        http.call("/v1/db/Create", &note).await?.done()?;
    }
    let before = node.memory("VmHWM")?;
    let page = http.call("/v1/db/Read", &json!({"table": "app/teams", "expand": ["notes.team.team"]})).await?.done()?;
    let growth = node.memory("VmHWM")?.saturating_sub(before);
    let last = &page["records"][0]["_expand"]["notes.team"][59];
    ensure!(last["items"] == note["record"]["items"] && last["_expand"]["team"] == team);
    ensure!(growth < 50 << 20, "the node grew by {} MiB", growth >> 20);
    node.check_no_panic()
}
