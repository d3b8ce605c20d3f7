//! Kills a node while the tasks of `tests/applications/shop` wait between two of their calls, one at each such point.

use super::{TIMEOUT, node};
use anyhow::Result;
use serde_json::{Value, json};
use tests::http::Http;
use tests::wait;
use tokio::net::TcpListener;

/// Each task, with the number of its calls and fetches.
const TASKS: [(&str, u32); 2] = [("checkout", 5), ("wages", 7)];
/// While the secret `hold` is set, a task stops after its call number `stop`, in a fetch that is never answered.
const HOLD: &str = "
for (const [name, task] of Object.entries(tasks)) tasks[name] = (input) => {
    let [calls, real] = [0, fetch];
    const held = (send) => async (...args) => {
        const reply = await send(...args);
        if (++calls === input.stop && process.env.HOLD === 'yes') await real(input.gate);
        return reply;
    };
    [commons.call, globalThis.fetch] = [held(commons.call), held(real)];
    return task(input);
};";

async fn call(http: &Http, path: &str, body: Value) -> Result<Value> {
    call_with(http, &format!("/v1/{path}"), &body, &[]).await
}

/// Calls with the longest deadline. On a busy machine, the default one would end the first held task before the last
/// one is held.
async fn call_with(http: &Http, path: &str, body: &Value, headers: &[(&str, &str)]) -> Result<Value> {
    let (headers, body) = ([headers, &[("Commons-Timeout-Ms", "60000")]].concat(), body.to_string());
    let attempt = || async {
        let reply = http.send("POST", path, &headers, body.as_bytes()).await?;
        Ok((reply.json()?["reason"] != "compiling").then_some(reply))
    };
    wait::until("the node to finish compiling", 2 * TIMEOUT, attempt).await?.done()
}

async fn add_records(http: &Http, task: &str, who: &str) -> Result<Vec<String>> {
    let (table, ids) = match task {
        "checkout" => ("shop/stock", vec![who.to_string()]),
        _ => ("shop/wages", vec![format!("{who}a"), format!("{who}b")]),
    };
    for id in &ids {
        call(http, "db/Create", json!({"table": table, "record": {"id": id, "left": 1, "who": who, "paid": false}}))
            .await?;
        call(http, "wallet/Create", json!({"id": id, "overdraft_limit": 100})).await?;
    }
    Ok(ids)
}

async fn check(way: &str) -> Result<()> {
    // A development node accepts mail without a mail server.
    let setup = tests::Setup::new(tests::Verb::Dev)?;
    let (mut node, partner) = tokio::try_join!(setup.start(), node())?;
    let receipt = "exports.receipt = () => ({ receipt: Math.random() })";
    call(&partner.caller(), "function/Deploy", json!({"name": "receipt", "runtime": "js", "source": receipt})).await?;
    let (http, url) = (node.caller(), format!("http://{}/fn/receipt", partner.http()));
    let (source, env) =
        ([include_str!("../../../applications/shop/shop.js"), HOLD].concat(), json!({"HOLD": "secret:hold"}));
    call(&http, "secret/Set", json!({"key": "hold", "value": "yes"})).await?;
    call(&http, "db/SetSchema", json!({"database": "shop", "tables": {"stock": {}, "orders": {}, "wages": {}}}))
        .await?;
    call(&http, "workflow/Deploy", json!({"source": source, "env_vars": env})).await?;
    let mut cases = vec![];
    for (task, stop) in TASKS.into_iter().flat_map(|(task, calls)| (1..=calls).map(move |stop| (task, stop))) {
        let (who, gate) = (format!("{task}{stop}"), TcpListener::bind("127.0.0.1:0").await?);
        if way != "step" {
            let function = json!({"name": who, "runtime": "js", "source": source, "env_vars": env, "topic": who, "entrypoint": "handle"});
            call(&http, "function/Deploy", function).await?;
        }
        let input = json!({"task": task, "who": who, "url": url, "stop": stop, "gate": format!("http://{}", gate.local_addr()?)});
        let (path, body) = match way {
            "function" => ("/v1/function/Call", json!({"name": who, "request": input})),
            "trigger" => ("/v1/event/Publish", json!({"topic": who, "message": input})),
            _ => ("/v1/workflow/Start", json!({"name": "run", "id": who, "input": input})),
        };
        cases.push((add_records(&http, task, &who).await?, who, path, body, gate));
    }
    let mut held = vec![];
    for (_, who, path, body, gate) in &cases {
        let (http, who, path, body) = (http.clone(), who.clone(), *path, body.clone());
        tokio::spawn(async move { call_with(&http, path, &body, &[("Idempotency-Key", &who)]).await });
        held.push(tokio::time::timeout(TIMEOUT, gate.accept()).await??);
    }
    call(&http, "secret/Set", json!({"key": "hold", "value": "no"})).await?;
    let child = node.child_pid().expect("`commons dev` runs its node as a child");
    node.signal("STOP")?;
    tests::signal(child, "KILL")?;
    node.kill()?;
    wait::until("the node's end", TIMEOUT, || async { Ok((!tests::is_alive(child)).then_some(())) }).await?;
    node.restart().await?;

    // The retries run together, because that of a call first waits for its lost attempt.
    let retries = cases
        .iter()
        .map(|(_, who, path, body, _)| async { call_with(&http, path, body, &[("Idempotency-Key", who)]).await });
    futures::future::try_join_all(retries).await?;
    for (_, who, ..) in &cases {
        let has_ended = || async {
            Ok((way != "step"
                || call(&http, "workflow/Status", json!({"name": "run", "id": who})).await?["status"] == "completed")
                .then_some(()))
        };
        wait::until("the end of the run", TIMEOUT, has_ended).await?;
    }
    let mails =
        async || anyhow::Ok(call(&http, "email/Messages", json!({})).await?["messages"].as_array().map(Vec::len));
    wait::until("the last write of every task", TIMEOUT, || async {
        let unpaid = call(&http, "db/Count", json!({"table": "shop/wages", "query": "paid == false"})).await?;
        Ok((unpaid["count"] == 0 && mails().await? >= Some(5)).then_some(()))
    })
    .await?;
    for id in cases.iter().flat_map(|(wallets, ..)| wallets) {
        let expected = if id.starts_with("checkout") { "-3" } else { "100" };
        assert_eq!(call(&http, "wallet/Balance", json!({ "id": id })).await?["balance"], expected, "{way}: {id}");
    }
    assert_eq!(call(&http, "db/Count", json!({"table": "shop/orders"})).await?["count"], 5, "{way}");
    assert_eq!(mails().await?, Some(5), "{way}");
    node.check_no_panic()
}

#[tokio::test]
async fn a_function_a_trigger_and_a_step_finish_once_after_a_kill_between_any_two_calls() -> Result<()> {
    // Together, the three checks would slow each other down while their held tasks use up their time limits.
    check("function").await?;
    check("trigger").await?;
    check("step").await
}
