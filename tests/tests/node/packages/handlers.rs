//! Tests how an endpoint's handler is run: validation, refusals, retries and the limits of `reads`.

use anyhow::Result;
use serde_json::{Value, json};
use std::time::Duration;
use tests::http::Http;
use tests::{Setup, Verb};

const MAIN: &str = r#"
const pay = () => commons.service("host.cache").increment({ key: "paid", value: 1 });
export async function Pay({ refuse }) {
  await pay();
  if (refuse) throw new Refusal("declined");
}
export function Echo({ reply, refuse, times }, { user }) {
  if (refuse) throw new Refusal(refuse, "it is no use");
  return reply ?? { times, user };
}
export async function Look() {
  const tries = {
    read: () => commons.cache.listKeys(),
    check: () => commons.transaction("main", (tx) => tx.get("slots", "9")),
    write: () => commons.cache.set({ key: "k", value: "v" }),
    transact: () => commons.transaction("main", (tx) => tx.create("slots", { id: "9" })),
    relay: () => commons.function.call({ name: "commons-main" }),
    consume: () => commons.event.consume({ topic: "t", group: "g" }).then((events) => events.return()),
    post: () => fetch(process.env.NODE, { method: "POST" }).catch((error) => Promise.reject(error.cause)),
    pay,
  };
  for (const name in tries) tries[name] = await tries[name]().then(() => 200, (error) => error.code ?? String(error));
  return tries;
}"#;
const ACTOR: &str = r#"export class Till extends Actor {
  pay() { this.call("host.cache", "Increment", { key: "paid", value: 10 }); }
}"#;
const WORKFLOW: &str = r#"export const order = workflow((flow) =>
  flow.step("pay", () => commons.call("host.cache", "Increment", { key: "paid", value: 100 })));"#;
const TRIGGER: &str = r#"export default () => commons.call("host.cache", "Increment", { key: "paid", value: 1000 });"#;

async fn call(http: &Http, path: &str, body: Value) -> Result<Value> {
    http.call_compiled(&format!("/v1/{path}"), body).await?.done()
}

async fn install(http: &Http, name: &str) -> Result<()> {
    let times = json!({"properties": {"times": {"type": "integer", "default": 1}, "user": {}}});
    let request = json!({"properties": {"times": times["properties"]["times"], "refuse": {}, "reply": {}}});
    let interface = json!({"endpoints": {
        "Pay": {"request": {"properties": {"refuse": {}}}, "errors": {"declined": 402}},
        "Echo": {"request": request, "response": times, "errors": {"taken": 409}},
        "Look": {"reads": true},
    }});
    let grants = ["cache:Increment", "fetch:127.0.0.1", "public:hook"];
    call(http, "package/Prepare", json!({"name": name, "grants": grants, "interface": interface})).await?;
    let main = json!({"name": "commons-main", "runtime": "js", "entrypoint": "commons:endpoints", "private": true,
        "source": MAIN, "env_vars": {"NODE": format!("http://{}/", http.at)}});
    call(http, &format!("{name}.function/Deploy"), main).await?;
    call(http, "package/Activate", json!({"name": name, "interface": interface})).await.map(drop)
}

async fn paid(http: &Http) -> Result<Value> {
    Ok(call(http, "cache/Get", json!({"key": "paid"})).await?["value"].take())
}

