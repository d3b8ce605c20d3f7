//! Runs the same [`Shard`] code as a node, but keeps the rows in memory. Every proposal commits at once. Request ids,
//! messages, sagas and timers behave as they do on a node.

use actors::messaging::{Launch, MessageBatch};
use actors::shard::{Now, Shard, Step};
use bytes::Bytes;
use cluster::group::Settled;
use futures::channel::oneshot;
use sdk::runtime::{Due, Order, Rows, Timer, keys};
use sdk::{Error, Service, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use storage::state::Op;
use wire::Formats;
use wire::ids::{GroupId, Term};

/// Messages within a group arrive immediately and in order, so a large number of groups lets a test explore more
/// message orderings.
pub const GROUPS: u16 = 64;
pub const KEY: [u8; 32] = [7; 32];
pub const PUBLIC_URL: &str = "https://commons.test";

/// A service and a group.
pub type Address = (&'static str, GroupId);

/// The rows of one group.
#[derive(Clone, Default)]
pub struct Memory(BTreeMap<Bytes, Bytes>);

impl Rows for Memory {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        Ok(self.0.get(key).cloned())
    }

    fn scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Error> {
        let rows = self.0.range::<[u8], _>((Bound::Included(from), Bound::Excluded(to.max(from))));
        let rows = rows.map(|(key, value)| (key.clone(), value.clone()));
        Ok(match order {
            Order::Ascending => rows.take(limit).collect(),
            Order::Descending => rows.rev().take(limit).collect(),
        })
    }
}

impl Memory {
    fn apply(&mut self, op: Op) {
        match op {
            Op::Put { key, value } => drop(self.0.insert(key, value)),
            Op::Delete { key } => drop(self.0.remove(&key)),
            Op::DeleteRange { from, to } => self.0.retain(|key, _| *key < from || *key >= to),
        }
    }
}

/// What survives a restart of the whole cluster.
#[derive(Clone, Default)]
pub struct Stored {
    groups: BTreeMap<GroupId, Memory>,
    /// The shards that may have timers or messages.
    pub used: BTreeSet<Address>,
}

pub struct Shards {
    pub stored: Stored,
    open: BTreeMap<Address, Open>,
}

struct Open {
    shard: Shard,
    /// When a sleeping task will wake up to fire the shard's timers.
    alarm: Option<Time>,
    /// These senders are dropped when a row changes, which wakes their receivers.
    watchers: Vec<oneshot::Sender<()>>,
}

/// What the runtime must do after a shard has run.
#[derive(Default)]
pub struct Work {
    /// The messages to deliver, each with the number of attempts that have failed.
    pub batches: Vec<(MessageBatch, u32)>,
    pub launches: Vec<Launch>,
    /// When to fire the shard's timers, unless a task is already waiting for that.
    pub alarm: Option<Time>,
    /// Whether a run may have failed, or a dead letter may have been stored.
    pub may_have_failed: bool,
}

/// Listing all failures after every commit would be slow, so that is done only if a row has one of these words.
fn may_record_failure(service: &str, op: &Op) -> bool {
    /// The summary of a run has its status within this many bytes.
    const SEARCHED_BYTES: usize = 1024;
    let has = |bytes: &[u8], word: &[u8]| bytes.windows(word.len()).take(SEARCHED_BYTES).any(|part| part == word);
    match (service, op) {
        ("actor", Op::Put { key, value }) => has(key, b"dead_letters") || has(value, b"failed"),
        ("event", Op::Put { key, .. }) => has(key, b".dead"),
        _ => false,
    }
}

impl Shards {
    pub fn new(stored: Stored) -> Shards {
        Shards { stored, open: BTreeMap::new() }
    }

    pub fn rows(&mut self, group: GroupId) -> &Memory {
        self.stored.groups.entry(group).or_default()
    }

    /// Calls `act` with a service's shard in `group`, and commits the steps that `act` returns.
    pub fn run(
        &mut self,
        service: &Arc<Service>,
        group: GroupId,
        now: Now,
        act: impl FnOnce(&mut Shard, &Memory) -> Vec<Step>,
    ) -> Work {
        const READABLE: &str = "rows in memory can be read";
        let (address, rows) = ((service.name(), group), self.stored.groups.entry(group).or_default());
        let open = self.open.entry(address).or_insert_with(|| {
            let mut shard =
                Shard::new(service.clone(), group, cluster::layout::Layout::of(GROUPS), KEY, PUBLIC_URL.into());
            shard.set_format(Formats::KNOWN.newest);
            shard.open(Term(1), 1, now);
            shard.settled(1, 0, Settled::Applied, Some(&*rows)).expect(READABLE);
            self.stored.used.insert(address);
            Open { shard, alarm: None, watchers: vec![] }
        });
        let mut work = Work::default();
        for step in act(&mut open.shard, rows) {
            match step {
                Step::Confirm { replies, .. } => replies.finish(Settled::Applied),
                Step::Propose { entry, replies, launches, .. } => {
                    work.may_have_failed |= entry.ops.iter().any(|op| may_record_failure(address.0, op));
                    entry.ops.into_iter().for_each(|op| rows.apply(op));
                    open.shard.settled(replies.epoch, replies.n, Settled::Applied, None).expect(READABLE);
                    replies.finish(Settled::Applied);
                    open.watchers.clear();
                    work.launches.extend(launches);
                }
            }
        }
        work.batches = open.shard.take_batches(rows).expect(READABLE);
        work.alarm = open.shard.next_timer().filter(|next| open.alarm.is_none_or(|alarm| *next < alarm));
        open.alarm = work.alarm.or(open.alarm);
        work
    }

    /// Clears the alarm that was set for `time`. Returns false if an alarm for an earlier time has replaced it.
    pub fn take_alarm(&mut self, address: Address, time: Time) -> bool {
        self.open.get_mut(&address).and_then(|open| open.alarm.take_if(|alarm| *alarm == time)).is_some()
    }

    /// Returns a future that ends when a row of the shard, which must be open, has changed.
    pub fn watch(&mut self, address: Address) -> oneshot::Receiver<()> {
        let (watcher, changed) = oneshot::channel();
        self.open.get_mut(&address).expect("the shard is open").watchers.push(watcher);
        changed
    }

    /// Returns the timers of a shard that are due by `until`, in order.
    pub fn timers(&self, (service, group): Address, until: Time) -> Vec<Due> {
        let (Some(rows), (from, to)) = (self.stored.groups.get(&group), keys::timers_until(service, until.0)) else {
            return vec![];
        };
        let find = |(index, _): (Bytes, Bytes)| {
            let (due_ns, row) = keys::parse_timer(service, &index)?;
            Timer::find(service, &index, rows.0.get(row).cloned(), due_ns).ok()?
        };
        rows.scan(&from, &to, Order::Ascending, usize::MAX).unwrap_or_default().into_iter().filter_map(find).collect()
    }
}
