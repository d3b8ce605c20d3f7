//! Runs a function's script in Node.js, whose results the engine must match.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tokio::process::Command;

/// Returns the result of the script's export `observe` for a request with this body.
pub async fn observe(script: &str, body: &Value) -> Result<Value> {
    let print = "(seen) => process.stdout.write(JSON.stringify(seen), () => process.exit())";
    let program = format!("{{ {script} }} exports.observe({{ body: {body} }}).then({print})");
    let ran = Command::new("node").args(["-e", &program]).output().await.context("cannot run node")?;
    ensure!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    Ok(serde_json::from_slice(&ran.stdout)?)
}

/// Compares two results field by field, so that a failure shows only the field that differs.
#[track_caller]
pub fn assert_same(seen: &Value, in_node: &Value) {
    for (name, expected) in in_node.as_object().expect("the result is an object") {
        assert_eq!(seen.get(name).unwrap_or(seen), expected, "{name}");
    }
}
