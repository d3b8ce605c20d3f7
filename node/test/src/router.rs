//! Dispatches a call according to its endpoint's kind, as a node's router does, and gives handlers their context.

use super::chance::Fault;
use super::executor::{Role, lock};
use super::shards::{Address, GROUPS, KEY, PUBLIC_URL};
use super::world::World;
use actors::call::{Answer, Call, Dispatch, Pending, account_for};
use actors::call_id::{self, CallId};
use actors::router::rules::{self, NO_DEADLINE, STREAM_BUFFER, STREAM_GRACE};
use actors::shard::{Command, ReplyTo, RunCommand};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, Either, select};
use rand::{Rng, RngCore};
use sdk::fetch::{FetchOptions, Streamed, Url};
use sdk::public::{Links, Site};
use sdk::runtime::{
    BusChannels, BusSender, Caller, GatherScope, NodeServices, QueryFn, Run, Scope, StreamFn, Subscription, merge,
    pipe, uuid,
};
use sdk::{Cx, Endpoint, Error, Fetch, Fetched, Format, Key, NodeContext, Resources, Result, Stamp, Time, View};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use wire::error::reasons;
use wire::ids::GroupId;
use wire::rpc::RequestId;
use wire::{Formats, Outcome};

impl Dispatch for World {
    fn call(&self, call: Call) -> Pending {
        self.dispatch(call)
    }
}

impl World {
    /// Runs a call of any endpoint, including an internal one.
    pub fn dispatch(&self, call: Call) -> Pending {
        let (world, id) = (self.clone(), call.endpoint.id());
        Box::pin(async move {
            let time = call.deadline.saturating_duration_since(world.instant());
            if time.is_zero() {
                return Err(reasons::DEADLINE.refuse("the call's deadline passed before it ran").at(&id));
            }
            let answer = match world.executor.timeout(time, AssertUnwindSafe(world.run(call)).catch_unwind()).await {
                Some(Ok(answer)) => answer,
                Some(Err(_)) => Err(reasons::PANICKED.refuse(format!("{id} failed")).with_outcome(Outcome::Unknown)),
                None => Err(reasons::DEADLINE.refuse("no answer in time").with_outcome(Outcome::Unknown)),
            };
            answer.map_err(|error| error.at(&id))
        })
    }

    async fn run(&self, call: Call) -> Result<Answer> {
        super::installations::check_simulated(&call)?;
        if call.endpoint.name == <sdk::retain::RetainRequest as sdk::Request>::ENDPOINT {
            return self.retain(&call).await.map(|reply| Answer::Reply(reply.into()));
        }
        let run = self.find(&call.endpoint)?;
        let reply = match run {
            Run::Command(run) => {
                let key = (call.endpoint.key_of)(&call.body)?;
                return self.command(call, key, run.clone()).await.map(Answer::Reply);
            }
            // A node has the installations cached.
            Run::Query(run) if call.endpoint.service == super::installations::SERVICE => self.query(&call, &**run)?,
            Run::Query(run) => {
                self.hop().await;
                self.query(&call, &**run)?
            }
            Run::Gather { part, order, wanted, page, .. } => {
                self.hop().await;
                let (wanted, service, now) = (wanted(&call.body)?, call.endpoint.service, self.executor.now());
                let read = |group| {
                    let owns = &|entity: &str| wire::slot::owner(GROUPS, &call.account, service, entity) == group;
                    let (after, limit, rows_max) = (wanted.after()?, wanted.of_each(), wanted.rows_max());
                    let (account, mut shards) = (call.account.clone(), lock(&self.shards));
                    let rows = shards.rows(group);
                    part(&GatherScope { account, service, rows, now, after, limit, rows_max, owns }, &call.body)
                };
                let parts = (1..=u64::from(GROUPS)).map(GroupId).map(read).collect::<Result<_>>()?;
                let (lines, cursor) = merge(parts, &wanted, *order);
                page(lines, cursor)?
            }
            Run::Local(run) => run(&NodeContext::new(Arc::new(self.clone())), &call.body)?,
            Run::Handler(run) => run(self.cx(&call), call.body.clone()).await?,
            Run::Stream(run) => return self.stream(call, &**run).await,
            Run::NotYet(why) => return Err(reasons::NOT_YET.refuse(*why)),
        };
        Ok(Answer::Reply(reply.into()))
    }

    fn find(&self, endpoint: &Endpoint) -> Result<&Run> {
        let found = self.program.services.get(endpoint.service).and_then(|service| service.run(endpoint.name));
        found
            .map(|(_, run)| run)
            .ok_or_else(|| reasons::NO_SUCH_ENDPOINT.refuse(format!("no endpoint {}", endpoint.id())))
    }

    /// Returns a call's entity and its shard. A new entity gets the same id in every retry.
    fn locate(&self, call: &Call) -> Result<(Arc<str>, Address)> {
        self.locate_key(call, (call.endpoint.key_of)(&call.body)?)
    }

