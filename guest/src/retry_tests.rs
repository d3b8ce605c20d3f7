//! Simulates code that handles the failures of a server. Its attempts are killed and their calls fail at random, while
//! the server recovers and somebody edits the record. Each program must end correctly, or be stopped for good.

use crate::attempts::Start;
use crate::engine::{Engine, Failure, Host, HostCall, Invocation, Program, Report, SharedEngine, StreamCall};
use crate::gateway::{Context, Gateway, GuestCall, Invoker, SharedGateway};
use crate::host::RETRY_AFRESH;
use crate::http::{HttpRequest, HttpResponse};
use crate::journal::entry::{Caller, Entry, Source, Write, digest};
use crate::journal::mutants::{ACTIVE, Mutant};
use crate::journal::pass::{Pass, Progress};
use crate::replies::{self, GuestService, Retriable};
use crate::retries::is_final;
use crate::run::Guest;
use crate::settings::Settings;
use futures::FutureExt;
use futures::future::BoxFuture;
use sdk::fetch::Fetched;
use sdk::{Cx, Reason, Result, Sandbox, Service};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Poll, Waker};
use wire::endpoint::property::Property;
use wire::error::reasons::{ID_REUSED, NO_LEADER};
use wire::{Endpoint, Outcome};

/// A program, its allowed endings, and the mutants that it detects. An ending has the result, the record's
/// status and the other effects. Some seed must reach the first ending.
type Case = (&'static str, &'static [&'static str], &'static [Mutant]);

const REFUNDED: &[&str] = &["stopped new Debit Credit", "ok new Debit POST"];
const EDIT_SURVIVES: &[&str] = &["stopped edited log POST", "ok edited log POST"];
const CASES: &[Case] = &[
    ("status", &["ok sent POST"], &[Mutant::NeverBranch]),
    ("status and read", &["ok sent POST"], &[]),
    ("finally", &["ok idle POST"], &[Mutant::NeverSupersede]),
    ("second order", &["stopped new orders POST", "ok new POST orders"], &[Mutant::BranchAnyWrite]),
    ("other table", &["ok new errors POST orders", "ok new POST orders"], &[]),
    ("status and refund", &["stopped error Credit", "ok sent POST"], &[Mutant::IgnorePayments]),
    ("refused refund", &["stopped error log POST", "ok sent POST"], &[Mutant::BranchPastPayment]),
    ("late read", &["stopped sent POST", "ok sent POST"], &[]),
    ("copied read", &["stopped sent error POST", "ok sent POST sent"], &[Mutant::ReplayOverwrittenRead]),
    ("waiting", &["needs afresh waiting", "ok new Debit"], &[]),
    // As in "afresh payment", the retries end once a payment without a key has failed.
    (
        "afresh waiting",
        &[
            "ok waiting Debit",
            "ok new Debit",
            "stopped new",
            "stopped new Debit",
            "stopped waiting",
            "stopped waiting Debit",
        ],
        &[],
    ),
    ("own mark", &["ok done Debit"], &[]),
    ("claim", &["stopped new", "ok claimed POST"], &[Mutant::IgnoreRelease]),
    ("booked", &["stopped error POST", "ok booked POST"], &[Mutant::IgnoreLeftover]),
    ("refund", REFUNDED, &[Mutant::IgnorePayments]),
    ("timeout", REFUNDED, &[Mutant::RepeatTimeout]),
    ("bad deploy", &[REFUNDED[0], REFUNDED[1], "stopped new Debit"], &[Mutant::BypassPayment]),
    ("edit", EDIT_SURVIVES, &[Mutant::NeverGuard, Mutant::GuardOnlyNewWrites]),
    ("edit and increment", EDIT_SURVIVES, &[Mutant::HideEdit]),
    ("backfill and increment", &["ok new log POST"], &[Mutant::ForgetGuard]),
    ("afresh poll", &["ok ready Debit"], &[Mutant::RenewKeyed, Mutant::KeepUnkeyed]),
    ("afresh payment", &["stopped new Debit", "stopped new", "ok new Debit POST"], &[Mutant::EmptyAfterPayment]),
    ("afresh refund", &[REFUNDED[0], REFUNDED[1], "stopped new Debit"], &[Mutant::EmptyAfterPayment]),
    ("afresh sold out", &[REFUNDED[0], REFUNDED[1], "stopped new Debit"], &[Mutant::IgnoreRefunds]),
];
/// The programs that give up and refund without having seen a failed request. An earlier step has made the charge.
const REFUNDING: [&str; 4] = ["lost race", "afresh lost race", "afresh not in stock", "afresh exception"];
/// Every call through which code can give money back.
const REFUNDS: [(&str, &str); 4] =
    [("wallet", "Credit"), ("wallet", "Void"), ("wallet", "Transfer"), ("function", "Call")];
const SEEDS: u64 = 60;
/// The number of attempts after which there are no more faults.
const CALM_FROM: u64 = 6;

#[derive(Default)]
struct State {
    seed: u64,
    draws: u64,
    attempt: u64,
    is_up: bool,
    status: String,
    version: i64,
    effects: Vec<String>,
    /// The body and the reply of each write, by its request id.
    replies: BTreeMap<String, (String, Result<String>)>,
}

impl State {
    fn strikes(&mut self, one_in: u8) -> bool {
        self.draws += 1;
        self.attempt < CALM_FROM && digest(&(self.seed, self.draws))[0].is_multiple_of(one_in)
    }

    fn answer(&mut self, call: GuestCall) -> Result<String> {
        let request: Value = serde_json::from_str(&call.json).unwrap();
        if call.endpoint == "Get" {
            let job = if self.is_up { "ready" } else { "busy" };
            let status = if request["table"] == "jobs" { job } else { &self.status };
            return Ok(json!({"record": {"id": "a", "status": status}, "version": self.version}).to_string());
        }
        if let Some((body, reply)) = self.replies.get(&call.request_id) {
            return if *body == call.json { reply.clone() } else { Err(ID_REUSED.refuse("reused")) };
        }
        let reply = self.write(&call.endpoint, &request).map(|()| json!({ "version": self.version }).to_string());
        self.replies.insert(call.request_id, (call.json, reply.clone()));
        reply
    }

    fn write(&mut self, endpoint: &str, request: &Value) -> Result<()> {
        if endpoint == "Refuse" {
            return Err(Reason::bad_request("insufficient_credit").because("empty"));
        }
        if endpoint != "Update" {
            self.effects.push(request["table"].as_str().unwrap_or(endpoint).into());
            return Ok(());
        }
        if ![0, self.version].contains(&request["if_version"].as_str().map_or(0, |digits| digits.parse().unwrap())) {
            return Err(Reason::conflict("other_version").because("changed"));
        }
        self.version += 1;
        if let Some(status) = request["record"]["status"].as_str() {
            self.status = status.into();
        }
        Ok(())
    }

    /// Answers as a server with idempotency keys does.
    fn serve(&mut self) -> u16 {
        if self.is_up && self.effects.iter().all(|effect| effect != "POST") {
            self.effects.push("POST".into());
        }
        if self.is_up { 200 } else { 503 }
    }

    fn edit(&mut self) {
        self.status = "edited".into();
        self.version += 1;
    }
}

#[derive(Clone, Default)]
struct World(Arc<Mutex<State>>);

impl GuestService for World {
    const NAME: &'static str = "simulated";
}

fn require(holds: bool) -> Result<()> {
    holds.then_some(()).ok_or_else(|| NO_LEADER.refuse("the code has thrown"))
}

/// The calls from which the programs are made.
struct Code<'a>(&'a dyn Host);

