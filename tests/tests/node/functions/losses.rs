//! Tests that code fails instead of losing a value or work.

use super::{TIMEOUT, assert_error, node};
use anyhow::Result;
use serde_json::{Value, json};
use tests::wait;

/// The bodies of methods, each with a part of its error.
const METHODS: &[(&str, Option<&str>)] = &[
    ("this.state.until = new Date()", Some("the field until of the state holds a Date")),
    ("this.state.all = [new URL('http://localhost')]", Some("an instance of URL")),
    ("this.state.run = () => 1", Some("a function")),
    ("this.rows.put('r', Buffer.from('a'))", Some("a row holds a Buffer")),
    ("this.send('Box', 'other', 'count', { at: new Date() })", Some("a message holds a Date")),
    ("this.after(60, 'count', new Date())", Some("a timer holds a Date")),
    ("this.call('cache', 'Get', { key: 'k' }, { context: new Date() })", Some("context holds a Date")),
    ("delete this.state.coupon", Some("its initial value comes back")),
    ("this.total = 1", Some("Keep it in this.state")),
    ("setTimeout(() => this.state.count++, 60_000)", Some("use this.after")),
    ("clearTimeout(setTimeout(() => {}, 60_000)); await new Promise((go) => setTimeout(go, 2))", None),
    ("this.emit('seen', new Date()); return new Date()", None),
    ("this.state.coupon = null; this.state.text = '\\u{1F600}'.slice(0, 1)", None),
];

/// The same for the bodies of functions.
const HANDLERS: &[(&str, Option<&str>)] = &[
    ("setTimeout(() => commons.cache.get({ key: 'k' }), 60_000)", Some("await them, or clear them")),
    ("new Promise((go) => setTimeout(go, 60_000)).then(() => fetch('http://127.0.0.1:1'))", Some("or clear them")),
    ("await Promise.race([1, new Promise((_, fail) => setTimeout(fail, 60_000))])", None),
    ("const controller = new AbortController(); setTimeout(() => controller.abort(), 60_000)", None),
    ("setInterval(() => {}, 60_000)", Some("await them, or clear them")),
    ("commons.wallet.debit({ amount: 1000, reference: 'r' })", Some("await or catch it")),
    ("context.waitUntil(new Promise((_, fail) => setTimeout(fail, 2)))", None),
    ("AbortSignal.timeout(60_000); clearTimeout(setTimeout(() => {}, 60_000))", None),
];

fn switch(cases: &[(&str, Option<&str>)]) -> String {
    let cases = cases.iter().enumerate().map(|(number, (body, _))| format!("case {number}: {body}; break;"));
    format!("switch (number) {{ {} }}", Vec::from_iter(cases).join("\n"))
}

