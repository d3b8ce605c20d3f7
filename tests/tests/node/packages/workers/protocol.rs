//! What callers and workers see when answers are missing, late, repeated or wrong.

use super::*;
use crate::packages::probe::TIMEOUT;
use crate::projects::{assert_has, node};
use tests::cluster::{Cluster, Size};

const NO_WORKER: &str = "503 no_worker not_run cluster";
const LOST: &str = "503 worker_lost unknown cluster";

fn cents(cents: i64) -> Value {
    json!({"response": {"cents": cents}})
}

#[tokio::test]
async fn a_call_reaches_one_free_worker_or_never_runs() -> Result<()> {
    let node = node().await?;
    let (host, serving) = shop(&node).await?;
    check_routing(&host.http, &serving, &serving).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_caller_the_stream_and_the_reply_can_each_have_their_own_node() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 2 }, None).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let (host, serving) = shop(&cluster.nodes[0]).await?;
    let [streaming, replying] = [1, 2].map(|number| Http::new(cluster.nodes[number].http(), serving.token.clone()));
    check_routing(&host.http, &streaming, &replying).await?;

    // The calls of one node use the slots of all nodes at once.
    let (mut workers, mut items) = (vec![], vec![]);
    for http in [&serving, &streaming, &replying, &replying] {
        workers.push(Worker::connect(http, &["Quote"], 1).await?);
    }
    let calls = [0, 1, 2, 3].map(|number| quote(&host.http, &number.to_string()));
    for worker in &mut workers {
        items.push(worker.next().await?);
    }
    for item in &items {
        reply(&serving, item, cents(item["request"]["item"].as_str().context("no item")?.parse()?)).await?;
    }
    for (number, call) in calls.into_iter().enumerate() {
        assert_eq!(call.await?.done()?["cents"], number);
    }

    let mut doomed = Worker::connect(&streaming, &["Pay"], 1).await?;
    let call = start(&host.http, "Pay", json!({}), &[]);
    doomed.next().await?;
    cluster.nodes[1].kill()?;
    assert_eq!(error_of(call).await?, LOST);
    cluster.check_no_panic()
}

async fn check_routing(caller: &Http, streaming: &Http, replying: &Http) -> Result<()> {
    // The only slot is taken, and nobody serves the other endpoint.
    let mut worker = Worker::connect(streaming, &["Quote", "NotPushedYet"], 1).await?;
    let first = quote(caller, "first");
    let item = worker.next().await?;
    assert_eq!((&item["request"], &item["user"]), (&json!({"item": "first", "count": 1}), &Value::Null));
    for refused in [quote(caller, "refused"), start(caller, "Pay", json!({}), &[("Idempotency-Key", "refused")])] {
        assert_eq!(error_of(refused).await?, NO_WORKER);
    }
    assert_eq!(reply(replying, &item, cents(1)).await?["accepted"], true);
    assert_eq!(reply(replying, &item, cents(2)).await?["accepted"], false);
    assert_eq!(first.await?.done()?["cents"], 1);

    // A draining worker gets no call, and its stream ends with its last answer.
    let second = quote(caller, "second");
    let item = worker.next().await?;
    assert_eq!(item["request"]["item"], "second");
    assert_eq!(reply(replying, &worker.heartbeat, json!({"drain": true})).await?["accepted"], true);
    let mut successor = Worker::connect(streaming, &["Quote", "Pay"], 8).await?;
    reply(replying, &item, cents(2)).await?;
    assert_eq!((second.await?.done()?, worker.next().await?), (json!({"cents": 2}), Value::Null));

    // A worker that has let a deadline pass gets calls again once it answers.
    let late = start(caller, "Quote", json!({"item": "late"}), &[("Commons-Timeout-Ms", "3000")]);
    let item = successor.next().await?;
    assert_eq!(item["request"]["item"], "late");
    assert_has(&error_of(late).await?, &["504", "unknown"]);
    assert_eq!(error_of(quote(caller, "refused")).await?, NO_WORKER);
    assert_eq!(reply(replying, &item, cents(3)).await?["accepted"], false);

    // The retry of a call whose stream has broken has the same id, and further retries get its stored reply.
    let broken = pay(caller, "key");
    let item = successor.next().await?;
    drop(successor);
    assert_eq!(error_of(broken).await?, LOST);
    let mut worker = Worker::connect(streaming, &["Pay"], 1).await?;
    let retry = pay(caller, "key");
    let again = worker.next().await?;
    assert_eq!(again["id"], item["id"]);
    assert_eq!(reply(replying, &item, json!({"response": {"paid": 1}})).await?["accepted"], false);
    reply(replying, &again, json!({"response": {"paid": 2}, "drain": true})).await?;
    assert_eq!((retry.await?.done()?, worker.next().await?), (json!({"paid": 2}), Value::Null));
    assert_eq!(pay(caller, "key").await?.done()?, json!({"paid": 2}));
    Ok(())
}

