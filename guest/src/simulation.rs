//! A seeded simulation of the journal. Two attempts of one invocation run at a time. They are interleaved, killed and
//! made to fail at random, until one succeeds. Each program must then have had its effects exactly once.

use crate::endpoint::Contract;
use crate::engine::{Engine, Failure, Host, HostCall, Invocation, Program, Report, SharedEngine};
use crate::gateway::{Context, Gateway, GuestCall, Invoker, SharedGateway};
use crate::http::{HttpRequest, HttpResponse};
use crate::journal::entry::digest;
use crate::journal::mutants::{ACTIVE, Mutant};
use crate::journal::rows::{self, UndoWrites};
use crate::replies::{self, GuestService, Retriable};
use crate::run::Guest;
use crate::settings::Settings;
use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use sdk::retain::{Retained, unless_refused};
use sdk::{Bytes, Cx, Reason, Result, Sandbox, Service};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Poll, Waker};
use wire::Outcome;
use wire::error::reasons::{ID_REUSED, NO_LEADER};

/// Each program, with the effects that it may end with.
const PROGRAMS: [(&str, &[&str]); 9] = [
    ("checkout", &["Create order, Debit ann, Send mail"]),
    ("wages", &["Credit a, Credit b, Credit c, Mark a, Mark b, Mark c"]),
    ("parallel", &["Credit a, Credit b, Credit c, Mark a, Mark b, Mark c"]),
    ("fallback", &["Debit empty", "Create invoice"]),
    ("top-up", &["Create order, Debit empty"]),
    ("redeploy", &["Debit ann", "Debit bob"]),
    ("caught", &["Debit ann", "Debit bob"]),
    ("late failure", &["Create order, Send mail"]),
    ("plain", &["Debit ann, Send mail"]),
];
/// Programs that handle or call the endpoint of a package.
const ENDPOINTS: [(&str, &[&str]); 2] =
    [("endpoint", &["Create order, Debit ann, Send mail"]), ("refused by endpoint", &["Book room"])];
const READS: [&str; 1] = ["Read"];
/// The number of steps after which there are no more faults.
const CALM_FROM: u32 = 150;
const STEPS_MAX: u32 = 600;

#[derive(Default)]
struct State {
    seed: u64,
    draws: u64,
    step: u32,
    /// The step from which the empty wallet has money and the new code is deployed.
    changes_at: u32,
    effects: Vec<String>,
    /// The body and the reply of each write, by its entity and its request id.
    records: BTreeMap<(String, String), (String, Result<String>)>,
    cx: Option<Cx>,
}

impl State {
    fn draw(&mut self) -> u8 {
        self.draws += 1;
        digest(&(self.seed, self.draws))[0]
    }

    fn strikes(&mut self, one_in: u8) -> bool {
        self.step < CALM_FROM && self.draw().is_multiple_of(one_in)
    }

    fn answer(&mut self, GuestCall { endpoint, json, request_id, .. }: GuestCall) -> Result<String> {
        let has_changed = self.step >= self.changes_at;
        if READS.contains(&endpoint.as_str()) {
            return Ok(self.effects.join(", "));
        }
        let key = (json.split('/').next().unwrap().to_string(), request_id);
        if let Some((body, reply)) = self.records.get(&key) {
            return if *body == json { reply.clone() } else { Err(ID_REUSED.refuse("reused")) };
        }
        let reply = match key.0 == "empty" && !has_changed {
            true => Err(Reason::bad_request("insufficient_credit").because("empty")),
            false => Ok(String::new()),
        };
        self.effects.extend(reply.is_ok().then(|| format!("{endpoint} {}", key.0.trim_end_matches(char::is_numeric))));
        // This endpoint refuses after it has had its effect.
        let late = || Reason::conflict("late").because("").with_failed_at(|at| at.status = Some(409));
        let reply = if endpoint == "Book" { Err(late()) } else { reply };
        self.records.insert(key, (json, reply.clone()));
        reply
    }
}

#[derive(Clone, Default)]
struct World(Arc<Mutex<State>>);

impl GuestService for World {
    const NAME: &'static str = "simulated";
}

impl World {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    async fn delay(&self) {
        std::future::poll_fn(|_| if self.lock().draw() < 128 { Poll::Ready(()) } else { Poll::Pending }).await;
    }