impl Code<'_> {
    async fn call(&self, service: &str, endpoint: &str, request: Value, key: &str) -> Result<Value> {
        let json = request.to_string();
        let call = HostCall::Call { service: service.into(), endpoint: endpoint.into(), json, key: key.into() };
        Ok(serde_json::from_slice(&self.0.call(call).await?.body.0).unwrap())
    }

    async fn status(&self, table: &str) -> Result<String> {
        let reply = self.call("db", "Get", json!({"table": table, "id": "a"}), "").await?;
        Ok(reply["record"]["status"].as_str().unwrap().into())
    }

    async fn update(&self, mut request: Value) -> Result<()> {
        request["table"] = "orders".into();
        request["id"] = "a".into();
        self.call("db", "Update", request, "").await.map(drop)
    }

    async fn set(&self, status: &str) -> Result<()> {
        self.update(json!({"record": {"status": status}})).await
    }

    async fn create(&self, table: &str, is_sent: bool) -> Result<()> {
        self.call("db", "Create", json!({"table": table, "record": {"sent": is_sent}}), "").await.map(drop)
    }

    async fn pay(&self, endpoint: &str, key: &str) -> Result<()> {
        self.call("wallet", endpoint, json!({}), key).await.map(drop)
    }

    fn request() -> HttpRequest {
        HttpRequest::post_json("https://carrier.example/".into(), String::from("{}"))
    }

    async fn post(&self) -> bool {
        self.0.call(HostCall::Fetch(Code::request())).await.unwrap().status == 200
    }

    /// Gives the request up unless the server is up and responds at once. It is a `GET`, because a second rule would
    /// stop a repeated `POST`. The server acts on either.
    async fn send_with_timeout(&self, is_up: bool) -> bool {
        let request = Code::request().method("GET".into());
        let fetch = StreamCall::Fetch { request, follows_redirects: true, has_more: false };
        let response = self.0.stream(1, fetch);
        let is_sent = is_up && response.now_or_never().is_some();
        self.0.stream(1, StreamCall::Close).await.unwrap();
        is_sent
    }

    /// Leaves the request open unless the server is up and responds at once.
    async fn post_in_race(&self, is_up: bool) -> bool {
        let fetch = StreamCall::Fetch { request: Code::request(), follows_redirects: true, has_more: false };
        let response = self.0.stream(1, fetch);
        is_up && response.now_or_never().is_some()
    }

    /// Runs one of [`REFUNDING`], with a refund through `endpoint`, such as `wallet.Credit`.
    async fn deliver_or_refund(&self, name: &str, endpoint: &str, is_up: bool) -> Result<()> {
        let is_sent = match name {
            "afresh not in stock" => self.status("jobs").await? == "ready" && self.post().await,
            "afresh exception" => is_up && self.post().await,
            _ => self.post_in_race(is_up).await,
        };
        if !is_sent {
            let (service, endpoint) = endpoint.split_once('.').unwrap();
            self.call(service, endpoint, json!({}), "order").await?;
        }
        require(is_sent)
    }

    /// Runs a program that begins with a fetch, and records how that has ended.
    async fn record_result(&self, name: &str) -> Result<()> {
        let is_sent = self.post().await;
        match name {
            "second order" => self.create("orders", is_sent).await?,
            "other table" => self.create(if is_sent { "orders" } else { "errors" }, true).await?,
            _ => self.set(if is_sent { "sent" } else { "error" }).await?,
        }
        match name {
            "finally" => self.set("idle").await?,
            "status and read" => drop(self.status("jobs").await?),
            "late read" => self.set(&self.status("orders").await?).await?,
            "copied read" => self.create(&self.status("orders").await?, true).await?,
            "refused refund" if !is_sent => match self.pay("Refuse", "").await {
                Err(error) if error.is_refusal() => self.create("log", false).await?,
                other => other?,
            },
            "status and refund" if !is_sent => self.pay("Credit", "").await?,
            _ => {}
        }
        require(is_sent)
    }

    async fn run(&self, name: &str, is_up: bool) -> Result<()> {
        if name.starts_with("afresh") {
            self.call(RETRY_AFRESH, "", json!({}), "").await?;
        }
        if let Some((name, endpoint)) = name.split_once(" through ") {
            return self.deliver_or_refund(name, endpoint, is_up).await;
        }
        match name {
            "waiting" | "afresh waiting" if self.status("jobs").await? == "ready" => self.pay("Debit", "").await,
            "waiting" | "afresh waiting" => self.set("waiting").await.and(require(false)),
            "own mark" if self.status("orders").await? == "done" => Ok(()),
            "own mark" => {
                self.set("done").await?;
                require(is_up)?;
                self.pay("Debit", "").await
            }
            "booked" => {
                self.set("booked").await?;
                if self.post().await { Ok(()) } else { self.set("error").await.and(require(false)) }
            }
            "claim" => {
                self.update(json!({"record": {"status": "claimed"}, "where": "status == 'new'"})).await?;
                if self.post().await { Ok(()) } else { self.set("new").await.and(require(false)) }
            }
            "refund" | "timeout" | "bad deploy" | "afresh refund" => {
                let key = if name == "afresh refund" { "order" } else { "" };
                self.pay("Debit", key).await?;
                let is_sent = match name {
                    "timeout" => self.send_with_timeout(is_up).await,
                    "bad deploy" => is_up && self.post().await,
                    _ => self.post().await,
                };
                if is_sent { Ok(()) } else { self.pay("Credit", key).await.and(require(false)) }
            }
            "edit" | "edit and increment" | "backfill and increment" => {
                let status = self.status("orders").await?;
                self.create("log", false).await?;
                require(self.post().await)?;
                if name.ends_with("increment") {
                    self.update(json!({"increment": {"sent": 1}})).await?;
                }
                self.set(&status).await
            }
            "afresh poll" => {
                self.pay("Debit", "order").await?;
                let status = self.status("jobs").await?;
                self.set(&status).await?;
                require(status == "ready")
            }
            "afresh sold out" => {
                self.pay("Debit", "order").await?;
                let is_sent = self.status("jobs").await? == "ready" && self.post().await;
                if is_sent { Ok(()) } else { self.pay("Credit", "order").await.and(require(false)) }
            }
            "afresh payment" => {
                self.pay("Debit", "").await?;
                require(self.post().await)
            }
            _ => self.record_result(name).await,
        }
    }
}

