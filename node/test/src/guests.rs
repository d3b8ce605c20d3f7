//! Runs scripts in the real engine, in [lockstep](guest::engine::lockstep) with the virtual clock.
//!
//! While a script runs, the executor's thread is blocked. Only one thing happens at a time, and no order depends on how
//! long a script takes.

use super::executor::lock;
use super::timeline::quote;
use super::world::World;
use futures::channel::oneshot;
use futures::future::{AbortHandle, BoxFuture, abortable};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt, TryFutureExt};
use guest::engine::lockstep::{Lockstep, Pause, Request, Resume, Start};
use guest::engine::slots::{self, Slot};
use guest::engine::{
    Delivery, Engine, Failure, Host, HostCall, HostReply, Invocation, Language, Program, Replay, Report, StreamCall,
    StreamReply,
};
use guest::reasons::STEP_NOT_REACHED;
use rand::Rng;
use sdk::{Bytes, Error, Time};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use wire::error::reasons::BAD_BODY;

/// The most guests (user code, such as functions) that run at once. Each has a thread in the engine.
const GUESTS_MAX: usize = 1024;
/// A timer is not taken for the timeout of a fetch unless the script has this much time left after it.
const TIME_AFTER_TIMEOUT: Duration = Duration::from_secs(1);
/// The wall-clock limit of a guest. It is long because a guest mostly waits for other tasks. The guest's limit of CPU
/// time still applies.
const REAL_TIME: Duration = Duration::from_secs(86_400);
/// The shortest wait, so that the virtual clock advances even while a script polls in a loop.
const WAIT_MIN: Duration = Duration::from_micros(100);

impl Engine for World {
    fn run<'a>(&'a self, program: &'a Program, invocation: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report> {
        Box::pin(async move { self.invoke(program, invocation, host).await.unwrap_or_else(Report::from) })
    }
}

/// A guest's task on the real runtime. Dropping it stops the guest.
struct Running<'a>(&'a World, tokio::task::JoinHandle<()>);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.guests.fetch_sub(1, Ordering::Relaxed);
        self.1.abort();
    }
}

impl World {
    async fn invoke(&self, program: &Program, invocation: Invocation, host: &dyn Host) -> Result<Report, Failure> {
        let code = self.code_of(program, host).await?;
        if self.guests.load(Ordering::Relaxed) >= GUESTS_MAX {
            return Err(Failure::Busy(format!("a test may run at most {GUESTS_MAX} calls of functions at once")));
        }
        let caller_leaves = self.executor.now().plus(invocation.time);
        let slot = self.take_slot(program, &invocation, host).await?;
        if let Some(request) = &invocation.request {
            lock(&self.findings).add_request(request);
        }
        let name = self.note_turn(&invocation, &self.prefix(&program.account));
        let (began, wall) = (self.executor.now(), invocation.limits.wall.min(invocation.time));
        let left = || self.executor.now().until(began.plus(wall).min(caller_leaves).plus(host.time_waited()));
        let (mut requests, mut logs) = (Requests::default(), vec![]);
        let (_running, events) = self.start_guest(program, invocation, code, host);
        let result = loop {
            let ended = || Event::Done(Failure::Crashed("the engine has stopped".into()).into());
            let event = events.recv().unwrap_or_else(|_| ended());
            match event {
                Event::Done(report) => {
                    self.note_logs(&name, report.logs, &mut logs);
                    break report.result;
                }
                Event::Observed(piece) => host.record(piece),
                Event::Call(call, reply) => drop(reply.send(host.call(call).await)),
                Event::Pause(pause, resume) => {
                    self.note_logs(&name, pause.logs, &mut logs);
                    for (number, request) in pause.requests {
                        if let (Some(slot), Request::Stream(_, call)) = (&slot, &request) {
                            slot.observe(call);
                        }
                        requests.start(host, number, request);
                    }
                    let reply = self.next_reply(&mut requests, pause.timeout, &left, slot.as_ref()).await;
                    if left().is_zero() {
                        let limit = format!("its time limit of {:.1} s", wall.as_secs_f64());
                        break Err(Failure::Time(format!("the function did not finish within {limit}")));
                    }
                    drop(resume.send(Resume { now: self.since_1970(), reply }));
                }
            }
        };
        match &result {
            Ok(_) => {}
            Err(failure) if Error::from(failure.clone()).is(&STEP_NOT_REACHED) => {}
            Err(failure @ (Failure::Busy(_) | Failure::Compiling | Failure::Unavailable(_) | Failure::Crashed(_))) => {
                self.broken.get_or_init(|| failure.to_string());
            }
            // The test's own failure is reported after the timeline.
            Err(_) if program.account.is_empty() => {}
            Err(failure) => self.note(&format!("  {}", quote(&failure.to_string()))),
        }
        Ok(Report { result, logs })
    }

