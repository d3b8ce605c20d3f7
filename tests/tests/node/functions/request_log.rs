//! Finds requests by the ids of their responses, and follows them into the work that they caused.

use super::{TIMEOUT, node};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use tests::http::{Http, Reply};
use tests::{Setup, Verb, wait};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

const SHOP: &str = "export default { async fetch(request) {
  if (request.method === 'GET') return new Response('ready');
  await commons.call('db', 'Read', { table: 'orders', query: 'n > 1' });
  const echo = await fetch(process.env.SERVER + '/echo/canary?key=canary');
  await commons.call('actor', 'Send', { class: 'Cart', key: 'private-key', method: 'add', args: 'canary' });
  await commons.call('event', 'Publish', { topic: 'sold', message: { text: 'canary' } });
  console.log('private-line');
  return new Response(await echo.text(), { status: 502 });
} }";
const CART: &str = "export class Cart { add() {\n throw new Error('private-error') } }";
const SOLD: &str = "export const sold = () => commons.call('cache', 'Set', { key: 'canary', value: 'canary' })";

/// Starts a server that answers each request with its head, and returns its address.
async fn echo_server() -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?.to_string();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") {
                head.push(char::from(stream.read_u8().await?));
            }
            let reply = format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{head}", head.len());
            stream.write_all(reply.as_bytes()).await?;
        }
        anyhow::Ok(())
    });
    Ok(address)
}

fn id_of(reply: &Reply) -> Result<String> {
    Ok(reply.header("commons-trace-id").context("the response has no trace id")?.into())
}

async fn read(reader: &Http, id: &str) -> Result<Value> {
    reader.call("/v1/account/ReadTrace", &json!({ "id": id })).await?.json()
}

/// Returns the span that has these names from the root down to itself.
fn find<'a>(trace: &'a Value, names: &[&str]) -> Option<&'a Value> {
    let (name, above) = names.split_last()?;
    let parent = if above.is_empty() { json!("") } else { find(trace, above)?["span"].clone() };
    trace["spans"].as_array()?.iter().find(|span| span["name"] == *name && span["parent"] == parent)
}

