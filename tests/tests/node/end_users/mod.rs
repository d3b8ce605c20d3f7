//! Tests publishable tokens and users' access tokens on one node.

mod every_endpoint;
mod mail;
mod recent_calls;
mod retries;
mod shares;
mod sign_in;
mod tokens;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tests::http::Http;
use tests::{Node, Setup, Verb};

const PASSWORD: &str = "correct horse battery";

/// Starts a node without rate limits for end users.
async fn node() -> Result<Node> {
    let node = Setup::new(Verb::Start)?.arg("--mail=outbox").start().await?;
    for key in ["end_users.calls_per_second", "end_users.sign_ins_per_minute"] {
        call(&node.caller(), "_/SetSetting", json!({"key": key, "value": "0"})).await?;
    }
    Ok(node)
}

async fn call(http: &Http, path: &str, body: Value) -> Result<Value> {
    http.call(&format!("/v1/{path}"), &body).await?.done().with_context(|| format!("{path} {body}"))
}

/// Returns the reason of a rejected call, or an empty string if the call succeeded.
async fn reason(http: &Http, path: &str, body: Value) -> Result<String> {
    Ok(http.call(&format!("/v1/{path}"), &body).await?.json()?["reason"].as_str().unwrap_or_default().into())
}

fn with_token(http: &Http, token: &Value) -> Result<Http> {
    Ok(Http::new(http.at, Some(token.as_str().context("the token is not a string")?.into())))
}

/// Returns a caller with a new publishable token, and the token's id.
async fn page(operator: &Http, account: &str, scopes: &[&str]) -> Result<(Http, Value)> {
    let created =
        operator.call_account("CreatePublishableToken", json!({"account": account, "scopes": scopes})).await?;
    Ok((with_token(operator, &created["secret"])?, created["token"]["id"].clone()))
}

/// Calls `SignUp` or `SignIn`, and returns a caller with the access token, and the reply.
async fn authenticate(page: &Http, endpoint: &str, name: &str) -> Result<(Http, Value)> {
    let credentials = json!({"email": format!("{name}@example.com"), "password": PASSWORD});
    let reply = call(page, &format!("user/{endpoint}"), credentials).await?;
    Ok((with_token(page, &reply["access_token"])?, reply))
}
