//! Tests that every kind of caller can retry safely for the documented period, across restarts that move the clock
//! forward.

use super::{TIMEOUT, node};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use tests::faults::Clock;
use tests::http::Http;
use tests::{Setup, Verb, wait};

const MINUTE_MS: i64 = 60_000;
const DAY_MS: i64 = 24 * 60 * MINUTE_MS;

/// The endpoints that generate a new record's id, each with a text field of its request and the
/// endpoint that lists its records.
const CREATES: [(&str, &str, &str); 7] = [
    ("wallet/Create", "name", "wallet/List"),
    ("notes/Create", "text", "notes/List"),
    ("lists/Create", "name", "lists/List"),
    ("contact/Create", "name", "contact/List"),
    ("comments/Create", "text", "comments/List"),
    ("chat/Create", "name", "chat/List"),
    ("qr/Generate", "text", "qr/Codes"),
];

/// A function that is not deterministic: its debit's reference depends on a read, and its response is random.
const BUY: &str = "exports.buy = async () => {
    const { balance } = await commons.call('wallet', 'Balance', {});
    await commons.call('wallet', 'Debit', { amount: 1, reference: 'at ' + balance });
    return { receipt: crypto.randomUUID(), time: Date.now() } }";
/// A function that pays, and then fails until the cache key `open` exists.
const SHIP: &str = "exports.ship = async ({ body }) => {
    await commons.call('wallet', 'Transfer', { from_id: 'default', to_id: 'courier', amount: 1, reference: body.order });
    if (!(await commons.call('cache', 'Get', { key: 'open' })).value) throw new Error('closed');
    console.log('shipped', body.order) ; return {} }";

async fn call(http: &Http, path: &str, body: Value) -> Result<Value> {
    http.call(&format!("/v1/{path}"), &body).await?.done()
}

async fn balance(http: &Http, id: &str) -> Result<Value> {
    Ok(call(http, "wallet/Balance", json!({ "id": id })).await?["balance"].take())
}

/// Signs in, and makes one write as each kind of caller, always under the same request id.
async fn write_as_everybody(owner: &Http, page: &Http) -> Result<Vec<Value>> {
    let signed_in =
        call(page, "user/SignIn", json!({"email": "ann@example.com", "password": "a long password"})).await?;
    let user = Http::new(page.at, Some(signed_in["access_token"].as_str().context("no token")?.into()));
    let (buy, note, visitor) =
        (json!({"name": "buy"}), json!({"table": "app/notes", "record": {"n": 1}}), owner.visitor());
    let calls = [
        (owner, "/v1/function/Call", &buy),
        (&user, "/v1/function/Call", &buy),
        (&visitor, "/fn/buy", &buy),
        (&user, "/v1/db/Create", &note),
        (page, "/v1/db/Create", &note),
    ];
    let mut replies = vec![];
    for (caller, path, body) in calls {
        replies.push(caller.call_with_id(path, body, "order-1").await?.done()?);
    }
    Ok(replies)
}

