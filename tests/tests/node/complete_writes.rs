//! What the ingress decides about the fields of writes that reveal stored values.

use anyhow::Result;
use serde_json::json;
use tests::http::Http;
use tests::{Setup, Verb};

#[tokio::test]
async fn fields_that_reveal_stored_values_need_the_scope_to_read() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let owner = node.caller();
    let token = owner.call_account("CreateToken", json!({"scopes": ["db:Update"]})).await?;
    let writer = Http::new(owner.at, token["secret"].as_str().map(String::from));
    owner.call("/v1/db/SetSchema", &json!({"database": "app", "tables": {"t": {}}})).await?.done()?;
    let plain = json!({"table": "app/t", "id": "a", "upsert": true, "record": {"text": "a"}});
    let mut complete = plain.clone();
    complete["increment"] = json!({"n": 1});
    complete["returning"] = true.into();

    writer.call("/v1/db/Update", &plain).await?.done()?;
    let options =
        json!({"increment": {"n": 1}, "remove": {"l": [1]}, "where": "n == 1", "on": ["n"], "returning": true});
    for (name, value) in options.as_object().into_iter().flatten() {
        let mut request = plain.clone();
        request[name] = value.clone();
        let refused = writer.call("/v1/db/Update", &request).await?;
        assert!(refused.code == 403 && refused.text().contains("db:read"), "{name}: {}", refused.text());
    }
    for _ in 0..2 {
        assert_eq!(owner.call_with_id("/v1/db/Update", &complete, "second").await?.done()?["record"]["n"], 1);
    }
    node.check_no_panic()
}