    /// In a strict test, waits for one of the node's slots. The test's own script needs none.
    async fn take_slot(
        &self,
        program: &Program,
        invocation: &Invocation,
        host: &dyn Host,
    ) -> Result<Option<Slot>, Failure> {
        if program.account.is_empty() || !self.is_strict() {
            return Ok(None);
        }
        let late = self.executor.sleep(slots::WAIT.min(invocation.time));
        self.slots.take(&program.account, host.lane(), false, late).await.map(Some)
    }

    /// Waits for a reply until the script's `timeout`, or until no time is `left`. That time can grow meanwhile.
    async fn next_reply(
        &self,
        requests: &mut Requests<'_>,
        timeout: Option<Duration>,
        left: &(impl Fn() -> Duration + Sync),
        mut slot: Option<&Slot>,
    ) -> Option<(u32, Result<StreamReply, Error>)> {
        let due = timeout.map(|time| self.executor.now().plus(time.max(WAIT_MIN)));
        let timer = due.filter(|due| self.executor.now().until(due.plus(TIME_AFTER_TIMEOUT)) < left());
        if requests.replies.len() == requests.of_streams.len() && timeout.is_some_and(|time| time >= slots::SLEEP_MIN) {
            slot.into_iter().for_each(Slot::begin_waiting);
        }
        let mut next = std::pin::pin!(requests.next());
        let mut next = std::future::poll_fn(|context| {
            let outer = std::mem::replace(&mut *lock(&self.script_timer), timer);
            let polled = next.as_mut().poll(context);
            *lock(&self.script_timer) = outer;
            polled
        });
        loop {
            let time = due.map_or(Duration::MAX, |due| self.executor.now().until(due)).min(left());
            let idling = slot.take().filter(|_| time >= slots::IDLE_AFTER);
            let reply = self.executor.timeout(idling.map_or(time, |_| slots::IDLE_AFTER), &mut next).await;
            if reply.is_some() || time.is_zero() {
                return reply;
            }
            idling.into_iter().for_each(Slot::begin_waiting);
        }
    }

    /// Reads a guest's code once in each run. The engine's own cache would make a run depend on earlier ones.
    async fn code_of(&self, program: &Program, host: &dyn Host) -> Result<Arc<Vec<u8>>, Failure> {
        let known = lock(&self.code).get(&program.digest).cloned();
        if let Some(code) = known {
            return Ok(code);
        }
        let unread = |error: Error| Failure::Unavailable(format!("cannot read the code: {}", error.detail));
        let code = Arc::new(host.code().await.map_err(unread)?);
        lock(&self.code).insert(program.digest.clone(), code.clone());
        Ok(code)
    }

    fn start_guest(
        &self,
        program: &Program,
        mut invocation: Invocation,
        code: Arc<Vec<u8>>,
        host: &dyn Host,
    ) -> (Running<'_>, mpsc::Receiver<Event>) {
        (invocation.time, invocation.limits.wall, invocation.shared_memory_bytes) = (REAL_TIME, REAL_TIME, u64::MAX);
        let start = Start { now: self.since_1970(), seed: self.chance().random.random() };
        let ((sender, events), engine, program) = (mpsc::channel(), self.program.engine.clone(), program.clone());
        let start = (program.language != Language::Wasm).then_some(start);
        let relay = Relay { code, start, replay: host.replay(), delivery: start.and_then(|_| host.delivery()), sender };
        self.guests.fetch_add(1, Ordering::Relaxed);
        let task = self.program.runtime.spawn(async move {
            let report = engine.0.run(&program, invocation, &relay).await;
            let _ = relay.sender.send(Event::Done(report));
        });
        (Running(self, task), events)
    }

    fn since_1970(&self) -> Duration {
        Time::default().until(self.executor.now())
    }

    fn note_logs(&self, name: &str, new: Vec<(String, String)>, all: &mut Vec<(String, String)>) {
        new.iter().for_each(|(level, text)| self.note(&format!("  console.{level}: {}", quote(text))));
        new.iter().for_each(|(_, text)| lock(&self.findings).add_log(name, text));
        all.extend(new);
    }

