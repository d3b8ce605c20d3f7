//! [`Sandbox`], which runs one service in memory so that its rules can be tested without a node.

mod end_users;
mod json;
mod later;
mod losses;
mod memory;
mod messages;
mod node;
mod outside;
mod public;
mod replay;
mod retries;
mod streams;

use crate::public::Links;
use crate::retain::RetainRequest;
use crate::runtime::{
    Caller, CommandFn, Delta, Effects, GatherScope, Outgoing, Run, Scope, Stamps, Subscription, expiry, grace, merge,
};
use crate::{Cx, Example, Format, Key, NodeContext, Request, Result, Service, Time, Tx, View, hex};
use bytes::Bytes;
use futures::future::BoxFuture;
use later::Jobs;
pub(crate) use memory::Memory;
pub use messages::Message;
use messages::Outbox;
use outside::Outside;
use rand::SeedableRng;
use rand::rngs::StdRng;
pub use replay::Recording;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use streams::Streams;
use wire::endpoint::{decode, encode};
use wire::{Endpoint, error::reasons};

/// The data key and the public URL of a sandbox's simulated cluster.
const KEY: [u8; 32] = [7; 32];
const PUBLIC_URL: &str = "http://localhost:8080";

/// An in-memory runtime for one service. Its clock stays at 0 until it is advanced, and its randomness has a fixed
/// seed. It stages, merges and expires rows with the same code as a node.
#[derive(Clone)]
pub struct Sandbox {
    inner: Arc<Mutex<Inner>>,
    account: Arc<str>,
}

struct Inner {
    service: Service,
    rows: Memory,
    now: Time,
    format: Format,
    calls: u64,
    random: StdRng,
    stamps: Stamps,
    /// How many commands have run.
    commands: u64,
    outbox: Outbox,
    jobs: Jobs,
    /// The stored replies of deduplicated calls.
    kept: BTreeMap<retries::Identity, retries::Record>,
    outside: Outside,
    streams: Streams,
    resources: crate::Resources,
}

impl Sandbox {
    /// Creates an empty sandbox whose calls are made as the account `local`.
    pub fn new(service: Service) -> Sandbox {
        let inner = Inner {
            service,
            rows: Memory::default(),
            now: wire::Rfc3339(0),
            format: wire::Formats::KNOWN.newest,
            calls: 0,
            random: StdRng::from_seed([0; 32]),
            stamps: Stamps::default(),
            commands: 0,
            outbox: Outbox::default(),
            jobs: Jobs::default(),
            kept: BTreeMap::new(),
            outside: Outside::default(),
            streams: Streams::default(),
            resources: crate::Resources::default(),
        };
        Sandbox { inner: Arc::new(Mutex::new(inner)), account: "local".into() }
    }

    /// Returns a handle to the same sandbox that calls as another account.
    pub fn account(&self, account: &str) -> Sandbox {
        Sandbox { inner: self.inner.clone(), account: account.into() }
    }

    /// Sets the active format, which is the newest at first. Lower it to test a cluster that still has nodes of the
    /// previous release, and raise it to test the upgrade.
    pub fn set_format(&self, format: Format) {
        self.lock().format = format;
    }

    /// Sets the [history number](crate::Read::history), as a restore does. The rows stay as they are.
    pub fn set_history(&self, number: i64) {
        let (key, value) = (crate::runtime::history::GROUP_ROW.into(), number.to_be_bytes().to_vec().into());
        self.lock().rows.apply(vec![crate::runtime::Op::Put { key, value }]);
    }

    /// Keeps the [retention time](grace) behind the clock by `skipped`, as a node does for ten minutes after its time
    /// has stepped by that much. Zero ends the grace.
    #[doc(hidden)]
    pub fn set_grace(&self, skipped: Duration) {
        let (key, value) = (grace::SKIPPED_ROW.into(), (skipped.as_nanos() as i64).to_be_bytes().to_vec().into());
        self.lock().rows.apply(vec![crate::runtime::Op::Put { key, value }]);
    }

    /// Advances the clock, then fires the timers that are due and runs their jobs.
    pub fn advance(&self, by: Duration) {
        {
            let mut inner = self.lock();
            inner.now = inner.now.plus(by);
        }
        self.catch_up().expect("failed to run the due timers and jobs");
    }

    /// Calls any endpoint other than a stream. Field limits are enforced as they are on a node.
    pub fn call<R: Request>(&self, request: R) -> Result<R::Response> {
        let reply = self.call_raw(R::ENDPOINT, encode(&request)?.into())?;
        decode(&reply)
    }

    /// Returns how many commands have run, including those of timers, messages and jobs, and those that were refused.
    /// On a node, each is one commit unless it shares that with a concurrent one.
    #[doc(hidden)]
    pub fn command_count(&self) -> u64 {
        self.lock().commands
    }

