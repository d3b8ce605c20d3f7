//! Tests that the metrics and the doctor report the failed and waiting work of users' code.

use super::*;
use tokio::net::TcpListener;

/// Waits until the metrics have these values.
async fn expect(node: &Node, wanted: &[(&str, u32)]) -> Result<()> {
    wait::until(&format!("the metrics {wanted:?}"), TIMEOUT, || async {
        let text = node.caller().get("/metrics").await?.text();
        Ok(wanted.iter().all(|(name, value)| text.contains(&format!("\ncommons_{name} {value}.0\n"))).then_some(()))
    })
    .await
}

#[tokio::test]
async fn failed_runs_dead_letters_and_waiting_events_are_counted_until_they_are_dealt_with() -> Result<()> {
    let (node, webhook) = (node().await?, TcpListener::bind("127.0.0.1:0").await?);
    let url = format!("http://{}/", webhook.local_addr()?);
    // The webhook closes each connection without answering.
    tokio::spawn(async move { while webhook.accept().await.is_ok() {} });
    let (root, shop) = (node.caller(), node.caller().new_account("shop").await?);
    let call = async |path: &str, body: Value| shop.call_compiled(&format!("/v1/{path}"), body).await?.done();

    let source = "export const pay = workflow(async (flow, fails) => { if (fails) throw new Error('no'); })";
    call("workflow/Deploy", json!({ "source": source })).await?;
    for (id, fails) in [("a", true), ("b", false), ("c", true)] {
        call("workflow/Start", json!({ "name": "pay", "id": id, "input": fails })).await?;
    }
    call("actor/Deploy", json!({ "source": "export class Cart { add() { throw new Error('no'); } }" })).await?;
    // One actor has more dead letters than the survey reads at a time.
    for key in ["a"; 10].into_iter().chain(["b"]) {
        call("actor/Send", json!({ "class": "Cart", "key": key, "method": "add" })).await?;
    }
    call("event/ConfigureGroup", json!({ "topic": "mail", "group": "crm", "max_attempts": 1 })).await?;
    call("event/SetWebhook", json!({ "topic": "mail", "group": "crm", "url": url })).await?;
    call("event/Publish", json!({ "topic": "mail", "message": {} })).await?;
    let source = "export default { async fetch(r) { return new Response('', await r.json()); } }";
    root.deploy("ship", source, json!({ "topic": "orders" })).await?;
    for status in [200, 500, 200, 200] {
        root.call("/v1/event/Publish", &json!({ "topic": "orders", "key": "a", "message": { "status": status } }))
            .await?
            .done()?;
    }

    let [actor, group, topic] =
        [r#"dead_letters{kind="actor"}"#, r#"dead_letters{kind="group"}"#, r#"dead_letters{kind="topic"}"#];
    expect(&node, &[("failed_runs", 2), (actor, 11), (group, 1), (topic, 1), ("trigger_backlog_events", 3)]).await?;
    wait::until("the doctor to name the workflow", TIMEOUT, || async {
        let report = tests::backups::run_cli(&node, &["doctor"])?.out.split_whitespace().collect::<Vec<_>>().join(" ");
        Ok(report.contains(r#"2, the latest in the workflow "pay" of the account shop"#).then_some(()))
    })
    .await?;

    let failed = |token: &str, flags: &str| {
        tests::cli::commons(format!("failed --node {} --token {token} {flags}", node.listen()).split_whitespace())
    };
    let token = shop.token.clone().unwrap_or_default();
    let listed = failed(&token, "-o json")?;
    let items: Value = serde_json::from_str(&listed.out)?;
    let count = |kind: &str| items["failed"].as_array().into_iter().flatten().filter(|it| it["kind"] == kind).count();
    assert_eq!(["run", "event", "actor", "parked"].map(count), [2, 1, 11, 0], "{listed:?}");
    // Only an operator can deal with parked messages.
    assert!(listed.err.contains("to retry failed runs") && !listed.err.contains("parked"), "{listed:?}");
    let some = failed(&token, "actor --limit 3")?;
    assert!(some.out.matches("Cart a").count() == 3 && some.err.contains("raise --limit"), "{some:?}");
    assert_eq!(failed(&token, "parked")?.code, Some(1));
    let of_operator = failed(&node.token().unwrap_or_default(), "")?;
    assert_eq!((of_operator.out.trim(), of_operator.err.as_str()), ("no failed work was found", ""));

    call("workflow/Delete", json!({ "name": "pay", "id": "a" })).await?;
    call("actor/DeleteDeadLetters", json!({ "class": "Cart", "key": "a" })).await?;
    call("event/DeleteDeadLetters", json!({ "topic": "mail", "group": "crm", "all": true })).await?;
    root.function("Delete", json!({ "name": "ship" })).await?.done()?;
    // The three events that the function has left are dead letters now.
    expect(&node, &[("failed_runs", 1), (actor, 1), (group, 3), ("trigger_backlog_events", 0)]).await?;
    node.check_no_panic()
}
