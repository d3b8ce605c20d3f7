//! The asynchronous half of a node: its router, actors and services. This is unmodified production code, on a tokio
//! runtime whose clock the world advances. When the machine stops, the runtime and all its tasks are dropped.

use super::backups;
use crate::consensus::Rng;
use crate::node::Queue;
use crate::traffic::{ClientCall, ClientEvent};
use actors::call::{Answer, Call, Dispatch};
use actors::env::Env;
use actors::mutants::Mutants;
use actors::peers::PeerError;
use actors::router::Router;
use bytes::Bytes;
use cluster::contact::CutOff;
use cluster::meta::Meta;
use rand::SeedableRng;
use rand::rngs::StdRng;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{oneshot, watch};
use tokio::task::AbortHandle;
use wire::Error;
use wire::error::reasons;
use wire::ids::{GroupId, NodeId};

/// Identifies a call by its machine, that machine's incarnation and the call's number.
pub type Caller = (usize, u64, u64);

/// Another router's response, or the reason why there is none.
pub type PeerResponse = Result<Bytes, PeerError>;

/// The output of a node's tasks, which the world delivers.
pub enum TaskOutput {
    /// A call to the router of another node.
    Call { to: NodeId, body: Bytes, left: Duration, reply: oneshot::Sender<PeerResponse> },
    /// The response to a call from another node.
    Answer { to: Caller, answer: Result<Bytes, Error> },
    /// A response or stream event for a client.
    Back { visit: u64, what: ClientEvent },
    /// The router did not start.
    Failed(String),
}

pub struct Tasks {
    pub(super) runtime: Runtime,
    /// The time of the runtime's clock, in microseconds of world time.
    at: u64,
    pub(super) env: Arc<VirtualEnv>,
    pub(super) router: Arc<OnceLock<Router>>,
    /// Sends newer versions of meta to the router. It is `None` until the router has started.
    pub(super) meta: Option<watch::Sender<Arc<Meta>>>,
    pub out: Arc<Queue<TaskOutput>>,
    /// The calls in flight to other machines, each with its target and the channel for its response.
    pub waiting: BTreeMap<u64, (usize, oneshot::Sender<PeerResponse>)>,
    pub calls: u64,
    pub standing: Arc<ClusterView>,
    client_calls: BTreeMap<u64, AbortHandle>,
    pub(super) backups: Option<backups::Mode>,
    pub(super) archiver: Option<backups::ArchiveTask>,
    pub(super) agent: Option<backup::cut::Agent>,
}

/// The node's view of the cluster, as its membership logic reports it.
#[derive(Default)]
pub struct ClusterView {
    pub cut_off: Mutex<BTreeMap<GroupId, CutOff>>,
    pub clock_off: AtomicBool,
    /// The node's wall clock in nanoseconds, or 0 until it has passed the comparison with the other nodes.
    pub agreed_ns: AtomicI64,
}

/// A machine's simulated wall clock and randomness.
pub(super) struct VirtualEnv {
    wall_ns: AtomicI64,
    slept_ns: AtomicI64,
    seeds: Mutex<Rng>,
    mutants: Mutants,
    /// The seed of the world, which selects its limits.
    world_seed: u64,
}

impl Env for VirtualEnv {
    fn wall_ns(&self) -> i64 {
        self.wall_ns.load(Ordering::Relaxed)
    }

    fn time_slept(&self) -> Duration {
        Duration::from_nanos(self.slept_ns.load(Ordering::Relaxed).unsigned_abs())
    }

    fn random(&self) -> StdRng {
        StdRng::seed_from_u64(self.seeds.lock().unwrap_or_else(PoisonError::into_inner).next())
    }

    fn local_messages_max(&self) -> usize {
        crate::local_messages_max(self.world_seed)
    }

    fn share_time(&self) -> Duration {
        if self.world_seed % 4 == 3 { Duration::ZERO } else { actors::env::SHARE_TIME }
    }

    fn copy_step_bytes(&self) -> usize {
        16 << 10
    }

    fn mutants(&self) -> Mutants {
        self.mutants
    }
}

/// Creates a single-threaded runtime with a paused clock. It runs only when the world drives it.
pub fn runtime() -> Runtime {
    let mut builder = Builder::new_current_thread();
    // With this interval the runtime runs every ready task before it polls its driver again, so a yield returns only
    // when no task is ready.
    builder.enable_time().start_paused(true).event_interval(1 << 20);
    builder.build().expect("building a single-threaded runtime cannot fail")
}

