//! Tests what a workflow's script sees in the real engine: replays, the errors of steps, and the mistakes that fail a run.

use super::*;
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;

#[tokio::test]
async fn each_workflow_ends_with_its_expected_result() -> Result<()> {
    let (node, carrier) = (node().await?, TcpListener::bind("127.0.0.1:0").await?);
    let env_vars = json!({ "CARRIER": format!("http://{}/", carrier.local_addr()?) });
    // `carrier` is a mock HTTP server that reads each request and closes the connection without answering.
    tokio::spawn(async move {
        while let Ok((mut connection, _)) = carrier.accept().await {
            let _ = connection.read(&mut [0; 4096]).await;
        }
    });
    let http = node.caller();
    let call = async |name: &str, body: Value| http.call(&format!("/v1/workflow/{name}"), &body).await?.done();
    let folder = std::path::Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("tests/node/functions");
    let read = |name: &str| std::fs::read_to_string(folder.join(name));
    let deploy = json!({ "source": read("workflows.js")?, "env_vars": env_vars });
    let deployed = http.call_compiled("/v1/workflow/Deploy", deploy).await?.done()?;
    let cases: serde_json::Map<String, Value> = serde_json::from_str(&read("workflows.json")?)?;
    assert_eq!(deployed["workflows"].as_array().map(Vec::len), Some(cases.len()));
    for (name, case) in &cases {
        call("Start", json!({ "name": name, "id": "a", "input": { "n": 1 } })).await?;
        for one in case["signals"].as_array().into_iter().flatten() {
            call("Signal", json!({ "name": name, "id": "a", "signal": one["signal"], "value": one["value"] })).await?;
        }
    }
    for (name, case) in &cases {
        let run = wait::until(name, TIMEOUT, || async {
            let run = call("Status", json!({ "name": name, "id": "a" })).await?;
            Ok((run["status"] != "running").then_some(run))
        })
        .await?;
        let (error, expected) = (run["error"].as_str().unwrap_or_default(), case["error"].as_str());
        assert!(expected.map_or(run["status"] == "completed", |part| error.contains(part)), "{run}");
        assert_eq!(run["result"], case["result"], "{run}");
        assert!(case["attempts"].is_null() || run["steps"][0]["attempts"] == case["attempts"], "{run}");
    }
    let logs = call("Logs", json!({ "name": "repeatable" })).await?;
    assert_eq!(logs["logs"].as_str().map(|text| text.matches("logged once").count()), Some(1), "{logs}");
    node.check_no_panic()
}