    /// Runs `look` with the view that a query of this entity would get, for tests that inspect rows.
    pub fn view<T>(&self, entity: &str, look: impl FnOnce(&View) -> T) -> T {
        let inner = self.lock();
        let view = View::new(inner.scope(&self.account, &self.account, entity), &inner.rows);
        look(&view.with_format(inner.format).with_cache_of(&inner.resources))
    }

    /// Deletes expired rows, as a node does periodically. This must have no visible effect.
    pub fn sweep(&self) -> Result<()> {
        let mut inner = self.lock();
        let due = grace::retention_time(&inner.rows, inner.now)?;
        let ops = expiry::sweep(&inner.rows, inner.service.name(), due.0, usize::MAX)?;
        inner.rows.apply(ops);
        Ok(())
    }

    /// Returns the number of rows, including index entries. Use it to check that nothing is left after a deletion.
    pub fn row_count(&self) -> usize {
        self.lock().rows.len()
    }

    /// Returns every stored row as `key value` in hex, for golden tests that detect a changed layout.
    pub fn dump(&self) -> Vec<String> {
        self.lock().rows.iter().map(|(key, value)| format!("{} {}", hex(key), hex(value))).collect()
    }

    /// Runs the service's examples in order, and panics unless every reply equals the example's.
    pub fn check_examples(service: Service) {
        Sandbox::new(service).run_examples();
    }

    /// Like [`Sandbox::check_examples`], in a sandbox that has been prepared, for example with [`Sandbox::replay`].
    pub fn run_examples(&self) {
        let service = self.lock().service.clone();
        for example in service.examples() {
            let shown = self.show(&service, example).unwrap_or_else(|e| panic!("{}: {e}", example.title));
            assert_eq!(shown, example.response, "{}", example.title);
        }
    }

    fn show(&self, service: &Service, example: &Example) -> Result<serde_json::Value> {
        let (endpoint, run) = service.run(example.endpoint).expect("an example calls an endpoint of its service");
        let body = Bytes::from(example.body.clone());
        if let Run::Stream(_) = run {
            let items = self.items_raw(endpoint.name, body, usize::MAX)?;
            return items.iter().map(|item| (endpoint.response_to_json)(item)).collect();
        }
        (endpoint.response_to_json)(&self.call_raw(endpoint.name, body)?)
    }

    fn call_raw(&self, endpoint: &str, body: Bytes) -> Result<Bytes> {
        self.call_in(self.cx(), endpoint, body)
    }

    /// Calls an endpoint. If it is a handler, it makes its own calls through `cx`.
    fn call_in(&self, cx: Cx, endpoint: &str, body: Bytes) -> Result<Bytes> {
        if endpoint == RetainRequest::ENDPOINT {
            return encode(&self.retain(decode(&body)?)?).map(Bytes::from);
        }
        let (endpoint, run) = self.find(endpoint)?;
        endpoint.check(&body).map_err(|e| e.at(&endpoint.id()))?;
        let reply = match run {
            Run::Handler(run) => finish(run(cx, body)),
            Run::Local(run) => run(&self.node_context(), &body),
            Run::Stream(_) => panic!("{} is a stream: read its items", endpoint.name),
            run => self.lock().run(&self.account, &endpoint, &run, &body),
        };
        if endpoint.kind == crate::Kind::Command && !endpoint.internal {
            self.catch_up()?;
        }
        let reply = if endpoint.internal { reply } else { reply.map_err(wire::Error::without_details) };
        reply.map(Bytes::from).map_err(|e| self.listed(&endpoint, e).at(&endpoint.id()))
    }

    /// Returns `error`, but panics if it is a refusal that [`Service::refuses`] does not list. The docs promise that
    /// the list is complete.
    fn listed(&self, endpoint: &Endpoint, error: crate::Error) -> crate::Error {
        let listed = self.lock().service.refusals(endpoint.name);
        let is_listed = listed.is_none_or(|reasons| reasons.iter().any(|reason| error.is(reason)));
        assert!(
            is_listed || !error.is_refusal(),
            "{} refuses with {}, which its .refuses() does not list",
            endpoint.id(),
            error.reason
        );
        error
    }

    fn find(&self, endpoint: &str) -> Result<(Endpoint, Run)> {
        let found = self.lock().service.run(endpoint).cloned();
        let found = found.ok_or_else(|| no_such_endpoint(endpoint))?;
        found.0.check_format(self.lock().format)?;
        Ok(found)
    }

    /// Returns the context that a handler would get, for tests of async functions that are not endpoints.
    pub fn cx(&self) -> Cx {
        Cx::new(Arc::new(self.clone()), self.node_context())
    }

    fn node_context(&self) -> NodeContext {
        NodeContext::new(Arc::new(self.clone()))
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(|broken| broken.into_inner())
    }
}

