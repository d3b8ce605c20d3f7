//! A package reaches its host, other installations and the network only through its grants.

use super::probe::{STEPS, Server, add_probe, attempt, codes, wait_for};
use super::{assert_has, host, install, node};
use anyhow::Result;
use serde_json::{Value, json};
use tokio::io::AsyncReadExt;

pub const OWN: [&str; 10] =
    ["db", "cache", "space", "search", "wallet", "secret", "event", "function", "actor", "workflow"];
/// The endpoints of those services that a package's code cannot call.
pub const CLOSED: &str = "function.Deploy function.Update function.Upload function.Rollback function.Delete \
    function.Reserve function.Proxy actor.Deploy actor.Rollback actor.DeleteClass actor.Take actor.Commit \
    workflow.Deploy workflow.Rollback workflow.DeleteWorkflow";

/// For each of a package's services: a write that stores `mark`, and a read that shows it.
fn marks(mark: &str) -> [(&'static str, &'static str, Value, &'static str, Value); 10] {
    let function = json!({"name": mark, "runtime": "js", "source": "export default () => ({})", "private": true});
    [
        ("db", "Create", json!({"table": "t", "record": {"id": "1", "v": mark}}), "Read", json!({"table": "t"})),
        ("cache", "Set", json!({"key": "k", "value": mark}), "Get", json!({"key": "k"})),
        ("space", "Create", json!({"name": mark, "object": "YQ=="}), "List", json!({})),
        ("search", "Index", json!({"index": mark, "id": "1", "data": {"v": 1}}), "ListIndexes", json!({})),
        ("wallet", "Credit", json!({"amount": 1, "reference": mark, "visible": true}), "Transactions", json!({})),
        ("secret", "Set", json!({"key": "k", "value": mark}), "Get", json!({"key": "k"})),
        ("event", "Publish", json!({"topic": "t", "message": {"v": mark}}), "Read", json!({"topic": "t"})),
        ("function", "Deploy", function, "List", json!({})),
        ("actor", "Deploy", json!({"source": format!("export class A{mark} {{ go() {{}} }}")}), "Classes", json!({})),
        (
            "workflow",
            "Deploy",
            json!({"source": format!("export const {mark} = workflow(() => 1)")}),
            "Workflows",
            json!({}),
        ),
    ]
}

#[tokio::test]
async fn a_package_without_grants_reaches_nothing_through_any_endpoint() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "acme").await?;
    add_probe(&host, "no-grants", &[])?;
    add_probe(&host, "other-one", &[])?;
    host.done("push")?;
    for (prefix, mark) in [("", "theirs"), ("other-one.", "theirs"), ("no-grants.", "itsown")] {
        for (service, write, request, ..) in marks(mark) {
            host.call(&format!("{prefix}{service}.{write}"), request).await?;
        }
    }
    let shows_only = |reply: &Value, mark: &str, other: &str| {
        assert!(reply.to_string().contains(mark) && !reply.to_string().contains(other), "{mark}: {reply}");
    };
    let reads = marks("").map(|(service, _, _, read, request)| json!([service, read, request]));
    attempt(&host, "no-grants", json!(reads)).await?.iter().for_each(|reply| shows_only(reply, "itsown", "theirs"));

    let mut tried = 0;
    for service in services::all() {
        let (mut steps, mut is_open) = (vec![], vec![]);
        for endpoint in service.endpoints().filter(|it| !it.internal) {
            let id = format!("{}.{}", endpoint.service, endpoint.name);
            for prefix in ["", "host.", "other-one.", "host.other-one."] {
                let is_stream = endpoint.kind == wire::Kind::Stream;
                steps.push(json!([format!("{prefix}{}", endpoint.service), endpoint.name, {}, is_stream]));
                is_open.push(
                    prefix.is_empty() && OWN.contains(&endpoint.service) && !CLOSED.split(' ').any(|it| it == id),
                );
            }
        }
        for ((result, step), is_open) in
            attempt(&host, "no-grants", json!(steps)).await?.iter().zip(&steps).zip(is_open)
        {
            assert!((result["code"] != 403) == is_open && !result.to_string().contains("theirs"), "{step}: {result}");
            tried += 1;
        }
    }
    assert!(tried > 1900, "{tried}");
    let others = json!([
        ["other-one", "Try"], ["host.other-one", "Try"], ["host.not-there", "Try"], ["no-grants.function", "Deploy"],
        ["account", "Whoami"], ["host.account", "Whoami"], ["host.account", "CreateToken"],
        ["_", "Outcome"], ["host._", "Outcome"], ["_", "Export"],
        ["secret", "SetNote", {"key": "commons-project/releases", "value": "[]"}],
        ["space", "Create", {"name": "open", "object": "YQ==", "visibility": "public"}],
    ]);
    assert_eq!(codes(&attempt(&host, "no-grants", others).await?), [403; 12]);
    for prefix in ["", "other-one."] {
        for (service, _, _, read, request) in marks("") {
            shows_only(&host.call(&format!("{prefix}{service}.{read}"), request).await?, "theirs", "itsown");
        }
    }

    // Work that no request has started is confined in the same way.
    let server = Server::start().await?;
    let steps = json!([["host.secret", "Get", {"key": "k"}], ["fetch", server.url("/")], ["upload", server.url("/")]]);
    let report = |key: &str| {
        format!(
            "async () => commons.call('cache', 'Set',
                {{ key: '{key}', value: JSON.stringify(await run({{ steps: {steps} }})) }})"
        )
    };
    let source = format!("{STEPS} export default {}", report("trigger"));
    let trigger = json!({"name": "trigger", "runtime": "js", "source": source, "private": true, "topic": "go"});
    host.call("no-grants.function.Deploy", trigger).await?;
    let source = format!("{STEPS} export const flow = workflow((flow) => flow.step('s', {}))", report("step"));
    host.call("no-grants.workflow.Deploy", json!({"source": source, "topic": "go"})).await?;
    let start = json!([
        ["event", "SetWebhook", {"topic": "go", "group": "g", "url": server.url("/")}],
        ["event", "ConfigureGroup", {"topic": "go", "group": "g", "max_attempts": 1}],
        ["event", "Publish", {"topic": "go", "message": {}}],
    ]);
    assert_eq!(codes(&attempt(&host, "no-grants", start).await?), [200; 3]);
    let mut reports = vec![json!(attempt(&host, "no-grants", steps.clone()).await?)];
    for key in ["trigger", "step"] {
        reports.push(wait_for(&host, "no-grants.cache.Get", json!({ "key": key }), "results").await?);
    }
    for report in reports {
        assert_has(&report.to_string(), &["No package may call secret.Get", "lacks the grant fetch:127.0.0.1"]);
    }
    wait_for(&host, "no-grants.event.DeadLetters", json!({"topic": "go", "group": "g"}), "lacks the grant").await?;
    assert_eq!(server.paths(), [""; 0]);
    node.check_no_panic()
}