    /// Adds to the timeline the messages that an actor is about to handle, or the workflow step that is about to begin.
    /// Returns the name of the class or the workflow.
    fn note_turn(&self, invocation: &Invocation, prefix: &str) -> String {
        let is_turn =
            invocation.entrypoint.starts_with("commons:") && invocation.entrypoint != service_package::MAIN_ENTRYPOINT;
        let Some(request) = invocation.request.as_ref().filter(|_| is_turn) else {
            return String::new();
        };
        let turn: Value = serde_json::from_slice(&request.body.0).unwrap_or_default();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
        if let Some(step) = turn["step"]["name"].as_str() {
            let (name, id, attempt) = (text(&turn["name"]), text(&turn["id"]), &turn["step"]["attempt"]);
            self.note(&format!("{prefix}{name} {id} begins the step {step}, attempt {attempt}"));
        }
        for message in turn["messages"].as_array().into_iter().flatten() {
            let (class, key, method) = (text(&turn["class"]), text(&turn["key"]), text(&message["method"]));
            self.note(&format!("  {prefix}{class} {key} handles {method} {}", quote(&message["args"].to_string())));
        }
        let (service, field) = if turn["class"].is_string() { ("actor", "class") } else { ("workflow", "name") };
        let name = text(&turn[field]);
        if !name.is_empty() {
            self.may_redeploy(&format!("{prefix}{service}"), &name);
        }
        format!("{prefix}{name}")
    }
}

/// The requests of one script that are in flight.
#[derive(Default)]
struct Requests<'a> {
    replies: FuturesUnordered<BoxFuture<'a, (u32, Result<StreamReply, Error>)>>,
    /// The pending stream operations by request number, each with the number of its stream.
    of_streams: BTreeMap<u32, (u32, AbortHandle)>,
}

impl<'a> Requests<'a> {
    fn start(&mut self, host: &'a dyn Host, number: u32, request: Request) {
        let reply = match request {
            Request::Call(call) => {
                host.call(call).map_ok(|response| StreamReply { response, ..Default::default() }).boxed()
            }
            Request::Stream(stream, call) => {
                let others = self.of_streams.values().filter(|(of, _)| *of == stream && call == StreamCall::Close);
                others.for_each(|(_, other)| other.abort());
                let (reply, abort) = abortable(host.stream(stream, call));
                self.of_streams.insert(number, (stream, abort));
                reply.unwrap_or_else(|_| Err(BAD_BODY.refuse("the stream is closed"))).boxed()
            }
        };
        self.replies.push(reply.map(move |reply| (number, reply)).boxed());
    }

    async fn next(&mut self) -> (u32, Result<StreamReply, Error>) {
        let Some((number, reply)) = self.replies.next().await else { return std::future::pending().await };
        self.of_streams.remove(&number);
        (number, reply)
    }
}

/// What a guest tells the executor's thread.
enum Event {
    Pause(Pause, oneshot::Sender<Resume>),
    /// A host call made by a WebAssembly component. A component has no virtual clock, and makes one call at a time.
    Call(HostCall, oneshot::Sender<HostReply>),
    /// A piece of the tape for the invocation's journal.
    Observed(Bytes),
    Done(Report),
}

/// The [`Host`] that is given to the real engine. It forwards the guest's requests to the executor's thread.
struct Relay {
    code: Arc<Vec<u8>>,
    start: Option<Start>,
    replay: Option<Replay>,
    delivery: Option<Delivery>,
    sender: mpsc::Sender<Event>,
}

impl Relay {
    /// The answer never comes if the guest has been stopped.
    fn ask<T: Send + 'static>(&self, event: impl FnOnce(oneshot::Sender<T>) -> Event) -> BoxFuture<'static, T> {
        let (answer, answered) = oneshot::channel();
        let _ = self.sender.send(event(answer));
        Box::pin(async {
            match answered.await {
                Ok(answer) => answer,
                Err(_) => std::future::pending().await,
            }
        })
    }
}

impl Host for Relay {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>, Error>> {
        Box::pin(async { Ok(self.code.to_vec()) })
    }

    fn call(&self, call: HostCall) -> BoxFuture<'_, HostReply> {
        self.ask(|reply| Event::Call(call, reply))
    }

    fn delivery(&self) -> Option<Delivery> {
        self.delivery
    }

    fn replay(&self) -> Option<Replay> {
        self.replay.clone()
    }

    fn record(&self, piece: Bytes) {
        let _ = self.sender.send(Event::Observed(piece));
    }

    fn lockstep(&self) -> Option<&dyn Lockstep> {
        self.start.map(|_| self as &dyn Lockstep)
    }
}

impl Lockstep for Relay {
    fn start(&self) -> Start {
        self.start.expect("only a script runs in lockstep")
    }

    fn pause(&self, pause: Pause) -> BoxFuture<'_, Resume> {
        self.ask(|resume| Event::Pause(pause, resume))
    }
}
