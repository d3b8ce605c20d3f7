//! Tests that one end user or visitor gets a share of an account's allowances and storage, and never all.

use super::{authenticate, call, node, page, reason};
use anyhow::Result;
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};
use tests::http::Http;
use tests::visitor;

/// Makes the call that the visitor names, and answers with the reason for which it has failed.
const RELAY: &str = "export default { async fetch(request) {
  const { service, endpoint, body } = await request.json();
  return Response.json({ reason: await commons[service][endpoint](body).then(() => '', (error) => error.reason) });
} }";

async fn relay(owner: &Http, path: &str, (service, endpoint): (&str, &str), body: Value) -> Result<Value> {
    let request = json!({"service": service, "endpoint": endpoint, "body": body});
    Ok(owner.visitor().call_compiled(path, request).await?.done()?["reason"].take())
}

#[tokio::test]
async fn a_visitor_of_a_function_gets_half_of_an_allowance_and_a_limited_number_of_bytes() -> Result<()> {
    let node = node().await?;
    for (key, value) in [("sms.provider", "outbox"), ("sms.per_day", "10"), ("end_users.mib_per_day", "1")] {
        call(&node.caller(), "_/SetSetting", json!({"key": key, "value": value})).await?;
    }
    let owner = node.caller().new_account("shop").await?;
    let path = visitor::target(&owner.deploy("relay", RELAY, json!({"scopes": ["sms", "cache"]})).await?["url"])?;

    let text = |n: u32| json!({"from": "Shop", "to": format!("+4477009001{n:02}"), "message": "Hello"});
    let mut reasons = vec![];
    for n in 0..7 {
        reasons.push(relay(&owner, &path, ("sms", "send"), text(n)).await?);
    }
    assert_eq!(reasons, ["", "", "", "", "", "allowance_used", "allowance_used"]);
    for n in 10..15 {
        assert_eq!(reason(&owner, "sms/Send", text(n)).await?, "");
    }

    let value = json!({"key": "large", "value": "x".repeat(50_000)});
    let mut stored = 0;
    while stored < 30 && relay(&owner, &path, ("cache", "set"), value.clone()).await? == "" {
        stored += 1;
    }
    assert!((20..=21).contains(&stored), "{stored} values were stored");
    assert_eq!(reason(&owner, "cache/Set", value).await?, "");
    node.check_no_panic()
}

#[tokio::test]
async fn a_storage_quota_holds_against_a_burst() -> Result<()> {
    const QUOTA_BYTES: usize = 4 << 20;
    const RECORD_BYTES: usize = 50_000;
    let node = node().await?;
    let (operator, owner) = (node.caller(), node.caller().new_account("shop").await?);
    operator.call_account("Update", json!({"account": "shop", "quotas": [{"bytes": QUOTA_BYTES}]})).await?;
    let (visitor, _) = page(&operator, "shop", &["user", "db"]).await?;
    let (ann, _) = authenticate(&visitor, "SignUp", "ann").await?;
    let tables =
        json!({"notes": {"schema": {"properties": {"text": {"type": "string"}}}, "rules": {"create": "true"}}});
    call(&owner, "db/SetSchema", json!({"database": "app", "tables": tables})).await?;

    let create =
        |_| reason(&ann, "db/Create", json!({"table": "app/notes", "record": {"text": "x".repeat(RECORD_BYTES)}}));
    let reasons: Vec<String> = futures::stream::iter(0..200).map(create).buffer_unordered(8).try_collect().await?;
    let stored_bytes = RECORD_BYTES * reasons.iter().filter(|reason| reason.is_empty()).count();
    assert!((QUOTA_BYTES / 4..QUOTA_BYTES + (2 << 20)).contains(&stored_bytes), "{stored_bytes}: {reasons:?}");
    node.check_no_panic()
}
