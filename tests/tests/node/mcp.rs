//! The MCP endpoint is off by default, and allows only what both the operator's scopes and the token allow.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tests::cli::commons;
use tests::http::Http;
use tests::{Setup, Verb};

fn request(method: &str, params: Value) -> Value {
    json!({"jsonrpc": "2.0", "id": 7, "method": method, "params": params})
}

async fn call(http: &Http, name: &str, arguments: Value) -> Result<Value> {
    http.call("/mcp", &request("tools/call", json!({"name": name, "arguments": arguments}))).await?.done()
}

async fn tools(http: &Http) -> Result<Vec<String>> {
    let reply = http.call("/mcp", &request("tools/list", json!({}))).await?.done()?;
    let tools = reply["result"]["tools"].as_array().into_iter().flatten();
    Ok(tools.filter_map(|tool| tool["name"].as_str().map(String::from)).collect())
}

#[tokio::test]
async fn mcp_is_off_unless_the_operator_names_scopes() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    assert_eq!(node.caller().call("/mcp", &request("tools/list", json!({}))).await?.code, 404);
    for (scope, expected) in [("admin", "only the catalogue's"), ("walet", "did you mean \"wallet\"")] {
        let output = commons(["start", "--data", "/dev/null", "--mcp", scope])?;
        assert!(output.code == Some(2) && output.err.contains(expected), "{output:?}");
    }
    Ok(())
}

#[tokio::test]
async fn mcp_tool_calls_respect_scopes_accounts_and_request_ids() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--mcp=helloworld,wallet:Credit,wallet:Balance").start().await?;
    let root = node.caller();
    let (alice, reader) = (root.new_account("alice").await?, root.new_token("alice", &["wallet:read"]).await?);
    assert_eq!(tools(&root).await?.len(), 3, "tools must exclude streams and endpoints outside --mcp");
    assert_eq!(tools(&reader).await?, ["wallet_Balance"]);
    assert_eq!(Http::new(node.http(), None).call("/mcp", &request("tools/list", json!({}))).await?.code, 401);

    let credit = json!({"amount": 5, "reference": "tip", "_request_id": "once"});
    for _ in 0..2 {
        assert_eq!(
            call(&alice, "wallet_Credit", credit.clone()).await?["result"]["content"][0]["text"],
            r#"{"balance":"5"}"#
        );
    }
    for (who, balance) in [(&reader, "5"), (&root, "0")] {
        assert_eq!(call(who, "wallet_Balance", Value::Null).await?["result"]["structuredContent"]["balance"], balance);
    }
    for (who, arguments, code) in
        [(&reader, credit, 403), (&alice, json!({"amount": "x"}), 400), (&alice, json!([1]), 400)]
    {
        let result = call(who, "wallet_Credit", arguments).await?["result"].take();
        assert_eq!(
            (&result["isError"], &result["structuredContent"]["code"]),
            (&json!(true), &json!(code)),
            "{result}"
        );
    }
    for closed in ["wallet_Debit", "helloworld_Stream", "__Outcome", "__Drain", "account_Whoami", ""] {
        assert_eq!(call(&root, closed, json!({})).await?["error"]["code"], -32602, "{closed}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn old_and_new_protocol_revisions_work_and_invalid_requests_get_errors() -> Result<()> {
    let node = Setup::new(Verb::Dev)?.env("COMMONS_MCP", "*").start().await?;
    let http = node.caller();
    let post = async |headers: &[(&str, &str)], body: &Value| {
        http.send("POST", "/mcp", headers, body.to_string().as_bytes()).await
    };
    let hello = request("initialize", json!({"protocolVersion": "2025-06-18"}));
    assert_eq!(post(&[], &hello).await?.done()?["result"]["protocolVersion"], "2025-06-18");
    assert_eq!(post(&[], &json!({"jsonrpc": "2.0", "method": "notifications/initialized"})).await?.code, 202);
    assert_eq!(post(&[("Origin", "https://evil.example")], &hello).await?.code, 403);
    assert_eq!(http.get("/mcp").await?.code, 405);
    assert!(tools(&http).await?.iter().all(|name| !name.starts_with('_') && !name.starts_with("account_")));

    let newest = [("MCP-Protocol-Version", "2026-07-28"), ("Mcp-Method", "server/discover")];
    let meta = json!({"_meta": {"io.modelcontextprotocol/protocolVersion": "2026-07-28", "io.modelcontextprotocol/clientCapabilities": {}}});
    assert_eq!(
        post(&newest, &request("server/discover", meta.clone())).await?.done()?["result"]["resultType"],
        "complete"
    );
    for removed in ["initialize", "ping"] {
        assert_eq!(post(&[newest[0], ("Mcp-Method", removed)], &request(removed, meta.clone())).await?.code, 404);
    }
    for (headers, body, code) in [
        (&newest[..], request("tools/list", meta), -32020),
        (&[("MCP-Protocol-Version", "1999-01-01")], request("ping", json!({})), -32022),
        (&[], request("prompts/list", json!({})), -32601),
        (&[], request("tools/call", json!(5)), -32602),
        (&[], json!([hello]), -32600),
    ] {
        assert_eq!(post(headers, &body).await?.json()?["error"]["code"], code, "{body}");
    }
    assert_eq!(http.send("POST", "/mcp", &[], b"{").await?.json()?["error"]["code"], -32700);
    node.check_no_panic()
}

#[tokio::test]
async fn an_invented_argument_neither_loses_data_nor_pays_twice() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--mcp=db,cache,wallet,ai").start().await?;
    let http = node.caller();
    let reply = async |name: &str, arguments: Value| {
        anyhow::Ok(call(&http, name, arguments).await?["result"]["structuredContent"].take())
    };
    reply("db_Create", json!({"table": "t", "record": {"n": 1}})).await?;
    assert_eq!(reply("db_Truncate", json!({"table": "t", "query": "n == 2"})).await?["reason"], "unknown_field");
    assert_eq!(reply("db_Count", json!({"table": "t"})).await?["count"], 1);
    assert_eq!(
        reply("cache_Set", json!({"key": "a", "value": "b", "dry_run": true})).await?["reason"],
        "unknown_field"
    );
    for _ in 0..2 {
        let credit = json!({"amount": 5, "reference": "tip", "request_id": "once"});
        assert_eq!(reply("wallet_Credit", credit).await?["balance"], "5");
    }
    let list = http.call("/mcp", &request("tools/list", json!({}))).await?.done()?;
    for tool in list["result"]["tools"].as_array().context("no tools")? {
        let schema = &tool["inputSchema"];
        assert!(schema["additionalProperties"] == false && schema["description"].is_null(), "{tool}");
        assert!(tool["name"] != "ai_Generate" || tool["annotations"]["readOnlyHint"] == false);
    }
    node.check_no_panic()
}

