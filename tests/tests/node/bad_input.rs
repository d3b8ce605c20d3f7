//! Sends invalid requests to every endpoint, over HTTP and RPC. Each must get a typed error that names the field and
//! the rule, without a panic or a write.
//!
//! The endpoints come from the node's catalogue, so a new one is covered automatically.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use services::{cache, file, url, wallet};
use std::time::Duration;
use tests::http::Reply;
use tests::{Node, Setup, Verb};

/// An endpoint as the binary describes it.
struct Endpoint {
    service: String,
    name: String,
    fields: Vec<(String, String)>,
    /// The size limit of a request as text: 8 MiB, unless the endpoint allows more.
    text_bytes_max: usize,
}

impl Endpoint {
    fn path(&self) -> String {
        format!("/v1/{}/{}", self.service, self.name)
    }

    fn id(&self) -> String {
        format!("{}.{}", self.service, self.name.to_lowercase())
    }
}

async fn endpoints(node: &Node) -> Result<Vec<Endpoint>> {
    let catalogue =
        node.client().await?.with_deadline(Duration::from_secs(60)).call_json("_", "Services", &json!({})).await?;
    let mut all = vec![];
    for described in catalogue.as_array().context("expected a JSON list")? {
        let service = described["name"].as_str().context("the service has no name")?.to_string();
        for endpoint in described["endpoints"].as_array().context("the service has no list of endpoints")? {
            let fields = endpoint["request"]["properties"].as_object().cloned().unwrap_or_default();
            let is_record = |schema: &Value| {
                let name = schema["$ref"].as_str().and_then(|place| place.strip_prefix("#/$defs/"));
                name.is_some_and(|name| endpoint["request"]["$defs"][name]["type"] == "object")
            };
            let type_name = |schema: &Value| match schema["format"].as_str() {
                Some("date-time") => "time".to_string(),
                Some("byte") => "bytes".to_string(),
                _ if is_record(schema) || is_record(&schema["anyOf"][0]) => "record".to_string(),
                // An optional field has a list of types that includes null.
                _ => match schema["type"].as_array() {
                    Some(types) => types.iter().find(|kind| *kind != "null").and_then(Value::as_str),
                    None => schema["type"].as_str(),
                }
                .unwrap_or("other")
                .to_string(),
            };
            // A field that takes any JSON has no wrong type.
            let is_typed =
                |schema: &Value| ["type", "$ref", "anyOf", "oneOf", "enum"].iter().any(|key| !schema[key].is_null());
            let kind_of = |name: &str, schema: &Value| match (service.as_str(), name) {
                ("db", "id") => "id".to_string(),
                _ => type_name(schema),
            };
            let typed = fields.iter().filter(|(_, schema)| is_typed(schema));
            let fields = typed.map(|(name, schema)| (name.clone(), kind_of(name, schema))).collect();
            let name = endpoint["name"].as_str().context("the endpoint has no name")?.to_string();
            let binary = endpoint["body_bytes_max"].as_u64().context("the endpoint has no body limit")? as usize;
            all.push(Endpoint { service: service.clone(), name, fields, text_bytes_max: (8 << 20).max(2 * binary) });
        }
    }
    ensure!(all.len() >= 450, "expected at least 450 endpoints, found {}", all.len());
    Ok(all)
}