impl Caller for Sandbox {
    fn links(&self) -> Links {
        public::site().links(self.account.clone())
    }

    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        if let Some(neighbour) = self.neighbour(endpoint.service) {
            return Caller::call(&neighbour, endpoint, body);
        }
        let reply = if self.may_call() { self.call_raw(endpoint.name, body) } else { Err(later::dead()) };
        Box::pin(async { reply })
    }

    fn wait_for_messages(&self) -> BoxFuture<'_, ()> {
        Box::pin(async { while !self.waiting().is_empty() && self.wait().await.is_ok() {} })
    }

    fn reuse_last_id(&self) -> bool {
        true
    }

    fn under(&self, id: &str) -> Arc<dyn Caller> {
        Arc::new(retries::Under::new(self.clone(), id))
    }

    fn follow(&self, endpoint: Endpoint, body: Bytes, seen: Bytes, _: Duration) -> BoxFuture<'static, Result<Bytes>> {
        self.follow_raw(endpoint, body, seen)
    }

    fn publish(&self, bus: &'static str, topic: String, message: Bytes) -> BoxFuture<'static, Result<()>> {
        self.publish_raw(bus, topic, message);
        Box::pin(async { Ok(()) })
    }

    fn listen(&self, bus: &'static str, topic: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>> {
        let subscription = self.listen_raw(bus, topic);
        Box::pin(async { Ok(subscription) })
    }
}

fn no_such_endpoint(endpoint: &str) -> crate::Error {
    reasons::NO_SUCH_ENDPOINT.refuse(format!("no endpoint {endpoint}"))
}

/// Polls a future to completion. An executor's `block_on` would not work, because it cannot be nested: while a stream
/// waits, the sandbox runs a queued event, which may call a handler.
fn finish<T>(work: impl Future<Output = T>) -> T {
    let (mut work, mut context) = (std::pin::pin!(work), Context::from_waker(Waker::noop()));
    loop {
        if let Poll::Ready(done) = work.as_mut().poll(&mut context) {
            return done;
        }
    }
}

impl Inner {
    fn run(&mut self, account: &Arc<str>, endpoint: &Endpoint, run: &Run, body: &Bytes) -> Result<Vec<u8>> {
        let seed = self.seed();
        let entity = match (endpoint.key_of)(body)? {
            Key::Entity(key) => key,
            Key::New => Tx::new(self.scope(account, account, ""), &self.rows, seed).new_id(),
            Key::None => String::new(),
        };
        let scope = self.scope(account, endpoint.space(account), &entity);
        match run {
            Run::Command(run) => {
                let (reply, outgoing) = self.command(scope, &**run, body, seed, |_| {})?;
                self.settle(account, endpoint, &entity, outgoing).map(|()| reply)
            }
            Run::Query(run) => {
                run(&View::new(scope, &self.rows).with_format(self.format).with_cache_of(&self.resources), body)
            }
            Run::Gather { part, order, wanted, page, .. } => {
                let wanted = wanted(body)?;
                let scope = GatherScope {
                    account: account.clone(),
                    service: endpoint.service,
                    rows: &self.rows,
                    now: self.now,
                    after: wanted.after()?,
                    limit: wanted.of_each(),
                    rows_max: wanted.rows_max(),
                    owns: &|_| true,
                };
                let (lines, cursor) = merge(vec![part(&scope, body)?], &wanted, *order);
                page(lines, cursor)
            }
            Run::NotYet(why) => Err(reasons::NOT_YET.refuse(*why)),
            Run::Local(_) | Run::Handler(_) | Run::Stream(_) => unreachable!("these endpoints run without the lock"),
        }
    }

    /// Runs a command and applies its writes. The messages that it sends are not delivered yet.
    fn command(
        &mut self,
        scope: Scope,
        run: &CommandFn,
        body: &[u8],
        seed: [u8; 32],
        first: impl FnOnce(&mut Tx),
    ) -> Result<(Vec<u8>, Vec<Outgoing>)> {
        self.commands += 1;
        let account = scope.caller.clone();
        let mut tx = Tx::new(scope, &self.rows, seed).with_format(self.format);
        first(&mut tx);
        let reply = run(&mut tx, body)?;
        let Effects { delta, outgoing, launches, .. } = tx.into_effects();
        self.rows.apply(Delta::into_ops(delta));
        self.jobs.launches.extend(launches.into_iter().map(|letter| (account.clone(), letter)));
        Ok((reply, outgoing))
    }

    fn seed(&mut self) -> [u8; 32] {
        self.calls += 1;
        let mut seed = [0; 32];
        seed[..8].copy_from_slice(&self.calls.to_le_bytes());
        seed
    }

    /// Builds the scope of a call. `space` is the account that owns the rows.
    fn scope(&self, caller: &Arc<str>, space: &str, entity: &str) -> Scope {
        Scope {
            account: space.into(),
            caller: caller.clone(),
            service: self.service.name(),
            entity: entity.into(),
            now: self.now,
            public_url: PUBLIC_URL.into(),
            key: KEY,
            tables: self.service.tables().into(),
        }
    }
}
