//! Tests that a function in the real engine sees the user whom the node has verified, and never a forged one.

use super::{assert_error, node};
use anyhow::{Context, Result};
use serde_json::json;
use tests::http::Http;

const SOURCE: &str = "exports.who = (req) => {
    if (req.body.fail) throw new Error('a private detail');
    return { user: JSON.parse(req.get('commons-user') ?? 'null') } }";

#[tokio::test]
async fn a_function_sees_only_the_verified_user() -> Result<()> {
    let node = node().await?;
    let shop = node.caller().new_account("shop").await?;
    let request = json!({"account": "shop", "scopes": ["user", "function"]});
    let token = node.caller().call_account("CreatePublishableToken", request).await?;
    let page = Http::new(node.http(), Some(token["secret"].as_str().context("no secret")?.into()));
    shop.deploy("who", SOURCE, json!({"end_users": true})).await?;
    shop.deploy("closed", SOURCE, json!({})).await?;
    let forged = [("Commons-User", r#"{"id":"forged"}"#), ("Content-Type", "application/json")];
    let call = br#"{"name": "who", "request": {}}"#;

    for email in ["ann@example.com", "bob@example.com"] {
        let signed_up = page.call("/v1/user/SignUp", &json!({"email": email, "password": "a long password"})).await?;
        let signed_up = signed_up.done()?;
        let user = Http::new(node.http(), Some(signed_up["access_token"].as_str().context("no token")?.into()));
        let seen = user.send("POST", "/v1/function/Call", &forged, call).await?.done()?;
        assert_eq!(seen["response"]["user"], json!({"id": signed_up["user"]["id"], "email": email, "verified": false}));
        assert_eq!(user.send("POST", "/fn/who", &forged, b"{}").await?.json()?, json!({"user": null}));
        assert_error(&user.invoke("closed", json!({})).await?, "not_allowed", "open to end users");
        let error = user.invoke("who", json!({"fail": true})).await?;
        assert!(error["reason"] == "function_failed" && !error.to_string().contains("private"), "{error}");
        assert_eq!(user.function("Logs", json!({"name": "who"})).await?.json()?["reason"], "closed_to_end_users");
    }
    assert_eq!(page.invoke("who", json!({})).await?["reason"], "sign_in_required");
    let seen = shop.send("POST", "/v1/function/Call", &forged, call).await?.done()?;
    assert_eq!(seen["response"], json!({"user": null}));
    node.check_no_panic()
}
