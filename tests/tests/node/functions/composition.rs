//! Child runs, restarts, cancellations that undo and rollbacks of workflows, in the real engine.

use super::*;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

const SOURCE: &str = include_str!("composition.js");

#[tokio::test]
async fn runs_compose_and_survive_a_bad_deploy() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let call = async |endpoint: &str, name: &str, mut body: Value| {
        (body["name"], body["id"]) = (name.into(), "a".into());
        http.call(&format!("/v1/workflow/{endpoint}"), &body).await?.done()
    };
    let ended = async |name: &str| {
        wait::until(name, TIMEOUT, || async {
            let run = call("Status", name, json!({})).await?;
            Ok((run["status"] != "running").then_some(run))
        })
        .await
    };
    http.call_compiled("/v1/workflow/Deploy", json!({ "source": SOURCE })).await?.done()?;
    for name in ["family", "collector", "approval"] {
        call("Start", name, json!({})).await?;
    }
    assert_eq!(ended("family").await?["result"], json!([[2, 4, 6], true, "child_failed", true]));

    for (value, signal) in ["item", "item", "item", "go"].into_iter().enumerate() {
        call("Signal", "collector", json!({ "signal": signal, "value": value })).await?;
    }
    let run = ended("collector").await?;
    assert_eq!(json!([run["result"], run["restarts"]]), json!([[[0, 1, 2], 3], 2]), "{run}");

    // The cancellation arrives while the bank holds the request of the first step.
    let bank = TcpListener::bind("127.0.0.1:0").await?;
    let undone =
        json!([["charge", "completed"], ["ship", "cancelled"], ["refund", "completed"], ["release", "completed"]]);
    let too_late = json!([["charge", "completed"], ["release", "completed"]]);
    for (is_last, status, expected) in [(false, "cancelled", undone), (true, "completed", too_late)] {
        let input = json!({ "url": format!("http://{}/", bank.local_addr()?), "isLast": is_last });
        call("Start", "saga", json!({ "input": input })).await?;
        let mut request = BufReader::new(tokio::time::timeout(TIMEOUT, bank.accept()).await??.0).lines();
        while request.next_line().await?.is_some_and(|line| !line.is_empty()) {}
        assert_eq!(call("Cancel", "saga", json!({ "undo": true })).await?["status"], "running");
        request.get_mut().write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 2\r\n\r\nR1").await?;
        let run = ended("saga").await?;
        let steps = run["steps"].as_array().into_iter().flatten().map(|step| json!([step["name"], step["status"]]));
        assert_eq!((run["status"].as_str(), steps.collect::<Value>()), (Some(status), expected), "{run}");
        call("Delete", "saga", json!({})).await?;
    }

    let broken = SOURCE.replace("\"first version\"", "misspelt");
    http.call_compiled("/v1/workflow/Deploy", json!({ "source": broken })).await?.done()?;
    call("Signal", "approval", json!({ "signal": "go" })).await?;
    assert_eq!(ended("approval").await?["result"], "first version");
    call("Delete", "approval", json!({})).await?;
    call("Start", "approval", json!({})).await?;
    call("Signal", "approval", json!({ "signal": "go" })).await?;
    assert_eq!(ended("approval").await?["status"], "failed");
    call("Signal", "approval", json!({ "signal": "later" })).await?;
    http.call("/v1/workflow/Rollback", &json!({ "name": "approval" })).await?.done()?;
    http.call("/v1/workflow/RetryAll", &json!({ "name": "approval", "version": 2 })).await?.done()?;
    let run = ended("approval").await?;
    assert_eq!(json!([run["result"], run["signals"]]), json!(["first version", ["later"]]));
    node.check_no_panic()
}