/// Returns the stored data that callers can see, and the number of commits that are not entries of the audit log.
async fn state(node: &Node) -> Result<Value> {
    let client = node.client().await?;
    let keys = client.call(cache::ListKeysRequest { limit: 10_000, ..Default::default() }).await?.keys;
    let accounts = client.call(wallet::ListRequest { limit: 1000, ..Default::default() }).await?.accounts;
    let mut transactions = vec![];
    for account in &accounts {
        let request = wallet::TransactionsRequest { id: account.id.clone(), limit: 1000, ..Default::default() };
        transactions.push(serde_json::to_value(client.call(request).await?)?);
    }
    let commits: u64 = node.status().await?["groups"]
        .as_array()
        .context("the status has no groups")?
        .iter()
        // Skip the meta group. No service writes to it, and the node's lease renewals advance its log.
        .skip(1)
        .map(|group| group["applied"].as_u64().context("the group has no applied index"))
        .sum::<Result<_>>()?;
    // A destructive call is added to the audit log before it runs, even if the service then refuses it.
    let audit = node.caller().call_account("Audit", json!({"limit": 500})).await?;
    let applied = commits - audit["entries"].as_array().context("no audit entries")?.len() as u64;
    Ok(json!({"keys": keys, "accounts": accounts, "transactions": transactions, "applied": applied}))
}

/// Returns whether a call has written anything since the state `before`, and updates `before`. The log also grows when
/// an earlier write expires, so growth without a visible change counts only if it happens again when the call is
/// repeated.
async fn wrote<T, F: Future<Output = Result<T>>>(
    node: &Node,
    before: &mut Value,
    call: impl Fn() -> F,
) -> Result<bool> {
    let now = state(node).await?;
    if now == *before {
        return Ok(false);
    }
    before["applied"] = now["applied"].clone();
    call().await?;
    Ok(state(node).await? != *before)
}

/// Starts a node and makes the first calls to its shards, so that no later write comes from a shard starting up.
async fn node_with_started_shards() -> Result<Node> {
    let node = Setup::new(Verb::Start)?.arg("--groups").arg("1").arg("--outbound=off").start().await?;
    // Use an explicit request id. The client's automatic ids expire after ten minutes, and in a slow test their removal
    // would count as a write.
    let client = node.client().await?.with_request_id("before");
    client
        .call(wallet::CreditRequest { amount: 7, reference: "before".into(), visible: true, ..Default::default() })
        .await?;
    client.call(cache::SetRequest { key: "before".into(), value: "1".into(), ..Default::default() }).await?;
    client.call(url::DeleteRequest { id: "nobodys".into(), ..Default::default() }).await?;
    client.call(file::DeleteRequest { path: "/nobodys".into(), ..Default::default() }).await?;
    for path in ["comments/Create", "db/Truncate", "lists/Create", "notes/Create", "user/Outbox"] {
        node.caller().call(&format!("/v1/{path}"), &json!({})).await?;
    }
    Ok(node)
}

/// Checks that a call was rejected with this code and reason, and returns the error object.
fn assert_rejected(reply: &Reply, what: &str, code: u16, reason: &str) -> Result<Value> {
    ensure!(reply.code == code, "{what}: expected status {code}, got {}: {}", reply.code, reply.text());
    let error = reply.json()?;
    ensure!(error["reason"] == reason, "{what}: expected the reason {reason}, got {error}");
    ensure!(error["code"] == code && error["outcome"] == "not_run", "{what}: {error}");
    ensure!(error["detail"].as_str().is_some_and(|detail| !detail.is_empty()), "{what}: no detail: {error}");
    ensure!(error["status"].as_str().is_some_and(|status| !status.is_empty()), "{what}: no status: {error}");
    Ok(error)
}

fn check_detail_contains(error: &Value, expected: &[&str]) -> Result<()> {
    let detail = error["detail"].as_str().unwrap_or_default();
    expected.iter().try_for_each(|word| {
        ensure!(detail.contains(word), "the detail does not say {word:?}: {error}");
        Ok(())
    })
}

