//! Tests M3O's two published npm packages, unmodified, against a node. `tests/clients/npm/drive.js` makes the calls.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::path::Path;
use tests::npm::Program;
use tests::{Node, Setup, Verb};

/// Runs the clients and returns everything that their users saw, by client and step.
async fn seen_by_users_of(node: &Node) -> Result<Value> {
    // Read the variable at run time, because checkouts share a target directory and another one may have built this
    // test.
    let crate_dir = std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR");
    let folder = Path::new(&crate_dir).join("clients/npm");
    let (address, token) = (format!("http://{}/", node.http()), node.token().unwrap_or_default());
    let driven = tokio::task::spawn_blocking(move || {
        Program::new(&folder, "drive.js", Path::new(env!("CARGO_TARGET_TMPDIR")))?.run(&[&address, &token])
    });
    let out = driven.await??;
    serde_json::from_str(&out).with_context(|| format!("the output is not JSON: {out}"))
}

/// Asserts the reply of a step, without the parts that differ from run to run.
fn assert_reply(seen: &Value, step: &str, want: Value) {
    assert_eq!(seen[step]["reply"], want, "{step}: {}", seen[step]);
}

/// Asserts that the reply of a step satisfies `check`.
fn assert_reply_matches(seen: &Value, step: &str, check: impl Fn(&Value) -> bool) {
    assert!(check(&seen[step]["reply"]), "{step}: {}", seen[step]);
}

/// Asserts that a step's promise was rejected with M3O's four error fields.
fn assert_refused(seen: &Value, step: &str, code: u16, id: &str, detail: &str) {
    assert_error(&seen[step]["error"], code, id, detail, step);
}

fn assert_error(error: &Value, code: u16, id: &str, detail: &str, step: &str) {
    let actual = (&error["code"], &error["id"], &error["detail"]);
    assert_eq!(actual, (&json!(code), &json!(id), &json!(detail)), "{step}");
    assert!(error["status"].as_str().is_some_and(|status| !status.is_empty()), "{step}: {error}");
}

/// Asserts that a stream delivered these items and closed normally.
fn assert_streamed(seen: &Value, step: &str, items: Value) {
    assert_eq!(seen[step], json!({"items": items, "code": 1000}), "{step}");
}

/// Asserts that a stream delivered only an error. The socket must still have opened, or the client would have thrown.
fn assert_stream_refused(seen: &Value, step: &str, code: u16, id: &str, detail: &str) {
    let items = seen[step]["items"].as_array().unwrap_or_else(|| panic!("{step}: {}", seen[step]));
    assert_eq!((items.len(), &seen[step]["code"]), (1, &json!(1008)), "{step}: {}", seen[step]);
    assert_error(&items[0], code, id, detail, step);
}

fn is_number_in_text(value: &Value) -> bool {
    value.as_str().is_some_and(|text| text.parse::<u64>().is_ok_and(|n| n > 0))
}

