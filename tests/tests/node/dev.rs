//! Tests `commons dev`: its child nodes, and who may call them without a token (P21).

use anyhow::{Context, Result};
use serde_json::json;
use std::time::Duration;
use tests::{Node, Setup, Verb, is_alive, signal, wait};

const TIMEOUT: Duration = Duration::from_secs(30);

async fn dev() -> Result<Node> {
    Setup::new(Verb::Dev)?.arg("--nodes").arg("1").start().await
}

async fn credit(node: &Node) -> Result<serde_json::Value> {
    node.caller().call("/v1/wallet/Credit", &json!({"amount": 5, "reference": "x"})).await?.done()
}

#[tokio::test]
async fn a_killed_child_restarts_with_all_acknowledged_writes() -> Result<()> {
    let node = dev().await?;
    for kills in 1..=4 {
        credit(&node).await?;
        let child = node.child_pid().context("the child has no pid")?;
        assert_ne!(child, node.pid(), "the child must be a separate process");
        signal(child, "KILL")?;
        let ready = wait::until("a restarted child to be ready", TIMEOUT, || async {
            let another = node.child_pid().is_some_and(|pid| pid != child);
            Ok((another && node.caller().get("/readyz").await.is_ok_and(|reply| reply.code == 200)).then_some(()))
        });
        ready.await?;
        let balance = node.caller().call("/v1/wallet/Balance", &json!({})).await?.done()?;
        assert_eq!(balance["balance"], (5 * kills).to_string());
    }
    node.check_no_panic()
}

#[tokio::test]
async fn children_exit_when_their_parent_is_killed() -> Result<()> {
    let mut node = dev().await?;
    credit(&node).await?;
    let child = node.child_pid().context("the child has no pid")?;
    node.kill()?;
    wait::until("the child to exit", TIMEOUT, || async { Ok((!is_alive(child)).then_some(())) }).await?;
    node.restart().await?;
    assert_eq!(credit(&node).await?, json!({"balance": "10"}), "the data directory must be unlocked and intact");
    Ok(())
}

#[tokio::test]
async fn sigterm_ends_parent_and_child() -> Result<()> {
    let mut node = dev().await?;
    let child = node.child_pid().context("the child has no pid")?;
    let exit = node.stop().await?;
    assert_eq!(exit.code(), Some(0), "{}", exit.stderr);
    assert!(!is_alive(child), "the child must exit before its parent");
    Ok(())
}

#[tokio::test]
async fn no_token_is_required_and_all_calls_use_one_account() -> Result<()> {
    let node = dev().await?;
    credit(&node).await?;
    let output = tests::cli::call(&node, ["wallet", "Balance"])?.out;
    assert_eq!(output, "{\"balance\":\"5\",\"held\":\"0\",\"available\":\"5\"}\n");
    let rust = node.client().await?.call(services::wallet::BalanceRequest::default()).await?.balance;
    assert_eq!(rust, 5);
    assert_eq!(node.status().await?["nodes"].as_array().map(Vec::len), Some(1));
    Ok(())
}

/// A method, a path, headers and the expected status.
type Row = (&'static str, &'static str, &'static [(&'static str, &'static str)], u16);

/// Tests the origin checks of dev mode (P21) over a real socket.
#[tokio::test]
async fn web_pages_from_other_origins_cannot_call_the_node() -> Result<()> {
    let node = dev().await?;
    let here = node.http().to_string();
    let credit = "/v1/wallet/Credit?amount=1&reference=x";
    let rows: [Row; 22] = [
        ("POST", credit, &[], 200),
        ("GET", credit, &[], 200),
        ("POST", credit, &[("Host", "localhost:1")], 200),
        ("POST", credit, &[("Host", "evil.example")], 403),
        ("POST", credit, &[("Host", "10.0.0.1:8080")], 403),
        ("GET", "/status", &[("Host", "evil.example")], 403),
        ("POST", credit, &[("Sec-Fetch-Site", "cross-site")], 403),
        ("POST", credit, &[("Sec-Fetch-Site", "same-site")], 200),
        ("POST", credit, &[("Origin", "null")], 403),
        ("POST", credit, &[("Origin", "http://evil.example")], 403),
        ("POST", credit, &[("Origin", "http://localhost.evil.example")], 403),
        ("POST", credit, &[("Origin", "http://localhost:3000")], 200),
        ("POST", credit, &[("Origin", "http://[::1]:3000")], 200),
        ("GET", credit, &[("Sec-Fetch-Site", "same-origin")], 200),
        ("GET", credit, &[("Sec-Fetch-Site", "none")], 200),
        ("GET", credit, &[("Sec-Fetch-Site", "same-site")], 403),
        ("GET", credit, &[("Sec-Fetch-Site", "cross-site")], 403),
        ("GET", "/v1/wallet/Balance", &[("Sec-Fetch-Site", "same-site")], 200),
        ("POST", credit, &[("Authorization", "Bearer ")], 200),
        ("POST", credit, &[("Authorization", "Bearer YOUR_TOKEN")], 200),
        ("POST", credit, &[("Authorization", "Bearer cmn_wrong0000000000")], 401),
        ("POST", credit, &[("Origin", "http://localhost:3000"), ("Origin", "http://evil.example")], 403),
    ];
    let mut credits = 0;
    for (method, path, headers, code) in rows {
        let reply = node.caller().send(method, path, headers, b"").await?;
        assert_eq!(reply.code, code, "{method} {path} {headers:?}: {}", reply.text());
        credits += u64::from(code == 200 && path == credit);
    }
    let no_host = format!("POST {credit} HTTP/1.0\r\n\r\n");
    let reply = node.caller().raw(no_host.as_bytes()).await?;
    assert_eq!(reply.code, 403, "a request without a Host header must be refused: {}", reply.text());
    let balance = node.caller().call("/v1/wallet/Balance", &json!({})).await?.done()?;
    assert_eq!(balance["balance"], credits.to_string(), "refused calls to {here} must have no effect");
    Ok(())
}

#[tokio::test]
async fn the_token_works_from_any_origin() -> Result<()> {
    let node = dev().await?;
    let token = std::fs::read_to_string(node.path("token"))?.trim().to_string();
    let caller = tests::http::Http::new(node.http(), Some(token));
    let headers = [("Origin", "http://evil.example"), ("Host", "node.example")];
    assert_eq!(caller.send("POST", "/v1/wallet/Balance", &headers, b"{}").await?.code, 200);
    Ok(())
}
