//! One table of cases for the requests and errors of a built-in endpoint and of a package's endpoint.

use super::{host, install, node};
use anyhow::Result;
use serde_json::{Value, json};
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
"#;
const API: &str = r#"
export const Debit = ({ amount }) => commons.actor("Purse", "one").debit({ amount });
export const Undeclared = () => Debit({ amount: 1000 });
export function Limit({ bad }) {
  const circle = {};
  const data = [[1], { text: "é".repeat(3000) }, Object.assign(circle, { circle }), { text: "\ud800" }][bad];
  if (data) throw new Refusal("rate_limited", "wait", { retryAfterMs: "60", data });
  throw new Refusal("rate_limited", "wait", { retryAfterMs: 28_800_000, data: { left: 0 } });
}"#;
const PURSE: &str = r#"export default class Purse extends Actor {
  state = { balance: 100 };
  debit({ amount }) {
    if (amount > this.state.balance) throw new Refusal("insufficient_credit", "too little", { status: 409 });
    return { balance: String(this.state.balance -= amount) };
  }
}"#;

async fn send(http: &Http, path: &str, header: (&str, &str), body: &str) -> Result<Reply> {
    Ok(http.send("POST", path, &[header], body.as_bytes()).await?)
}

/// Returns the status, the balance or the reason, and the ignored fields.
fn summary(reply: &Reply) -> Result<String> {
    let body = reply.json()?;
    let result = body.get("balance").or(body.get("reason")).and_then(Value::as_str).unwrap_or_default();
    let ignored = reply.header("commons-ignored-fields").unwrap_or_default();
    Ok(format!("{} {result} {ignored}", reply.code).trim().into())
}

#[tokio::test]
async fn a_packages_endpoint_reads_requests_and_refuses_as_a_built_in_one_does() -> Result<()> {
    const JSON: (&str, &str) = ("Content-Type", "application/json");
    const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");
    const STRICT: (&str, &str) = ("Commons-Strict", "true");
    const RETRY: (&str, &str) = ("Idempotency-Key", "one");
    const SAME: Option<&str> = None;
    let node = node().await?;
    let host = host(&node, "contract").await?;
    install(&host, "my-wallet", &[("commons.toml", PACKAGE), ("api.js", API), ("purse.js", PURSE)], &[])?;
    host.call("wallet.Credit", json!({"amount": 100, "reference": "a"})).await?;
    // The last column has what a package's endpoint answers, where that is meant to differ.
    #[rustfmt::skip]
    let cases = [
        (JSON, r#"{"amount":1,"reference":"a"}"#, "200 99", SAME),
        (JSON, r#"{"amount":1,"reference":"a","visble":true}"#, "200 98 visble", SAME),
        (STRICT, r#"{"amount":1,"reference":"a","visble":true}"#, "400 unknown_field", SAME),
        (JSON, r#"{"amount":1,"reference":"a","visible":null}"#, "200 97", SAME),
        (FORM, "amount=1&reference=a&visible=true", "200 96", SAME),
        (JSON, r#"{"amount":1000,"reference":"a"}"#, "400 insufficient_credit", SAME),
        (JSON, "[]", "400 bad_body", SAME),
        (RETRY, r#"{"amount":1,"reference":"a"}"#, "200 95", SAME),
        (RETRY, r#"{"reference":"a","amount":1}"#, "200 95", SAME),
        (RETRY, r#"{"amount":2,"reference":"a"}"#, "422 request_id_reused", SAME),
        // A package's schema is checked as it is written, so a value must have exactly its type.
        (JSON, r#"{"amount":[],"reference":"a"}"#, "400 bad_body", Some("400 bad_field")),
        (JSON, r#"{"amount":"1","reference":"a"}"#, "200 94", Some("400 bad_field")),
    ];
    for (header, body, built_in, of_package) in cases {
        for (path, expected) in
            [("/v1/wallet/Debit", built_in), ("/v1/my-wallet/Debit", of_package.unwrap_or(built_in))]
        {
            let reply = send(&host.http, path, header, body).await?;
            assert_eq!(summary(&reply)?, expected, "{path} {header:?} {body}: {}", reply.text());
        }
    }

    let limited = send(&host.http, "/v1/my-wallet/Limit", JSON, "{}").await?;
    let error = limited.json()?;
    assert_eq!((limited.code, limited.header("retry-after")), (429, Some("28800")), "{error}");
    assert!(error["data"] == json!({"left": 0}) && error["hint"].is_null() && error["failed_at"].is_null(), "{error}");
    for bad in 0..4 {
        let error = host.http.call("/v1/my-wallet/Limit", &json!({"bad": bad})).await?.json()?;
        assert!(error["code"] == 429 && error["retry_after_ms"] == 0 && error["data"].is_null(), "{bad}: {error}");
    }
    let source = "export default () => commons.call('my-wallet', 'Limit').catch(({ data }) => ({ data }))";
    host.http.deploy("caller", source, json!({"scopes": ["my-wallet"]})).await?;
    assert_eq!(host.http.invoke("caller", json!({})).await?, json!({"data": {"left": 0}}));
    let page = host.http.call_account("CreatePublishableToken", json!({"scopes": ["user", "my-wallet"]})).await?;
    let with_token = |token: &Value| Http::new(host.http.at, token.as_str().map(String::from));
    let sign_up = json!({"email": "ann@example.com", "password": "correct horse battery"});
    let ann = with_token(&page["secret"]).call("/v1/user/SignUp", &sign_up).await?.done()?;
    for (caller, detail) in
        [(host.http.clone(), "too little"), (with_token(&ann["access_token"]), "insufficient_credit")]
    {
        assert_eq!(caller.call("/v1/my-wallet/Debit", &json!({"amount": 1000})).await?.json()?["detail"], detail);
    }
    let undeclared = send(&host.http, "/v1/my-wallet/Undeclared", JSON, "{}").await?;
    assert!(undeclared.code == 500 && undeclared.text().contains("insufficient_credit"), "{}", undeclared.text());
    node.check_no_panic()
}