#[tokio::test]
async fn a_handler_is_held_to_its_declaration() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let http = node.caller();
    install(&http, "a-shop").await?;
    assert_eq!(call(&http, "a-shop/Echo", json!({})).await?, json!({"times": 1, "user": null}));
    for (request, code, reason, detail) in [
        (json!({"times": "two", "refuse": "taken"}), 400, "bad_field", "times"),
        (json!({"times": i64::MAX}), 400, "bad_field", "times: JavaScript would round"),
        (json!({"refuse": "taken"}), 409, "taken", "it is no use"),
        (json!({"refuse": "other"}), 500, "function_failed", "do not declare the refusal other"),
        (json!({"reply": {"times": "two"}}), 500, "function_failed", "does not fit its schema: times"),
        (json!({"reply": [1]}), 500, "function_failed", "must be an object"),
    ] {
        let reply = http.call("/v1/a-shop/Echo", &request).await?;
        assert!(
            reply.code == code && reply.json()?["reason"] == reason && reply.text().contains(detail),
            "{}",
            reply.text()
        );
    }
    let log = call(&http, "a-shop.function/Logs", json!({"name": "commons-main"})).await?;
    assert!(log.to_string().contains("does not fit its schema"), "{log}");
    call(&http, "a-shop.db/SetSchema", json!({"database": "main", "tables": {"slots": {}}})).await?;
    let codes = json!({"read": 200, "check": 200, "write": 403, "transact": 403, "relay": 403, "consume": 403, "post": 403, "pay": 403});
    assert_eq!(http.call_with_id("/v1/a-shop/Look", &json!({}), "look").await?.done()?, codes);
    let lacking = json!({"name": "commons-main", "env_vars": {"COMMONS_ENDPOINTS": "Pay,Refund"}});
    assert!(http.call("/v1/a-shop.function/Update", &lacking).await?.text().contains("lacks Refund"));

    // A function has a public id only while it is public, and only under a grant.
    let public = |name: &str| json!({"name": name, "runtime": "js", "source": "export default () => ({})"});
    assert_eq!(http.call("/v1/a-shop.function/Deploy", &public("other")).await?.code, 403);
    call(&http, "a-shop.function/Deploy", public("hook")).await?;
    for (private, id, code) in [(true, "", 404), (false, "a-shop-hook", 200)] {
        call(&http, "a-shop.function/Update", json!({"name": "hook", "private": private})).await?;
        assert_eq!(call(&http, "a-shop.function/Describe", json!({"name": "hook"})).await?["function"]["id"], id);
        assert_eq!(http.get("/fn/a-shop-hook").await?.code, code);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn two_installations_under_one_request_id_each_pay_once() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.start().await?;
    let (http, names) = (node.caller(), ["a-shop", "b-shop"]);
    for name in names {
        install(&http, name).await?;
        call(&http, &format!("{name}.actor/Deploy"), json!({"class": "Till", "runtime": "js", "source": ACTOR}))
            .await?;
        call(&http, &format!("{name}.workflow/Deploy"), json!({"name": "order", "runtime": "js", "source": WORKFLOW}))
            .await?;
        let trigger = json!({"name": "sold", "runtime": "js", "source": TRIGGER, "topic": "sold", "private": true});
        call(&http, &format!("{name}.function/Deploy"), trigger).await?;
    }
    let mut runs = std::collections::BTreeSet::new();
    for is_retry in [false, true] {
        if is_retry {
            node.stop().await?;
            node.restart().await?;
        }
        for name in names {
            for (path, body) in [
                ("/Pay", json!({})),
                (".actor/Call", json!({"class": "Till", "key": "1", "method": "pay"})),
                (".workflow/Start", json!({"name": "order"})),
                (".event/Publish", json!({"topic": "sold", "message": {}})),
            ] {
                let reply = http.call_with_id(&format!("/v1/{name}{path}"), &body, "one").await?.done()?;
                runs.extend(path.contains("workflow").then(|| reply["id"].to_string()));
            }
        }
        let has_paid = || async { Ok((paid(&http).await? == "2222").then_some(())) };
        tests::wait::until("each installation to pay in four ways", Duration::from_secs(30), has_paid).await?;
    }
    assert_eq!(runs.len(), 2, "each installation has a run with an id of its own");

    // Like a trigger, a migration repeats a refused write under a new id. It must not if the endpoint has paid.
    let (name, source) =
        ("commons-migration-1", r#"export default () => commons.service("a-shop").pay({ refuse: true })"#);
    call(&http, "function/Deploy", json!({"name": name, "runtime": "js", "source": source})).await?;
    for _ in 0..3 {
        assert!(
            http.call_with_id("/v1/function/Call", &json!({"name": name}), "two").await?.text().contains("declined")
        );
    }
    assert_eq!(paid(&http).await?, "2223");
    node.check_no_panic()
}
