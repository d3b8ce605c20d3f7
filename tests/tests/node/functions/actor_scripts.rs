//! Tests mistakes in an actor's script that must neither lose data nor admit an unauthorised user.

use super::{TIMEOUT, assert_error, node};
use anyhow::Result;
use serde_json::{Value, json};
use tests::wait;

const SOURCE: &str = r#"const EMPTY = { items: [] };
export class Cart {
  static open = ["watch"];
  state = { ...EMPTY };
  watch() { return this.state.items[7] }
  start() { for (const item of ["bad", "good"]) this.send("Cart", "other", "add", item) }
  add(item) {
    this.state.items.push(item);
    if (item === "bad") throw new Refusal("no");
  }
  addLater(items) { items.forEach(async (item) => { await this.rows.get(item); this.add(item) }) }
  addBytes() { this.add(new Uint8Array(1)) }
  read(argument) { return [this.state.items, typeof argument] }
}"#;

#[tokio::test]
async fn a_message_takes_effect_whole_or_not_at_all() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let deploy = async |source: &str| http.call_compiled("/v1/actor/Deploy", json!({"source": source})).await?.json();
    assert_error(&deploy("export class Lot { watch() {} }").await?, "bad_code", "rename the method");
    for state in ["1", "this.env.START"] {
        let field = format!("export class Lot {{ static open = ['watch']; state = {state}; watch = () => false }}");
        assert_error(&deploy(&field).await?, "bad_code", "write it as a method");
    }
    assert_eq!(deploy(SOURCE).await?["classes"][0]["name"], "Cart");
    let call = async |key: &str, method: &str, args: Value| {
        let request = json!({"class": "Cart", "key": key, "method": method, "args": args});
        http.call_compiled("/v1/actor/Call", request).await?.json()
    };

    call("one", "addLater", json!(["a"])).await?;
    assert_eq!(call("one", "addLater", json!(["b", "bad", "c"])).await?["reason"], "no");
    assert_error(&call("one", "addBytes", Value::Null).await?, "actor_failed", "Uint8Array");
    assert_eq!(call("one", "read", Value::Null).await?["result"], json!([["a"], "undefined"]));
    assert_eq!(call("one", "watch", Value::Null).await?["result"], false);

    call("one", "start", Value::Null).await?;
    let items = async || {
        Ok(Some(call("other", "read", Value::Null).await?["result"][0].take()).filter(|all| all[0] != Value::Null))
    };
    assert_eq!(wait::until("the messages", TIMEOUT, items).await?, json!(["good"]));
    node.check_no_panic()
}