#[tokio::test]
async fn answers_are_held_to_the_declaration_and_only_final_ones_are_stored() -> Result<()> {
    let node = node().await?;
    let (host, serving) = shop(&node).await?;
    let mut worker = Worker::connect(&serving, &["Quote", "Pay"], 1).await?;
    assert_has(&error_of(start(&host.http, "Quote", json!({"item": 1}), &[])).await?, &["400 bad_field"]);
    let refusal = json!({"reason": "closed", "detail": "Come back", "retry_after_ms": 5000, "data": {"opens": 9}});
    // All rows are attempts of one call. Each has the answer, the worker's result, and parts of the caller's error.
    let attempts = [
        (json!({"crash": "out of paper"}), "true", ["function_failed", "out of paper"]),
        (json!({"response": {"paid": "yes"}}), "bad_reply", ["function_failed", "does not fit"]),
        (json!({"error": {"reason": "unheard"}}), "bad_reply", ["function_failed", "do not declare"]),
        (json!({"crash": "both", "response": {"paid": 1}}), "bad_reply", ["function_failed", "only one of"]),
        (json!({ "error": refusal }), "true", [r#""retry_after_ms":5000"#, r#""data":{"opens":9}"#]),
    ];
    let mut ids = std::collections::BTreeSet::new();
    for (answer, for_worker, for_caller) in attempts {
        let call = pay(&host.http, "key");
        let item = worker.next().await?;
        ids.insert(item["id"].to_string());
        assert_has(&reply(&serving, &item, answer).await?.to_string(), &[for_worker]);
        assert_has(&call.await?.text(), &for_caller);
    }
    assert_eq!(error_of(pay(&host.http, "key")).await?, "409 closed ran service");
    assert_eq!(start(&host.http, "Pay", json!({}), &[("Idempotency-Key", "key")]).await?.code, 422);
    let call = quote(&host.http, "pen");
    reply(&serving, &worker.next().await?, json!({"response": {"cents": 5, "margin": 4}})).await?;
    assert_eq!(call.await?.done()?, json!({"cents": 5}));
    for ticket in ["", "nonsense", "shop-prices.1.2", "shop-prices.1.2.3.4"] {
        assert_eq!(reply(&serving, &json!({ "ticket": ticket }), json!({})).await?["reason"], "bad_ticket");
    }

    // Under one request id, each user and each endpoint has its own id. Users do not see why a handler has failed.
    for email in ["ann@example.com", "bob@example.com"] {
        let session = host.call("user.SignUp", json!({"email": email, "password": "correct horse battery"})).await?;
        let user = Http::new(node.http(), session["access_token"].as_str().map(String::from));
        let call = pay(&user, "key");
        let item = worker.next().await?;
        assert_eq!(item["user"]["email"], email);
        ids.insert(item["id"].to_string());
        reply(&serving, &item, json!({"crash": "out of paper"})).await?;
        let failed = call.await?;
        assert!(failed.code == 500 && !failed.text().contains("paper"), "{}", failed.text());
        for closed in ["package/Serve", "package/Reply", "shop-prices.db/Read", "shop-prices.host.wallet/Balance"] {
            assert_eq!(user.call(&format!("/v1/{closed}"), &json!({})).await?.code, 403, "{closed}");
        }
    }
    let call = start(&host.http, "Quote", json!({"item": "tea"}), &[("Idempotency-Key", "key")]);
    let item = worker.next().await?;
    ids.insert(item["id"].to_string());
    reply(&serving, &item, cents(1)).await?;
    call.await?.done()?;

    // A new installation of the name needs a new stream, and has other ids.
    host.call("package.Erase", json!({ "name": NAME })).await?;
    assert_eq!(worker.next().await?["reason"], "account_suspended");
    assert_has(&Worker::connect(&serving, &["Pay"], 1).await.err().context("it opened")?.to_string(), &["not_found"]);
    host.done("push")?;
    let mut worker = Worker::connect(&serving, &["Pay"], 1).await?;
    let call = pay(&host.http, "key");
    let item = worker.next().await?;
    ids.insert(item["id"].to_string());
    reply(&serving, &item, json!({})).await?;
    assert_eq!((call.await?.done()?, ids.len()), (json!({}), 5), "{ids:?}");
    node.check_no_panic()
}
