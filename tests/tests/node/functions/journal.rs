//! Tests that ordinary code takes effect once through retries, changed headers and callers who leave.

use super::{TIMEOUT, assert_error, node};
use anyhow::Result;
use serde_json::{Value, json};
use tests::http::Http;
use tests::slow_server::SlowServer;
use tests::{Node, wait};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

const UUID: &str = "3f2b8c1e-5a47-4d09-9b6e-7c1d2e3f4a5b";

async fn start() -> Result<(Node, Http)> {
    let node = node().await?;
    let http = node.caller();
    http.deploy("code", include_str!("journal.js"), json!({})).await?;
    Ok((node, http))
}

async fn set(http: &Http, key: &str, value: &str) -> Result<()> {
    http.call("/v1/cache/Set", &json!({"key": key, "value": value})).await?.done().map(drop)
}

async fn count(http: &Http, key: &str) -> Result<Value> {
    Ok(http.call("/v1/cache/Get", &json!({ "key": key })).await?.json()?["value"].take())
}

async fn wait_for_count(http: &Http, key: &str, counts: &[&str]) -> Result<()> {
    let reached =
        || async { count(http, key).await.map(|seen| counts.iter().any(|count| seen == *count).then_some(())) };
    wait::until(key, TIMEOUT, reached).await
}

#[tokio::test]
async fn a_retry_sees_what_the_earlier_attempt_saw_and_repeats_only_its_failed_requests() -> Result<()> {
    let ((node, http), (partner_node, partner)) = tokio::try_join!(start(), start())?;
    let url = format!("http://{}/fn/code", partner_node.http());
    set(&http, "padding", &"x".repeat(60_000)).await?;
    let call = async |route: &str| {
        http.call_with_id("/v1/function/Call", &json!({"name": "code", "request": {"route": route, "url": url}}), route)
            .await?
            .json()
    };
    let routes = ["observations", "branches", "charges", "reports", "fallback", "large"];
    let polling = [("polls", "1"), ("marks", ""), ("changes", "1")];
    for route in routes.into_iter().chain(polling.map(|(route, _)| route)) {
        assert_eq!(call(route).await?["reason"], "function_failed", "{route}");
    }
    for route in routes {
        assert_eq!(call(route).await?["reason"], "function_failed", "{route}");
    }
    tokio::try_join!(set(&http, "gate", "open"), set(&partner, "gate", "open"))?;
    for route in routes {
        let reply = call(route).await?;
        assert!(reply["response"]["ticket"].is_string(), "{route}: {reply}");
        assert_eq!(count(&http, route).await?, "1", "{route}");
    }
    assert_eq!(count(&partner, "charge").await?, "1");
    // Code that has failed on a stored reply fails alike, and is told to run afresh.
    for (route, writes) in polling {
        let reply = call(route).await?;
        assert!(reply["detail"].as_str().is_some_and(|detail| detail.ends_with("retry: \"afresh\"")), "{reply}");
        assert_eq!(count(&http, route).await?, writes, "{route}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_step_whose_repeated_post_succeeds_but_cannot_be_recorded_ends_as_unknown() -> Result<()> {
    let (node, (carrier_node, carrier)) = tokio::try_join!(node(), start())?;
    let (http, url) = (node.caller(), format!("http://{}/fn/code/parcel", carrier_node.http()));
    let source = "export const order = workflow((flow, { url, isNamed }) => flow.step('ship', async () => {
        const { ok, status } = await fetch(url, { method: 'POST' });
        await commons.call('cache', 'Increment', { key: 'answers', value: status }, isNamed ? { key: String(status) } : {});
        if (!ok) throw new Error('the carrier is down');
        return 'shipped';
    }, { backoff: 0 }).catch((error) => [error.outcome, error.reason]))";
    http.call_compiled("/v1/workflow/Deploy", json!({ "source": source })).await?.done()?;
    for (is_named, expected) in [(false, json!(["unknown", "request_id_reused"])), (true, json!("shipped"))] {
        set(&carrier, "parcel", "0").await?;
        let id = is_named.to_string();
        let start = json!({"name": "order", "id": id, "input": {"url": url, "isNamed": is_named}});
        http.call("/v1/workflow/Start", &start).await?.done()?;
        let result = wait::until("the run", TIMEOUT, || async {
            let mut status = http.call("/v1/workflow/Status", &json!({"name": "order", "id": id})).await?.done()?;
            Ok((status["status"] != "running").then(|| status["result"].take()))
        });
        assert_eq!((result.await?, count(&carrier, "parcel").await?), (expected, json!("2")));
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_step_that_fails_on_the_response_to_a_post_does_not_send_it_again() -> Result<()> {
    let (node, (office_node, office)) = tokio::try_join!(node(), start())?;
    let (http, url) = (node.caller(), format!("http://{}/fn/code/ticket", office_node.http()));
    let source = "export const order = workflow((flow, { url }) => flow.step('draw', async () => {
        const value = await (await fetch(url, { method: 'POST' })).text();
        await commons.call('cache', 'Increment', { key: 'tickets', value });
        if (value === '1') throw new Error('the first ticket is void');
    }, { retries: 1, backoff: 0 }).catch((error) => error.outcome))";
    http.call_compiled("/v1/workflow/Deploy", json!({ "source": source })).await?.done()?;
    http.call("/v1/workflow/Start", &json!({"name": "order", "id": "a", "input": {"url": url}})).await?.done()?;
    let result = wait::until("the run", TIMEOUT, || async {
        let mut status = http.call("/v1/workflow/Status", &json!({"name": "order", "id": "a"})).await?.done()?;
        Ok((status["status"] != "running").then(|| status["result"].take()))
    });
    assert_eq!((result.await?, count(&http, "tickets").await?), (json!("failed"), json!("1")));
    assert_eq!(count(&office, "ticket").await?, "1");
    node.check_no_panic()
}

