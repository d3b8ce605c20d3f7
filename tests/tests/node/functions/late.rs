//! Tests that failed work repeats no write when it is finished weeks later.

use super::TIMEOUT;
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::time::Duration;
use tests::faults::FastForward;
use tests::http::Http;
use tests::{Node, Setup, Verb, wait};

const DAY: Duration = Duration::from_secs(86_400);
/// Each way to write adds another power of ten to the total.
const ONCE: &str = "111111";

const WORK: &str = r#"async function work() {
  await commons.call("cache", "Increment", { key: "total", value: 1 });
  await commons.call("function", "Call", { name: "add" });
  const tick = () => commons.call("actor", "Call", { class: "Till", key: "k", method: "add" });
  await Promise.all([tick(), tick()]);
  await commons.call("my-desk", "Pay", {});
  await commons.call("function", "Call", { name: "flaky" });
}"#;
const BROKEN: &str = "function work() { throw new Error('a bad deploy') }";
const ADD: &str = r#"export default () => commons.call("cache", "Increment", { key: "total", value: 10 })"#;
const TILL: &str = r#"export class Till extends Actor {
  add() { this.call("cache", "Increment", { key: "total", value: 50 }); }
}"#;
const DESK: &str = r#"export async function Pay() {
  await commons.call("host.cache", "Increment", { key: "total", value: 1000 });
}
export async function Open() {
  const { value } = await commons.call("host.cache", "Get", { key: "up" });
  if (!value) throw new Refusal("closed", "the desk is closed");
}
export async function Ship() {
  await commons.call("cache", "Increment", { key: "shipped", value: 1 });
  await commons.call("host.cache", "Increment", { key: "total", value: 100000 });
  await commons.call("host.cache", "Get", { key: "up" }).then(({ value }) => JSON.parse(value));
}"#;
const FLAKY: &str = r#"export default async () => {
  await commons.call("cache", "Increment", { key: "total", value: 10000 });
  return commons.call("my-desk", "Ship", {});
}"#;
const DEBIT: &str = r#"export default ({ body }) => commons.call("wallet", "Debit", { ...body, reference: "order" })"#;
const OPEN: &str = r#"export default () => commons.call("my-desk", "Open", {})"#;
const DEBITING: &str = r#"export const order = workflow((flow) => flow.step("pay", async () => {
  await commons.call("cache", "Increment", { key: "total", value: 1 });
  const debit = (amount) => commons.call("function", "Call", { name: "debit", request: { amount } });
  if (flow.id === "plain") return debit(1);
  if (flow.id === "desk") return commons.call("function", "Call", { name: "open", request: {} });
  await debit(10).catch(() => commons.call("cache", "Increment", { key: "total", value: 100 }));
  throw new Error("the carrier is down");
}, { retries: 0 }))"#;
const MAILING: &str = r#"const send = (service, endpoint, request) => async () => {
  await commons.call("wallet", "Credit", { amount: 1, reference: "order" });
  await commons.call(service, endpoint, { subject: "Order", ...request });
  if (!(await fetch("http://127.0.0.1/ship")).ok) throw new Error("the carrier is down");
};
export const order = workflow((flow, { service, endpoint, request }) => flow.step("pay",
  send(service, endpoint, request), { retries: 5 }));"#;
const MAILING_TEST: &str = r#"export async function lateRetries(t) {
  const calls = [
    { service: "email", endpoint: "Send", request: { from: "Shop", to: "ann@example.com", textBody: "Thanks" } },
    { service: "user", endpoint: "SendPasswordResetEmail", request: { email: "ann@example.com", textContent: "$code" } },
  ];
  let status = 503;
  t.onFetch("http://127.0.0.1/", () => new Response("", { status }));
  const attempt = async (begin, mails) => {
    for (const input of calls) await t.withoutFaults(() => begin({ name: "order", id: input.service }, input));
    await t.advance("1h");
    await t.withoutFaults(async () => {
      for (const { service } of calls) t.equal((await t.owner[service].outbox()).mails.length, mails, service);
      t.equal((await t.owner.wallet.balance()).balance, "2");
      t.equal((await t.owner.workflow.status({ name: "order", id: "email" })).status, status === 200 ? "completed" : "failed");
    });
  };
  await t.createUser("ann");
  await attempt((run, input) => t.owner.workflow.start({ ...run, input }), 1);
  for (status of [503, 200]) {
    await t.advance("29d");
    await attempt((run) => t.owner.workflow.retry(run), 0);
  }
}"#;

struct Shop {
    node: Node,
    http: Http,
    clock: FastForward,
}