fn check(name: &str, seen: &Value) {
    assert_reply(seen, "hello", json!({"message": "Hello Jörg ✓"}));
    assert_reply(seen, "nothing given", json!({"message": "Hello "}));
    assert_reply(seen, "still there", json!({"message": "Hello again"}));
    assert_streamed(
        seen,
        "stream",
        json!([{"message": "Hello Ada"}, {"message": "Hello Ada"}, {"message": "Hello Ada"}]),
    );
    assert_eq!(seen["stream left early"], json!({"first": {"message": "Hello Bo"}, "code": 1000}));
    assert_stream_refused(seen, "stream refused", 400, "helloworld.stream", "messages must be 0-10000");
    assert_stream_refused(seen, "stream, bad key", 401, "v1", "Unauthorized");
    assert_refused(seen, "call, bad key", 401, "v1", "Unauthorized");

    let key = format!("{name}: größer/als ?&");
    assert_reply_matches(seen, "cache set", |reply| reply["status"] == "ok");
    assert_reply_matches(seen, "cache get", |reply| {
        (&reply["key"], &reply["value"], &reply["ttl"]) == (&json!(key), &json!("a\n\"b\" ✓"), &json!("3600"))
    });
    // The counter goes beyond 2^53, where a double would be off by one.
    let counted = |value: &str| json!({"key": format!("{name} n"), "value": value});
    assert_reply(seen, "cache increment", counted("9007199254740992"));
    assert_reply(seen, "cache increment text", counted("9007199254740997"));
    assert_reply(seen, "cache decrement", counted("9007199254740996"));
    assert_refused(seen, "cache increment a word", 400, "cache.increment", "value is not an integer");
    assert_reply_matches(seen, "cache keys", |reply| {
        reply["keys"].as_array().is_some_and(|keys| keys.contains(&json!(key)))
    });
    assert_reply(seen, "cache delete", json!({"status": "ok"}));
    assert_reply_matches(seen, "cache get deleted", |reply| {
        (&reply["value"], &reply["ttl"]) == (&json!(""), &json!("0"))
    });
    assert_refused(seen, "cache no key", 400, "cache.get", "missing key");

    let id = format!("{name} purse");
    let account = |balance: &str| {
        json!({"id": id, "name": "Purse", "description": format!("of {name}"), "balance": balance, "currency": "",
            "overdraft_limit": "0"})
    };
    let balance = |balance: &str| json!({"balance": balance, "held": "0", "available": balance});
    assert_reply(seen, "wallet create", json!({"account": account("0")}));
    assert_refused(seen, "wallet create again", 409, "wallet.create", "already exists");
    assert_reply(seen, "wallet credit", json!({"balance": "10"}));
    assert_reply(seen, "wallet credit text", json!({"balance": "9007199254741003"}));
    assert_reply(seen, "wallet debit", json!({"balance": "9007199254741000"}));
    assert_refused(seen, "wallet overdraw", 400, "wallet.debit", "insufficient credit");
    assert_refused(seen, "wallet no reference", 400, "wallet.credit", "Missing reference");
    assert_refused(seen, "wallet wrong type", 400, "wallet.credit", "amount: \"ten\" is not a 64-bit integer");
    assert_reply(seen, "wallet balance", balance("9007199254741000"));
    assert_reply_matches(seen, "wallet transactions", |reply| {
        let all = reply["transactions"].as_array().map(Vec::as_slice).unwrap_or_default();
        let mut transactions: Vec<_> =
            all.iter().map(|one| (one["amount"].as_str(), one["reference"].as_str())).collect();
        transactions.sort();
        transactions == [(Some("-3"), Some("tea")), (Some("10"), Some("wages"))]
    });
    assert_reply_matches(seen, "wallet list", |reply| {
        reply["accounts"].as_array().is_some_and(|all| all.contains(&account("9007199254741000")))
    });
    assert_reply(seen, "wallet delete", json!({}));
    assert_reply(seen, "wallet balance of none", balance("0"));

    assert_reply_matches(seen, "id types", |reply| reply["types"].as_array().is_some_and(|types| types.len() >= 8));
    assert_reply_matches(seen, "id uuid", |reply| {
        reply["type"] == "uuid" && reply["id"].as_str().map(str::len) == Some(36)
    });
    assert_reply_matches(seen, "id snowflake", |reply| is_number_in_text(&reply["id"]));
    assert_refused(seen, "id of no type", 400, "id.generate", "unsupported id type");
    assert_reply_matches(seen, "password", |reply| reply["password"].as_str().map(str::len) == Some(20));
    assert_reply_matches(seen, "otp generate", |reply| reply["code"].as_str().map(str::len) == Some(6));
    for (step, success) in [("otp wrong", false), ("otp right", true), ("otp used", false)] {
        assert_reply(seen, step, json!({"success": success}));
    }
    assert_reply_matches(seen, "time now", |reply| {
        reply["location"] == "America/Vancouver" && is_number_in_text(&reply["unix"])
    });
    assert_reply_matches(seen, "time zone", |reply| {
        reply["timezone"] == "Europe/London" && reply["latitude"].is_number()
    });
    assert_refused(seen, "time nowhere", 404, "time.now", "location not found");
}

fn check_unusual_requests(seen: &Value) {
    let no_endpoint = |wrong: &str, near: &str| {
        format!("No such API: helloworld has no endpoint \"{wrong}\"; did you mean \"{near}\"?")
    };
    let no_service = "No such API: there is no service \"nothing\"; did you mean \"routing\"?";
    assert_refused(seen, "call, unknown endpoint", 404, "v1", &no_endpoint("Cal", "Call"));
    assert_refused(seen, "call, unknown service", 404, "v1", no_service);
    assert_reply(seen, "small letter", json!({"message": "Hello x"}));
    assert_reply(seen, "long form", json!({"message": "Hello x"}));
    assert_stream_refused(seen, "stream, unknown endpoint", 404, "v1", &no_endpoint("Strea", "Stream"));
    assert_stream_refused(seen, "stream, unknown service", 404, "v1", no_service);
    assert_streamed(seen, "stream of a call", json!([{"message": "Hello x"}]));
    assert_eq!(seen["stream of a command"]["items"][0]["status"], "ok");
    assert_streamed(seen, "stream of nothing", json!([{"message": "Hello "}]));
    let detail = "the body must be a JSON object, not a string";
    assert_stream_refused(seen, "stream, broken request", 400, "helloworld.stream", detail);
}

async fn check_both_clients(verb: Verb) -> Result<()> {
    let node = Setup::new(verb)?.start().await?;
    let seen = seen_by_users_of(&node).await?;
    for name in ["m3o-node", "m3o"] {
        check(name, &seen[name]);
    }
    check_unusual_requests(&seen["astray"]);
    node.check_no_panic()?;
    ensure!(node.stderr().is_empty() || !node.stderr().contains("ERROR"), "{}", node.stderr());
    Ok(())
}

#[tokio::test]
async fn both_clients_work_with_a_token() -> Result<()> {
    check_both_clients(Verb::Start).await
}

/// Without a token, these clients send "undefined" as their token.
#[tokio::test]
async fn both_clients_work_in_dev_mode() -> Result<()> {
    check_both_clients(Verb::Dev).await
}