/// Returns values of the wrong type, each with the word that the error must use for the expected type.
fn wrong_values(kind: &str) -> Vec<(Value, &'static str)> {
    match kind {
        "string" => {
            vec![(json!(5), "string"), (json!({"a": 1}), "string"), (json!(["a"]), "string"), (json!(true), "string")]
        }
        // The id of a record may also be an integer that JavaScript keeps exactly.
        "id" => [json!(1.5), json!(1_u64 << 53), json!(["a"]), json!(true)].map(|value| (value, "string")).into(),
        "integer" => vec![
            (json!("five"), "integer"),
            (json!(1.5), "integer"),
            (json!(true), "integer"),
            (json!([1]), "integer"),
            (serde_json::from_str("9223372036854775808").expect("the literal is valid JSON"), "out of range"),
            (serde_json::from_str("-9223372036854775809").expect("the literal is valid JSON"), ""),
            (json!("9223372036854775808"), "out of range"),
            (json!(1e300), ""),
        ],
        "number" => vec![(json!("five"), "number"), (json!(true), "number"), (json!([1]), "number")],
        "boolean" => vec![(json!("maybe"), "bool"), (json!(2), "bool"), (json!([]), "bool")],
        "array" => vec![(json!(5), "list"), (json!({}), "list")],
        "object" => vec![(json!(5), "map"), (json!([]), "map")],
        "time" => vec![(json!("yesterday"), "time"), (json!(5), "time"), (json!([]), "time")],
        "bytes" => vec![(json!(5), "base64"), (json!({"a": 1}), "base64"), (json!(true), "base64")],
        "record" => vec![(json!("no such word"), "object"), (json!(5), "object"), (json!([]), "object")],
        // An enum of strings.
        "other" => vec![(json!("no such word"), "one of"), (json!(5), "one of"), (json!([]), "one of")],
        _ => vec![],
    }
}

#[tokio::test]
async fn invalid_fields_are_rejected_over_http() -> Result<()> {
    let node = node_with_started_shards().await?;
    let before = state(&node).await?;
    let http = node.caller();
    for endpoint in endpoints(&node).await? {
        let path = endpoint.path();
        for (field, kind) in &endpoint.fields {
            let wrong = wrong_values(kind);
            ensure!(!wrong.is_empty(), "{path}: no wrong value is known for {field} of type {kind}: add a row");
            for (value, word) in wrong {
                let reply = http.call(&path, &json!({field: value})).await?;
                let error = assert_rejected(&reply, &format!("{path} {field} = {value}"), 400, "bad_body")?;
                check_detail_contains(&error, &[field, word])?;
                assert_eq!(error["id"], json!(endpoint.id()));
            }
        }
    }
    assert_eq!(state(&node).await?, before, "invalid requests must write nothing");
    node.check_no_panic()
}