    fn locate_key(&self, call: &Call, key: Key) -> Result<(Arc<str>, Address)> {
        let entity = match (key, call_id::describe(&call.request_id)) {
            (Key::Entity(key), _) => rules::check_length(call, &key).map(|()| key)?,
            (Key::None, _) => String::new(),
            (Key::New, None) => uuid(self.chance().random.random()),
            (Key::New, Some(id)) => {
                let digest = Sha256::digest(format!("{} {id}", call.endpoint.id()));
                uuid(*digest.first_chunk().expect("SHA-256 has 32 bytes"))
            }
        };
        let (service, space) = (call.endpoint.service, call.endpoint.space(&call.account));
        let group = wire::slot::owner(GROUPS, space, service, &entity);
        Ok((entity.into(), (service, group)))
    }

    /// Sends a command, which runs even if the sender's node dies meanwhile.
    async fn command(&self, call: Call, key: Key, run: RunCommand) -> Result<Bytes> {
        let (entity, address) = self.locate_key(&call, key)?;
        self.command_at(call, entity, address, run).await
    }

    pub async fn command_at(&self, call: Call, entity: Arc<str>, address: Address, run: RunCommand) -> Result<Bytes> {
        let (world, id) = (self.clone(), call.endpoint.id());
        let Call { account, endpoint, request_id, deadline, body, .. } = call;
        let sent = self.executor.spawn(Role::Work, "", async move {
            world.hop().await;
            let (reply, replied) = tokio::sync::oneshot::channel();
            let (reply, disk_full) = (ReplyTo::new(reply), None);
            let command = Command { account, entity, endpoint, run, request_id, body, deadline, disk_full, reply };
            world.on_shard(address, |shard, rows, now, seed| shard.run([command], vec![], rows, now, seed));
            replied.await.ok()
        });
        self.survive(Fault::CrashInService, || format!("while it runs {id}")).await;
        let lost = || reasons::LEADER_LOST.refuse("the reply was lost").with_outcome(Outcome::Unknown);
        sent.await.ok().flatten().ok_or_else(lost)?
    }

    fn query(&self, call: &Call, run: &QueryFn) -> Result<Vec<u8>> {
        let (entity, (service, group)) = self.locate(call)?;
        let scope = Scope {
            account: Scope::space(&call.endpoint, &call.account),
            caller: call.account.clone(),
            service,
            entity,
            now: self.executor.now(),
            public_url: PUBLIC_URL.into(),
            key: KEY,
            tables: self.program.services[service].tables().into(),
        };
        run(&View::new(scope, lock(&self.shards).rows(group)).with_format(Formats::KNOWN.newest), &call.body)
    }

    /// Runs a query without a delay.
    pub fn read_at_once(&self, call: &Call) -> Result<Vec<u8>> {
        match self.find(&call.endpoint)? {
            Run::Query(run) => self.query(call, &**run),
            _ => Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("{} is not a query", call.endpoint.id()))),
        }
    }

    /// Returns a query's reply once it differs from `seen`.
    async fn follow(&self, call: &Call, seen: &[u8]) -> Result<Bytes> {
        let (Run::Query(run), (_, address)) = (self.find(&call.endpoint)?, self.locate(call)?) else {
            return Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("{} is not a query", call.endpoint.id())));
        };
        self.on_shard(address, |_, _, _, _| vec![]);
        loop {
            self.hop().await;
            let reply = self.query(call, &**run).map_err(|error| error.at(&call.endpoint.id()))?;
            if reply != seen {
                return Ok(reply.into());
            }
            let changed = lock(&self.shards).watch(address);
            let _ = changed.await;
        }
    }

    async fn stream(&self, call: Call, run: &StreamFn) -> Result<Answer> {
        let ((sink, mut items), id) = (pipe(STREAM_BUFFER), call.endpoint.id());
        let unbounded = Call { deadline: self.instant() + NO_DEADLINE, request_id: RequestId::None, ..call };
        let (errors, executor) = (sink.again(), self.executor.clone());
        let running = run(self.cx(&unbounded), unbounded.body.clone(), sink);
        let is_invocation = rules::is_invocation(&unbounded.endpoint);
        // A test must be able to settle while the stream of an endpoint is open.
        let is_visit = is_invocation && !unbounded.endpoint.has(wire::endpoint::property::Property::RunsPackage);
        let (role, label) = if is_visit { (Role::OnNode, executor.label()) } else { (Role::Background, "".into()) };
        drop(self.executor.spawn(role, &label, async move {
            let result = match select(running, pin!(errors.closed())).await {
                Either::Left((result, _)) => result,
                Either::Right((_, running)) if is_invocation => running.await,
                Either::Right((_, running)) => executor.timeout(STREAM_GRACE, running).await.unwrap_or(Ok(())),
            };
            if let Err(error) = result {
                let _ = errors.send(Err(error.at(&id))).await;
            }
        }));
        items.begun().await.map(|()| Answer::Items(items))
    }

    fn cx(&self, call: &Call) -> Cx {
        let caller = Handler { world: self.clone(), call: call.clone(), calls: AtomicU32::new(0) };
        Cx::new(Arc::new(caller), NodeContext::new(Arc::new(self.clone())))
    }
}

