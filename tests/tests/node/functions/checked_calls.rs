//! Tests how the calls of pages and code are checked: their fields, their tables and their release.

use super::{TIMEOUT, node};
use anyhow::Result;
use serde_json::{Value, json};
use tests::http::Http;
use tests::{Setup, Verb, cli, wait};

const RELAY: &str =
    "export default ({ body }) => commons.call(...body.call).catch(({ reason, detail }) => ({ reason, detail }))";

async fn must(http: &Http, path: &str, request: Value) -> Result<Value> {
    http.call(&format!("/v1/{path}"), &request).await?.done()
}

async fn create_database(http: &Http, database: &str) -> Result<()> {
    must(http, "db/SetSchema", json!({"database": database, "tables": {"t": {}, "u": {}}})).await?;
    must(http, "db/Create", json!({"table": format!("{database}/t"), "id": "a", "record": {"n": 1}})).await.map(drop)
}

async fn admit(http: &Http, release: &str) -> Result<Value> {
    must(http, "db/Convert", json!({"table": "new/t", "step": "admit", "release": release})).await
}

#[tokio::test]
async fn a_request_to_a_database_means_the_same_for_every_json_caller() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=2").arg("--mcp=db").start().await?;
    let (http, rpc) = (node.caller(), node.client().await?);
    create_database(&http, "new").await?;
    http.deploy("relay", RELAY, json!({})).await?;
    for (endpoint, mut request, reason) in [
        ("Read", json!({"id": ""}), "bad_id"),
        ("Read", json!({"id": null}), "bad_id"),
        ("Count", json!({"colour": 1}), "unknown_field"),
        ("Update", json!({"id": "a", "record": {"n": 1}, "if_version": null}), "bad_field"),
        ("Create", json!({"record": {"n": 1}, "returning": {}}), "an object is not a bool"),
    ] {
        request["table"] = "new/t".into();
        let reply = http.call(&format!("/v1/db/{endpoint}"), &request).await?;
        let tool = json!({"name": format!("db_{endpoint}"), "arguments": request});
        let tool = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": tool});
        let command = cli::call(&node, ["db", endpoint, &request.to_string(), "-o", "json"])?;
        for (at, answer) in [
            reply.text(),
            format!("{:?}", rpc.call_json("db", endpoint, &request).await),
            http.call("/mcp", &tool).await?.text(),
            http.invoke("relay", json!({"call": ["db", endpoint, request]})).await?.to_string(),
            format!("{}{}", command.out, command.err),
        ]
        .into_iter()
        .enumerate()
        {
            assert!(answer.contains(reason), "{request} from caller {at}: {answer}");
        }
    }
    assert_eq!(http.get("/v1/db/Read?table=new/t&id=").await?.json()?["reason"], "bad_id");
    for (endpoint, request) in
        [("Create", json!({"table": "", "record": {"n": 1}})), ("Truncate", json!({"table": null}))]
    {
        let reply = http.call(&format!("/v1/db/{endpoint}"), &request).await?;
        assert_eq!(reply.code, 400, "{}", reply.text());
    }
    // A condition that is given as a flag is never dropped.
    let delete = |condition| cli::call(&node, ["db", "Delete", "--table", "new/t", "--id", "a", "--where", condition]);
    assert_eq!([delete("n == 2")?.code, delete("n == 1")?.code], [Some(1), Some(0)]);

    let owner = http.new_account("acme").await?;
    let weak = http.new_token("acme", &["db"]).await?;
    for (caller, topic, code) in [(&weak, "a", 403), (&owner, "a", 200), (&weak, "a", 200), (&weak, "b", 403)] {
        let schema = json!({"database": "shop", "tables": {"t": {"topic": topic}}});
        assert_eq!(caller.call("/v1/db/SetSchema", &schema).await?.code, code, "{schema}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn pages_and_code_carry_their_release() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    create_database(&http, "new").await?;
    admit(&http, "shop/2").await?;
    admit(&http, "other/9").await?;
    http.deploy("unreleased", RELAY, json!({})).await?;
    http.deploy("relay", RELAY, json!({"release": "shop/1"})).await?;
    let write = json!({"table": "New/T", "record": {"n": 3}});
    let headers = [("Commons-Release", "shop%2F1")];
    for (service, endpoint, request, reason) in [
        ("cache", "Set", json!({"key": "k", "value": "v", "colour": 1}), Some("unknown_field")),
        ("db", "Create", write.clone(), Some("outdated_release")),
        ("db", "Create", json!({"table": "new/t", "record": {"n": 3}, "returning": true}), Some("outdated_release")),
        ("db", "Transact", json!({"database": "new", "writes": [write]}), Some("outdated_release")),
        ("db", "Create", json!({"table": "new/u", "record": {"n": 3}}), None),
        ("db", "Read", json!({"table": "new/t"}), None),
    ] {
        let call = json!({"call": [service, endpoint, request]});
        let page =
            http.send("POST", &format!("/v1/{service}/{endpoint}"), &headers, request.to_string().as_bytes()).await?;
        assert_eq!(page.json()?["reason"].as_str(), reason, "{call}");
        assert_eq!(http.invoke("relay", call.clone()).await?["reason"].as_str(), reason, "{call}");
        let without_release = reason.filter(|reason| *reason != "outdated_release");
        assert_eq!(http.invoke("unreleased", call.clone()).await?["reason"].as_str(), without_release, "{call}");
    }

    let source = "export class Writer {
        state = {};
        write() { this.call('db', 'Create', { table: 'new/t', record: { n: 3 } }, { reply: 'ended' }); }
        ended({ error }) { this.state.reason = error?.reason ?? 'none'; }
        reason() { return this.state.reason; } }";
    must(&http, "actor/Deploy", json!({"source": source, "release": "shop/1"})).await?;
    let actor = |method: &str| must(&http, "actor/Call", json!({"class": "Writer", "key": "a", "method": method}));
    actor("write").await?;
    let reason = async || Ok(actor("reason").await?["result"].as_str().map(String::from));
    assert_eq!(wait::until("the actor's call", TIMEOUT, reason).await?, "outdated_release");

    admit(&http, "shop/1").await?;
    assert!(http.invoke("relay", json!({"call": ["db", "Create", write]})).await?["id"].is_string());
    node.check_no_panic()
}

