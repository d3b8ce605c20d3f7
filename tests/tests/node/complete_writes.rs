//! What the ingress decides about the fields that edition 2027 adds to writes.

use anyhow::Result;
use serde_json::json;
use tests::http::Http;
use tests::{Setup, Verb};

#[tokio::test]
async fn new_fields_need_the_edition_and_the_scope_to_read() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let owner = node.caller();
    let token = owner.call_account("CreateToken", json!({"scopes": ["db:Update"]})).await?;
    let writer = Http::new(owner.at, token["secret"].as_str().map(String::from));
    let set_edition = async |edition: i32| {
        let schema = json!({"database": "app", "edition": edition, "tables": {"t": {}}});
        owner.call("/v1/db/SetSchema", &schema).await?.done()
    };
    let plain = json!({"table": "app/t", "id": "a", "upsert": true, "record": {"text": "a"}});
    let mut complete = plain.clone();
    complete["increment"] = json!({"n": 1});
    complete["returning"] = true.into();

    // An earlier release makes the plain call for both requests, so one must count as a retry of the other.
    set_edition(2026).await?;
    for request in [&plain, &complete] {
        assert_eq!(writer.call_with_id("/v1/db/Update", request, "first").await?.done()?, json!({"version": "1"}));
    }

    set_edition(2027).await?;
    writer.call("/v1/db/Update", &plain).await?.done()?;
    let refused = writer.call("/v1/db/Update", &complete).await?;
    assert!(refused.code == 403 && refused.text().contains("db:read"), "{}", refused.text());
    for _ in 0..2 {
        assert_eq!(owner.call_with_id("/v1/db/Update", &complete, "second").await?.done()?["record"]["n"], 1);
    }
    node.check_no_panic()
}