    async fn program(&self, name: &str, host: &dyn Host) -> Result<()> {
        let call = |endpoint: &str, json: &str| {
            let service = if name == "restored" { "db" } else { "s" };
            host.call(HostCall::Call {
                service: service.into(),
                endpoint: endpoint.into(),
                json: json.into(),
                key: "".into(),
            })
        };
        let random = || match host.replay().and_then(|replay| replay.tape.first().cloned()) {
            Some(recorded) => recorded.0[0],
            None => {
                let drawn = self.lock().draw();
                host.record(Bytes(vec![drawn]));
                drawn
            }
        };
        let seen = match name {
            "plain" | "fallback" | "redeploy" => String::new(),
            _ => String::from_utf8(call("Read", "").await?.body.0).unwrap(),
        };
        let unpaid: Vec<_> = ["a", "b", "c"].into_iter().filter(|one| !seen.contains(&format!("Mark {one}"))).collect();
        match name {
            "restored" => {
                call("Create", "{}").await?;
                call("Update", "{}").await?;
            }
            "refused by endpoint" => match call("Book", "room").await {
                Err(error) if error.is_refusal() => {}
                other => drop(other?),
            },
            "checkout" | "endpoint" if seen.contains("order") => {}
            "checkout" | "endpoint" => {
                let id = random();
                call("Create", &format!("order{id}")).await?;
                call("Debit", &format!("ann/{id}")).await?;
                call("Send", "mail").await?;
            }
            "wages" => {
                for member in unpaid {
                    call("Credit", member).await?;
                    call("Mark", member).await?;
                }
            }
            "parallel" => {
                for endpoint in ["Credit", "Mark"] {
                    let calls: Vec<_> = unpaid.iter().map(|member| call(endpoint, member)).collect();
                    join_all(calls).await.into_iter().collect::<Result<Vec<_>>>()?;
                }
            }
            "fallback" => match call("Debit", "empty").await {
                Err(error) if error.is_refusal() => drop(call("Create", "invoice").await?),
                other => drop(other?),
            },
            "top-up" => {
                call("Create", &format!("order{}", random())).await?;
                call("Debit", "empty").await?;
            }
            // The code goes on although a write has failed, and only then fails.
            "late failure" => {
                let created = call("Create", &format!("order{}", random())).await;
                call("Send", "mail").await.and(created)?;
            }
            // The faulty code is rolled back, or deployed again, until an attempt succeeds.
            "redeploy" | "caught" => {
                let wallet = ["ann", "bob"][usize::from(self.lock().draw() % 2)];
                match call("Debit", wallet).await {
                    Err(error) if name == "caught" && error.is(&ID_REUSED) => drop(call("Create", "invoice").await?),
                    other => drop(other?),
                }
            }
            _ => {
                call("Debit", "ann").await?;
                call("Send", "mail").await?;
            }
        }
        if self.lock().strikes(3) { Err(NO_LEADER.refuse("a fetch failed")) } else { Ok(()) }
    }
}

impl Engine for World {
    fn run<'a>(&'a self, program: &'a Program, _: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report> {
        Box::pin(async move {
            let result = self.program(&program.digest, host).await.map_err(|error| Failure::Threw(error.detail));
            Report { result: result.map(|()| HttpResponse::json(200, "{}")), logs: vec![] }
        })
    }
}

impl Contract for World {
    fn only_reads(&self) -> bool {
        false
    }

    fn check(&self, response: HttpResponse, has_acted: bool) -> Result<HttpResponse> {
        let response = response.status(if has_acted { 200 } else { 204 });
        if self.lock().strikes(2) { Err(NO_LEADER.refuse("the reply does not fit")) } else { Ok(response) }
    }
}

impl Gateway for World {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        let world = self.clone();
        Box::pin(async move {
            world.delay().await;
            if world.lock().strikes(12) {
                return Err(NO_LEADER.refuse("not sent"));
            }
            let reply = world.lock().answer(call);
            world.delay().await;
            if world.lock().strikes(12) { Err(NO_LEADER.refuse("lost").with_outcome(Outcome::Unknown)) } else { reply }
        })
    }

    fn writes(&self, _: &str, endpoint: &str) -> bool {
        !READS.contains(&endpoint)
    }

    fn inspector(&self, service: &str) -> Option<&'static dyn sdk::records::Inspector> {
        (service == "db").then_some(&service_db::internals::inspector::RecordInspector)
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

crate::attempts::requests! {
    /// Gives the simulation a handler's context.
    Handler Enter {} -> (), frees false;
    /// Returns the request ids that are extended with a journal.
    Command Extend {} -> Vec<String>, frees false;
}

fn service() -> Service {
    replies::declare::<World>(Service::new(World::NAME, ""))
        .handler(enter)
        .command(|tx, _: Extend<World>| rows::retain::<World>(tx, &Retained::default()))
}

async fn enter(cx: Cx, _: Enter<World>) -> Result<()> {
    let world = cx.node_context().resource::<World>().unwrap();
    world.lock().cx = Some(cx);
    Ok(())
}

async fn attempt(cx: &Cx, program: &str) -> Result<HttpResponse> {
    let context = &Context { request_id: Invoker::Trigger.request_id("one"), ..Context::default() };
    let (settings, code) = (Settings::default(), || async { Ok(vec![]) }.boxed());
    let guest = &Guest { label: "guest".into(), settings: &settings, digest: program, code: &code };
    let invocation = Retriable::<World>::new(cx, "guest", context);
    let invocation = match program {
        "endpoint" => invocation.for_endpoint(cx.node_context().resource::<World>().unwrap()),
        "restored" => invocation,
        _ => invocation.for_trigger(),
    };
    invocation
        .run(|effects| async move { guest.run_recording(cx, context, HttpRequest::default(), &effects).await.result })
        .await
}

fn simulate(seed: u64) -> Result<(), String> {
    simulate_one_of(&PROGRAMS, seed)
}