#[tokio::test]
async fn changed_headers_never_repeat_a_visit_or_reveal_its_response() -> Result<()> {
    let (node, http) = start().await?;
    let visit = async |key: &str, headers: &[(&str, &str)]| {
        http.visitor()
            .send("POST", "/fn/code/pays", &[headers, &[("Idempotency-Key", key)]].concat(), b"")
            .await?
            .json()
    };
    let (old, new) = (("Authorization", "Bearer old"), ("Authorization", "Bearer new"));
    assert_eq!(visit(UUID, &[old]).await?["reason"], "function_failed");
    set(&http, "gate", "open").await?;
    let first = visit(UUID, &[new]).await?;
    assert!(first["ticket"].is_string(), "{first}");
    assert_eq!(visit(UUID, &[("X-Request-Id", "2"), new]).await?, first);
    assert!(visit("guessable", &[("X-Signature", "ann")]).await?["ticket"].is_string());
    let others = [(UUID, &[old][..]), (UUID, &[]), ("guessable", &[("X-Signature", "bob")]), ("guessable", &[])];
    for (key, headers) in others {
        let refused = visit(key, headers).await?;
        assert_eq!([&refused["reason"], &refused["outcome"]], ["request_id_reused", "ran"], "{refused}");
    }
    assert_eq!(visit("guessable", &[new]).await?["reason"], "guessable_key");
    assert_eq!(count(&http, "pays").await?, "2");
    node.check_no_panic()
}

