//! One table of cases for the requests and errors of a built-in endpoint, a package's and a project's.

use super::{Project, host, install, node};
use anyhow::Result;
use serde_json::{Value, json};
use tests::cli::commons_in;
use tests::http::{Http, Reply};

/// `Debit` takes the main fields of `wallet.Debit`, and refuses for the same reason.
const PACKAGE: &str = r#"
[service]
main = "api.js"
[actors.Purse]
file = "purse.js"

[endpoints.Debit]
end_users = true
request.required = ["amount"]
request.properties = { amount.type = "integer", reference.type = "string", visible = { type = "boolean", default = false } }
errors = { insufficient_credit = 400 }

[endpoints.Limit]
errors = { rate_limited = 429 }

[endpoints.Undeclared]
[endpoints.Wait]
"#;
const API: &str = r#"
export const Debit = ({ amount }) => commons.actor("Purse", "one").debit({ amount });
export const Undeclared = () => Debit({ amount: 1000 });
export const Wait = () => new Promise((resolve) => setTimeout(resolve, 600_000));
export function Limit({ bad }) {
  const circle = {};
  const data = [[1], { text: "é".repeat(3000) }, Object.assign(circle, { circle }), { text: "\ud800" }][bad];
  if (data) throw new Refusal("rate_limited", "wait", { retryAfterMs: "60", data });
  throw new Refusal("rate_limited", "wait", { retryAfterMs: 28_800_000, data: { left: 0 } });
}"#;
const PURSE: &str = r#"export default class Purse extends Actor {
  state = { balance: 100 };
  debit({ amount }) {
    const options = { status: 409, retryAfterMs: 1500, data: { asked: amount } };
    if (amount > this.state.balance) throw new Refusal("insufficient_credit", "too little", options);
    return { balance: String(this.state.balance -= amount) };
  }
}"#;

const JSON: (&str, &str) = ("Content-Type", "application/json");

/// Pushes the same endpoints as the package `my-wallet` and as the project's `own-wallet`.
fn push(host: &Project, timeout: u32) -> Result<()> {
    let package = PACKAGE.replace("[service]", &format!("[service]\ntimeout = {timeout}"));
    install(host, "my-wallet", &[("commons.toml", &package), ("api.js", API), ("purse.js", PURSE)], &[])?;
    let own = host.with_folder("own");
    own.write("commons.toml", package.replace("[service]", "[api]\nname = 'own-wallet'\nscopes = ['actor']"))?;
    own.write("api.js", API)?;
    own.write("purse.js", PURSE)?;
    own.done("push").map(drop)
}

async fn send(http: &Http, path: &str, header: (&str, &str), body: &str) -> Result<Reply> {
    Ok(http.send("POST", path, &[header], body.as_bytes()).await?)
}

/// Returns the status, and the balance or the reason.
fn summary(reply: &Reply) -> Result<String> {
    let body = reply.json()?;
    let result = body.get("balance").or(body.get("reason")).and_then(Value::as_str).unwrap_or_default();
    Ok(format!("{} {result}", reply.code).trim().into())
}