/// Makes the calls of one run of a handler.
struct Handler {
    world: World,
    call: Call,
    calls: AtomicU32,
}

/// An account, a bus and a topic.
type Topic = (Arc<str>, &'static str, String);

/// The listeners of each topic.
#[derive(Default)]
struct Buses(Mutex<BTreeMap<Topic, Vec<BusSender>>>, BusChannels);

impl Handler {
    fn buses(&self) -> Arc<Buses> {
        self.world.resources().get_or_default()
    }
}

impl Caller for Handler {
    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        let inner = CallId::inner(&self.call.request_id, self.calls.fetch_add(1, Ordering::Relaxed));
        let (world, request_id) = (self.world.clone(), inner.map_or(RequestId::None, RequestId::from));
        let deadline = self.call.deadline.min(world.instant() + rules::call_time(&endpoint));
        let account = account_for(&self.call.account, &endpoint);
        let call = Call { account, endpoint, request_id, deadline, body, ..self.call.clone() };
        Box::pin(async move {
            let service = world.program.services.get(call.endpoint.service);
            if let Some((declared, _)) = service.and_then(|service| service.run(call.endpoint.name)) {
                declared.check(&call.body).map_err(|error| error.at(&call.endpoint.id()))?;
            }
            match world.dispatch(call).await? {
                Answer::Reply(reply) | Answer::Stale(reply) => Ok(reply),
                Answer::Items(_) => Err(reasons::BAD_BODY.refuse("this endpoint returns a stream, not a single reply")),
            }
        })
    }

    fn links(&self) -> Links {
        Site::new(KEY, PUBLIC_URL.into()).links(self.call.account.clone())
    }

    fn time_left(&self) -> Option<Duration> {
        Some(self.call.deadline.saturating_duration_since(self.world.instant()))
    }

    fn reuse_last_id(&self) -> bool {
        self.calls.fetch_sub(1, Ordering::Relaxed);
        true
    }

    fn under(&self, id: &str) -> Arc<dyn Caller> {
        let call = Call { request_id: RequestId::Caller(id.into()), ..self.call.clone() };
        Arc::new(Handler { world: self.world.clone(), call, calls: AtomicU32::new(0) })
    }

    fn follow(
        &self,
        endpoint: Endpoint,
        body: Bytes,
        seen: Bytes,
        time: Duration,
    ) -> BoxFuture<'static, Result<Bytes>> {
        let (world, call) = (self.world.clone(), Call { endpoint, body, ..self.call.clone() });
        Box::pin(async move {
            if let Some(reply) = world.executor.timeout(time, world.follow(&call, &seen)).await {
                return reply;
            }
            // Read once more after the timeout: it may have been too short for even one read, and a row may have
            // expired meanwhile.
            let Run::Query(run) = world.find(&call.endpoint)? else { return Ok(seen) };
            world.query(&call, &**run).map(Bytes::from).map_err(|error| error.at(&call.endpoint.id()))
        })
    }

    fn publish(&self, bus: &'static str, topic: String, message: Bytes) -> BoxFuture<'static, Result<()>> {
        let (world, buses, account) = (self.world.clone(), self.buses(), self.call.account.clone());
        Box::pin(async move {
            world.hop().await;
            if let Some(listeners) = lock(&buses.0).get_mut(&(account, bus, topic)) {
                listeners.retain(|listener| listener.send(message.clone()));
            }
            Ok(())
        })
    }

    fn listen(&self, bus: &'static str, topic: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>> {
        let buses = self.buses();
        let (sender, receiver) = buses.1.channel();
        lock(&buses.0).entry((self.call.account.clone(), bus, topic)).or_default().push(sender);
        Box::pin(async { Ok(Box::new(receiver) as Box<dyn Subscription>) })
    }
}

impl NodeServices for World {
    fn now(&self) -> Time {
        self.executor.now()
    }

    fn fill(&self, out: &mut [u8]) {
        self.chance().random.fill_bytes(out);
    }

    fn node(&self) -> u64 {
        1
    }

    fn public_url(&self) -> &str {
        PUBLIC_URL
    }

    fn worker(&self) -> Result<u16> {
        Ok(0)
    }

    fn stamp(&self, counter: &'static str, unit: Duration, per_unit: u64) -> Result<Stamp> {
        self.stamps.next(counter, unit, per_unit, self.executor.now(), || self.chance().random.random())
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        self.executor.sleep(time).boxed()
    }

    fn fetch(&self, fetch: Fetch, _: Url) -> BoxFuture<'static, Result<Fetched, Error>> {
        let opening = super::outside::open(self.clone(), fetch, FetchOptions::default());
        Box::pin(async { opening.await?.read().await })
    }

    fn open(&self, fetch: Fetch, _: Url, options: FetchOptions) -> BoxFuture<'static, Result<Streamed>> {
        super::outside::open(self.clone(), fetch, options).boxed()
    }

    fn active_format(&self) -> Format {
        Formats::KNOWN.newest
    }

    fn resources(&self) -> Resources {
        lock(&self.resources).clone()
    }
}