#[tokio::test]
async fn retries_get_the_first_reply_for_a_day_and_a_redelivered_event_pays_only_once() -> Result<()> {
    let (setup, clock) = Clock::on(Setup::new(Verb::Start)?.arg("--groups").arg("2"), 0)?;
    let mut node = setup.start().await?;
    let owner = node.caller().new_account("shop").await?;
    let request = json!({"account": "shop", "scopes": ["user", "function", "db"]});
    let token = node.caller().call_with_id("/v1/account/CreatePublishableToken", &request, "token").await?;
    assert_eq!(token.header("commons-idempotency-kept-seconds"), Some("600"));
    let page = Http::new(node.http(), Some(token.done()?["secret"].as_str().context("no secret")?.into()));
    call(&page, "user/SignUp", json!({"email": "ann@example.com", "password": "a long password"})).await?;
    call(&owner, "db/SetSchema", json!({"database": "app", "tables": {"notes": {"rules": {"create": "n == 1"}}}}))
        .await?;
    call(&owner, "wallet/Credit", json!({"amount": 100, "reference": "seed"})).await?;
    call(&owner, "wallet/Create", json!({"id": "courier"})).await?;
    owner.deploy("buy", BUY, json!({"end_users": true})).await?;
    owner.deploy("ship", SHIP, json!({"topic": "orders"})).await?;

    // A fence prevents a function call that has not started from running, and an outcome lookup finds a call that has
    // started.
    assert_eq!(owner.get("/v1/_/outcome/late?fence=1&service=function").await?.done()?["state"], "not_seen");
    let late = owner.call_with_id("/v1/function/Call", &json!({"name": "buy"}), "late").await?.json()?;
    assert_eq!(late["reason"], "request_id_given_up", "{late}");
    let first = write_as_everybody(&owner, &page).await?;
    assert_eq!(owner.get("/v1/_/outcome/order-1").await?.done()?["state"], "done");
    for (create, field, _) in CREATES {
        owner.call_with_id(&format!("/v1/{create}"), &json!({ field: "original" }), create).await?.done()?;
    }
    let upload = json!({"upload": true});
    let avatar =
        async || anyhow::Ok(owner.call_with_id("/v1/avatar/Generate", &upload, "face").await?.done()?["url"].take());
    let first_avatar = avatar().await?;

    node.kill()?;
    clock.set(DAY_MS - 20 * MINUTE_MS)?;
    node.restart().await?;
    assert_eq!(write_as_everybody(&owner, &page).await?, first);
    assert_eq!(balance(&owner, "default").await?, "97");
    call(&owner, "event/Publish", json!({"topic": "orders", "message": {"order": "17"}})).await?;
    wait::until("the courier's fee", TIMEOUT, || async {
        Ok((balance(&owner, "courier").await? == "1").then_some(()))
    })
    .await?;

    node.kill()?;
    clock.set(3 * DAY_MS)?;
    node.restart().await?;
    call(&owner, "cache/Set", json!({"key": "open", "value": "yes"})).await?;
    wait::until("the event's retry", TIMEOUT, || async {
        Ok(owner.function("Logs", json!({"name": "ship"})).await?.text().contains("shipped 17").then_some(()))
    })
    .await?;
    assert_eq!(balance(&owner, "courier").await?, "1");
    let later = write_as_everybody(&owner, &page).await?;
    assert!(later.iter().zip(&first).all(|(later, first)| later != first), "{later:?}");
    assert_eq!(balance(&owner, "default").await?, "93");

    // A request id whose stored reply has expired creates another record, and leaves the first one alone.
    for (create, field, list) in CREATES {
        let (path, body) = (format!("/v1/{create}"), json!({ field: "another" }));
        let created = owner.call_with_id(&path, &body, create).await?.done()?;
        assert_eq!(owner.call_with_id(&path, &body, create).await?.done()?, created);
        let records = call(&owner, list, json!({})).await?.to_string();
        assert!(records.contains("original") && records.matches("another").count() == 1, "{list}: {records}");
    }
    assert_ne!(avatar().await?, first_avatar);
    node.check_no_panic()
}

#[tokio::test]
async fn a_response_of_maximum_size_is_stored_and_replayed_only_to_the_same_visitor() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let source = "exports.big = (req, res) => res.set('x-padding', 'h'.repeat(4000))
        .json({ who: req.get('apikey'), ticket: crypto.randomUUID(), padding: 'x'.repeat(req.body.bytes) })";
    http.deploy("big", source, json!({})).await?;
    for bytes in [100_000, (1 << 20) - 100] {
        let (request, key) = (json!({ "bytes": bytes }), bytes.to_string());
        let call = json!({"name": "big", "request": request});
        for (path, body) in [("/v1/function/Call", &call), ("/fn/big", &request)] {
            let first = http.call_with_id(path, body, &key).await?.done()?;
            assert!(first.to_string().len() > bytes);
            assert!(
                http.call_with_id(path, body, &key).await?.done()? == first,
                "{path}, {bytes} bytes: retry differs"
            );
        }
    }
    let visit = async |who: &str| {
        let headers = [("Content-Type", "application/json"), ("Idempotency-Key", "shared"), ("apikey", who)];
        http.visitor().send("POST", "/fn/big", &headers, b"{}").await?.done()
    };
    let first = visit("ann").await?;
    assert_eq!(visit("bob").await?["who"], "bob");
    assert_eq!(visit("ann").await?, first);
    node.check_no_panic()
}
