//! One run of the node's process, from open to crash. It holds the production components and the queues between them.

use super::mutants::{EarlyReplyGroup, Mutant, Unfence};
use super::plan::Plan;
use super::queues::{BatchesInFlight, MessageQueues, Queue, SERVICES, ShardId, ShardInbox};
use crate::probe;
use actors::clock::SlewedClock;
use actors::driver::{EventCallback, ShardConfig, ShardDriver, ShardEvent};
use cluster::consensus::Settings;
use cluster::group::Group;
use cluster::runtime::{Applier, ApplyJob, LogJob, LogWriter, LoopRequest, ReadyLoop, RuntimeParts, SendRequest};
use rand::SeedableRng;
use rand::rngs::StdRng;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use storage::log::{Log, Options};
use storage::replica::ReplicaStore;
use storage::state::Memory;
use wire::ids::{ClusterId, GroupId, NodeId};

/// The number of a finished read, and whether its read round succeeded.
pub type ReadEnded = (u64, bool);

pub struct NodeProcess {
    pub ready_loop: ReadyLoop,
    pub writer: LogWriter,
    pub applier: Applier,
    pub stores: BTreeMap<GroupId, ReplicaStore>,
    pub groups: BTreeMap<GroupId, Arc<dyn Group>>,
    pub asks: Arc<Queue<LoopRequest>>,
    pub words: Arc<Queue<(ShardId, ShardEvent)>>,
    pub mail: Arc<MessageQueues>,
    pub under_way: BatchesInFlight,
    pub reads: Arc<Queue<ReadEnded>>,
    pub log_queue: Vec<LogJob>,
    pub writing: Option<Vec<LogJob>>,
    pub apply_queue: Vec<ApplyJob>,
    pub applying: Option<Vec<ApplyJob>>,
    pub hand: SlewedClock,
    pub inboxes: BTreeMap<ShardId, Arc<ShardInbox>>,
    pub hosts: BTreeMap<ShardId, ShardDriver>,
    /// When the latest event for each shard arrives. This keeps a shard's events in order.
    pub settled_at: BTreeMap<ShardId, u64>,
    pub turn_planned: bool,
    pub flushing: bool,
    /// How many more requests the consensus loop will reject at admission.
    pub turned_away: Arc<Mutex<u32>>,
    pub unfence: Unfence,
    shards_made: u64,
    number: u64,
}

