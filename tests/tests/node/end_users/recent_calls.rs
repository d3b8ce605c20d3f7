//! Tests `account.RecentCalls`.

use super::{PASSWORD, authenticate, call, node, page, reason, with_token};
use anyhow::Result;
use serde_json::json;

#[tokio::test]
async fn recent_calls_show_which_access_rule_refused_a_call_and_store_no_bodies() -> Result<()> {
    let node = node().await?;
    let operator = node.caller();
    let owner = operator.new_account("shop").await?;
    operator.new_account("other").await?;
    let tables = json!({"open": {"rules": {"create": "true"}, "fields": {"role": "server"}}, "closed": {}});
    call(&owner, "db/SetSchema", json!({"database": "app", "tables": tables})).await?;
    let (visitor, token) = page(&operator, "shop", &["*"]).await?;
    let (ann, session) = authenticate(&visitor, "SignUp", "ann").await?;

    let (record, id) = (json!({"text": "canary"}), "canary");
    let create = json!({"op": "create", "table": "open", "record": record});
    let delete = json!({"op": "delete", "table": "app/closed", "id": id});
    let transaction = json!({"database": "app", "writes": [create, delete]});
    let checked = json!({"database": "app", "writes": [create], "checks": [{"table": "closed", "id": id}]});
    let batch = json!({"table": "notes", "writes": [{"op": "upsert", "id": id, "record": record}]});
    let protected = json!({"table": "app/open", "record": {"role": id}});
    let refusals = [
        ("db/Read", json!({"table": "app/open", "query": "text == 'canary'"}), "not_allowed", "app/open", "read"),
        ("db/Update", json!({"id": id, "record": record}), "not_allowed", "default", "update"),
        ("db/Transact", transaction, "not_allowed", "app/closed", "delete"),
        ("db/Transact", checked, "not_allowed", "app/closed", "read"),
        ("db/Batch", batch, "not_allowed", "notes", "create or update"),
        ("db/Create", protected, "protected_field", "app/open", "fields.role"),
        ("search/Search", json!({"index": "books", "query": "text == 'canary'"}), "not_allowed", "books", "read"),
        ("space/Delete", json!({"name": id}), "not_allowed", "", "write"),
        ("space/List", json!({"prefix": id}), "not_allowed", "", "read"),
        ("db/DropTable", json!({"table": id}), "closed_to_end_users", "", ""),
        ("db/Read", json!({"limit": id}), "bad_body", "", ""),
    ];
    for (path, body, why, table, rule) in &refusals {
        assert_eq!(reason(&ann, path, body.clone()).await?, *why, "{path}");
        let reply = call(&operator, "account/RecentCalls", json!({"account": "shop", "limit": 1})).await?;
        let shown = ["endpoint", "reason", "table", "rule"].map(|field| reply["calls"][0][field].as_str());
        assert_eq!(shown, [&*path.replace('/', "."), *why, *table, *rule].map(Some));
        assert_eq!([&reply["calls"][0]["user"], &reply["calls"][0]["token"]], [&session["user"]["id"], &token]);
    }

    let mut readers = vec![];
    for (account, scope) in [("shop", "account:read"), ("other", "account:read"), ("shop", "*")] {
        let created = operator.call_account("CreateToken", json!({"account": account, "scopes": [scope]})).await?;
        readers.push(with_token(&operator, &created["secret"])?);
    }
    let all = call(&readers[0], "account/RecentCalls", json!({})).await?.to_string();
    assert!(all.contains("user.SignUp") && !all.contains("canary") && !all.contains(PASSWORD), "{all}");
    for (filter, count) in [(json!({"failed": true}), refusals.len()), (json!({"service": "space"}), 2)] {
        let reply = call(&readers[0], "account/RecentCalls", filter).await?;
        assert_eq!(reply["calls"].as_array().map(Vec::len), Some(count));
    }
    assert_eq!(call(&readers[1], "account/RecentCalls", json!({})).await?["calls"], json!([]));
    for reader in &readers[1..] {
        assert_eq!(reason(reader, "account/RecentCalls", json!({"account": "shop"})).await?, "insufficient_scope");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn an_error_has_its_position_and_rule_as_data() -> Result<()> {
    let node = node().await?;
    let operator = node.caller();
    let tables = json!({"open": {"rules": {"create": "true"}, "fields": {"role": "server"}}});
    call(&operator, "db/SetSchema", json!({"database": "app", "tables": tables})).await?;
    let (visitor, _) = page(&operator, "", &["*"]).await?;
    let batch = |table: &str, op: &str| {
        let writes = json!([{"op": "create", "record": {"n": 1}}, {"op": op, "id": "a", "record": {"role": "x"}}]);
        json!({"table": table, "writes": writes})
    };
    let checked = json!({"database": "app", "checks": [{"table": "open", "id": "a", "version": 7}]});
    for (caller, path, body, failed_at) in [
        (&visitor, "db/Batch", batch("app/open", "create"), json!({"write": 1, "rule": "fields.role"})),
        (&visitor, "space/Delete", json!({"name": "a"}), json!({"rule": "write"})),
        (&operator, "db/Batch", batch("notes", "update"), json!({"write": 1})),
        (&operator, "db/Transact", checked, json!({"check": 0})),
    ] {
        for _attempt in 0..2 {
            let error = caller.call_with_id(&format!("/v1/{path}"), &body, path).await?.json()?;
            assert_eq!(error["failed_at"], failed_at, "{error}");
            assert!(!error["detail"].to_string().contains('{'), "{error}");
        }
    }
    let stored = call(&operator, "_/Outcome", json!({"id": "db/Transact"})).await?;
    assert_eq!(stored["calls"][0]["error"]["detail"], "checks[0]: what was read from open has changed");
    Ok(())
}