#[tokio::test]
async fn a_grant_allows_only_what_it_names_and_only_while_it_is_given() -> Result<()> {
    let (node, server) = (node().await?, Server::start().await?);
    let host = host(&node, "acme").await?;
    let grants = "fetch:127.0.0.1 event:Publish event:PublishBatch wallet:Credit wallet:Balance image:Detect ai:Chat \
        stream:SendMessage file:Save b-two:Peek";
    add_probe(&host, "b-two", &["wallet:Credit"])?;
    add_probe(&host, "a-one", &Vec::from_iter(grants.split(' ')))?;
    host.done("push")?;

    let (credit, url) = (json!(["host.wallet", "Credit", {"amount": 1, "reference": "r"}]), server.url("/indirect"));
    let rows = [
        (json!(["fetch", server.url("/to/127.0.0.1")]), 200),
        (json!(["upload", server.url("/upload")]), 200),
        (json!(["host.event", "Publish", {"topic": "t", "message": {}}]), 200),
        (json!(["host.event", "PublishBatch", {"topic": "t", "events": [{"message": {}}]}]), 200),
        (json!(["host.event", "Publish", {"topic": "t".repeat(256), "message": {}}]), 400),
        (json!(["host.event", "Read", {"topic": "a-one.t"}]), 403),
        (json!(["host.b-two", "Peek", {"steps": []}]), 200),
        (json!(["host.b-two", "Try", {"steps": []}]), 403),
        (json!(["host.b-two.db", "ListTables"]), 403),
        (json!(["host.image", "Detect", {"url": url}]), 403),
        (json!(["host.ai", "Chat", {"messages": [{"role": "user", "images": [url]}]}]), 403),
        (json!(["host.stream", "SendMessage", {"channel": "c", "text": url}]), 403),
        (json!(["host.file", "Save", {"file": {"project": "p", "path": "a", "content": "a"}}]), 200),
        (json!(["host.file", "Save", {"file": {"project": "commons-project", "path": "a", "content": "a"}}]), 403),
    ];
    for (step, code) in rows {
        let results = attempt(&host, "a-one", json!([step])).await?;
        assert_eq!(codes(&results), [code], "{step}: {results:?}");
    }
    let redirected = attempt(&host, "a-one", json!([["fetch", server.url("/to/localhost")]])).await?;
    assert_has(&redirected[0].to_string(), &["lacks the grant fetch:localhost"]);
    for (topic, count) in [("a-one.t", 2), ("t", 0)] {
        let read = host.call("event.Read", json!({ "topic": topic })).await?;
        assert_eq!(read["events"].as_array().map(Vec::len), Some(count));
    }
    let peeked = host.call("a-one.Peek", json!({"steps": [credit, ["host.wallet", "Balance"]]})).await?;
    assert_eq!([&peeked["results"][0]["code"], &peeked["results"][1]["code"]], [403, 200]);
    for name in ["a-one", "b-two", "a-one", "b-two"] {
        host.http.call_with_id(&format!("/v1/{name}/Try"), &json!({"steps": [credit]}), "same").await?.done()?;
    }
    assert_eq!(host.call("wallet.Balance", json!({})).await?["balance"], "2");

    // Nobody gains a scope by installing, or by deploying into an installation.
    let deploy = json!({"name": "fix", "runtime": "js", "source": "export default () => ({})", "private": true});
    let calls = [
        ("b-two/Try", json!({"steps": []})),
        ("b-two.db/ListTables", json!({})),
        ("b-two.function/Deploy", deploy),
        ("package/Prepare", json!({"name": "c-three", "grants": ["wallet:Credit"]})),
    ];
    let tokens = [
        (&["*"][..], [200, 403, 403, 403]),
        (&["package", "wallet:read"], [403, 200, 403, 403]),
        (&["package", "wallet:write"], [403, 200, 200, 200]),
    ];
    for (scopes, expected) in tokens {
        let http = node.caller().new_token("acme", scopes).await?;
        for ((path, request), code) in calls.iter().zip(expected) {
            let reply = http.call(&format!("/v1/{path}"), request).await?;
            assert_eq!(reply.code, code, "{scopes:?} {path}: {}", reply.text());
        }
    }
    let publishable = host.http.call("/v1/account/CreatePublishableToken", &json!({"scopes": ["package"]})).await?;
    assert_eq!(publishable.code, 400);
    // This user signs in under a token that has the scope `package`.
    let user = host.call("user.SignUp", json!({"email": "ann@example.com", "password": "a long password"})).await?;
    let user = tests::http::Http::new(node.http(), user["access_token"].as_str().map(String::from));
    assert_has(&user.call("/v1/b-two.db/Read", &json!({"table": "t"})).await?.text(), &["403", "closed"]);
    for grant in ["tunnel:Send", "event:SetWebhook", "db:SetRules", "function:Delete", "actor:Commit"] {
        let reply = host.http.call("/v1/package/Prepare", &json!({"name": "c-three", "grants": [grant]})).await?;
        assert_eq!(reply.json()?["reason"], "bad_grant", "{grant}");
    }

    host.call("package.Prepare", json!({"name": "a-one", "grants": [], "breaking": true})).await?;
    assert_eq!(attempt(&host, "a-one", json!([credit, ["fetch", server.url("/late")]])).await?[0]["code"], 403);
    assert_eq!(server.paths(), ["/to/127.0.0.1", "/redirected", "/upload", "/to/localhost"]);
    node.check_no_panic()
}