#[tokio::test]
async fn declared_endpoints_read_requests_and_refuse_as_a_built_in_one_does() -> Result<()> {
    const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");
    const RETRY: (&str, &str) = ("Idempotency-Key", "one");
    const SAME: Option<&str> = None;
    let node = node().await?;
    let host = host(&node, "contract").await?;
    push(&host, 30)?;
    host.call("wallet.Credit", json!({"amount": 100, "reference": "a"})).await?;
    // The last column has what a declared endpoint answers, where that is meant to differ.
    #[rustfmt::skip]
    let cases = [
        (JSON, r#"{"amount":1,"reference":"a"}"#, "200 99", SAME),
        (JSON, r#"{"amount":1,"reference":"a","visble":true}"#, "400 unknown_field", SAME),
        (JSON, r#"{"amount":1,"reference":"a","visible":null}"#, "200 98", SAME),
        (FORM, "amount=1&reference=a&visible=true", "200 97", SAME),
        (JSON, r#"{"amount":1000,"reference":"a"}"#, "400 insufficient_credit", SAME),
        (JSON, "[]", "400 bad_body", SAME),
        (RETRY, r#"{"amount":1,"reference":"a"}"#, "200 96", SAME),
        (RETRY, r#"{"reference":"a","amount":1}"#, "200 96", SAME),
        (RETRY, r#"{"amount":2,"reference":"a"}"#, "422 request_id_reused", SAME),
        // A declared schema is checked as it is written, so a value must have exactly its type.
        (JSON, r#"{"amount":[],"reference":"a"}"#, "400 bad_body", Some("400 bad_field")),
        (JSON, r#"{"amount":"1","reference":"a"}"#, "200 95", Some("400 bad_field")),
    ];
    for (header, body, built_in, declared) in cases {
        let declared = declared.unwrap_or(built_in);
        for (path, expected) in
            [("/v1/wallet/Debit", built_in), ("/v1/my-wallet/Debit", declared), ("/v1/own-wallet/Debit", declared)]
        {
            let reply = send(&host.http, path, header, body).await?;
            assert_eq!(summary(&reply)?, expected, "{path} {header:?} {body}: {}", reply.text());
        }
    }

    check_refusals(&host, "my-wallet").await?;
    check_refusals(&host, "own-wallet").await?;
    let token = host.http.token.as_deref().unwrap_or_default();
    let logs = commons_in(vec![], ["--node", &host.node, "--token", token, "function", "logs", "own-wallet"])?;
    assert_eq!(logs.code, Some(0), "{logs:?}");

    // The short time limit comes last, so that no other case depends on the machine's speed.
    push(&host, 1)?;
    host.http.deploy("wait", API, json!({"entrypoint": "Wait", "timeout": 1})).await?;
    for (path, body) in
        [("/v1/function/Call", r#"{"name":"wait"}"#), ("/v1/my-wallet/Wait", "{}"), ("/v1/own-wallet/Wait", "{}")]
    {
        let reply = send(&host.http, path, JSON, body).await?;
        assert_eq!(summary(&reply)?, "504 time_limit", "{path}: {}", reply.text());
        assert_eq!(reply.json()?["outcome"], "ran", "{path}");
    }
    node.check_no_panic()
}

async fn check_refusals(host: &Project, name: &str) -> Result<()> {
    let path = |endpoint: &str| format!("/v1/{name}/{endpoint}");
    let limited = send(&host.http, &path("Limit"), JSON, "{}").await?;
    let error = limited.json()?;
    assert_eq!((limited.code, limited.header("retry-after")), (429, Some("28800")), "{error}");
    assert!(error["data"] == json!({"left": 0}) && error["hint"].is_null() && error["failed_at"].is_null(), "{error}");
    for bad in 0..4 {
        let error = host.http.call(&path("Limit"), &json!({"bad": bad})).await?.json()?;
        assert!(error["code"] == 429 && error["retry_after_ms"] == 0 && error["data"].is_null(), "{bad}: {error}");
    }
    let source = "export default () => commons.call('NAME', 'Limit').catch(({ data }) => ({ data }))";
    host.http.deploy(name, &source.replace("NAME", name), json!({"scopes": [name]})).await?;
    assert_eq!(host.http.invoke(name, json!({})).await?, json!({"data": {"left": 0}}));
    let page = host.http.call_account("CreatePublishableToken", json!({"scopes": ["user", name]})).await?;
    let with_token = |token: &Value| Http::new(host.http.at, token.as_str().map(String::from));
    let sign_up = json!({"email": format!("ann@{name}.example.com"), "password": "correct horse battery"});
    let ann = with_token(&page["secret"]).call("/v1/user/SignUp", &sign_up).await?.done()?;
    for (caller, detail) in
        [(host.http.clone(), "too little"), (with_token(&ann["access_token"]), "insufficient_credit")]
    {
        let error = caller.call(&path("Debit"), &json!({"amount": 1000})).await?.json()?;
        assert_eq!(error["detail"], detail);
        assert!(error["retry_after_ms"] == 1500 && error["data"] == json!({"asked": 1000}), "{error}");
    }
    let undeclared = send(&host.http, &path("Undeclared"), JSON, "{}").await?;
    assert!(undeclared.code == 500 && undeclared.text().contains("insufficient_credit"), "{}", undeclared.text());
    Ok(())
}