#[tokio::test]
async fn a_streamed_response_is_stored_or_if_too_long_is_made_again_while_its_caller_has_access() -> Result<()> {
    let (node, http) = start().await?;
    let (stored, too_long) = (1_usize << 20, (1 << 20) + 1);
    for (key, bytes) in [(UUID, stored), (UUID, too_long), ("guessable", too_long)] {
        let visit = async |who: &str| {
            let headers = [("Idempotency-Key", key), ("X-Signature", who)];
            http.visitor().send("POST", "/fn/code/download", &headers, bytes.to_string().as_bytes()).await
        };
        set(&http, "gate", "open").await?;
        let voucher = visit("ann").await?.text();
        assert!(voucher.len() == bytes && visit("ann").await?.text() == voucher, "{}", voucher.trim());
        assert_eq!(visit("bob").await?.json()?["outcome"], "ran");
        http.call("/v1/cache/Delete", &json!({"key": "gate"})).await?.done()?;
        assert_eq!(visit("ann").await?.code, if bytes == stored { 200 } else { 422 });
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_function_finishes_after_its_caller_has_left_and_dropped_timers_are_reported() -> Result<()> {
    let (node, http) = start().await?;
    let (body, token) =
        (json!({"name": "code", "request": {"route": "waits"}}).to_string(), node.token().unwrap_or_default());
    for (path, key) in [("/fn/code/leaves", "leaves"), ("/v1/function/Call", "waits")] {
        let mut socket = TcpStream::connect(node.http()).await?;
        let head = format!("POST {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n");
        let request = format!("{head}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        socket.write_all(request.as_bytes()).await?;
        wait_for_count(&http, key, &["1", "2"]).await?;
        drop(socket);
        wait_for_count(&http, key, &["2"]).await?;
    }
    let source = "export class Late { state = { n: 0 }; add() { setTimeout(() => this.state.n++, 5000) } }";
    http.call_compiled("/v1/actor/Deploy", json!({ "source": source })).await?.done()?;
    let added = http.call("/v1/actor/Call", &json!({"class": "Late", "key": "a", "method": "add"})).await?.json()?;
    assert_error(&added, "actor_failed", "ended before 1 of its timers");
    let logs = async || http.function("Logs", json!({"name": "code"})).await;
    wait::until("the log", TIMEOUT, || async { Ok(logs().await?.text().find("ended before its timers")) }).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_responses_of_visitors_are_stored_outside_the_quota() -> Result<()> {
    let node = node().await?;
    let owner = node.caller().new_account("site").await?;
    owner.deploy("big", "exports.big = () => ({ text: crypto.randomUUID().repeat(10000) })", json!({})).await?;
    let stored = async || {
        anyhow::Ok(node.caller().call("/v1/_/Stored", &json!({"account": "site"})).await?.done()?["bytes"].take())
    };
    let (before, visitor) = (stored().await?, owner.visitor());
    let first = visitor.call_with_id("/fn/big", &json!({}), "one").await?.done()?;
    assert!(visitor.call_with_id("/fn/big", &json!({}), "one").await?.done()? == first);
    assert!(!before.is_null() && stored().await? == before);
    node.check_no_panic()
}

#[tokio::test]
async fn the_request_ids_of_visitors_do_not_count_towards_the_quota() -> Result<()> {
    let node = node().await?;
    let owner = node.caller().new_account("site").await?;
    let source = "exports.count = () => commons.call('cache', 'Increment', { key: 'visits', value: 1 })";
    owner.deploy("count", source, json!({})).await?;
    let counted = async || {
        let stored = node.caller().call("/v1/_/Stored", &json!({"account": "site"})).await?.done()?;
        let bytes = |field: &str| stored[field].as_str().unwrap_or("0").parse::<u64>();
        anyhow::Ok(bytes("kept_bytes")? - bytes("exempt_bytes")?)
    };
    let before = counted().await?;
    for (id, visits) in [("one", "1"), ("two", "2"), ("one", "1")] {
        assert_eq!(owner.visitor().call_with_id("/fn/count", &json!({}), id).await?.done()?["value"], visits);
    }
    assert_eq!(counted().await?, before);
    owner.call_with_id("/v1/function/Call", &json!({"name": "count"}), "own").await?.done()?;
    assert!(counted().await? > before);
    node.check_no_panic()
}

#[tokio::test]
async fn a_retry_does_not_repeat_a_fetch_after_its_secret_was_rotated() -> Result<()> {
    let (node, server) = (node().await?, SlowServer::start(Default::default(), |body| body).await?);
    server.release();
    let source = "exports.pay = async ({ body: { url } }) => {
        const key = process.env.KEY;
        const post = (name, query, authorization) => fetch(url + query, {
            method: 'POST', headers: { 'idempotency-key': name, authorization }, body: JSON.stringify(key),
        }).then((response) => response.json());
        const first = await post('bearer', `?key=${encodeURIComponent(key)}`, `Bearer ${key}`);
        await post('basic', '', `Basic ${btoa(`shop:${key}`)}`);
        await commons.call('wallet', 'Credit', { amount: 1, reference: first });
        if (key === 'old/secret') throw new Error('the secret is revoked');
        return { first, last: await post('last', '', `Bearer ${key}`) };
    }";
    let http = node.caller();
    let set = async |value| http.call("/v1/secret/Set", &json!({"key": "provider", "value": value})).await?.done();
    set("old/secret").await?;
    http.deploy("pay", source, json!({"env_vars": {"KEY": "secret:provider"}})).await?;
    let call = json!({"name": "pay", "request": {"url": server.url}});
    assert!(http.call_with_id("/v1/function/Call", &call, "one").await?.text().contains("revoked"));
    set("a+new/secret").await?;
    let reply = http.call_with_id("/v1/function/Call", &call, "one").await?.done()?;
    assert_eq!(reply["response"], json!({"first": "old/secret", "last": "a+new/secret"}));
    assert_eq!(json!(server.counts().seen), json!({"basic": 1, "bearer": 1, "last": 1}));
    node.check_no_panic()
}