async fn compact(http: &Http, name: &str, arguments: Value) -> Result<Value> {
    let message = request("tools/call", json!({"name": name, "arguments": arguments}));
    Ok(http.call("/mcp/compact", &message).await?.done()?["result"]["structuredContent"].take())
}

async fn search(http: &Http, query: &str, list: &str) -> Result<Vec<String>> {
    let found = compact(http, "search", json!({ "query": query })).await?;
    Ok(found[list].as_object().with_context(|| found.to_string())?.keys().cloned().collect())
}

#[tokio::test]
async fn three_tools_reach_exactly_the_allowed_endpoints() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--mcp=*").start().await?;
    let root = node.caller();
    let (alice, reader) = (root.new_account("alice").await?, root.new_token("alice", &["wallet:read"]).await?);
    let list = root.call("/mcp/compact", &request("tools/list", json!({}))).await?.done()?;
    assert!(list["result"]["tools"][2]["name"] == "call" && list.to_string().len() < 3000, "{list}");
    for who in [&root, &reader] {
        let mut found = vec![];
        for service in search(who, "", "services").await? {
            found.extend(search(who, &service, "endpoints").await?);
        }
        assert_eq!(found, tools(who).await?);
    }
    assert_eq!(search(&root, "set a user's password", "endpoints").await?[0], "user_SetPassword");
    let described = compact(&alice, "describe", json!({"name": "wallet.Credit"})).await?;
    assert!(described["inputSchema"]["properties"]["amount"].is_object(), "{described}");

    let credit = json!({"name": "wallet_Credit", "arguments": {"amount": 5, "reference": "tip"}, "request_id": "once"});
    for _ in 0..2 {
        assert_eq!(compact(&alice, "call", credit.clone()).await?["balance"], "5");
    }
    for (who, tool, arguments, reason) in [
        (&reader, "call", credit, "no_such_endpoint"),
        (&reader, "describe", json!({"name": "wallet_Credit"}), "no_such_endpoint"),
        (&root, "call", json!({"name": "account_Whoami"}), "no_such_endpoint"),
        (&alice, "call", json!({"name": "db_Truncate", "table": "t"}), "unknown_field"),
        (&alice, "call", json!({"name": "wallet_Balance", "arguments": {"colour": 1}}), "unknown_field"),
        (&alice, "call", json!({"name": "db_Truncate", "arguments": "t"}), "bad_body"),
        (&alice, "search", json!([1]), "bad_body"),
    ] {
        assert_eq!(compact(who, tool, arguments.clone()).await?["reason"], reason, "{arguments}");
    }
    node.check_no_panic()
}
