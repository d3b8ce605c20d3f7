//! Calls installations through every listener. They are installed with the API, so that a call can follow at once.

use anyhow::{Context as _, Result};
use client::actor::{Actor, Class, Context, Failure, Handle, Message, Methods};
use futures::{SinkExt, StreamExt};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::http::{Http, Reply};
use tests::{Node, Setup, Verb, wait};
use tokio_tungstenite::tungstenite::{self, client::IntoClientRequest};

const TIMEOUT: Duration = Duration::from_secs(60);
const MAIN: &str = r#"
export function Fail() {
  throw new Error("the boiler is cold");
}
export async function Book({ slot }, { user }) {
  const { value } = await commons.call("cache", "Increment", { key: "runs", value: 1 });
  if (slot === "13") throw new Refusal("taken");
  return { run: Number(value), user: user?.email ?? null };
}
export const Echo = (request) => request;
export const Relay = ({ service, endpoint, request }) =>
  commons.call(service, endpoint, request ?? {}).catch(({ reason }) => ({ refused: reason }));
"#;

fn interface() -> Value {
    let (any, text) = (json!({"additionalProperties": true}), json!({"type": "string"}));
    let slot = json!({"required": ["slot"], "properties": {"slot": text}});
    let numbers = json!({"type": "array", "items": {"type": "integer"}});
    let typed = json!({"properties": {"text": text, "on": {"type": "boolean"}, "numbers": numbers}});
    json!({"endpoints": {
        "Book": {"end_users": true, "request": slot, "response": any, "errors": {"taken": 409}},
        "Echo": {"reads": true, "request": typed, "response": any},
        "Relay": {"request": any, "response": any},
        "Fail": {"end_users": true},
    }})
}

async fn call(http: &Http, path: &str, body: Value) -> Result<Value> {
    http.call_compiled(&format!("/v1/{path}"), body).await?.done().with_context(|| path.to_string())
}

async fn code(http: &Http, path: &str, body: Value) -> Result<u16> {
    Ok(http.call_compiled(&format!("/v1/{path}"), body).await?.code)
}

async fn book(http: &Http, slot: &str, id: &str) -> Result<Reply> {
    Ok(http.call_with_id("/v1/my-rooms/Book", &json!({"slot": slot}), id).await?)
}

async fn install(http: &Http, name: &str, interface: &Value, grants: &[&str]) -> Result<()> {
    call(http, "package/Prepare", json!({"name": name, "interface": interface, "grants": grants, "breaking": true}))
        .await?;
    if code(http, &format!("{name}.function/Describe"), json!({"name": "commons-main"})).await? != 200 {
        let mut main = json!({"name": "commons-main", "entrypoint": "commons:endpoints", "runtime": "js"});
        (main["source"], main["private"], main["scopes"]) = (MAIN.into(), true.into(), json!(["*"]));
        call(http, &format!("{name}.function/Deploy"), main).await?;
    }
    call(http, "package/Activate", json!({"name": name, "interface": interface, "breaking": true})).await.map(drop)
}

async fn node(grants: &[&str]) -> Result<(Node, Http)> {
    let node = Setup::new(Verb::Start)?.arg("--mail=outbox").arg("--groups=2").start().await?;
    let owner = node.caller();
    install(&owner, "my-rooms", &interface(), grants).await?;
    Ok((node, owner))
}

