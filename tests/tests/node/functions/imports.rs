//! Tests the modules of Node that scripts can import.

use super::{assert_error, node, nodejs};
use anyhow::Result;
use serde_json::json;

/// The last attempt has a public key of Ed448, which must not become the secret of an HMAC.
const UNSUPPORTED: &str = r#"
import crypto, { createHash, scryptSync } from "node:crypto";
import { on } from "events";
import { Readable } from "node:stream";
import * as util from "node:util";
const alias = RegExp;
const ed448 = Buffer.from("3043300506032b6571033a00" + "01".repeat(57), "hex").toString("base64");
export const attempt = () => Promise.all([
    scryptSync, on, util.parseArgs, Readable.toWeb,
    () => alias.$1,
    () => createHash("sha3-256"),
    () => createHash("sha256").pipe(),
    () => new crypto.X509Certificate(""),
    () => crypto.createCipheriv("chacha20-poly1305", "", ""),
    () => crypto.createSecretKey(`-----BEGIN PUBLIC KEY-----\n${ed448}\n-----END PUBLIC KEY-----`),
].map((work) => Promise.resolve().then(work).then(String, String))).then((errors) => ({ errors }))"#;

#[tokio::test]
async fn the_modules_of_node_give_its_results_or_throw() -> Result<()> {
    let node = node().await?;
    let (http, script) = (node.caller(), include_str!("imports.js"));
    http.deploy("observe", script, json!({ "timeout": 60 })).await?;
    let keys = nodejs::observe(script, &json!({})).await?;
    let expected = nodejs::observe(script, &keys).await?;
    let request = json!({ "name": "observe", "request": keys }).to_string();
    // The second call starts from a snapshot. Unoptimised RSA can outlast the default deadline on a busy machine.
    for _ in 0..2 {
        let reply =
            http.send("POST", "/v1/function/Call", &[("Commons-Timeout-Ms", "60000")], request.as_bytes()).await?;
        nodejs::assert_same(&reply.done()?["response"], &expected);
    }

    http.deploy("attempt", UNSUPPORTED, json!({})).await?;
    let errors: Vec<String> = serde_json::from_value(http.invoke("attempt", json!({})).await?["errors"].clone())?;
    assert!(errors.len() == 10 && errors.iter().all(|error| error.contains("is not supported")), "{errors:?}");

    let defers = "if (!('setImmediate' in globalThis)) globalThis.setImmediate = (run) => run('own');
        export const defers = async () => ({ by: await new Promise((resolve) => setImmediate(resolve, 'engine')) })";
    http.deploy("defers", defers, json!({})).await?;
    assert_eq!(http.invoke("defers", json!({})).await?["by"], "engine");

    http.deploy("late", "exports.late = ({ body }) => require(body.name)", json!({})).await?;
    for name in ["node:https", "./host.js", "node:../host", "bundle:util"] {
        assert_error(&http.invoke("late", json!({ "name": name })).await?, "function_failed", "only these: buffer");
        let source = format!("import {name:?}; export default () => 1");
        let refused = http.function("Deploy", json!({"name": "early", "runtime": "js", "source": source})).await?;
        assert!(refused.code == 400 && refused.text().contains("cannot import"), "{}", refused.text());
    }
    node.check_no_panic()
}