/// Why the node did not open.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("log: {0}")]
    Log(#[from] storage::log::OpenError),
    #[error("parts: {0}")]
    Parts(#[from] cluster::runtime::OpenError),
    #[error("marks: {0}")]
    Marks(#[from] storage::replica::Error),
}

pub fn options(plan: &Plan) -> Options {
    Options::new(ClusterId([7; 16]), NodeId(1)).create(0xC0FFEE).segment_bytes(plan.segment_bytes).segments_max(3)
}

impl NodeProcess {
    /// Opens the node as production does: it opens the log and the state, checks them against each other, and sets up
    /// the clock.
    pub fn open(
        plan: &Plan,
        number: u64,
        disk: &storage::disk::MemoryDisk,
        engine: &Arc<Memory>,
        now: Duration,
        wall_ns: i64,
    ) -> Result<NodeProcess, OpenError> {
        let (log, recovered) = Log::open(Arc::new(disk.clone()), &options(plan))?;
        let settings = Settings {
            boot: number,
            seed: plan.seed,
            tick: Duration::from_millis(plan.tick_ms),
            window_bytes_max: plan.window_bytes_max,
            flush_slack_bytes: if plan.seed % 4 == 3 { plan.window_bytes_max } else { 0 },
            held_bytes_max: plan.window_bytes_max * 2,
            write_delay_max: Duration::from_millis(4 * plan.tick_ms),
            delayed_bytes_min: 300,
            uncommitted_bytes_max: plan.uncommitted_bytes_max,
            apply_bytes_max: plan.apply_bytes_max,
            // The Raft library requires this to be below `uncommitted_bytes_max`. A single node sends no messages
            // anyway.
            message_bytes_max: plan.uncommitted_bytes_max.min(1 << 20) / 2,
            mutants: Mutant::of_core(plan.mutant),
            ..Settings::default()
        };
        let parts = RuntimeParts::open(engine.clone(), log, recovered, plan.groups, settings, now)?;
        let asks: Arc<Queue<LoopRequest>> = Arc::default();
        let turned_away: Arc<Mutex<u32>> = Arc::default();
        let send = sender(asks.clone(), turned_away.clone());
        let groups = parts.handles(send).into_iter().map(|(id, handle)| {
            let handle: Arc<dyn Group> = Arc::new(handle);
            // For every fifth seed, a log archive that never advances makes the groups delay their larger writes.
            if plan.seed % 5 == 4 {
                handle.hold_log(wire::ids::Index(0));
            }
            let replies_early = plan.has(Mutant::ReplyBeforeApplied);
            (id, if replies_early { Arc::new(EarlyReplyGroup(handle)) as Arc<dyn Group> } else { handle })
        });
        let groups = groups.collect();
        let mut hand = SlewedClock::new(wall_ns, now);
        for (group, store) in &parts.stores {
            for service in SERVICES.iter().filter(|_| *group != GroupId::META) {
                if let Some(mark) = cluster::runtime::mark(store, service)? {
                    hand.not_before(wire::Rfc3339(mark.now_ns));
                }
            }
        }
        let RuntimeParts { ready_loop, writer, applier, stores, .. } = parts;
        Ok(NodeProcess {
            ready_loop,
            writer,
            applier,
            stores,
            groups,
            asks,
            words: Arc::default(),
            mail: Arc::default(),
            under_way: BatchesInFlight::default(),
            reads: Arc::default(),
            log_queue: Vec::new(),
            writing: None,
            apply_queue: Vec::new(),
            applying: None,
            hand,
            inboxes: BTreeMap::new(),
            hosts: BTreeMap::new(),
            settled_at: BTreeMap::new(),
            turn_planned: false,
            flushing: false,
            turned_away,
            unfence: Unfence::default(),
            shards_made: 0,
            number,
        })
    }

    /// Returns the queue of a shard's commands, which exists whether or not the shard is running.
    pub fn inbox(&mut self, shard: ShardId) -> Arc<ShardInbox> {
        self.inboxes.entry(shard).or_default().clone()
    }

    /// Returns the shard's driver, and starts it if necessary.
    pub fn host(&mut self, plan: &Plan, shard: ShardId) -> &mut ShardDriver {
        if !self.hosts.contains_key(&shard) {
            self.shards_made += 1;
            let config = ShardConfig {
                service: Arc::new(service(shard.0)),
                group: self.groups[&shard.1].clone(),
                rows: cluster::runtime::ReplicaCell::of(self.stores[&shard.1].clone()),
                inbox: self.inbox(shard),
                relay: self.mail.clone(),
                layout: cluster::layout::Layout::of(plan.groups),
                can_regroup: false,
                public_url: "".into(),
                key: [3; 32],
            };
            let events = self.words.clone();
            let on_event: EventCallback = Arc::new(move |event| events.put((shard, event)));
            let random = StdRng::seed_from_u64(plan.seed ^ (self.number << 40) ^ (self.shards_made << 20));
            let mut driver = ShardDriver::new(config, on_event, random)
                .with_mutants(Mutant::of_shards(plan.mutant))
                .with_local_messages_max(crate::local_messages_max(plan.seed));
            driver.set_format(wire::Formats::KNOWN.newest);
            self.hosts.insert(shard, driver);
        }
        self.hosts.get_mut(&shard).expect("the driver was just inserted")
    }
}

/// Returns a sender that works like the production one, but can be made to reject requests as a stopping node does.
fn sender(asks: Arc<Queue<LoopRequest>>, turned_away: Arc<Mutex<u32>>) -> SendRequest {
    Arc::new(move |request| {
        let mut left = turned_away.lock().unwrap_or_else(PoisonError::into_inner);
        if *left > 0 && matches!(request, LoopRequest::Propose { .. }) {
            *left -= 1;
            return Some(request);
        }
        asks.put(request);
        None
    })
}

pub fn service(name: &str) -> sdk::Service {
    match name {
        "cache" => services::cache::service(),
        "wallet" => services::wallet::service(),
        _ => probe::service(),
    }
}

impl NodeProcess {
    /// Returns whether nothing is due or in flight.
    pub fn swept(&self, plan: &Plan) -> bool {
        let clean = |store: &ReplicaStore| crate::invariants::leftovers(store).is_ok_and(|left| left.is_empty());
        let groups = 1..=u64::from(plan.groups);
        groups.map(GroupId).all(|group| self.stores.get(&group).is_some_and(clean))
    }
}