/// Advances the runtime's clock by `elapsed`, and runs all tasks that are ready.
pub fn drive(runtime: &Runtime, elapsed: Duration) {
    runtime.block_on(async {
        if !elapsed.is_zero() {
            tokio::time::advance(elapsed).await;
        }
        // Timers that are due wake tasks, and those may set others that are due at once.
        tokio::task::yield_now().await;
        tokio::task::yield_now().await;
    });
}

impl Tasks {
    pub fn new(seed: u64, now: u64, wall_ns: i64, mutants: Mutants, world_seed: u64) -> Tasks {
        let seeds = Mutex::new(Rng::new(seed));
        Tasks {
            runtime: runtime(),
            at: now,
            env: Arc::new(VirtualEnv { wall_ns: wall_ns.into(), slept_ns: 0.into(), seeds, mutants, world_seed }),
            router: Arc::default(),
            meta: None,
            out: Arc::default(),
            waiting: BTreeMap::new(),
            calls: 0,
            standing: Arc::default(),
            client_calls: BTreeMap::new(),
            backups: None,
            archiver: None,
            agent: None,
        }
    }

    /// Returns the runtime's handle. The node's other components run their steps inside it, because they call back into
    /// async code.
    pub fn handle(&self) -> tokio::runtime::Handle {
        self.runtime.handle().clone()
    }

    pub fn router(&self) -> Option<&Router> {
        self.router.get()
    }

    pub fn has_router(&self) -> bool {
        self.meta.is_some()
    }

    /// Advances the clock to `now`, and runs the tasks that are ready.
    pub fn run(&mut self, now: u64, wall_ns: i64, slept_ns: i64) {
        self.env.slept_ns.store(slept_ns, Ordering::Relaxed);
        self.env.wall_ns.store(wall_ns, Ordering::Relaxed);
        drive(&self.runtime, Duration::from_micros(now - self.at));
        self.at = now;
    }

    pub fn learn(&self, meta: &Arc<Meta>) {
        if let Some(sender) = &self.meta {
            sender.send_replace(meta.clone());
        }
    }

    /// Starts serving a call from another node's router.
    pub fn remote(&self, from: NodeId, caller: Caller, body: Bytes, left: Duration) {
        let (router, agent, out) = (self.router.get().cloned(), self.agent.clone(), self.out.clone());
        self.runtime.spawn(async move {
            let answer = match (body.strip_prefix(backups::PREFIX), agent, router) {
                (Some(request), Some(agent), _) => agent.serve(request).await,
                (None, _, Some(router)) => router.remote(from, body.clone(), left).await,
                _ => Err(starting()),
            };
            out.put(TaskOutput::Answer { to: caller, answer });
        });
    }

    /// Starts serving a client's call.
    pub fn visit(&mut self, visit: u64, client_call: ClientCall) {
        let (router, out) = (self.router.get().cloned(), self.out.clone());
        let agent = self.agent.clone().filter(|_| backups::is_agent_endpoint(&client_call.endpoint));
        let send = move |what| out.put(TaskOutput::Back { visit, what });
        let task = self.runtime.spawn(async move {
            let Some(router) = router else { return send(ClientEvent::Reply(Err(starting()))) };
            let ClientCall { account, endpoint, request_id, body, left } = client_call;
            let deadline = tokio::time::Instant::now().into_std() + left;
            if let Some(agent) = agent {
                return send(ClientEvent::Reply(agent.answer(&endpoint, &body, deadline).await));
            }
            // Every call gets a trace, so that its messages, jobs and rows store one.
            let trace = router.tracer().child(sdk::trace::NONE, Default::default());
            let call = Call { account, endpoint, request_id, deadline, trace, body, stale_ok: false };
            let mut items = match router.call(call).await {
                Ok(Answer::Items(items)) => items,
                Ok(Answer::Reply(reply) | Answer::Stale(reply)) => return send(ClientEvent::Reply(Ok(reply))),
                Err(error) => return send(ClientEvent::Reply(Err(error))),
            };
            if let Err(error) = items.begun().await {
                return send(ClientEvent::Reply(Err(error)));
            }
            send(ClientEvent::Live);
            while let Some(item) = items.recv().await {
                send(ClientEvent::Item(item));
                items.took(1);
            }
            send(ClientEvent::End);
        });
        self.client_calls.insert(visit, task.abort_handle());
    }

    /// Aborts a call whose client has closed its connection.
    pub fn leave(&mut self, visit: u64) {
        if let Some(task) = self.client_calls.remove(&visit) {
            task.abort();
        }
    }
}

fn starting() -> Error {
    reasons::NO_LEADER.refuse("this node is starting").retry_after_ms(100)
}