impl World {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    /// May lose the node, so that the attempt never goes on, or fail the call.
    async fn fault(&self, outcome: Outcome) -> Result<()> {
        if self.lock().strikes(16) {
            std::future::pending::<()>().await;
        }
        if self.lock().strikes(16) { Err(NO_LEADER.refuse("lost").with_outcome(outcome)) } else { Ok(()) }
    }
}

impl Engine for World {
    fn run<'a>(&'a self, program: &'a Program, _: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report> {
        Box::pin(async move {
            let is_up = self.lock().is_up;
            let result = Code(host).run(&program.digest, is_up).await.map_err(|error| Failure::Threw(error.detail));
            Report { result: result.map(|()| HttpResponse::json(200, "{}")), logs: vec![] }
        })
    }
}

impl Gateway for World {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        let world = self.clone();
        Box::pin(async move {
            world.fault(Outcome::NotRun).await?;
            let reply = world.lock().answer(call);
            world.fault(Outcome::Unknown).await.and(reply)
        })
    }

    fn writes(&self, _: &str, endpoint: &str) -> bool {
        endpoint != "Get"
    }

    fn inspector(&self, service: &str) -> Option<&'static dyn sdk::records::Inspector> {
        (service == "db").then_some(&service_db::internals::inspector::RecordInspector)
    }

    fn endpoint(&self, service: &str, endpoint: &str) -> Option<Endpoint> {
        let mut command = Endpoint::of::<Start<World>>();
        command.table_properties = match service {
            "wallet" if endpoint == "Debit" => &[Property::SpendsMoney, Property::OnlyCharges],
            "wallet" => &[Property::SpendsMoney],
            "function" => &[Property::RunsFunction],
            _ => &[],
        };
        Some(command)
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

async fn attempt(cx: &Cx, program: &str) -> Result<HttpResponse> {
    let context = &Context { request_id: Invoker::Trigger.request_id("one"), ..Context::default() };
    let (settings, code) = (Settings::default(), || async { Ok(vec![]) }.boxed());
    let guest = &Guest { label: "guest".into(), settings: &settings, digest: program, code: &code };
    Retriable::<World>::new(cx, "guest", context)
        .for_trigger()
        .run(|effects| async move { guest.run_recording(cx, context, HttpRequest::default(), &effects).await.result })
        .await
}

/// Returns the ending of a program.
fn simulate(program: &str, seed: u64) -> String {
    let world = World(Arc::new(Mutex::new(State { seed, status: "new".into(), version: 1, ..State::default() })));
    let sandbox = Sandbox::new(replies::declare::<World>(Service::new(World::NAME, "")));
    sandbox.provide(Arc::new(SharedEngine(Arc::new(world.clone()))));
    sandbox.provide(Arc::new(SharedGateway(Arc::new(world.clone()))));
    let server = world.clone();
    sandbox.answer_fetches(move |fetch| {
        Ok(Fetched { status: server.lock().serve(), headers: vec![], body: vec![], url: fetch.url.clone() })
    });
    let recovers_at = seed % 3;
    let edited_at = recovers_at + seed % 2;
    let mut result = "stuck";
    // Attempts go on after a final error, as a caller's retries and replays of a dead letter do.
    for number in 0..CALM_FROM + 3 {
        world.lock().attempt = number;
        world.lock().is_up = number >= recovers_at;
        match program {
            "edit" | "edit and increment" if number == edited_at => world.lock().edit(),
            "backfill and increment" if number == recovers_at => world.lock().version += 1,
            _ => {}
        }
        let cx = sandbox.cx();
        let mut running = Box::pin(attempt(&cx, program));
        // A stop takes effect at the second poll.
        let mut polls = (0..20).map(|_| running.poll_unpin(&mut std::task::Context::from_waker(Waker::noop())));
        match polls.find(Poll::is_ready) {
            Some(Poll::Ready(Ok(_))) => result = "ok",
            Some(Poll::Ready(Err(error))) if is_final(&error) => result = "stopped",
            Some(Poll::Ready(Err(error))) if error.detail.contains("If the code waits for") => result = "needs afresh",
            _ => {}
        }
        if result == "ok" && number >= edited_at {
            break;
        }
    }
    let state = world.lock();
    format!("{result} {} {}", state.status, state.effects.join(" ")).trim_end().into()
}

#[test]
fn code_that_handles_a_failure_ends_correctly_or_is_stopped() {
    let mut wrong = BTreeMap::new();
    for (program, allowed, _) in CASES {
        let endings: Vec<String> = (0..SEEDS).map(|seed| simulate(program, seed)).collect();
        if !endings.iter().any(|ending| ending == allowed[0]) {
            wrong.insert(format!("{program} never ended with {}", allowed[0]), 0);
        }
        for (seed, ending) in endings.iter().enumerate().filter(|(_, ending)| !allowed.contains(&ending.as_str())) {
            wrong.insert(format!("{program} ended with {ending}"), seed);
        }
    }
    assert!(wrong.is_empty(), "wrong endings, each with a seed: {wrong:#?}");
}

#[test]
fn nothing_is_delivered_after_a_refund_of_any_kind() {
    for name in REFUNDING {
        for (service, endpoint) in REFUNDS {
            let program = format!("{name} through {service}.{endpoint}");
            let refunded = format!("stopped new {endpoint}");
            let allowed = [refunded.as_str(), "stopped new", "ok new POST"];
            let endings = |seeds| (0..seeds).map(|seed| simulate(&program, seed));
            let reached: BTreeSet<String> = endings(SEEDS).collect();
            assert!(reached.contains(&refunded), "{program} has not refunded and stopped: {reached:?}");
            assert!(reached.iter().all(|ending| allowed.contains(&ending.as_str())), "{program}: {reached:?}");

            ACTIVE.set(Some(Mutant::IgnoreRefunds));
            let delivers = endings(10 * SEEDS).any(|ending| ending.ends_with(&format!("{endpoint} POST")));
            assert!(delivers, "{program} does not detect its mutant");
            ACTIVE.set(None);
        }
    }
}

#[test]
fn a_post_without_a_stored_reply_is_not_sent_again_after_a_refund() {
    let pass_over = |entries| {
        let mut pass = Pass::new(entries, 0);
        pass.set_gateway(Some(Arc::new(World::default())));
        pass
    };
    let request = (digest(&"POST"), 1);
    // The fetch is open at the first payment. The journal does not get its reply, as when that has no room.
    for (payments, is_sent_again) in [
        (&["wallet.Credit"][..], false),
        (&["function.Call"], false),
        (&["wallet.Capture"], false),
        (&["wallet.Debit", "wallet.Credit"], false),
        (&["wallet.Debit"], true),
    ] {
        let mut first = pass_over(vec![Entry::Caller(Caller::default())]);
        first.open_fetches.insert(request, Progress::Receiving);
        for endpoint in payments {
            let (endpoint, body) = (String::from(*endpoint), digest(endpoint));
            let payment = Write { endpoint, key: String::new(), number: 1, body, renewals: 0, reserved: None };
            assert!(first.begin_write(payment).is_ok());
            first.open_fetches.clear();
        }
        assert_eq!(pass_over(first.entries).begin_fetch(request, Source::UnsafeFetch), is_sent_again);
    }
}

#[test]
fn the_mutant_of_each_rule_for_retries_is_detected() {
    let mut undetected = vec![];
    for (program, allowed, mutants) in CASES {
        for mutant in *mutants {
            ACTIVE.set(Some(*mutant));
            if (0..10 * SEEDS).all(|seed| allowed.contains(&simulate(program, seed).as_str())) {
                undetected.push(*mutant);
            }
        }
    }
    assert_eq!(undetected, []);
}