fn simulate_one_of(programs: &[(&str, &[&str])], seed: u64) -> Result<(), String> {
    let (program, expected) = programs[seed as usize % programs.len()];
    let world = World(Arc::new(Mutex::new(State { seed, changes_at: (seed % 41) as u32, ..State::default() })));
    let sandbox = Sandbox::new(service());
    sandbox.provide(Arc::new(world.clone()));
    sandbox.provide(Arc::new(SharedEngine(Arc::new(world.clone()))));
    sandbox.provide(Arc::new(SharedGateway(Arc::new(world.clone()))));
    sandbox.call(Enter::<World>::default()).unwrap();
    let cx = world.lock().cx.take().unwrap();
    let (mut attempts, mut successes) = ([None, None], 0);
    let retries_late = !(seed as usize / programs.len()).is_multiple_of(2);
    for step in 0..STEPS_MAX {
        world.lock().step = step;
        if retries_late && attempts.iter().all(Option::is_none) {
            // Weeks pass, in which every request id expires that the journal does not extend.
            let invocation = replies::entity_of("guest", "one");
            let kept = sandbox.call(Extend::<World> { invocation, ..Default::default() }).unwrap();
            world.lock().records.retain(|(_, id), (_, reply)| {
                let id = format!(" guest {}", Invoker::split(id).1);
                let has_acted = reply.clone().err().is_none_or(|error| error.failed_status().is_some());
                kept.contains(&id) || has_acted && kept.contains(&unless_refused(&id))
            });
        }
        let is_restored = program == "restored" && step >= world.lock().changes_at;
        if is_restored && step == world.lock().changes_at {
            let (invocation, part) = (replies::entity_of("guest", "one"), "default".to_string());
            sandbox.call(UndoWrites::<World> { invocation, part, keeps_writes: true, ..Default::default() }).unwrap();
            world.lock().effects.clear();
            world.lock().records.clear();
            successes = 0;
        }
        let slot = &mut attempts[usize::from(world.lock().draw() % 2)];
        let running = slot.get_or_insert_with(|| Box::pin(attempt(&cx, program)));
        let polled = running.poll_unpin(&mut std::task::Context::from_waker(Waker::noop()));
        if polled.is_ready() || world.lock().strikes(10) {
            *slot = None;
        }
        if is_restored && matches!(&polled, Poll::Ready(Err(error)) if error.detail.contains("a restore has undone")) {
            return Ok(());
        }
        if matches!(&polled, Poll::Ready(Ok(response)) if response.status != 200) {
            return Err(format!("seed {seed}: {program} did not know of its effects"));
        }
        successes += u32::from(matches!(polled, Poll::Ready(Ok(_))));
        let mut effects = world.lock().effects.clone();
        effects.sort();
        if successes > 0 && !expected.contains(&effects.join(", ").as_str()) {
            return Err(format!("seed {seed}: {program} succeeded with {effects:?}"));
        }
        if successes > 2 && attempts.iter().all(Option::is_none) {
            return Ok(());
        }
    }
    Err(format!("seed {seed}: {program} never succeeded, after {:?}", world.lock().effects))
}

#[test]
fn every_program_takes_effect_once_under_concurrent_attempts_and_faults() {
    (0..800).try_for_each(simulate).unwrap();
}

#[test]
fn the_mutant_of_each_rule_is_detected() {
    use Mutant::*;
    let first = [ForgetTape, WriteBeforeAppend, ForgetReplies, RenewAfterFallback, NeverRenew, WriteAfterConflict];
    for mutant in first.into_iter().chain([IgnoreRevision, AllowChangedWrite, NeverRepeat, ExtendNoWrite]) {
        ACTIVE.set(Some(mutant));
        assert!((0..800).try_for_each(simulate).is_err(), "{mutant:?} was not detected");
    }
}

#[test]
fn an_endpoint_takes_effect_once_even_if_its_reply_is_rejected_or_it_refuses() {
    let simulate = || (0..200).try_for_each(|seed| simulate_one_of(&ENDPOINTS, seed));
    simulate().unwrap();
    ACTIVE.set(Some(Mutant::RenewAfterEffect));
    assert!(simulate().is_err(), "the mutant was not detected");
}

#[test]
fn an_attempt_never_succeeds_without_the_writes_that_a_restore_has_undone() {
    let simulate = || (0..200).try_for_each(|seed| simulate_one_of(&[("restored", &["Create {}, Update {}"])], seed));
    simulate().unwrap();
    ACTIVE.set(Some(Mutant::IgnoreRestore));
    assert!(simulate().is_err(), "the mutant was not detected");
}

#[test]
fn a_refusal_is_extended_if_the_code_has_written_a_fallback() {
    let fallback: &[_] = &[("fallback", &["Debit empty", "Create invoice"][..])];
    let simulate = || (0..400).try_for_each(|seed| simulate_one_of(fallback, seed));
    simulate().unwrap();
    ACTIVE.set(Some(Mutant::ExtendNoRefusal));
    assert!(simulate().is_err(), "the mutant was not detected");
}