const HOLDS_STREAMS: &str = "export async function Hold({ url }) {
  const events = (await commons.stream('host.event', 'Consume', { topic: 't' })).getReader();
  let out;
  const body = new ReadableStream({ start(controller) { out = controller; } });
  const upload = fetch(url, { method: 'POST', body, duplex: 'half' }).catch(() => 'failed');
  out.enqueue(new TextEncoder().encode('early'));
  await events.read();
  await commons.cache.set({ key: 'k', value: 'open' });
  const read = await events.read().catch((error) => error.reason);
  out.enqueue(new TextEncoder().encode('too late'));
  return { read, upload: await upload };
}";

#[tokio::test]
async fn open_streams_end_with_their_grants() -> Result<()> {
    let (node, listener) = (node().await?, tokio::net::TcpListener::bind("127.0.0.1:0").await?);
    let host = host(&node, "acme").await?;
    let files = [("commons.toml", "[service]\nmain = 'api.js'\n[endpoints.Hold]\n"), ("api.js", HOLDS_STREAMS)];
    install(&host, "a-one", &files, &["event:Consume", "fetch:127.0.0.1"])?;
    let holding = host.call("a-one.Hold", json!({"url": format!("http://{}/", listener.local_addr()?)}));
    let withdrawing = async {
        let ((mut upload, _), mut received) = (listener.accept().await?, String::new());
        host.call("event.Publish", json!({"topic": "t", "message": {}})).await?;
        wait_for(&host, "a-one.cache.Get", json!({"key": "k"}), "open").await?;
        host.call("package.Prepare", json!({"name": "a-one", "grants": [], "breaking": true})).await?;
        host.call("event.Publish", json!({"topic": "t", "message": {}})).await?;
        upload.read_to_string(&mut received).await?;
        anyhow::Ok(received)
    };
    let (held, received) = tokio::try_join!(holding, withdrawing)?;
    assert_eq!(held, json!({"read": "not_granted", "upload": "failed"}));
    assert!(received.contains("early") && !received.contains("too late"), "{received}");
    node.check_no_panic()
}