/// Returns a field of each item of a list, as text.
fn column(list: &Value, field: &str) -> Vec<String> {
    list.as_array().into_iter().flatten().map(|item| item[field].as_str().unwrap_or_default().into()).collect()
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Counter {
    count: i64,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Add(pub i64);

impl Class for Counter {
    const NAME: &str = "Counter";
}

impl Message<Counter> for Add {
    const METHOD: &str = "add";
    type Reply = i64;
}

impl Actor for Counter {
    fn methods() -> Methods<Self> {
        Methods::new().with::<Add>()
    }
}

impl Handle<Add> for Counter {
    async fn handle(&mut self, Add(amount): Add, _: &mut Context<Self>) -> Result<i64, Failure> {
        self.count += amount;
        Ok(self.count)
    }
}

#[tokio::test]
async fn every_listener_reaches_an_installation_and_the_services_inside_it() -> Result<()> {
    let (node, owner) = node(&["public:hook"]).await?;
    let (client, request) = (node.client().await?, json!({"text": "7", "on": true, "numbers": [1, 2]}));
    for path in ["my-rooms/Echo", "my-rooms/echo", "my-rooms/my-rooms/Echo", "my%2Drooms/Echo"] {
        assert_eq!(call(&owner, path, request.clone()).await?, request);
    }
    assert_eq!(owner.get("/v1/my-rooms/Echo?text=7&on=true&numbers=1,2").await?.done()?, request);
    assert_eq!(client.call_json("my-rooms", "Echo", &request).await?, request);
    let refused = client.call_json("my-rooms", "Book", &json!({"slot": "13"})).await.unwrap_err();
    assert!(refused.is(&wire::Reason::conflict("taken")), "{refused}");

    let mut handshake = format!("ws://{}/v1/my-rooms/Echo", owner.at).into_client_request()?;
    handshake.headers_mut().insert("authorization", format!("Bearer {}", node.token().unwrap()).parse()?);
    let connection = tokio::net::TcpStream::connect(owner.at).await?;
    let (mut socket, _) = tokio_tungstenite::client_async(handshake, connection).await?;
    socket.send(tungstenite::Message::text(request.to_string())).await?;
    assert_eq!(socket.next().await.context("no frame")??.to_text()?, request.to_string());

    let (inside, topic) = (client.inside("my-rooms"), json!({"topic": "news"}));
    let mut over_rpc = inside.stream_json("event", "Consume", &topic).await?;
    let mut over_http = owner.follow("/v1/my-rooms.event/Consume", &topic).await?;
    for (publisher, from) in [(&client, "host"), (&inside, "package")] {
        publisher.call_json("event", "Publish", &json!({"topic": "news", "message": {"from": from}})).await?;
    }
    assert_eq!(over_rpc.next().await.context("no item")??["message"]["from"], "package");
    assert_eq!(over_http.next().await?.context("no item")?["message"]["from"], "package");

    let credit = services::wallet::CreditRequest { amount: 5, reference: "tip".into(), ..Default::default() };
    assert_eq!((inside.call(credit.clone()).await?.balance, client.call(credit).await?.balance), (5, 5));
    call(&owner, "my-rooms.db/SetSchema", json!({"database": "main", "tables": {"slots": {}}})).await?;
    call(&owner, "my-rooms.db/Create", json!({"table": "main/slots", "record": {"id": "nine"}})).await?;
    let query = json!({"database": "main", "sql": "select id from slots"});
    assert!(call(&owner, "my-rooms.db/Sql", query.clone()).await?.to_string().contains("nine"));
    assert_ne!(code(&owner, "db/Sql", query).await?, 200);

    let worker = tokio::spawn(inside.serve::<Counter>().into_future());
    let counter = inside.actor::<Counter>("a");
    assert_eq!(wait::until("the worker", TIMEOUT, || async { Ok(counter.call(Add(2)).await.ok()) }).await?, 2);
    let add = json!({"class": "Counter", "key": "a", "method": "add", "args": 3});
    let relayed = json!({"service": "actor", "endpoint": "Call", "request": add});
    assert_eq!(call(&owner, "my-rooms/Relay", relayed).await?["result"], 5);
    assert_eq!(code(&owner, "actor/Call", add).await?, 404);
    worker.abort();

    let path = |url: &Value| format!("/{}", url.as_str().unwrap_or_default().splitn(4, '/').last().unwrap_or_default());
    let upload = path(&call(&owner, "my-rooms.space/Upload", json!({"name": "plan"})).await?["url"]);
    let visitor = owner.visitor();
    assert!(visitor.send("PUT", &upload, &[], b"floor").await?.code < 300);
    let download = path(&call(&owner, "my-rooms.space/Download", json!({"name": "plan"})).await?["url"]);
    let source = "export default { fetch: () => new Response('heard') }";
    call(&owner, "my-rooms.function/Deploy", json!({"name": "hook", "runtime": "js", "source": source})).await?;
    assert_eq!(visitor.get("/fn/my-rooms-hook").await?.text(), "heard");
    install(&owner, "my-rooms", &interface(), &[]).await?;
    assert_eq!(visitor.get("/fn/my-rooms-hook").await?.code, 404);
    assert_eq!(visitor.get(&download).await?.text(), "floor");
    call(&owner, "package/Remove", json!({"name": "my-rooms"})).await?;
    assert_eq!(visitor.get(&download).await?.code, 404);
    node.check_no_panic()
}

#[tokio::test]
async fn errors_and_scopes_work_as_for_built_in_services() -> Result<()> {
    let (node, owner) = node(&[]).await?;
    for (path, body, status, id, detail) in [
        ("my-room/Book", json!({}), 404, "v1", "did you mean \"my-rooms\""),
        ("my-rooms/Bok", json!({}), 404, "v1", "did you mean \"Book\""),
        ("my-rooms.cach/Get", json!({}), 404, "v1", "did you mean \"cache\""),
        ("my-rooms.user/List", json!({}), 403, "v1.blocked", "no user of its own"),
        ("my-rooms.space/Create", json!({"name": "a", "visibility": "public"}), 403, "space.create", "visibility"),
        ("host.db/Read", json!({}), 403, "v1.blocked", "host"),
        ("package/Call", json!({}), 404, "v1", "no endpoint"),
        ("my-rooms/Book", json!({}), 400, "my-rooms.book", "slot"),
        ("my-rooms/Book", json!({"slot": 9}), 400, "my-rooms.book", "slot"),
        ("my-rooms/Book", json!([]), 400, "my-rooms.book", "object"),
        ("my-rooms/Book", json!({"slot": "x".repeat(2 << 20)}), 413, "my-rooms.book", "at most"),
        ("my-rooms/Book", json!({"slot": "13"}), 409, "my-rooms.book", "taken"),
        ("my-rooms/Fail", json!({}), 500, "my-rooms.fail", "boiler"),
    ] {
        let error = owner.call(&format!("/v1/{path}"), &body).await?.json()?;
        assert!(error["code"] == status && error["id"] == id, "{path}: {error}");
        assert!(error["detail"].as_str().is_some_and(|text| text.contains(detail)), "{path}: {error}");
    }
    assert_eq!(owner.call("/v1/my-rooms/Echo", &json!({"txt": ""})).await?.json()?["reason"], "unknown_field");
    let stranger = owner.new_account("other").await?;
    for path in ["my-rooms/Echo", "my-room/Echo", "my-rooms.db/Read"] {
        assert_eq!(
            (code(&owner.visitor(), path, json!({})).await?, code(&stranger, path, json!({})).await?),
            (401, 404)
        );
    }

    let calls = [("my-rooms", "Book"), ("my-rooms", "Echo"), ("my-rooms.wallet", "Balance")];
    let source = "export default ({ body }) => commons.call(...body.to, body.request)
        .then(() => ({ status: 200 }), (error) => ({ status: error.code }))";
    let rows = [
        ("*", [200, 200, 403]),
        ("my-rooms", [200, 200, 403]),
        ("my-rooms:read", [403, 200, 403]),
        ("my-rooms:write", [200, 403, 403]),
        ("my-rooms:Book", [200, 403, 403]),
        ("my-desks", [403, 403, 403]),
        ("package", [403, 403, 200]),
    ];
    for (number, (scope, expected)) in rows.into_iter().enumerate() {
        let (token, function) = (owner.new_token("local", &[scope]).await?, format!("caller{number}"));
        owner.deploy(&function, source, json!({"scopes": [scope]})).await?;
        for (to, status) in calls.into_iter().zip(expected) {
            let request = if to.1 == "Book" { json!({"slot": "9"}) } else { json!({}) };
            assert_eq!(code(&token, &format!("{}/{}", to.0, to.1), request.clone()).await?, status, "{scope} {to:?}");
            assert_eq!(
                owner.invoke(&function, json!({"to": to, "request": request})).await?["status"],
                status,
                "{scope} {to:?}"
            );
        }
        let suggests = token.call("/v1/my-room/Book", &json!({})).await?.text().contains("my-rooms");
        assert_eq!(suggests, expected[..2].contains(&200), "{scope}");
    }
    for scope in ["my-rooms:book", "my-rooms.db", "host.db"] {
        assert_eq!(code(&owner, "account/CreateToken", json!({"scopes": [scope]})).await?, 400, "{scope}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn request_ids_keep_callers_apart_and_outcomes_and_logs_name_the_installation() -> Result<()> {
    let (node, owner) = node(&[]).await?;
    let with_token = |token: &Value| Http::new(owner.at, token.as_str().map(String::from));
    let page = with_token(
        &owner.call_account("CreatePublishableToken", json!({"scopes": ["user", "my-rooms"]})).await?["secret"],
    );
    let mut callers = vec![(owner.clone(), Value::Null)];
    for email in ["ann@example.com", "bob@example.com"] {
        let signed_up =
            call(&page, "user/SignUp", json!({"email": email, "password": "correct horse battery"})).await?;
        callers.push((with_token(&signed_up["access_token"]), email.into()));
    }
    for (before, (caller, user)) in callers.iter().enumerate().cycle().take(6) {
        assert_eq!(book(caller, "9", "one").await?.done()?, json!({"run": before + 1, "user": user}));
    }
    let ann = &callers[1].0;
    assert_eq!(book(ann, "10", "one").await?.code, 422);
    assert_eq!(book(&page, "9", "one").await?.json()?["reason"], "sign_in_required");
    for closed in ["my-rooms/Echo", "my-rooms.db/Read", "my-rooms.function/Call", "package/List"] {
        assert_eq!(code(ann, closed, json!({})).await?, 403, "{closed}");
    }

    install(&owner, "my-desks", &interface(), &["my-rooms:Book"]).await?;
    let relay = |endpoint| json!({"service": "host.my-rooms", "endpoint": endpoint, "request": {"slot": "9"}});
    for _ in 0..2 {
        assert_eq!(owner.call_with_id("/v1/my-desks/Relay", &relay("Book"), "one").await?.done()?["run"], 4);
    }
    assert_eq!(call(&owner, "my-desks/Relay", relay("Echo")).await?["refused"], "not_granted");

    let (all, rooms) =
        (owner.new_token("local", &["*", "account"]).await?, owner.new_token("local", &["my-rooms"]).await?);
    owner.call_with_id("/v1/my-rooms.cache/Set", &json!({"key": "k", "value": "v"}), "one").await?.done()?;
    for (caller, service, expected) in [
        (&owner, "", "my-desks my-rooms my-rooms.cache"),
        (&owner, "my-rooms.cache", "my-rooms.cache"),
        (&all, "", "my-desks my-rooms"),
        (&rooms, "my-rooms", "my-rooms"),
    ] {
        let outcome = call(caller, "_/Outcome", json!({"id": "one", "service": service})).await?;
        let mut services = column(&outcome["calls"], "service");
        services.sort();
        assert!(outcome["state"] == "done" && services.join(" ") == expected, "{outcome}");
    }
    assert_eq!(code(&all, "_/Outcome", json!({"id": "one", "service": "my-rooms.cache"})).await?, 403);
    assert_eq!(code(&all, "my-rooms._/Outcome", json!({"id": "one"})).await?, 403);
    assert_eq!(all.get("/v1/_/outcome/late?fence=1").await?.done()?["state"], "not_seen");
    assert_eq!(book(&owner, "9", "late").await?.code, 409);
    assert_eq!(book(&owner, "9", "next").await?.done()?["run"], 5);

    let failed = ann.send("POST", "/v1/my-rooms/Fail", &[("Origin", "https://shop.example")], b"").await?;
    assert!(failed.code == 500 && !failed.text().contains("boiler"), "{}", failed.text());
    assert_eq!(failed.header("access-control-allow-origin"), Some("https://shop.example"));
    let asked = json!({"id": failed.header("commons-trace-id")});
    let trace = owner.call_account("ReadTrace", asked.clone()).await?;
    assert_eq!(column(&trace["spans"], "name"), ["my-rooms.Fail", "my-rooms.function:commons-main/Fail"]);
    let line = column(&trace["spans"][1]["logs"], "text").concat();
    assert!(line.contains("boiler") && line.contains(":3:"), "{line}");
    let hidden = all.call_account("ReadTrace", asked).await?;
    assert!(hidden["missing_scopes"] == json!(["package"]) && !hidden.to_string().contains("boiler"), "{hidden}");
    call(&owner, "my-desks/Echo", json!({})).await?;
    for (service, expected) in
        [("my-rooms", ["my-rooms.Echo", "my-rooms.cache.Increment"]), ("my-desks", ["my-desks.Echo", "my-desks.Relay"])]
    {
        let logged = column(&all.call_account("RecentCalls", json!({"service": service})).await?["calls"], "endpoint");
        assert!(expected.iter().all(|name| logged.contains(&name.to_string())), "{logged:?}");
        assert!(logged.iter().all(|name| name.starts_with(service)), "{logged:?}");
    }

    call(&owner, "_/SetSetting", json!({"key": "end_users.calls_per_second", "value": "1"})).await?;
    wait::until("the limit", TIMEOUT, || async { Ok((book(ann, "9", "one").await?.code == 429).then_some(())) })
        .await?;
    node.check_no_panic()
}

#[tokio::test]
async fn every_node_answers_correctly_right_after_an_installation_changes() -> Result<()> {
    // The last node runs no code, and forwards calls.
    let roles = |number, setup: Setup| Ok(if number == 2 { setup.arg("--services").arg("none") } else { setup });
    let mut cluster = Cluster::start_with(Size { nodes: 3, groups: 2 }, None, roles).await?;
    cluster.settled(TIMEOUT).await?;
    let nodes = [0, 1, 2].map(|number| cluster.http(number));
    let everywhere = async |path: &str, body: Value| {
        futures::future::try_join_all(nodes.iter().map(|node| code(node, path, body.clone()))).await
    };
    let (name, mut older) = (json!({"name": "my-rooms"}), interface());
    older["endpoints"] = json!({"Echo": {"reads": true, "request": {"required": ["text"]}}});
    assert_eq!(everywhere("my-rooms/Echo", json!({})).await?, [404; 3]);
    install(&nodes[0], "my-rooms", &older, &[]).await?;
    assert_eq!(everywhere("my-rooms/Echo", json!({})).await?, [400; 3]);
    install(&nodes[1], "my-rooms", &interface(), &[]).await?;
    assert_eq!(everywhere("my-rooms/Echo", json!({})).await?, [200; 3]);
    assert_eq!(everywhere("my-rooms/Book", json!({"slot": "9"})).await?, [200; 3]);
    call(&nodes[2], "package/Remove", name.clone()).await?;
    assert_eq!(everywhere("my-rooms/Echo", json!({})).await?, [404; 3]);
    assert_eq!(everywhere("my-rooms.cache/Get", json!({"key": "runs"})).await?, [200; 3]);
    call(&nodes[0], "package/Erase", name).await?;
    assert_eq!(everywhere("my-rooms.cache/Get", json!({"key": "runs"})).await?, [404; 3]);
    install(&nodes[2], "my-rooms", &interface(), &[]).await?;
    for node in &nodes {
        assert_eq!(book(node, "9", "one").await?.done()?["run"], 1);
    }
    cluster.nodes[0].kill()?;
    for (id, run) in [("one", 1), ("two", 2)] {
        let answer = || async { Ok(book(&nodes[2], "9", id).await?.done().ok()) };
        assert_eq!(wait::until("an answer", TIMEOUT, answer).await?["run"], run);
    }
    cluster.check_no_panic()
}
