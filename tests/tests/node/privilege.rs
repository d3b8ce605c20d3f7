//! The scope `view` allows only harmless reads, and the CLI and MCP say what other scopes expose.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tests::{Setup, Verb, cli};

#[tokio::test]
async fn view_refuses_the_reads_that_reveal_spend_or_contact() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--outbound=off").start().await?;
    let root = node.caller();
    let owner = root.new_account("shop").await?;
    let viewer = root.new_token("shop", &["*:view", "account", "function:Deploy"]).await?;
    let reader = root.new_token("shop", &["*:read", "account"]).await?;
    for project in ["notes", "commons-project"] {
        owner
            .call("/v1/file/Save", &json!({"file": {"project": project, "path": "a", "content": "b"}}))
            .await?
            .done()?;
    }
    for (path, request, is_harmless) in [
        ("db/Read", json!({"table": "orders"}), true),
        ("wallet/Balance", json!({}), true),
        ("secret/List", json!({}), true),
        ("function/List", json!({}), true),
        ("file/Read", json!({"project": "notes", "path": "a"}), true),
        ("image/Detect", json!({"base64": "AAAA"}), true),
        ("secret/Get", json!({"key": "stripe"}), false),
        ("function/Describe", json!({"name": "a"}), false),
        ("space/Download", json!({"name": "a"}), false),
        ("cron/Jobs", json!({}), false),
        ("event/Groups", json!({"topic": "a"}), false),
        ("ai/Complete", json!({}), false),
        ("minecraft/Ping", json!({"address": node.http().to_string()}), false),
        ("image/Detect", json!({"url": format!("http://{}/", node.http())}), false),
        ("file/Read", json!({"project": "commons-project", "path": "a"}), false),
    ] {
        for (caller, is_allowed) in [(&viewer, is_harmless), (&reader, true)] {
            let reply = caller.call(&format!("/v1/{path}"), &request).await?.json()?;
            assert_eq!(reply["reason"] != "insufficient_scope", is_allowed, "{path}: {reply}");
        }
    }
    assert_eq!(viewer.get("/v1/file/notes/a").await?.text(), "b");
    assert_eq!(viewer.get("/v1/file/commons-project/a").await?.code, 403);
    assert_eq!(viewer.call("/v1/cache/Set", &json!({"key": "a", "value": "b"})).await?.code, 403);

    for (caller, scope, code) in
        [(&reader, "*:view", 200), (&viewer, "db:view", 200), (&viewer, "db:read", 403), (&reader, "a-b:view", 400)]
    {
        assert_eq!(caller.call("/v1/account/CreateToken", &json!({"scopes": [scope]})).await?.code, code, "{scope}");
    }
    for scope in ["secret:Get", "image:Detect", "db:read"] {
        let code = json!({"name": "report", "runtime": "js", "source": "export default () => 1", "scopes": [scope]});
        assert_eq!(viewer.call("/v1/function/Deploy", &code).await?.code, 403, "{scope}");
    }

    let (address, token) = (node.listen().to_string(), node.token().unwrap_or_default());
    let create = |scope| cli::commons(["--node", &address, "--token", &token, "token", "create", "--scope", scope]);
    let created = create("secret:read,wallet:Debit,db:DropIndex")?;
    for text in ["credentials through secret.Get", "money through wallet.Debit", "through db.DropIndex", "secret:view"]
    {
        assert!(created.err.contains(text), "{created:?}");
    }
    let created = create("package,a-b:serve")?;
    for text in ["the secrets of every installation", "the secrets of a-b"] {
        assert!(created.err.contains(text), "{created:?}");
    }
    let created = create("*:view,cache")?;
    assert!(created.code == Some(0) && !created.err.contains("warning"), "{created:?}");
    node.check_no_panic()
}

#[tokio::test]
async fn mcp_takes_its_hints_and_its_view_from_the_properties() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--mcp=secret,cache,google,file:view,cron:view").start().await?;
    let ask = async |path: &str, method: &str, params: Value| {
        let message = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        anyhow::Ok(node.caller().call(path, &message).await?.done()?["result"].take())
    };
    let listed = ask("/mcp", "tools/list", json!({})).await?;
    let tools = listed["tools"].as_array().context("no tools")?;
    for (name, hints) in [
        ("secret_List", Some(json!({"readOnlyHint": true}))),
        ("secret_Get", Some(json!({"readOnlyHint": false}))),
        ("google_Search", Some(json!({"readOnlyHint": false}))),
        ("cache_Set", Some(json!({"readOnlyHint": false, "destructiveHint": true}))),
        ("cron_Runs", Some(json!({"readOnlyHint": true}))),
        ("cron_Jobs", None),
    ] {
        let tool = tools.iter().find(|tool| tool["name"] == name);
        assert_eq!(tool.map(|tool| &tool["annotations"]), hints.as_ref(), "{name}");
    }
    // Some clients send the arguments as JSON text.
    for (arguments, code) in [
        (r#"{"project": "notes"}"#, None),
        (r#"{"project": "commons-project"}"#, Some(403)),
        ("[1]", Some(400)),
        ("{", Some(400)),
    ] {
        let params = json!({"name": "call", "arguments": {"name": "file_List", "arguments": arguments}});
        let result = ask("/mcp/compact", "tools/call", params).await?;
        assert_eq!(result["structuredContent"]["code"].as_u64(), code, "{result}");
    }
    node.check_no_panic()
}
