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

/// A runner that ended with its caller would leave the turn to a later runner, and the others would wait for that.
#[tokio::test]
async fn a_turn_goes_on_when_its_caller_hangs_up() -> Result<()> {
    let source = "export class Slow {
      async work() { this.state = Date.now(); await new Promise((done) => setTimeout(done, 1200)) }
      began() { return this.state }
      now() { return Date.now() }
    }";
    let node = node().await?;
    let http = node.caller();
    http.call_compiled("/v1/actor/Deploy", json!({"source": source})).await?.done()?;
    let call = async |key: &str, method: &str| {
        http.call_compiled("/v1/actor/Call", json!({"class": "Slow", "key": key, "method": method})).await?.done()
    };
    call("clock", "now").await?;
    let is_stored = async || {
        let actor = http.call_compiled("/v1/actor/Inspect", json!({"class": "Slow", "key": "a"})).await?.json()?;
        Ok(actor.get("inbox").map(drop))
    };
    tokio::select! {
        biased;
        stored = wait::until("the message to be stored", TIMEOUT, is_stored) => stored?,
        reply = call("a", "work") => drop(reply?),
    }
    let (left, began) = (call("clock", "now").await?["result"].as_u64(), call("a", "began").await?["result"].as_u64());
    // The two runs may begin in either order, but the actor's timer would come two seconds later.
    assert!(
        began.is_some() && began <= left.map(|ms| ms + 1000),
        "the committed run began at {began:?}, but its caller left at {left:?}"
    );
    node.check_no_panic()
}

#[tokio::test]
async fn an_actor_ends_itself_and_a_class_keeps_its_own_method_clear() -> Result<()> {
    let source = "export class Cart {
      state = { items: [] };
      add(item) { this.state.items.push(item); this.rows.put(item, 1); this.after(3600, 'end') }
      async read() { return [this.state.items, (await this.rows.list()).map((row) => row.key)] }
      end() { this.clear(); return this.state.items }
      renew() { for (const method of ['end', 'add']) this.send('Cart', this.key, method, 'jam') }
      change() { this.clear(); this.state.items = [] }
      write() { this.clear(); this.rows.put('r', 1) }
      wait() { this.clear(); this.after(1, 'end') }
      remove(item) { this.clear(item) }
    }
    export class Own extends Cart { clear() { this.state.items = [] } }";
    let node = node().await?;
    let http = node.caller();
    // Stored scripts may call the static method.
    let released = "export class Old {
      state = 1;
      add() { this.state++ }
      end() { Actor.clear(this) }
      read() { return this.state }
    }";
    for request in [json!({"source": source}), json!({"source": released})] {
        http.call_compiled("/v1/actor/Deploy", request).await?.done()?;
    }
    let call = async |class: &str, method: &str| {
        let request = json!({"class": class, "key": "a", "method": method, "args": "tea"});
        http.call_compiled("/v1/actor/Call", request).await?.json()
    };
    call("Old", "add").await?;
    assert_eq!(call("Old", "read").await?["result"], 2);
    call("Old", "end").await?;
    assert_eq!(call("Old", "read").await?["result"], 1);

    for method in ["add", "end", "clear"] {
        assert_eq!(call("Own", method).await?["reason"], Value::Null);
    }
    assert_eq!(call("Own", "read").await?["result"], json!([[], ["tea"]]));

    call("Cart", "add").await?;
    assert_eq!(call("Cart", "clear").await?["reason"], "method_not_found");
    for method in ["change", "write", "wait"] {
        assert_error(&call("Cart", method).await?, "actor_failed", "after this.clear()");
    }
    assert_error(&call("Cart", "remove").await?, "actor_failed", "takes no arguments");
    call("Cart", "renew").await?;
    let is_renewed = async || Ok((call("Cart", "read").await?["result"] == json!([["jam"], ["jam"]])).then_some(()));
    wait::until("the new cart", TIMEOUT, is_renewed).await?;
    assert_eq!(call("Cart", "end").await?["result"], json!(["jam"]));
    assert_eq!(http.call("/v1/actor/Inspect", &json!({"class": "Cart", "key": "a"})).await?.code, 404);
    node.check_no_panic()
}