#[tokio::test]
async fn code_uses_a_standalone_table_that_exists_and_creates_none() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    http.deploy("relay", RELAY, json!({})).await?;
    for request in [json!({"table": "t", "record": {"n": 1}}), json!({"record": {"n": 1}})] {
        let call = json!({"call": ["db", "Create", request]});
        assert_eq!(http.invoke("relay", call.clone()).await?["reason"], "bad_table", "{call}");
    }
    assert_eq!(must(&http, "db/ListTables", json!({})).await?["tables"], json!([]));
    must(&http, "db/Create", json!({"table": "t", "record": {"n": 1}})).await?;
    http.invoke("relay", json!({"call": ["db", "Create", {"table": "t", "record": {"n": 2}}]})).await?;
    assert_eq!(http.invoke("relay", json!({"call": ["db", "Count", {"table": "t"}]})).await?["count"], 2);
    node.check_no_panic()
}

#[tokio::test]
async fn a_pinned_run_of_an_older_release_fails_and_continues_after_its_upgrade() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    create_database(&http, "new").await?;
    let source = "export const price = workflow(async (flow) => {
        await flow.waitFor('go');
        const save = () => commons.db.update({ table: 'new/t', id: 'a', record: { n: PRICE } });
        await flow.step('save', save, { retries: 1 });
    })";
    let deploy = |price: &str, release: &str| {
        let request = json!({"source": source.replace("PRICE", price), "release": release});
        must(&http, "workflow/Deploy", request)
    };
    let run = json!({"name": "price", "id": "a"});
    let ended = async || {
        let reply = must(&http, "workflow/Status", run.clone()).await?;
        Ok(reply["status"].as_str().filter(|status| *status != "running").map(String::from))
    };
    deploy("3", "shop/0").await?;
    must(&http, "workflow/Start", run.clone()).await?;
    deploy("300", "shop/1").await?;
    admit(&http, "shop/1").await?;
    must(&http, "workflow/Signal", json!({"name": "price", "id": "a", "signal": "go"})).await?;
    assert_eq!(wait::until("the old code", TIMEOUT, &ended).await?, "failed");
    must(&http, "workflow/Retry", json!({"name": "price", "id": "a", "upgrade": true})).await?;
    assert_eq!(wait::until("the new code", TIMEOUT, &ended).await?, "completed");
    assert_eq!(must(&http, "db/Read", json!({"table": "new/t"})).await?["records"][0]["n"], 300);
    node.check_no_panic()
}

#[tokio::test]
async fn an_undefined_id_does_not_reach_the_default_wallet() -> Result<()> {
    const SOURCE: &str = "export default async () => {
        const { reason } = await commons.wallet.credit({ id: undefined, amount: 1, reference: 'r' }).catch(e => e);
        return { reason: reason ?? null, variables: Object.keys(process.env) };
    }";
    let node = node().await?;
    let http = node.caller();
    http.deploy("credit", SOURCE, json!({})).await?;
    assert_eq!(http.invoke("credit", json!({})).await?, json!({"reason": "bad_field", "variables": []}));
    assert_eq!(must(&http, "wallet/Balance", json!({})).await?["balance"], "0");
    node.check_no_panic()
}