impl Shop {
    async fn start() -> Result<Shop> {
        let clock = FastForward::new()?;
        let node = clock.install(Setup::new(Verb::Start)?.arg("--groups=4")).start().await?;
        let shop = Shop { http: node.caller(), node, clock };
        shop.http.deploy("add", ADD, json!({})).await?;
        shop.http.deploy("flaky", FLAKY, json!({})).await?;
        shop.call("actor/Deploy", json!({"source": TILL})).await?;
        shop.install().await?;
        Ok(shop)
    }

    async fn install(&self) -> Result<()> {
        let (name, interface) =
            ("my-desk", json!({"endpoints": {"Pay": {}, "Ship": {}, "Open": {"errors": {"closed": 409}}}}));
        let grants = ["cache:Increment", "cache:Get"];
        self.call("package/Prepare", json!({"name": name, "interface": interface, "grants": grants})).await?;
        let main = json!({
            "name": "commons-main", "entrypoint": "commons:endpoints", "runtime": "js", "source": DESK,
            "private": true, "scopes": ["*"],
        });
        self.call("my-desk.function/Deploy", main).await?;
        self.call("package/Activate", json!({"name": name, "interface": interface})).await.map(drop)
    }

    async fn call(&self, path: &str, body: Value) -> Result<Value> {
        self.http.call_compiled(&format!("/v1/{path}"), body).await?.done().with_context(|| path.to_string())
    }

    /// Waits until the reply to a query has `expected` at the JSON pointer `at`.
    async fn until(&self, path: &str, body: Value, at: &str, expected: Value) -> Result<()> {
        wait::until(&format!("{at} of {path} to be {expected}"), TIMEOUT, || async {
            let reply = self.http.call(&format!("/v1/{path}"), &body).await?.json()?;
            Ok((reply.pointer(at) == Some(&expected)).then_some(()))
        })
        .await
    }

    async fn until_idle(&self) -> Result<()> {
        self.until("_/Jobs", json!({}), "/jobs", json!([])).await
    }

    async fn pass(&mut self, days: u32) -> Result<()> {
        self.until_idle().await?;
        self.clock.advance(days * DAY)?;
        self.until("cache/Increment", json!({"key": "awake", "value": 0}), "/value", json!("0")).await
    }

    async fn end_outage(&self) -> Result<()> {
        self.call("cache/Set", json!({"key": "up", "value": "true"})).await.map(drop)
    }

    async fn replay(&self, group: &str) -> Result<()> {
        let reply =
            self.call("event/ReplayDeadLetters", json!({"topic": "orders", "group": group, "all": true})).await?;
        assert_eq!((&reply["events"], &reply["unprotected_ids"]), (&json!(1), &json!([])));
        Ok(())
    }

