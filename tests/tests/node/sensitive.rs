//! The reply of a sensitive endpoint is stored for retries, but its plain text appears in no log line and no file of
//! the node.

use anyhow::{Context, Result};
use serde_json::json;
use tests::place::contents;
use tests::{Setup, Verb};

const GENERATE: &str = "/v1/otp/Generate";

#[tokio::test]
async fn codes_passwords_and_stored_secrets_appear_only_in_their_replies() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.env("RUST_LOG", "trace").start().await?;
    let http = node.caller();
    // A code of ten letters does not appear in a file by chance.
    let request = json!({"id": "a@b", "size": 10, "expiry": 3600, "alphabet": "letters"});
    let created = http.call_with_id(GENERATE, &request, "k").await?.done()?;
    let code = created["code"].as_str().context("the reply has no code")?.to_string();
    let generated = http.call_with_id("/v1/password/Generate", &json!({"length": 32}), "p").await?.done()?;
    let password = generated["password"].as_str().context("the reply has no password")?.to_string();
    http.call("/v1/password/Strength", &json!({"password": password})).await?.done()?;
    let token = "ghp_16C7e42F292c6912E7710c838347Ae178B4a";
    let kept = json!({"key": "k", "path": "github/token", "value": token});
    http.call_with_id("/v1/secret/Set", &kept, "s").await?.done()?;
    http.call("/v1/secret/Set", &json!({"key": "plain", "value": token})).await?.done()?;
    let wrong = http.call("/v1/otp/Validate", &json!({"id": "a@b", "code": "ZZZZ"})).await?.done()?;
    assert_eq!(wrong, json!({"success": false}));

    node.kill()?;
    let stderr = node.stderr();
    node.restart().await?;
    assert_eq!(http.call_with_id(GENERATE, &request, "k").await?.done()?, created, "a retry must get the stored reply");
    let read = http.call("/v1/secret/Get", &json!({"key": "k", "path": "github.token"})).await?.done()?;
    assert_eq!(read["value"], token);
    node.stop().await?;
    for secret in [code.as_str(), &password, token] {
        assert!(!stderr.contains(secret) && !node.stderr().contains(secret), "a secret was logged");
        for (path, content) in contents(&node.data())? {
            let found = memchr::memmem::find(&content, secret.as_bytes()).is_some();
            assert!(!found, "a secret is stored in plain text in {}", path.display());
        }
    }
    node.check_no_panic()
}