#[tokio::test]
async fn an_empty_value_that_widens_a_call_is_refused() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    http.deploy("relay", RELAY, json!({})).await?;
    for (service, endpoint, request, reason) in [
        ("file", "Delete", json!({"project": "p", "path": ""}), Some("missing_path")),
        ("file", "Delete", json!({"project": "p"}), Some("missing_path")),
        ("file", "Delete", json!({"project": "p", "path": "/"}), None),
        ("wallet", "Credit", json!({"id": null, "amount": 1, "reference": "r"}), Some("bad_field")),
        ("wallet", "Credit", json!({"amount": 1, "reference": "r", "metadata": {"id": ""}}), None),
        ("chat", "List", json!({"userId": ""}), Some("bad_field")),
    ] {
        let (path, call) = (format!("/v1/{service}/{endpoint}"), json!({"call": [service, endpoint, request]}));
        // Stored pages send this header.
        let page = http.send("POST", &path, &[("Commons-Edition", "2027")], request.to_string().as_bytes()).await?;
        assert_eq!(page.json()?["reason"].as_str(), reason, "{call}");
        assert_eq!(http.invoke("relay", call.clone()).await?["reason"].as_str(), reason, "{call}");
        assert_eq!(http.call(&path, &request).await?.json()?["reason"].as_str(), reason, "{call}");
    }
    node.check_no_panic()
}

/// Returns a page that may create records in `new/t`.
async fn open_page(http: &Http) -> Result<Http> {
    let tables = json!({"t": {"rules": {"read": "true", "create": "true"}}});
    must(http, "db/SetSchema", json!({"database": "new", "tables": tables})).await?;
    let created = http.call_account("CreatePublishableToken", json!({"account": "local", "scopes": ["db"]})).await?;
    Ok(Http::new(http.at, created["secret"].as_str().map(String::from)))
}

#[tokio::test]
async fn a_write_that_succeeded_before_a_conversion_keeps_its_reply() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=2").start().await?;
    let http = node.caller();
    let page = open_page(&http).await?;
    let create = async |caller: &Http, id: &str| {
        let headers = [("Commons-Release", "shop%2F1"), ("Idempotency-Key", id)];
        caller.send("POST", "/v1/db/Create", &headers, br#"{"table":"new/t","record":{"n":1}}"#).await
    };
    let (of_owner, of_page) = (create(&http, "owner").await?.done()?, create(&page, "page").await?.done()?);
    admit(&http, "shop/2").await?;
    // tidy: sleep because a node relies on the admitted releases for one second
    tokio::time::sleep(std::time::Duration::from_millis(1100)).await;
    assert_eq!(create(&http, "owner").await?.done()?, of_owner);
    assert_eq!(create(&page, "page").await?.done()?, of_page);
    assert_eq!(create(&page, "owner").await?.json()?["reason"], "outdated_release");
    assert_eq!(create(&http, "page").await?.json()?["reason"], "outdated_release");
    node.check_no_panic()
}

#[tokio::test]
async fn a_call_with_returning_counts_once_against_the_rate_limit() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=2").start().await?;
    let http = node.caller();
    let page = open_page(&http).await?;
    must(&http, "_/SetSetting", json!({"key": "end_users.calls_per_second", "value": "1"})).await?;
    let request = json!({"table": "new/t", "record": {"n": 1}, "returning": true});
    for code in [429, 200] {
        let has_code = || async { Ok((page.call("/v1/db/Create", &request).await?.code == code).then_some(())) };
        wait::until("the expected status", TIMEOUT, has_code).await?;
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_retry_gives_new_code_no_record_in_its_old_form() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let (rename, backfill) = (json!({"renamed": {"n": "m"}}), json!({"backfill": {"m": 1}}));
    for (name, change, logged, expected) in [
        ("reread", &rename, "id", "found"),
        ("stopped", &rename, "m", "unsafe_retry"),
        ("filled", &backfill, "id", "found"),
    ] {
        let source = |end: &str| {
            format!(
                "export default async () => {{
                    const {{ record }} = await commons.db.get({{ table: '{name}/t', id: 'a' }});
                    await commons.db.create({{ table: '{name}/u', record: {{ seen: record.{logged} ?? null }} }});
                    {end} }}"
            )
        };
        let body = json!({ "name": name }).to_string();
        let headers = [("Idempotency-Key", name)];
        create_database(&http, name).await?;
        http.deploy(name, &source("throw new Error('down')"), json!({})).await?;
        assert_eq!(http.send("POST", "/v1/function/Call", &headers, body.as_bytes()).await?.code, 500);

        let tables = json!({"t": change, "u": {}});
        must(&http, "db/SetSchema", json!({"database": name, "tables": tables})).await?;
        let repaired = source("return { m: record.m ? 'found' : 'missing' }");
        must(&http, "function/Update", json!({"name": name, "source": repaired})).await?;
        let reply = http.send("POST", "/v1/function/Call", &headers, body.as_bytes()).await?.json()?;
        assert_eq!(reply["response"]["m"].as_str().or(reply["reason"].as_str()), Some(expected), "{reply}");
        assert_eq!(must(&http, "db/Count", json!({"table": format!("{name}/u")})).await?["count"], 1);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_misspelt_retry_is_refused() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups=2").start().await?;
    for (name, retry) in [("misspelt", "'fresh'"), ("own", "() => 1")] {
        let source = format!("export const retry = {retry}; export default () => ({{}})");
        let refusal = node.caller().deploy(name, &source, json!({})).await.err();
        let names_option = refusal.map(|error| format!("{error:#}").contains("the export retry"));
        assert_eq!(names_option, (name == "misspelt").then_some(true), "{name}");
    }
    Ok(())
}
