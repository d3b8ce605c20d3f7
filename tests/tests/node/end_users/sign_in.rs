//! Tests guests, magic links and imported users in combination with access rules, retries, a restart and a restored
//! export.

use super::{PASSWORD, call, node, page, reason, with_token};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::time::Duration;
use tests::backups::run_cli;
use tests::http::Http;
use tests::wait::until;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the request that turns every sign-in option on.
pub fn options() -> Value {
    json!({"options": {"guests": true, "magic_link_urls": ["https://example.com/in"], "linking": true,
        "self_deletion": true, "deletion_topic": "gone", "session_seconds": 3600, "sliding_sessions": true}})
}

/// Makes a call twice under one request id, and checks that both replies have the same session.
async fn call_twice(http: &Http, endpoint: &str, body: Value) -> Result<Value> {
    let path = format!("/v1/user/{endpoint}");
    let id = format!("{endpoint}-5f0c1b7e-9d42-4a6b-8c33-e17a2d90b4f6");
    let (first, retry) =
        (http.call_with_id(&path, &body, &id).await?.done()?, http.call_with_id(&path, &body, &id).await?.done()?);
    assert_eq!(first["session_id"], retry["session_id"], "{endpoint}");
    Ok(first)
}

async fn texts(user: &Http) -> Result<Vec<Value>> {
    let found = call(user, "db/Read", json!({"table": "app/notes", "orderBy": "text"})).await?;
    Ok(found["records"].as_array().context("no records")?.iter().map(|record| record["text"].clone()).collect())
}

#[tokio::test]
async fn a_guest_keeps_their_records_and_sees_shared_ones_only_after_verifying_their_email() -> Result<()> {
    let mut node = node().await?;
    let operator = node.caller();
    let rules = json!({"read": "owner == $user or shared == $user.email", "create": "owner == $user"});
    call(&operator, "db/SetSchema", json!({"database": "app", "tables": {"notes": {"rules": rules}}})).await?;
    for (text, shared) in [("for ada", "ada@example.com"), ("for nobody", "")] {
        call(&operator, "db/Create", json!({"table": "app/notes", "record": {"text": text, "shared": shared}})).await?;
    }
    let (page, _) = page(&operator, "", &["user", "db"]).await?;
    assert_eq!(reason(&page, "user/SignInAsGuest", json!({})).await?, "not_enabled");
    call(&operator, "user/SetSignInOptions", options()).await?;

    let guest = call_twice(&page, "SignInAsGuest", json!({})).await?;
    let (as_guest, id) = (with_token(&page, &guest["access_token"])?, &guest["user"]["id"]);
    call(&as_guest, "db/Create", json!({"table": "app/notes", "record": {"owner": id, "text": "own"}})).await?;
    assert_eq!(texts(&as_guest).await?, ["own"]);
    let sign_up = json!({"email": "ada@example.com", "password": PASSWORD, "guest_session": guest["session_id"]});
    let ada = call_twice(&page, "SignUp", sign_up).await?;
    assert_eq!(texts(&with_token(&page, &ada["access_token"])?).await?, ["own"]);

    call_twice(&page, "SendSignInLink", json!({"email": "ada@example.com"})).await?;
    let mails = call(&operator, "user/Outbox", json!({})).await?["mails"].clone();
    assert!(mails[1].is_null(), "the retry sent a second mail");
    let token = mails[0]["text"].as_str().and_then(|text| text.split_once("#sign_in=")?.1.lines().next());
    node.kill()?;
    node.restart().await?;
    let ada = call_twice(&page, "SignInWithLink", json!({"token": token, "session_id": ada["session_id"]})).await?;
    let as_ada = with_token(&page, &ada["access_token"])?;
    assert_eq!(texts(&as_ada).await?, ["for ada", "own"]);

    let renewed = call(&page, "user/Refresh", json!({"session_id": ada["session_id"]})).await?;
    assert_eq!(&renewed["user"]["id"], id);
    call(&as_ada, "user/Delete", json!({"id": id})).await?;
    let published = until("the event", TIMEOUT, || async {
        Ok(call(&operator, "event/Read", json!({"topic": "gone"})).await?["events"].get(0).cloned())
    });
    assert_eq!(published.await?["message"], json!({"event": "delete", "id": id}));
    node.check_no_panic()
}

#[tokio::test]
async fn sign_in_options_guests_and_imported_users_survive_an_export() -> Result<()> {
    let node = node().await?;
    let (operator, export) = (node.caller(), node.path("export").display().to_string());
    call(&operator, "user/SetSignInOptions", options()).await?;
    let guest = call(&operator, "user/SignInAsGuest", json!({})).await?;
    let users = json!({"users": (0..100).map(|n| json!({"email": format!("u{n}@example.com")})).collect::<Vec<_>>()});
    let import = async |status: &str| -> Result<()> {
        let results = call(&operator, "user/Import", users.clone()).await?["results"].clone();
        assert!((0..100).all(|n| results[n]["status"] == status), "{results}");
        Ok(())
    };
    import("created").await?;
    let saved = call(&operator, "user/GetSignInOptions", json!({})).await?;
    let output = run_cli(&node, &["export", "--account", "local", &export])?;
    assert_eq!(output.code, Some(0), "{output:?}");
    call(&operator, "user/SetSignInOptions", json!({})).await?;
    call(&operator, "user/Delete", json!({"id": guest["user"]["id"]})).await?;
    let output = run_cli(&node, &["import", "--account", "local", "--replace", "--export-is", "newer", &export])?;
    assert_eq!(output.code, Some(0), "{output:?}");

    assert_eq!(call(&operator, "user/GetSignInOptions", json!({})).await?, saved);
    import("exists").await?;
    let sign_up = json!({"email": "ada@example.com", "password": PASSWORD, "guest_session": guest["session_id"]});
    assert_eq!(call(&operator, "user/SignUp", sign_up).await?["user"]["id"], guest["user"]["id"]);
    node.check_no_panic()
}

#[tokio::test]
async fn visitors_never_share_a_guest_through_a_guessable_request_id() -> Result<()> {
    let node = node().await?;
    let operator = node.caller();
    call(&operator, "user/SetSignInOptions", options()).await?;
    let (page, _) = page(&operator, "", &["user"]).await?;
    let random = "5f0c1b7e9d424a6b8c33e17a2d90b4f6";
    for (caller, id, is_retry) in
        [(&page, "1", false), (&page, &random[1..], false), (&page, random, true), (&operator, "1", true)]
    {
        let first = caller.call_with_id("/v1/user/SignInAsGuest", &json!({}), id).await?.done()?;
        let second = caller.call_with_id("/v1/user/SignInAsGuest", &json!({}), id).await?.done()?;
        assert_eq!(first["user"]["id"] == second["user"]["id"], is_retry, "{id}");
    }
    node.check_no_panic()
}
