//! Tests accounts, tokens and quotas on one node.

use anyhow::{Context, Result};
use client::Client;
use serde_json::{Value, json};
use std::time::Duration;
use tests::http::Http;
use tests::wait::{pass, until};
use tests::{Setup, Verb};

/// The time within which every change to an account is guaranteed to take effect.
const TAKES_EFFECT_WITHIN: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(120);

/// Returns the reason of a rejected call, or an empty string if the call succeeded.
async fn reason(http: &Http, path: &str, body: Value) -> Result<String> {
    Ok(http.call(&format!("/v1/{path}"), &body).await?.json()?["reason"].as_str().unwrap_or_default().into())
}

async fn set(http: &Http) -> Result<String> {
    reason(http, "cache/Set", json!({"key": "k", "value": "v".repeat(2000)})).await
}

#[tokio::test]
async fn an_account_can_be_managed_from_the_command_line() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.start().await?;
    let (root, key, address) = (node.caller(), node.token().unwrap_or_default(), node.listen().to_string());
    let cli =
        |line: &str| tests::cli::commons(["--node", &address, "--token", &key].into_iter().chain(line.split(' ')));
    assert!(cli("account create acme")?.out.contains("active"));
    assert!(cli("token create --account acme --scope cahce")?.err.contains("did you mean \"cache\""));
    let secret = cli("token create --account acme --scope cache")?.out.trim().to_string();
    let acme = Http::new(root.at, Some(secret.clone()));
    assert_eq!((set(&acme).await?, set(&acme).await?), (String::new(), String::new()));
    node.stop().await?;
    let found = std::process::Command::new("grep").args(["-rlF", &secret]).arg(node.data()).output()?;
    assert_eq!(found.status.code(), Some(1), "the token is stored on disk in plain text: {found:?}");
    node.restart().await?;
    let usage = cli("account usage acme --output json")?.json()?;
    assert_eq!(
        usage["usage"].as_array().context("no usage")?.iter().filter_map(|day| day["calls"].as_i64()).sum::<i64>(),
        2
    );
    assert!(cli("token list --account acme --output json")?.json()?["tokens"][0]["last_used"].is_string());
    for (verb, then) in
        [("suspend", "account_suspended"), ("resume", ""), ("delete", ""), ("delete --yes", "unauthorized")]
    {
        let output = cli(&format!("account {verb} acme"))?;
        pass(TAKES_EFFECT_WITHIN).await;
        assert_eq!(set(&acme).await?, then, "{output:?}");
    }
    assert_eq!(root.call("/v1/_/Stored", &json!({"account": "acme"})).await?.done()?["bytes"], "0");
    cli("undrain 1")?;
    let acts = ["account.Create ", "account.CreateToken", "suspended=true", "account.Delete", "_.Undrain"];
    let logged =
        || async { cli("account audit").map(|log| acts.iter().all(|act| log.out.contains(act)).then_some(())) };
    until("all actions to appear in the audit log", TIMEOUT, logged).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_tenant_cannot_access_other_accounts_or_cluster_operations() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let root = node.caller();
    root.new_account("acme").await?;
    let acme = root.new_token("acme", &["*", "account"]).await?;
    let forged = json!({"account": "local", "token": "root", "scopes": ["admin"]});
    for endpoint in
        ["Create", "Update", "Read", "List", "Delete", "CreateToken", "ListTokens", "RevokeToken", "Usage", "Audit"]
    {
        for account in ["local", "nobody"] {
            let body = match endpoint {
                "Read" | "ListTokens" | "Usage" => json!({"account": account}),
                "List" | "Audit" => json!({}),
                "CreateToken" => json!({"account": account, "scopes": ["cache"], "by": forged}),
                "RevokeToken" => json!({"account": account, "id": "1", "by": forged}),
                _ => json!({"account": account, "by": forged}),
            };
            assert_eq!(reason(&acme, &format!("account/{endpoint}"), body).await?, "insufficient_scope", "{endpoint}");
        }
    }
    let own = json!({"account": "acme", "scopes": ["admin"], "by": forged});
    for path in ["account/CreateToken", "account/Update", "_/Nodes", "_/Parked", "_/Tree", "_/Export", "_/Logs"] {
        assert_eq!(reason(&acme, path, own.clone()).await?, "insufficient_scope", "{path}");
    }
    assert_eq!(reason(&root, "account/Snapshot", own).await?, "no_such_endpoint");
    assert_eq!((acme.get("/status").await?.code, acme.get("/metrics").await?.code), (403, 403));
    let client = Client::builder().node(node.listen().to_string()).token(acme.token.clone().unwrap_or_default());
    assert_eq!(
        client
            .connect()
            .await?
            .call_json("_", "Status", &json!({}))
            .await
            .unwrap_err()
            .answer()
            .map(|error| error.code),
        Some(403)
    );

    let scraper = root.new_token("", &["metrics"]).await?;
    assert_eq!((scraper.get("/metrics").await?.code, scraper.get("/status").await?.code), (200, 403));

    // A token must not get around its scopes by looking up a stored reply or by using the file routes.
    let narrow = acme.new_token("", &["cache"]).await?;
    for (path, code) in [
        ("_/outcome/k", 403),
        ("_/outcome/k?service=secret", 403),
        ("_/outcome/k?service=cache", 200),
        ("file/p/f", 403),
    ] {
        assert_eq!(narrow.get(&format!("/v1/{path}")).await?.code, code, "{path}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn m3o_api_key_routes_work_and_tokens_expire() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let root = node.caller();
    let created =
        root.call("/v1/api/keys/generate", &json!({"scopes": ["cache"], "description": "ci"})).await?.done()?;
    let key = Http::new(root.at, created["api_key"].as_str().map(str::to_string));
    assert_eq!(set(&key).await?, "");
    assert!(key.get("/v1/api/apis/list").await?.done()?["names"].to_string().contains("wallet"));
    let listed = &root.get("/v1/api/keys/list").await?.done()?["api_keys"][0];
    assert_eq!((&listed["id"], &listed["description"]), (&created["api_key_id"], &json!("ci")));
    root.call("/v1/api/keys/revoke", &json!({"id": listed["id"]})).await?.done()?;
    let brief = root.call_account("CreateToken", json!({"scopes": ["*"], "ttl": 1})).await?;
    let brief = Http::new(root.at, brief["secret"].as_str().map(str::to_string));
    set(&brief).await?;
    pass(TAKES_EFFECT_WITHIN).await;
    assert_eq!([set(&key).await?, set(&brief).await?], ["unauthorized"; 2]);
    node.check_no_panic()
}

#[tokio::test]
async fn storage_and_in_flight_quotas_are_enforced() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let root = node.caller();
    let acme = root.new_account("acme").await?;
    let quotas = json!([{"service": "cache", "bytes": 1000}, {"service": "mq", "in_flight": 1}]);
    root.call_account("Update", json!({"account": "acme", "quotas": quotas})).await?;
    until("a full quota", TIMEOUT, || async { Ok((set(&acme).await? == "storage_quota").then_some(())) }).await?;
    for path in ["cache/Get", "secret/Set", "cache/Delete"] {
        assert_eq!(reason(&acme, path, json!({"key": "k"})).await?, "", "{path}");
    }
    until("free storage quota", TIMEOUT, || async { Ok(set(&acme).await?.is_empty().then_some(())) }).await?;

    let topic = json!({"topic": "t", "message": {}});
    let stream = acme.follow("/v1/mq/Subscribe", &json!({"topic": "t"})).await?;
    let refused = acme.call("/v1/mq/Publish", &topic).await?;
    assert_eq!((refused.code, refused.header("retry-after")), (429, Some("1")));
    drop(stream);
    until("a free call slot", TIMEOUT, || async { Ok(acme.call("/v1/mq/Publish", &topic).await?.done().ok()) }).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_files_of_records_count_against_the_quota_of_space() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let root = node.caller();
    let acme = root.new_account("acme").await?;
    root.call_account("Update", json!({"account": "acme", "quotas": [{"service": "space", "bytes": 1000}]})).await?;
    let schema = json!({"database": "field", "tables": {"jobs": {"files": {"photos": {"max": 3}}}}});
    assert_eq!(reason(&acme, "db/SetSchema", schema).await?, "");
    let file = json!({"table": "field/jobs", "field": "photos", "name": "a.txt", "content": "aGkh".repeat(500)});
    let store = || reason(&acme, "db/StoreFile", file.clone());
    until("a full quota", TIMEOUT, || async { Ok((store().await? == "storage_quota").then_some(())) }).await?;
    assert_eq!(reason(&acme, "db/Create", json!({"table": "field/jobs", "record": {"id": "a"}})).await?, "");
    node.check_no_panic()
}