#[tokio::test]
async fn a_message_that_would_lose_something_fails() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let source = "export class Box {
      state = { count: 0, coupon: 'WELCOME' };
      count() { return this.state.count }
      async run(number) { this.state.count++; SWITCH }
    }";
    let request = json!({"source": source.replace("SWITCH", &switch(METHODS))});
    http.call_compiled("/v1/actor/Deploy", request).await?.done()?;
    for (number, (body, error)) in METHODS.iter().enumerate() {
        let call = async |method: &str| {
            let request = json!({"class": "Box", "key": number.to_string(), "method": method, "args": number});
            http.call_compiled("/v1/actor/Call", request).await?.json()
        };
        let reply = call("run").await?;
        if let Some(error) = error {
            assert_error(&reply, "actor_failed", error);
        }
        assert_eq!(call("count").await?["result"], i32::from(error.is_none()), "{body}: {reply}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_deploy_refuses_the_losses_that_it_can_see() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let class = "export class A { static version = 2; state = { n: Number(this.key) }; upgrade() {} }";
    let hidden =
        "export class A { static #max = 3; get #n() { return this.state } #add(text) { return /#tag;/.test(text) }
      add() { return this.#add('#x = 1') && this.#n < A.#max } }";
    let workflow = "console.log(process.env.A); export const a = workflow(() => Date.now())";
    for (service, good, bad, error) in [
        ("actor", class, "export class A { static version = 2 }", "needs an upgrade method"),
        ("actor", class, "export class A { state = { at: new Date() } }", "initial state of A holds a Date"),
        ("actor", hidden, "export class A { #n = 0; add() { return ++this.#n } }", "private field #n"),
        ("actor", hidden, "class B { #all\n add() { this.#all ??= [] } }\nexport class A extends B {}", "field #all"),
        ("workflow", workflow, "const now = Date.now(); export const a = workflow(() => now)", "top level"),
    ] {
        let deploy =
            async |source: &str| http.call_compiled(&format!("/v1/{service}/Deploy"), json!({"source": source})).await;
        assert_error(&deploy(bad).await?.json()?, "bad_code", error);
        deploy(good).await?.done()?;
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_date_fails_a_run_and_no_catch_pays_again() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let source = "export const dated = workflow(async (flow, input) => {
      const pay = (reference) => commons.wallet.credit({ id: flow.id, amount: 1, reference });
      try {
        if (input === 'child') return await flow.child('child', 'dated', 'step', { id: 'inner' });
        if (input === 'restart') return await flow.restart(new Date());
        await flow.step('pay', () => pay('first').then(() => new Date()));
      } catch {
        await flow.step('pay again', () => pay('second'));
      }
    })";
    let deploy =
        async |source: &str| http.call_compiled("/v1/workflow/Deploy", json!({"source": source})).await?.done();
    let ended = async |id: &str| -> Result<Value> {
        let status = async || {
            let run = http.call("/v1/workflow/Status", &json!({"name": "dated", "id": id})).await?.done()?;
            Ok(Some(run).filter(|run| run["status"] != "running"))
        };
        wait::until("the run's end", TIMEOUT, status).await
    };
    let balance = async |id: &str| -> Result<Value> {
        Ok(http.call("/v1/wallet/Balance", &json!({"id": id})).await?.done()?["balance"].take())
    };
    deploy(source).await?;
    for id in ["step", "restart", "child", "inner"] {
        http.call("/v1/wallet/Create", &json!({"id": id})).await?.done()?;
    }
    for (id, paid) in [("step", "1"), ("restart", "0"), ("child", "0")] {
        http.call("/v1/workflow/Start", &json!({"name": "dated", "id": id, "input": id})).await?.done()?;
        let run = ended(id).await?;
        assert!(run["status"] == "failed" && run["error"].to_string().contains("holds a Date"), "{run}");
        assert_eq!(balance(id).await?, paid, "{run}");
    }
    assert_eq!(balance("inner").await?, "1");

    deploy(&source.replace("() => new Date()", "() => Date.now()")).await?;
    http.call("/v1/workflow/Retry", &json!({"name": "dated", "id": "step", "upgrade": true})).await?.done()?;
    assert_eq!(json!([ended("step").await?["status"], balance("step").await?]), json!(["completed", "1"]));
    node.check_no_panic()
}

#[tokio::test]
async fn lost_work_and_guessable_keys_fail_a_function() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let source = "export default { async fetch(request, env, context) {
      const { number } = await request.json();
      SWITCH
      return Response.json({ done: true });
    } }";
    http.deploy("lossy", &source.replace("SWITCH", &switch(HANDLERS)), json!({})).await?;
    for (number, (body, error)) in HANDLERS.iter().enumerate() {
        let reply = http.invoke("lossy", json!({"number": number})).await?;
        match error {
            Some(error) => assert_error(&reply, "function_failed", error),
            None => assert_eq!(reply["done"], true, "{body}: {reply}"),
        }
    }
    let visitor = tests::http::Http::new(http.at, None);
    for (key, header, is_unsafe) in [
        ("order-17", "Authorization", true),
        ("order-17", "X-Note", false),
        ("order-6f1c1a52-3d0e-4b8f-9c57-0d4e2b7a9f13", "Authorization", false),
    ] {
        let headers = [("Idempotency-Key", key), (header, "Bearer one")];
        let reply = visitor.send("POST", "/fn/lossy", &headers, b"{}").await?;
        let expected = if is_unsafe { (400, Some("guessable_key")) } else { (200, None) };
        assert_eq!((reply.code, reply.json()?["reason"].as_str()), expected, "{key} {header}");
    }
    node.check_no_panic()
}
