//! Tests the web platform APIs that scripts can use, and TypeScript's namespaces.

use super::node;
use anyhow::Result;
use serde_json::{Value, json};

/// Each of these calls must throw a "not supported" error, because any result that it returned would be wrong.
const UNSUPPORTED: &str = r#"
const now = new Date();
exports.attempt = () => Promise.all([
    () => now.toLocaleDateString("fa-IR"),
    () => now.toLocaleDateString("de-LU"),
    () => now.toLocaleDateString("ja-u-ca-japanese"),
    () => now.toLocaleString("en", { timeZoneName: "longGeneric" }),
    () => new Intl.DateTimeFormat("en").formatRange(now, now),
    () => (1).toLocaleString("en", { numberingSystem: "thai" }),
    () => (1).toLocaleString("en", { roundingIncrement: 5 }),
    () => "a".localeCompare("b", "zh"),
    () => crypto.subtle.digest("MD5", new Uint8Array(1)),
    () => crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "secp256k1" }, true, ["sign"]),
].map((work) => Promise.resolve().then(work).then(String, String))).then((errors) => ({ errors }))"#;

/// This script uses the web APIs in ways that the standards forbid. Earlier releases ran it, so it must keep working.
const RELEASED: &str = r#"export default { async fetch(request) {
    const key = await crypto.subtle.importKey("raw", new Uint8Array(1), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
    const isValid = await crypto.subtle.verify("HMAC", key, await crypto.subtle.sign("HMAC", key, request.body), request.body);
    request.method = "PUT";
    const response = Response.json({ seen: [isValid, new TextDecoder().decode(request.body), request.method] }, { status: 500 });
    response.status = 200;
    response.headers = new Headers({ "content-type": "application/json" });
    return response;
} }"#;

const ENDLESS_DERIVATION: &str = r#"exports.derive = async () => {
    const key = await crypto.subtle.importKey("raw", new Uint8Array(1), "PBKDF2", false, ["deriveBits"]);
    await crypto.subtle.deriveBits({ name: "PBKDF2", hash: "SHA-256", salt: new Uint8Array(1), iterations: 4e9 }, key, 256) }"#;

const NAMESPACES: &str = "const brace = `}`
function price(): number { return 10 }
namespace price { export const vat = 2 }
namespace Types { export type Count = number }
export namespace Shop.Till {
    export let sales: Types.Count = 0
    export function sell() { return ++sales }
}
export namespace Shop { export const opening = Till.sales }
export const spaces = () => {
    Shop.Till.sales = 5
    return { seen: [price() + price.vat, Shop.Till.sell(), Shop.opening, brace, /:(\\d+):/.exec(new Error().stack)[1]] }
}";

#[tokio::test]
async fn platform_apis_give_the_same_results_as_nodejs_or_throw() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    http.deploy("observe", include_str!("platform.js"), json!({})).await?;
    // Made by: node -e 'require("./platform.js").observe({ body: require("./platform_keys.json") })
    //   .then((seen) => console.log(JSON.stringify(seen)))'
    let expected: Value = serde_json::from_str(include_str!("platform.json"))?;
    assert_eq!(http.invoke("observe", serde_json::from_str(include_str!("platform_keys.json"))?).await?, expected);

    http.deploy("attempt", UNSUPPORTED, json!({})).await?;
    let errors: Vec<String> = serde_json::from_value(http.invoke("attempt", json!({})).await?["errors"].clone())?;
    assert!(errors.len() == 10 && errors.iter().all(|error| error.contains("is not supported")), "{errors:?}");

    http.deploy("released", RELEASED, json!({})).await?;
    assert_eq!(http.invoke("released", json!({})).await?, json!({"seen": [true, "{}", "PUT"]}));

    http.deploy("derive", ENDLESS_DERIVATION, json!({"timeout": 1})).await?;
    assert_eq!(http.invoke("derive", json!({})).await?["reason"], "time_limit");

    http.deploy("spaces", NAMESPACES, json!({"runtime": "ts"})).await?;
    assert_eq!(http.invoke("spaces", json!({})).await?, json!({"seen": [12, 6, 0, "}", "12"]}));
    node.check_no_panic()
}
