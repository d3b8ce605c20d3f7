//! One node with functions, which are called at their public URLs.

use super::Commons;
use crate::Bench;
use crate::load::Function;
use crate::processes::until;
use anyhow::Result;
use serde_json::json;
use std::path::Path;
use std::time::Duration;

const FIVE_READS: &str = r#"for (let n = 0; n < 5; n++) {
  const { records } = await commons.call("db", "Read", { table: "app/tasks", id: `t${n}` });
  if (records.length !== 1) throw new Error("a record is missing");
}"#;

pub async fn start(bench: &Bench, binary: &Path) -> Result<Commons> {
    let commons = Commons::start(bench, binary, 1).await?;
    let client = commons.client(&commons.account_token).await?.with_deadline(Duration::from_secs(60));
    let schema = json!({"database": "app", "tables": {"tasks": {}}});
    client.call_json("db", "SetSchema", &schema).await?;
    for n in 0..5 {
        let request = json!({"table": "app/tasks", "id": format!("t{n}"), "record": super::records::task("ann", n)});
        client.call_json("db", "Create", &request).await?;
    }
    for (function, body) in [
        (Function::Trivial, ""),
        (Function::FiveReads, FIVE_READS),
        (Function::Waiting, "await new Promise((resolve) => setTimeout(resolve, 200));"),
    ] {
        let source = format!("export default {{ async fetch() {{ {body} return Response.json({{ done: true }}); }} }}");
        let request = json!({"name": function.name(), "runtime": "js", "source": source, "scopes": ["db:read"]});
        // The first deployment waits for the engine to be compiled.
        until(async || Ok(client.call_json("function", "Deploy", &request).await?)).await?;
    }
    Ok(commons)
}
