//! Delivers the messages that were in flight when a backup was taken, by running the shards without a cluster.
//!
//! The commands run at the last time that the cluster recorded. No timer fires and no handler is launched: a job
//! launches its handler again once the cluster is resumed.

use super::Services;
use super::home::missing_service;
use super::offline::{Groups, read, unsettled};
use crate::clock::monotonic_now;
use crate::env::{Env, SystemEnv};
use crate::messaging::{IncomingBatch, MessageBatch, ShardAddress};
use crate::rows::engine_error;
use crate::shard::{Now, Shard, Step, has_pending_messages};
use cluster::group::Settled;
use cluster::layout::Layout;
use cluster::meta::Meta;
use cluster::runtime::{Mark, marks_in, put_mark};
use rand::Rng;
use sdk::{Error, Result};
use std::collections::{BTreeMap, VecDeque};
use std::sync::mpsc;
use storage::replica::{Applied, ReplicaStore, Round};
use wire::Format;
use wire::ids::{Index, Term};

/// The longest chain of messages that is followed, in case a service keeps sending messages to itself.
const ROUNDS_MAX: usize = 100_000;

struct Delivery<'a> {
    groups: &'a Groups,
    services: &'a Services,
    key: [u8; 32],
    layout: Layout,
    format: Format,
    now: Now,
    shards: BTreeMap<ShardAddress, Shard>,
}

/// Returns once every message has been processed by its receiver.
pub(super) fn all(groups: &Groups, services: &Services, key: [u8; 32], meta: &Meta) -> Result<()> {
    let (mut senders, mut latest_ns) = (vec![], 0);
    for (group, store) in groups {
        // Every shard that has ever written has a mark, which is the record of its last applied log entry.
        for (service, mark) in store.view(marks_in).map_err(engine_error)? {
            latest_ns = mark.now_ns.max(latest_ns);
            if read(store, |rows| has_pending_messages(rows, &service))? {
                senders.push(ShardAddress { service, group: *group });
            }
        }
    }
    if !senders.is_empty() && !meta.is_migrated() {
        return Err(unsettled("messages were in flight, and they can run only after the data has been migrated"));
    }
    let now = Now { time: wire::Rfc3339(latest_ns), instant: monotonic_now() };
    let mut delivery =
        Delivery { groups, services, key, layout: meta.layout(), format: meta.active, now, shards: BTreeMap::new() };
    senders.iter().try_for_each(|sender| delivery.shard(sender).map(drop))?;
    for _ in 0..ROUNDS_MAX {
        let mut batches = vec![];
        for (address, shard) in &mut delivery.shards {
            batches.extend(read(&groups[&address.group], |rows| shard.take_batches(rows))?);
        }
        if batches.is_empty() && !delivery.shards.values().any(Shard::has_unsent) {
            return Ok(());
        }
        // A receiver whose own outbox is full may accept its messages after another channel has advanced.
        let refusals = batches.into_iter().map(|(batch, _)| delivery.send(batch)).collect::<Result<Vec<_>>>()?;
        if refusals.iter().all(Option::is_some) {
            let why = refusals.into_iter().flatten().next().unwrap_or_else(|| "it cannot be read".into());
            return Err(unsettled(&format!("a message that was in flight cannot be delivered: {why}")));
        }
    }
    Err(unsettled("the messages that were in flight keep causing further ones"))
}

impl Delivery<'_> {
    /// Returns a shard, and opens it first if necessary.
    fn shard(&mut self, address: &ShardAddress) -> Result<&mut Shard> {
        if !self.shards.contains_key(address) {
            let service = self.services.get(address.service.as_str());
            let service = service.ok_or_else(|| missing_service(&address.service))?.clone();
            let mut shard = Shard::new(service, address.group, self.layout, self.key, "".into());
            shard.set_format(self.format);
            let opening = shard.open(Term(1), 1, self.now);
            commit(&mut shard, &self.groups[&address.group], opening)?;
            self.shards.insert(address.clone(), shard);
        }
        Ok(self.shards.get_mut(address).expect("it was just opened"))
    }

    /// Runs a batch on its receiver. Returns the reason if none of its messages was accepted.
    fn send(&mut self, batch: MessageBatch) -> Result<Option<String>> {
        let (from, to, first, now) = (batch.from.clone(), batch.to.clone(), batch.first, self.now);
        let (groups, (acknowledge, acknowledged)) = (self.groups, mpsc::channel());
        let incoming = IncomingBatch { batch, disk_full: None, reply: Box::new(move |ack| _ = acknowledge.send(ack)) };
        let (store, receiver, mut random) = (&groups[&to.group], self.shard(&to)?, SystemEnv.random());
        let steps =
            read(store, |rows| Ok(receiver.run(VecDeque::new(), vec![incoming], rows, now, &mut || random.random())))?;
        steps.into_iter().try_for_each(|step| commit(receiver, store, step))?;
        let ack = acknowledged.try_recv().ok().flatten();
        self.shard(&from)?.on_ack(&to, ack.as_ref());
        Ok(match ack {
            Some(ack) if ack.received_up_to >= first => None,
            ack => Some(ack.and_then(|ack| ack.blocked_by).map_or("earlier ones are missing".into(), |why| why.detail)),
        })
    }
}

/// Stands in for the shard's Raft group: applies the step's entry, and reports the outcome to the shard.
fn commit(shard: &mut Shard, store: &ReplicaStore, step: Step) -> Result<(), Error> {
    let (entry, replies) = match step {
        Step::Propose { entry, replies, .. } => (entry, replies),
        Step::Confirm { replies, .. } => {
            replies.finish(Settled::Applied);
            return Ok(());
        }
    };
    let (state, fence, mut round) = (store.state(), entry.fence, Round::new());
    let applied = Applied { index: Index(state.applied.0 + 1), term: state.applied_term, conf_state: None };
    let mark = put_mark(&fence.writer, Mark { epoch: fence.epoch, n: fence.n, now_ns: entry.now_ns });
    round.apply(store, applied, entry.ops.into_iter().chain([mark]));
    round.write().map_err(engine_error)?;
    replies.finish(Settled::Applied);
    read(store, |rows| shard.settled(fence.epoch, fence.n, Settled::Applied, Some(rows)))
}