#[tokio::test]
async fn a_visit_leads_its_own_account_to_its_calls_fetches_messages_and_events() -> Result<()> {
    let node = node().await?;
    let (root, visitor, host) = (node.caller(), Http::new(node.http(), None), echo_server().await?);
    let (shop, other) = (root.new_account("shop").await?, root.new_account("other").await?);
    shop.deploy("sold", SOLD, json!({"topic": "sold"})).await?;
    shop.call_compiled("/v1/actor/Deploy", json!({"source": CART})).await?.done()?;
    let app =
        json!({"name": "shop", "source": SHOP, "scopes": ["*"], "env_vars": {"SERVER": format!("http://{host}")}});
    shop.call("/v1/app/Run", &app).await?.done()?;
    for n in 0..3 {
        shop.call("/v1/db/Create", &json!({"table": "orders", "record": {"n": n}})).await?.done()?;
    }
    wait::until("the app", TIMEOUT, || async { Ok((visitor.get("/apps/shop/").await?.code == 200).then_some(())) })
        .await?;
    let developer = root.new_token("shop", &["account:read", "app:Logs", "actor:read"]).await?;
    let (viewer, stranger) =
        (root.new_token("shop", &["account:read"]).await?, root.new_token("other", &["account", "*"]).await?);

    for flags in ["", "00", "01"] {
        let sent = format!("00-{flags:a>32}-00000000000000aa-{flags}");
        let path = "/apps/shop/reset/canary0123456789abcdef?code=canary";
        let reply = visitor.send("PUT", path, &[("traceparent", &sent), ("tracestate", "a=1, b=2")], b"canary").await?;
        assert_eq!(reply.text().contains("tracestate: a=1,b=2\r"), !flags.is_empty());
        let id = id_of(&reply)?;
        assert_eq!([sent.contains(&id), reply.text().contains(&id)], [!flags.is_empty(); 2]);
        let below = |trace: &Value, names: &[&str]| find(trace, &[&["app.Visit", "app:shop"], names].concat()).cloned();
        let (trace, message) = wait::until("the message and the event", TIMEOUT, || async {
            let trace = read(&developer, &id).await?;
            let event = below(&trace, &["event.Publish", "sold", "function:sold", "cache.Set"]);
            Ok(event.and(below(&trace, &["actor.Send", "add"])).map(|message| (trace, message)))
        })
        .await?;
        let query = below(&trace, &["db.Read"]).context("no query")?;
        assert_eq!([&query["table"], &query["rows"]], ["orders", "3"]);
        assert_eq!(below(&trace, &[&host]).context("no fetch")?["code"], 200);
        assert_eq!(below(&trace, &[&host]).context("no fetch")?["method"], "GET");
        assert_eq!(below(&trace, &[]).context("no code")?["logs"][0]["text"], "private-line");
        assert!(message["code"] == 500 && message["logs"].to_string().contains(".js:2:"), "{message}");
        assert!(!trace.to_string().contains("canary") && !trace.to_string().contains("echo"), "{trace}");

        let forged = json!({"id": id, "by": {"account": "shop", "token": "root", "scopes": ["admin"]}});
        let limited = viewer.call_account("ReadTrace", forged).await?;
        assert_eq!(limited["missing_scopes"], json!(["actor:Logs", "app:Logs"]));
        let exported = root.call("/v1/_/Trace", &json!({"id": id})).await?.done()?;
        for shown in [limited.to_string(), exported.to_string()] {
            assert!(shown.contains("actor:Cart") && !shown.contains("private-"), "{shown}");
        }
        assert_eq!(read(&stranger, &id).await?["reason"], "no_such_trace");
        let borrowed = format!("00-{id}-00000000000000aa-01");
        other.send("POST", "/v1/helloworld/Call", &[("traceparent", &borrowed)], br#"{"name":"x"}"#).await?.done()?;
        let foreign = read(&stranger, &id).await?.to_string();
        assert!(foreign.contains("helloworld") && !foreign.contains("shop"), "{foreign}");
        assert!(!read(&developer, &id).await?.to_string().contains("helloworld"));
        assert_eq!(stranger.call("/v1/account/ReadTrace", &json!({"id": id, "account": "shop"})).await?.code, 403);

        let filter = json!({"target": "app:shop", "path": "/reset", "code": 502, "limit": 1});
        let entry = viewer.call_account("RecentCalls", filter).await?["calls"][0].take();
        assert_eq!([&entry["id"], &entry["method"], &entry["path"]], [&*id, "PUT", "/reset/*"]);
    }
    assert!(root.get("/metrics").await?.text().contains(r#"endpoint="~Visit",code="502",reason="error_status"} 3"#));
    node.check_no_panic()
}

#[tokio::test]
async fn calls_are_found_and_counted() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let http = node.caller();
    let calls = [
        ("function/Call", json!({"name": "a"}), "target", "function:a"),
        ("actor/Call", json!({"class": "B", "key": "k", "method": "m"}), "target", "actor:B"),
        ("actor/Send", json!({"class": "C", "key": "k", "method": "m"}), "target", "actor:C"),
        ("workflow/Start", json!({"name": "d", "id": "k"}), "target", "workflow:d"),
        ("workflow/Signal", json!({"name": "e", "id": "k", "signal": "s"}), "target", "workflow:e"),
        ("db/Transact", json!({"database": "f"}), "table", "f"),
        ("db/Read", json!({"table": "g/h", "id": "k"}), "table", "g/h"),
        ("db/Read", json!({"limit": "many"}), "reason", "bad_body"),
    ];
    for (path, body, field, expected) in &calls {
        let reply = http.call(&format!("/v1/{path}"), body).await?;
        let span = read(&http, &id_of(&reply)?).await?["spans"][0].take();
        assert!(span[field] == *expected && span["code"] == reply.code, "{path}: {span}");
    }
    let listed = http.call_account("RecentCalls", json!({"minutes": true, "min_duration_ms": 600_000})).await?;
    let minutes = listed["minutes"].as_array().into_iter().flatten();
    let counted: usize = minutes.filter_map(|minute| minute["calls"].as_str()?.parse::<usize>().ok()).sum();
    assert_eq!((&listed["calls"], counted), (&json!([]), calls.len()));
    assert_eq!(read(&http, &"ab".repeat(16)).await?["reason"], "no_such_trace");
    assert_eq!(read(&http, "ab").await?["code"], 400);
    Ok(())
}

#[tokio::test]
async fn a_retried_actor_call_is_not_shown_as_a_second_message() -> Result<()> {
    let node = node().await?;
    let root = node.caller();
    let source = "export class Bill { state = {};
        pay() { if (this.state.paid) throw new Error('twice'); this.state.paid = 1 } }";
    root.call_compiled("/v1/actor/Deploy", json!({ "source": source })).await?.done()?;
    let pay = json!({"class": "Bill", "key": "a", "method": "pay"});
    root.call_with_id("/v1/actor/Call", &pay, "one").await?.done()?;
    let id = id_of(&root.call_with_id("/v1/actor/Call", &pay, "one").await?)?;
    let trace = wait::until("the trace of the retry", TIMEOUT, || async {
        Ok(Some(read(&root, &id).await?).filter(|trace| find(trace, &["actor.Call"]).is_some()))
    })
    .await?;
    assert!(find(&trace, &["actor.Call", "pay"]).is_none_or(|span| span["code"] != 500), "{trace}");
    node.check_no_panic()
}
