//! Gives a simulated node the production code that takes backups (P24).

use actors::env::Env;
use actors::peers::{PeerError, Peers};
use actors::router::GroupEntry;
use backup::cut::{Agent, Gate, Host, Mutant, Parts, Snapshots};
use bytes::Bytes;
use cluster::entry::Entry;
use cluster::group::{Done, Group, ReadDone};
use cluster::meta::Meta;
use cluster::runtime::GroupHandle;
use cluster::trust::Secret;
use futures::future::BoxFuture;
use rand::Rng;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use wire::error::reasons;
use wire::ids::{ClusterId, GroupId, NodeId, ReplicaId, Term};
use wire::{Endpoint, Error};

/// The key with which data is encrypted. It is the one that the founder stores in meta.
pub const KEY: [u8; 32] = [3; 32];

/// The prefix of requests between backup agents, which share the routers' connections. No router request begins with
/// this prefix.
pub const PREFIX: &[u8] = &[0xff];

/// Any secret would do, but a fixed one keeps runs repeatable.
pub static SECRET: LazyLock<Secret> = LazyLock::new(|| {
    Secret::parse("cms_0000000000000000000000000000000000000000000000000000000000000000190a55ad")
        .expect("the fixed secret is valid")
});

/// Returns the task with which a node archives the log, given its agent and the meta group.
pub type ArchiveTask = Arc<dyn Fn(Agent, GroupHandle) -> BoxFuture<'static, ()> + Send + Sync>;

/// How the nodes of a world take backups.
#[derive(Clone, Copy, Debug, Default)]
pub struct Mode {
    /// Makes it as hard as possible to take a consistent snapshot for a backup: no proposal is held back, followers
    /// claim to lead, and the requests between nodes are delayed. Fewer snapshots succeed then, but those that do must
    /// still be correct.
    pub adversarial: bool,
    pub mutant: Option<Mutant>,
}

impl Mode {
    /// Creates a node's backup agent, and wraps each of `groups` in a `Gate`, with which the agent can hold back
    /// proposals.
    pub fn agent(
        self,
        groups: &mut BTreeMap<GroupId, GroupEntry>,
        meta: watch::Receiver<Arc<Meta>>,
        peers: Arc<dyn Peers>,
        env: Arc<dyn Env>,
    ) -> Agent {
        let gate = |(group, entry): (&GroupId, &mut GroupEntry)| {
            let gate =
                Gate::new(if self.adversarial { Arc::new(FakeLeader(entry.clone())) } else { entry.handle.clone() });
            if !self.adversarial {
                entry.handle = gate.clone();
            }
            (*group, (gate, entry.rows.clone()))
        };
        Agent::new(Parts {
            me: peers.me(),
            cluster: ClusterId([7; 16]),
            token: String::new(),
            data_key: KEY,
            groups: groups.iter_mut().map(gate).collect(),
            meta,
            host: Arc::new(SimulatedHost { peers, env, delay_ms_max: if self.adversarial { 80 } else { 0 } }),
            snapshots: Snapshots::Copied,
            mutant: self.mutant,
        })
    }
}

/// Whether the agent answers this endpoint.
pub fn is_agent_endpoint(endpoint: &Endpoint) -> bool {
    endpoint.service == actors::system::SERVICE && backup::api::endpoints().iter().any(|own| own.name == endpoint.name)
}

struct SimulatedHost {
    peers: Arc<dyn Peers>,
    env: Arc<dyn Env>,
    delay_ms_max: u64,
}

impl Host for SimulatedHost {
    fn call(&self, to: NodeId, body: Bytes, deadline: Instant) -> BoxFuture<'static, Result<Bytes, Error>> {
        let (peers, delay_ms) = (self.peers.clone(), self.env.random().random_range(0..=self.delay_ms_max));
        Box::pin(async move {
            // tidy: sleep because the clock is virtual, and the delay is an injected fault
            tokio::time::sleep(Duration::from_millis(delay_ms)).await;
            peers.call(to, [PREFIX, &body].concat().into(), deadline).await.map_err(|error| match error {
                PeerError::Refused(error) => error,
                error => reasons::NO_LEADER.refuse(error.to_string()),
            })
        })
    }

    fn now_ns(&self) -> i64 {
        self.env.wall_ns()
    }

    fn random(&self) -> u64 {
        self.env.random().random()
    }

    fn secrets(&self) -> Vec<Secret> {
        vec![SECRET.clone()]
    }
}

/// Makes every second replica claim to lead its group, so that a backup reads from leaders and followers on several
/// nodes. The meta group's replicas never pretend, because backups are recorded on its leader.
struct FakeLeader(GroupEntry);

impl Group for FakeLeader {
    fn id(&self) -> GroupId {
        self.0.handle.id()
    }

    fn leading(&self) -> Option<Term> {
        let pretends = self.0.rows.get().is_some_and(|rows| rows.replica().0.is_multiple_of(2));
        self.0.handle.leading().or((pretends && self.id() != GroupId::META).then_some(Term(1)))
    }

    fn leader(&self) -> Option<ReplicaId> {
        self.0.handle.leader()
    }

    fn sole(&self) -> Option<Term> {
        self.0.handle.sole()
    }

    fn propose(&self, term: Term, entry: Entry, done: Done) {
        self.0.handle.propose(term, entry, done);
    }

    fn read(&self, done: ReadDone) {
        self.0.handle.read(done);
    }
}