    /// Makes a worker's writes for the next event of the group `g`, gives the event up, and returns their statuses.
    async fn fail_job(&self, writes: impl Fn(&Value) -> [(&'static str, Value); 2]) -> Result<Vec<u16>> {
        let consume = json!({"topic": "orders", "group": "g", "manual_ack": true, "ack_wait": 600});
        let job = self.http.follow("/v1/event/Consume", &consume).await?.next().await?.context("no event")?;
        let (id, mut codes) = (job["request_id"].as_str().context("no request id")?, vec![]);
        for (path, body) in writes(&job["message"]) {
            codes.push(self.http.call_with_id(path, &body, &format!("{id}:{}", codes.len())).await?.code);
        }
        self.call("event/Nack", json!({"topic": "orders", "group": "g", "ids": [job["id"]]})).await?;
        self.until_idle().await.map(|()| codes)
    }

    async fn check_once(&self) -> Result<()> {
        self.until_idle().await?;
        assert_eq!(self.call("cache/Get", json!({"key": "total"})).await?["value"], ONCE);
        assert_eq!(self.call("my-desk.cache/Get", json!({"key": "shipped"})).await?["value"], "1");
        self.node.check_no_panic()
    }
}

#[tokio::test]
async fn a_dead_letter_that_is_replayed_twice_after_29_days_repeats_no_write() -> Result<()> {
    let mut shop = Shop::start().await?;
    let source = |work: &str| format!("{work}\nexport default async () => {{ await work(); return {{}} }}");
    let until_letters = async |shop: &Shop, count: &str| {
        let groups = json!({"topic": "orders", "triggers": true});
        shop.until("event/Groups", groups.clone(), "/groups/0/lag", json!("0")).await?;
        shop.until("event/Groups", groups, "/groups/0/dead_letters", json!(count)).await
    };
    shop.http.deploy("pay", &source(WORK), json!({"topic": "orders", "max_attempts": 1})).await?;
    shop.call("event/Publish", json!({"topic": "orders", "message": {"order": 1}})).await?;
    until_letters(&shop, "1").await?;
    shop.end_outage().await?;
    // The function is renamed, and its successor takes over the group.
    let trigger = json!({"topic": "orders", "group": "pay", "max_attempts": 1});
    shop.http.deploy("charge", &source(WORK), trigger).await?;
    shop.call("function/Delete", json!({"name": "pay"})).await?;
    for (work, letters) in [(BROKEN, "1"), (WORK, "0")] {
        shop.pass(29).await?;
        shop.call("function/Update", json!({"name": "charge", "source": source(work)})).await?;
        shop.replay("function:pay").await?;
        until_letters(&shop, letters).await?;
    }
    shop.check_once().await
}

#[tokio::test]
async fn an_event_that_a_suspension_interrupts_until_it_expires_repeats_no_write() -> Result<()> {
    let mut shop = Shop::start().await?;
    let root = shop.node.caller();
    shop.http = root.new_account("paused").await?;
    let source = r#"export default async () => {
      await commons.call("cache", "Increment", { key: "total", value: 1 });
      while (!(await commons.call("cache", "Get", { key: "up" })).value) await new Promise((go) => setTimeout(go, 200));
    }"#;
    shop.http.deploy("pay", source, json!({"topic": "orders"})).await?;
    shop.call("event/Publish", json!({"topic": "orders", "message": {}})).await?;
    shop.until("cache/Get", json!({"key": "total"}), "/value", json!("1")).await?;
    root.call_account("Update", json!({"account": "paused", "suspended": true})).await?;
    wait::until("the attempt to wait for the account", TIMEOUT, || async {
        let jobs = root.call("/v1/_/Jobs", &json!({})).await?.done()?["jobs"].take();
        Ok((jobs[0]["state"] == "waiting" && jobs[1].is_null()).then_some(()))
    })
    .await?;
    shop.clock.advance(9 * DAY)?;
    wait::until("the event to expire", TIMEOUT, || async {
        Ok(root.get("/metrics").await?.text().contains(r#"dead_letters{kind="group"} 1"#).then_some(()))
    })
    .await?;
    root.call_account("Update", json!({"account": "paused", "suspended": false})).await?;
    shop.until("event/DeadLetters", json!({"topic": "orders"}), "/dead_letters/0/expired", json!(true)).await?;
    shop.end_outage().await?;
    shop.replay("function:pay").await?;
    shop.until("function/Backlog", json!({"name": "pay"}), "/events", json!("0")).await?;
    assert_eq!(shop.call("cache/Get", json!({"key": "total"})).await?["value"], "1");
    shop.node.check_no_panic()
}

#[tokio::test]
async fn request_ids_are_extended_while_the_account_is_suspended() -> Result<()> {
    let clock = FastForward::new()?;
    let node = clock.install(Setup::new(Verb::Start)?).start().await?;
    let root = node.caller();
    let mut shop = Shop { http: root.new_account("paused").await?, node, clock };
    shop.call("event/ConfigureGroup", json!({"topic": "orders", "group": "g", "max_attempts": 1})).await?;
    shop.call("event/Publish", json!({"topic": "orders", "message": {}})).await?;
    let consume = json!({"topic": "orders", "group": "g", "manual_ack": true, "ack_wait": 600});
    let job = shop.http.follow("/v1/event/Consume", &consume).await?.next().await?.context("no event")?;
    shop.call("event/Nack", json!({"topic": "orders", "group": "g", "ids": [job["id"]]})).await?;
    let until_no_job = || {
        wait::until("the extension to end", TIMEOUT, || async {
            Ok((root.call("/v1/_/Jobs", &json!({})).await?.done()?["jobs"] == json!([])).then_some(()))
        })
    };
    until_no_job().await?;

    // This write follows the first extension, so only the repetition after an hour can protect it.
    let (id, add) = (format!("{}:late", job["request_id"].as_str().context("no id")?), json!({"key": "n", "value": 1}));
    let first = shop.http.call_with_id("/v1/cache/Increment", &add, &id).await?.done()?;
    root.call_account("Update", json!({"account": "paused", "suspended": true})).await?;
    shop.clock.advance(DAY / 12)?;
    wait::until("the repetition to begin", TIMEOUT, || async {
        let listed = root.call("/v1/_/Timers", &json!({"account": "paused", "service": "event"})).await?.done();
        Ok(listed.ok().filter(|listed| !listed.to_string().contains("~BeginExtending")))
    })
    .await?;
    until_no_job().await?;
    shop.clock.advance(3 * DAY)?;
    root.call_account("Update", json!({"account": "paused", "suspended": false})).await?;
    shop.until("cache/Increment", json!({"key": "awake", "value": 0}), "/value", json!("0")).await?;
    assert_eq!(shop.http.call_with_id("/v1/cache/Increment", &add, &id).await?.done()?, first);
    shop.node.check_no_panic()
}

#[tokio::test]
async fn the_request_id_of_a_delivery_protects_a_workers_writes_until_38_days_after_its_failure() -> Result<()> {
    let mut shop = Shop::start().await?;
    shop.http
        .deploy("pay", &format!("{WORK}\nexport default async () => {{ await work(); return {{}} }}"), json!({}))
        .await?;
    shop.call("event/ConfigureGroup", json!({"topic": "orders", "group": "g", "max_attempts": 1})).await?;
    shop.call("event/Publish", json!({"topic": "orders", "message": {"order": 1}})).await?;
    let take = async |shop: &Shop| {
        let consume = json!({"topic": "orders", "group": "g", "manual_ack": true, "ack_wait": 600});
        shop.http.follow("/v1/event/Consume", &consume).await?.next().await?.context("no event")
    };
    let job = take(&shop).await?;
    let id = job["request_id"].as_str().context("no request id")?;
    let nack = json!({"topic": "orders", "group": "g", "ids": [job["id"]]});
    let pay = async |shop: &Shop| shop.http.call_with_id("/v1/function/Call", &json!({"name": "pay"}), id).await;
    let credit = async |shop: &Shop| {
        let body = json!({"amount": 1, "reference": "order"});
        anyhow::Ok(
            shop.http.call_with_id("/v1/wallet/Credit", &body, &format!("{id}:credit")).await?.done()?["balance"]
                .take(),
        )
    };
    assert_eq!((credit(&shop).await?, pay(&shop).await?.code), (json!("1"), 500));
    shop.call("event/Nack", nack.clone()).await?;
    shop.pass(29).await?;
    shop.replay("g").await?;
    assert_eq!(take(&shop).await?["request_id"], id);
    shop.call("event/Nack", nack).await?;
    shop.until_idle().await?;
    // Otherwise the jump would delay the extension's repetition, and the time would count from there.
    shop.call("event/DeleteDeadLetters", json!({"topic": "orders", "group": "g", "all": true})).await?;
    shop.clock.advance(DAY * 23 / 24)?;
    shop.pass(37).await?;
    shop.end_outage().await?;
    assert_eq!((credit(&shop).await?, pay(&shop).await?.code), (json!("1"), 200));
    shop.check_once().await?;
    shop.clock.advance(DAY / 12)?;
    shop.pass(1).await?;
    assert_eq!(credit(&shop).await?, "2");
    Ok(())
}

#[tokio::test]
async fn a_run_that_is_retried_twice_after_29_days_repeats_no_write() -> Result<()> {
    let mut shop = Shop::start().await?;
    let run = json!({"name": "order", "id": "1"});
    let attempt = async |shop: &Shop, work: &str, endpoint: &str, status: &str| {
        let source =
            format!("{work}\nexport const order = workflow((flow) => flow.step('pay', work, {{ retries: 0 }}))");
        shop.call("workflow/Deploy", json!({"source": source})).await?;
        shop.call(endpoint, run.clone()).await?;
        shop.until("workflow/Status", run.clone(), "/status", json!(status)).await
    };
    attempt(&shop, WORK, "workflow/Start", "failed").await?;
    shop.pass(29).await?;
    attempt(&shop, BROKEN, "workflow/Retry", "failed").await?;
    shop.pass(29).await?;
    shop.end_outage().await?;
    attempt(&shop, WORK, "workflow/Retry", "completed").await?;
    shop.check_once().await
}

#[tokio::test]
async fn a_refused_write_can_be_made_after_its_usual_retention_unless_it_may_have_had_a_fallback() -> Result<()> {
    let mut shop = Shop::start().await?;
    shop.http.deploy("debit", DEBIT, json!({})).await?;
    shop.http.deploy("open", OPEN, json!({})).await?;
    shop.call("workflow/Deploy", json!({"source": DEBITING})).await?;
    let attempt = async |shop: &Shop, endpoint: &str, id: &str| {
        let run = json!({"name": "order", "id": id});
        shop.call(endpoint, run.clone()).await?;
        wait::until("the run to end", TIMEOUT, || async {
            Ok(Some(shop.call("workflow/Status", run.clone()).await?["status"].take()).filter(|it| it != "running"))
        })
        .await
    };
    for id in ["plain", "desk", "fallback"] {
        assert_eq!(attempt(&shop, "workflow/Start", id).await?, "failed");
    }
    shop.call("event/ConfigureGroup", json!({"topic": "orders", "group": "g", "max_attempts": 1})).await?;
    shop.call("event/Publish", json!({"topic": "orders", "message": {"amount": 100, "reference": "job"}})).await?;
    let writes = |message: &Value| [("/v1/wallet/Debit", message.clone()), ("/v1/my-desk/Open", json!({}))];
    assert_eq!(shop.fail_job(writes).await?, [400, 409]);

    shop.call("wallet/Credit", json!({"amount": 111, "reference": "top-up"})).await?;
    shop.end_outage().await?;
    shop.pass(8).await?;
    assert_eq!(attempt(&shop, "workflow/Retry", "plain").await?, "completed");
    assert_eq!(attempt(&shop, "workflow/Retry", "desk").await?, "completed");
    assert_eq!(attempt(&shop, "workflow/Retry", "fallback").await?, "failed");
    shop.replay("g").await?;
    assert_eq!(shop.fail_job(writes).await?, [400, 409], "a worker may have had a fallback");
    assert_eq!(shop.call("wallet/Balance", json!({})).await?["balance"], "110");
    assert_eq!(shop.call("cache/Get", json!({"key": "total"})).await?["value"], "103");
    shop.node.check_no_panic()
}

#[tokio::test]
async fn a_worker_that_writes_a_whole_record_gets_its_first_replies_after_a_rename() -> Result<()> {
    let shop = Shop::start().await?;
    let schema = |renamed| json!({"database": "app", "tables": {"orders": {"topic": "orders", "renamed": renamed}}});
    shop.call("db/SetSchema", schema(json!({}))).await?;
    shop.call("event/ConfigureGroup", json!({"topic": "orders", "group": "g", "max_attempts": 1})).await?;
    shop.call("db/Create", json!({"table": "app/orders", "record": {"price": 7}})).await?;
    let writes = |message: &Value| {
        let copy = json!({"table": "archive", "record": {"copy": message["record"]}});
        [("/v1/db/Create", copy), ("/v1/function/Call", json!({"name": "add", "request": message}))]
    };
    assert_eq!(shop.fail_job(writes).await?, [200, 200]);
    shop.replay("g").await?;
    assert_eq!(shop.fail_job(|_| writes(&json!({"record": "another"}))).await?, [422, 422]);

    shop.call("db/SetSchema", schema(json!({"price": "fee"}))).await?;
    shop.until("event/DeadLetters", json!({"topic": "orders"}), "/dead_letters/0/message/record/fee", json!(7)).await?;
    shop.until_idle().await?;
    shop.replay("g").await?;
    assert_eq!(shop.fail_job(writes).await?, [200, 200]);
    assert_eq!(shop.call("db/Count", json!({"table": "archive"})).await?["count"], 1);
    assert_eq!(shop.call("cache/Get", json!({"key": "total"})).await?["value"], "10");
    shop.node.check_no_panic()
}

#[tokio::test]
async fn a_call_that_is_retried_in_a_new_installation_repeats_no_write_to_the_host() -> Result<()> {
    let shop = Shop::start().await?;
    let nothing = json!({});
    let ship = || shop.http.call_with_id("/v1/my-desk/Ship", &nothing, "order-1");
    shop.end_outage().await?;
    ship().await?.done()?;
    for endpoint in ["package/Remove", "package/Erase"] {
        shop.call(endpoint, json!({"name": "my-desk"})).await?;
    }
    shop.install().await?;
    ship().await?.done()?;
    assert_eq!(shop.call("my-desk.cache/Get", json!({"key": "shipped"})).await?["value"], "1");
    assert_eq!(shop.call("cache/Get", json!({"key": "total"})).await?["value"], "100000");
    shop.node.check_no_panic()
}

#[test]
fn late_retries_in_a_simulation_send_no_mail_again() -> Result<()> {
    let project = tests::place::TempDir::new()?;
    let manifest = "name = 'late'\n[workflows.order]\nfile = 'order.js'\nscopes = ['*']\n";
    for (name, text) in [("commons.toml", manifest), ("order.js", MAILING), ("late.test.js", MAILING_TEST)] {
        std::fs::write(project.path().join(name), text)?;
    }
    let output = tests::cli::commons(["test", "--project", &project.path().to_string_lossy(), "--seeds", "2"])?;
    assert!(output.code == Some(0) && output.out.contains("lateRetries (2 seeds"), "{output:?}");
    Ok(())
}