#[tokio::test]
async fn invalid_bodies_are_rejected_over_http() -> Result<()> {
    let node = node_with_started_shards().await?;
    let before = state(&node).await?;
    let http = node.caller();
    let deep = "[".repeat(100_000);
    let rows: [(&[u8], u16, &str, &str); 12] = [
        (b"{\"id\": \"\xff\xfe\"}", 400, "bad_body", "UTF-8"),
        (b"\xf0\x28\x8c\x28", 400, "bad_body", "UTF-8"),
        (b"{\"id\": \"\xed\xa0\x80\"}", 400, "bad_body", "UTF-8"),
        (b"{\"id\": \"a\"", 400, "bad_body", "broken JSON"),
        (b"{id: 1}", 400, "bad_body", "broken JSON"),
        (b"hello", 400, "bad_body", "broken JSON"),
        (b"{} {}", 400, "bad_body", "broken JSON"),
        (b"{\"id\": \"\\ud800\"}", 400, "bad_body", "broken JSON"),
        (deep.as_bytes(), 400, "bad_body", "broken JSON"),
        (b"[1, 2]", 400, "bad_body", "JSON object"),
        (b"\"text\"", 400, "bad_body", "JSON object"),
        (b"null", 400, "bad_body", "JSON object"),
    ];
    for endpoint in endpoints(&node).await? {
        let path = endpoint.path();
        let large = format!(r#"{{"id": "{}"}}"#, "x".repeat(endpoint.text_bytes_max));
        let large = (large.as_bytes(), 413, "too_large", "MiB");
        for (body, code, reason, word) in rows.into_iter().chain([large]) {
            let shown = String::from_utf8_lossy(&body[..body.len().min(40)]).into_owned();
            let error =
                assert_rejected(&http.send("POST", &path, &[], body).await?, &format!("{path} {shown}"), code, reason)?;
            check_detail_contains(&error, &[word])?;
            assert_eq!(error["id"], json!(endpoint.id()), "{path} {shown}");
        }
        for (name, value, code, reason) in [
            ("Content-Encoding", "br", 415, "unsupported_media"),
            ("Content-Encoding", "gzip", 400, "bad_body"),
            ("Content-Type", "multipart/form-data; boundary=x", 400, "bad_body"),
            ("Idempotency-Key", "two words", 400, "bad_request_id"),
            ("Commons-Timeout-Ms", "soon", 400, "bad_body"),
            ("Commons-Timeout-Ms", "0", 400, "bad_body"),
        ] {
            assert_rejected(
                &http.send("POST", &path, &[(name, value)], b"--x").await?,
                &format!("{path} {name}"),
                code,
                reason,
            )?;
        }
        for method in ["TRACE", "BREW"] {
            assert_rejected(
                &http.send(method, &path, &[], b"{}").await?,
                &format!("{method} {path}"),
                405,
                "method_not_allowed",
            )?;
        }
        let wrong = format!("/v1/{}/{}x", endpoint.service, endpoint.name);
        let error = assert_rejected(&http.call(&wrong, &json!({})).await?, &wrong, 404, "no_such_endpoint")?;
        check_detail_contains(&error, &["did you mean", &endpoint.name])?;
        let wrong = format!("/v1/{}x/{}", endpoint.service, endpoint.name);
        let error = assert_rejected(&http.call(&wrong, &json!({})).await?, &wrong, 404, "no_such_service")?;
        check_detail_contains(&error, &["did you mean", &endpoint.service])?;
    }
    for path in ["/", "/v1", "/v1/wallet", "/v1/a/b/c/d", "/v2/wallet/Credit"] {
        let code = http.call(path, &json!({})).await?.code;
        assert!(code == 404 || code == 405, "{path} answered {code}");
    }
    assert_eq!(state(&node).await?, before, "invalid requests must write nothing");
    node.check_no_panic()
}

/// An empty body is well-formed, so the service decides what is missing. A rejected call must write nothing.
#[tokio::test]
async fn empty_bodies_and_unknown_fields_cause_no_unintended_write() -> Result<()> {
    let node = node_with_started_shards().await?;
    let http = node.caller();
    for endpoint in endpoints(&node).await? {
        let path = endpoint.path();
        let mut before = state(&node).await?;
        // These streams accept an empty request and never end, so only open them.
        let follow = || async { http.follow(&path, &json!({})).await.map(drop) };
        if matches!(endpoint.name.as_str(), "Events" | "Watch" | "WatchPage") && follow().await.is_ok() {
            ensure!(!wrote(&node, &mut before, follow).await?, "{path} wrote data");
            continue;
        }
        // Send the unknown field first, while the data is unchanged. Some calls may write when given an empty body.
        for body in [r#"{"no_such_field": [1, {"a": null}]}"#, "", "{}", " \n"] {
            let send = || async { anyhow::Ok(http.send("POST", &path, &[], body.as_bytes()).await?) };
            let reply = send().await?;
            if reply.code == 200 {
                // Only a wallet and a chat can be created from an empty request.
                let makes = ["/v1/wallet/Create", "/v1/chat/Create"].contains(&path.as_str());
                // These endpoints change settings or data that every account has by default, so an empty request may
                // write.
                let sets = ["db.configuretable", "github.unlink", "spam.forget", "spam.setlists", "wordle.delete"]
                    .contains(&endpoint.id().as_str())
                    || ["db.setrules", "image.setrules", "space.setrules", "user.setsigninoptions"]
                        .contains(&endpoint.id().as_str());
                ensure!(
                    makes || sets || !wrote(&node, &mut before, send).await?,
                    "{path} {body:?} unexpectedly wrote data: {}",
                    reply.text()
                );
                continue;
            }
            let error = reply.json()?;
            // The listener rejects a missing required field, and the service reports anything else that is missing.
            let known = matches!((reply.code, error["source"].as_str()), (400, Some("service" | "cluster")) | (501, _));
            let is_absent = reply.code == 404 && (error["reason"] == "no_table" || endpoint.service == "github");
            // A request with no required fields passes validation, and then fails because this node has no provider
            // configured, or because the account has not turned the feature on.
            let absent = ["not_configured", "no_data_set", "outbound_off", "not_enabled"];
            let lacks_provider = absent.iter().any(|reason| error["reason"] == *reason);
            ensure!(known || is_absent || lacks_provider, "{path} {body:?}: {error}");
            ensure!(error["reason"].as_str().is_some_and(|reason| !reason.is_empty()), "{path} {body:?}: {error}");
            // M3O used other ids for these services' own errors, and clients may match on those ids.
            let has_own_ids =
                error["source"] == "service" && ["dns", "geocoding", "routing"].contains(&&*endpoint.service);
            ensure!(has_own_ids || error["id"] == endpoint.id(), "{path} {body:?}: {error}");
            ensure!(!wrote(&node, &mut before, send).await?, "{path} {body:?} was refused but wrote data");
        }
    }
    node.check_no_panic()
}

#[tokio::test]
async fn invalid_fields_are_rejected_over_rpc() -> Result<()> {
    let node = node_with_started_shards().await?;
    let before = state(&node).await?;
    let client = node.client().await?;
    let answered = |error: client::Error, what: &str| {
        let answer = error.answer().cloned().with_context(|| format!("{what}: no node answered: {error}"))?;
        ensure!(answer.outcome == client::Outcome::NotRun, "{what}: {answer:?}");
        anyhow::Ok(answer)
    };
    for endpoint in endpoints(&node).await? {
        let Endpoint { service, name, fields, text_bytes_max } = &endpoint;
        for (field, kind) in fields {
            for (value, word) in wrong_values(kind) {
                let what = format!("{service} {name} {field} = {value}");
                let error =
                    client.call_json(service, name, &json!({field: value})).await.err().context(what.clone())?;
                let answer = answered(error, &what)?;
                ensure!(answer.code == 400 && answer.reason == "bad_body", "{what}: {answer:?}");
                ensure!(answer.detail.contains(field.as_str()) && answer.detail.contains(word), "{what}: {answer:?}");
            }
        }
        for body in [json!([1]), json!("text"), json!(null), json!(5)] {
            let what = format!("{service} {name} {body}");
            let answer = answered(client.call_json(service, name, &body).await.err().context(what.clone())?, &what)?;
            ensure!(answer.code == 400 && answer.detail.contains("JSON object"), "{what}: {answer:?}");
        }
        // Skip the endpoints with a higher limit, because a request above that limit would not fit into an RPC frame.
        if *text_bytes_max <= 8 << 20 {
            let what = format!("{service} {name}, too large");
            let large = json!({"id": "x".repeat(*text_bytes_max)});
            let answer = answered(client.call_json(service, name, &large).await.err().context(what.clone())?, &what)?;
            ensure!(answer.code == 413, "{what}: {answer:?}");
        }
        let what = format!("{service} {name}x");
        let wrong = client.call_json(service, &format!("{name}x"), &json!({})).await.err().context(what.clone())?;
        ensure!(answered(wrong, &what)?.code == 404, "{what}");
    }
    let wrong = client.call_json("nobody", "Credit", &json!({})).await.err().context("expected an error")?;
    ensure!(answered(wrong, "nobody")?.code == 404, "expected 404 for an unknown service");
    assert_eq!(state(&node).await?, before, "invalid requests must write nothing");
    node.check_no_panic()
}