#[tokio::test]
async fn fences_count_against_the_accounts_quotas() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let root = node.caller();
    let acme = root.new_account("acme").await?;
    let look_up = |fence: bool| reason(&acme, "_/Outcome", json!({"id": "k", "fence": fence, "service": "cache"}));
    root.call_account("Update", json!({"account": "acme", "quotas": [{"bytes": 10}]})).await?;
    // A fence writes a tombstone in each group, but no row of any service.
    until("a full quota", TIMEOUT, || async { Ok((look_up(true).await? == "storage_quota").then_some(())) }).await?;
    assert_eq!([set(&acme).await?, look_up(false).await?], ["storage_quota", ""]);
    root.call_account("Update", json!({"account": "acme", "quotas": [{"calls_per_second": 1}]})).await?;
    until("a rate-limited fence", TIMEOUT, || async { Ok((look_up(true).await? == "rate_limited").then_some(())) })
        .await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_fence_for_an_overlong_request_id_is_rejected() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let acme = node.caller().new_account("acme").await?;
    for (bytes, code) in [(255, 200), (256, 400)] {
        let fence = json!({"id": "x".repeat(bytes), "fence": true, "service": "cache"});
        assert_eq!(acme.call("/v1/_/Outcome", &fence).await?.code, code);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn replies_with_secrets_are_not_cached_or_compressed_on_alternative_routes() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--mcp=password").start().await?;
    let tool = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "password_Generate"}});
    for (path, body) in [("/v1/api/keys/generate", json!({"scopes": ["cache"]})), ("/mcp", tool)] {
        let reply = node.caller().call(path, &body).await?;
        assert_eq!(reply.header("cache-control"), Some("no-store, no-transform"), "{path}");
    }
    node.check_no_panic()
}
