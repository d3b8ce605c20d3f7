//! Archives the log (P32). One loop takes restore points, and another stores the entries between them.
//!
//! While the store is slow or down, the points queue up and the replicas retain their entries. They slow down large
//! writes before their memory for that runs out. If they have to drop entries, the current chain (an unbroken series of
//! archived entries) ends. A new chain begins at once, and the archiver reports that it needs a new backup as its base.

use super::claimant::Claimant;
use super::holder::lock;
use super::points::{EntriesRequest, Point};
use super::released_text::{self, MISSING_FILE};
use super::{Agent, Mutant, PAUSE_MAX, PeerRequest, Snapshots};
use crate::Error;
use crate::archive::Catalog;
use crate::archive::bases::Bases;
use crate::archive::layout::{self, Chain, MS, Position, Run, SKEW_NS, Span, summary};
use crate::keys::Keys;
use crate::store::Store;
use cluster::group::Group;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{Notify, mpsc};
use tokio::time::Instant;
use wire::ids::{GroupId, Index, NodeId};

/// The initial limit on how long taking a restore point may pause writes. The limit doubles after each failure, so that
/// a cluster with slow disks gets restore points too.
const PAUSE_MIN: Duration = Duration::from_millis(100);
/// After a failed attempt to take a restore point, the archiver waits for the pause limit multiplied by this factor.
const REST_FACTOR: u32 = 10;
/// The longest wait before the archiver retries a failed write to the store.
const RETRY_WAIT: Duration = Duration::from_secs(5);
/// The most restore points that may wait to be stored. Further points are dropped, which only lengthens the interval
/// between two stored points.
const QUEUE_MAX: usize = 360;
/// An archive file ends when its entries reach this size.
const PART_BYTES: usize = 8 << 20;
/// An idle cluster stores a restore point this often, to show that archiving still works.
const IDLE_NS: i64 = 60_000 * MS;

/// Opens the store. It is called for each restore point, so that the archiver notices new credentials or a missing
/// disk.
pub type OpenStore = Box<dyn Fn() -> BoxFuture<'static, Result<Arc<dyn Store>, Error>> + Send + Sync>;

/// How the archive is doing. The node that archives sends this to all others. Times are nanoseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The latest moment whose state can be restored.
    pub restorable_ns: Option<i64>,
    /// When the archiver last found no backup on which the current chain could be replayed.
    pub no_base_ns: Option<i64>,
    /// Why the latest point could not be taken or stored.
    pub problem: Option<String>,
    pub gap: Option<Gap>,
}

/// The latest period that cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    pub from_ns: i64,
    /// The time of the backup that ended it.
    pub to_ns: Option<i64>,
    pub why: String,
}

impl Gap {
    /// Whether files that had been stored are gone.
    pub fn is_damage(&self) -> bool {
        released_text::is_missing_file(&self.why)
    }
}

/// Archives the log. One node should do so at a time, but correctness does not depend on that.
pub struct Archiver {
    pub(super) agent: Agent,
    every: Duration,
    pub(super) open: OpenStore,
    pub(super) state: Mutex<State>,
    /// Notified once [`State::restorable`] has been determined.
    pub(super) has_chain: Notify,
}

/// What the archiver's loops share.
pub(super) struct State {
    report: Report,
    /// For each group, the index after which its entries must be retained.
    hold: Vec<u64>,
    /// The current chain and the position of its end, if the chain has a base.
    pub restorable: Option<(Chain, u64)>,
    /// Whether the current chain must end, because a check found that one of its files is missing.
    pub is_damaged: bool,
}

/// The end of the chain (an unbroken series of archived entries) that is being written.
struct Tip {
    chain: Chain,
    point: Point,
    /// Whether a backup was found on which the chain can be replayed.
    has_base: bool,
    bases: Bases,
}

/// Why the entries up to a restore point were not stored.
enum Failure {
    /// Another attempt may succeed.
    Retry(String),
    /// The chain cannot be continued.
    Broken(&'static str),
}

const LOST_WRITES: &str = "the cluster has lost writes that were archived";
const DROPPED_ENTRIES: &str = "the nodes dropped log entries before they could be archived";

const REBUILT: Failure = Failure::Broken("a group was rebuilt");
const OTHER_HISTORY: Failure = Failure::Broken(LOST_WRITES);
const FORKED: Failure = Failure::Broken("another copy of the cluster writes to the same location");
const DROPPED: Failure = Failure::Broken(DROPPED_ENTRIES);
const UNREADABLE: Failure = Failure::Broken("the newest archive file cannot be read");
const NEW_SECRET: Failure = Failure::Broken("the cluster secret was changed");
const CLOCK_SET_BACK: Failure = Failure::Broken("the clock was set back");

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure::Retry(error.to_string())
    }
}

impl Agent {
    /// Returns the latest report on the log archive that this node has received.
    pub fn archive_report(&self) -> Report {
        lock(&self.report).clone()
    }

    /// Forgets the report, because archiving is off.
    pub fn forget_archive(&self) {
        *lock(&self.report) = Report::default();
    }

    pub(super) fn archived(&self, report: Report, hold: &[u64]) {
        *lock(&self.report) = report;
        self.parts.groups.values().zip(hold).for_each(|((gate, _), after)| gate.hold_log(Index(*after)));
    }
}

impl Archiver {
    /// `every` is the time between points. Format 5 must be active.
    pub fn new(agent: Agent, every: Duration, open: OpenStore) -> Archiver {
        // Until the archiver knows where the archive ends, the replicas retain their whole logs.
        let hold = vec![0; agent.parts.groups.len()];
        let state = Mutex::new(State { report: agent.archive_report(), hold, restorable: None, is_damaged: false });
        Archiver { agent, every, open, state, has_chain: Notify::new() }
    }

    /// Runs until it is dropped. It calls `begun` once it has taken its first restore point. The archive can be
    /// replayed on any backup that is taken after that.
    pub async fn run(&self, begun: impl FnOnce()) {
        let (points, queue) = mpsc::channel(QUEUE_MAX);
        futures::join!(self.take_points(points, begun), self.store_points(queue), self.check_chains());
    }

    /// Changes the report, and sends it to all nodes. This also renews the request that they retain unarchived entries.
    pub(super) fn publish(&self, change: impl FnOnce(&mut Report)) {
        let mut state = lock(&self.state);
        change(&mut state.report);
        let (report, hold) = (state.report.clone(), state.hold.clone());
        drop(state);
        self.agent.archived(report.clone(), &hold);
        self.agent.announce(&PeerRequest::Archived { report, hold });
    }

    /// Reports a gap that begins at `from_ns`, unless an earlier one has not ended.
    pub(super) fn report_gap(&self, from_ns: i64, why: &str) {
        tracing::warn!(after = %wire::Rfc3339(from_ns), why, "the log archive has a gap");
        self.publish(|report| {
            let open = report.gap.take().filter(|gap| gap.to_ns.is_none());
            report.gap = open.or(Some(Gap { from_ns, to_ns: None, why: why.into() }));
        });
    }

    async fn take_points(&self, points: mpsc::Sender<Point>, begun: impl FnOnce()) {
        let (mut pause_max, mut begun) = (PAUSE_MIN, Some(begun));
        loop {
            self.publish(|_| ());
            let due = Instant::now() + self.every;
            match self.agent.take_point(pause_max).await {
                Ok(point) => {
                    pause_max = PAUSE_MIN.max(pause_max / 2);
                    let _ = points.try_send(point);
                    begun.take().into_iter().for_each(|begun| begun());
                    let take_early = || {
                        // Writes wait for the archive only while it keeps renewing its holds.
                        self.publish(|_| ());
                        // Another point frees nothing while one is still queued.
                        points.capacity() == QUEUE_MAX
                    };
                    self.agent.wait_for_point(due, take_early).await;
                }
                Err(error) => {
                    lock(&self.state).report.problem = Some(format!("no restore point can be taken: {}", error.detail));
                    // tidy: sleep because elections and paused calls need time, and no event reports their end
                    tokio::time::sleep(self.every.min(REST_FACTOR * pause_max)).await;
                    pause_max = PAUSE_MAX.min(2 * pause_max);
                }
            }
        }
    }

    async fn store_points(&self, mut queue: mpsc::Receiver<Point>) {
        let (mut tip, mut has_looked, mut source) = (None, false, NodeId(0));
        let mut claimant = Claimant::default();
        while let Some(mut point) = queue.recv().await {
            let (mut has_warned, mut has_looked_again) = (false, false);
            while let Err(failure) =
                self.advance(&mut tip, &mut has_looked, point.clone(), &mut source, &mut claimant).await
            {
                // After a change of leader, the former archiver may have stored these entries and released them.
                if matches!(failure, Failure::Broken(DROPPED_ENTRIES)) && !has_looked_again {
                    (has_looked, has_looked_again) = (false, true);
                    continue;
                }
                match self.record_loss(failure, tip.as_ref(), &mut claimant).await {
                    Failure::Retry(error) => {
                        if !std::mem::replace(&mut has_warned, true) {
                            tracing::warn!(%error, "cannot archive the log; trying again");
                        }
                        self.publish(|report| report.problem = Some(error));
                        // tidy: sleep because no event reports that the store works again
                        tokio::time::sleep(self.every.min(RETRY_WAIT)).await;
                    }
                    Failure::Broken(why) => {
                        let from_ns = tip.take().map_or(point.ns, |tip: Tip| tip.point.ns.min(point.ns));
                        (claimant, lock(&self.state).restorable) = (Claimant::default(), None);
                        // The check has reported its gap already.
                        if !std::mem::take(&mut lock(&self.state).is_damaged) {
                            self.report_gap(from_ns, why);
                        }
                        // Skip to the newest queued point. The archive now needs a new backup, so none of the queued
                        // points could be restored.
                        point = std::iter::from_fn(|| queue.try_recv().ok()).last().unwrap_or(point);
                    }
                }
            }
        }
    }

    /// If `failure` means that archived writes were lost, records that. The chain ends only once this has
    /// succeeded, because a new chain would hide the loss from the next archiver.
    async fn record_loss(&self, failure: Failure, tip: Option<&Tip>, claimant: &mut Claimant) -> Failure {
        let (Failure::Broken(LOST_WRITES), Some(tip)) = (&failure, tip) else { return failure };
        let recorded = match (self.open)().await {
            Ok(store) => claimant.record_loss(&self.agent, &*store, &tip.chain.cluster, tip.point.ns).await,
            Err(error) => Err(error),
        };
        recorded.map_or_else(Failure::from, |()| failure)
    }

    /// Extends the chain to `point`. If `tip` is `None`, it continues the store's newest chain or begins a new one.
    async fn advance(
        &self,
        tip: &mut Option<Tip>,
        has_looked: &mut bool,
        mut point: Point,
        source: &mut NodeId,
        claimant: &mut Claimant,
    ) -> Result<(), Failure> {
        let secrets = self.agent.parts.host.secrets();
        let secret = secrets.first().ok_or_else(|| Failure::Retry("this node has no cluster secret".into()))?;
        let (keys, secret) = (Arc::new(Keys::of(secret)), secret.key_id().to_string());
        let store = (self.open)().await?;
        let cluster = claimant.history(&self.agent, &*store).await?;
        if !*has_looked {
            let catalog = Catalog::list(&*store, &cluster).await?;
            *tip = find_tip(&*store, &catalog, &keys, self.latest_ns()).await?;
            *has_looked = true;
        }
        let now_ns = point.ns;
        let tip = match tip {
            Some(tip) if tip.chain.cluster != cluster => return Err(FORKED),
            Some(tip) if tip.chain.secret != secret => return Err(NEW_SECRET),
            Some(tip) if tip.point.groups.len() != point.groups.len() => return Err(UNREADABLE),
            // If the archive ends in the future, it could not be replayed on any backup that is taken now.
            Some(tip) if tip.point.ns > self.latest_ns() => return Err(CLOCK_SET_BACK),
            Some(tip) => {
                if self.agent.has(Mutant::StopByClock) {
                    self.agent.stop_by_clock(&tip.point, &mut point).await;
                }
                if !self.follows(&tip.point, &point)? {
                    return Ok(());
                }
                if !claimant.is_idle(&tip.point, &point) || point.ns - tip.point.ns >= IDLE_NS {
                    claimant.claim(&self.agent, &*store, &point).await?.then_some(()).ok_or(FORKED)?;
                    tip.point = self.store_span(&*store, &tip.chain, &keys, &tip.point, point, source).await?;
                }
                tip
            }
            None => {
                claimant.claim(&self.agent, &*store, &point).await?.then_some(()).ok_or(FORKED)?;
                let chain = Chain { cluster, start_ns: point.ns, start: summary(&point.groups), secret };
                let point = self.store_span(&*store, &chain, &keys, &point.clone(), point, source).await?;
                tip.insert(Tip { chain, point, has_base: false, bases: Bases::default() })
            }
        };
        // The replicas also retain the last archived entry, so that its hash can be compared with the archived one.
        lock(&self.state).hold = tip.point.groups.iter().map(|at| at.index.saturating_sub(1)).collect();
        let looked_ns = self.agent.parts.host.now_ns();
        let latest_ns = self.latest_ns();
        let found = if tip.has_base { None } else { tip.bases.newest(&*store, &tip.chain, latest_ns).await? };
        let found_ns = found.map(|backup| backup.taken_ns);
        tip.has_base |= found_ns.is_some();
        if lock(&self.state).is_damaged {
            return Err(Failure::Broken(MISSING_FILE));
        }
        lock(&self.state).restorable = tip.has_base.then(|| (tip.chain.clone(), summary(&tip.point.groups).entries));
        self.has_chain.notify_one();
        self.publish(|report| {
            (report.problem, report.no_base_ns) = (None, (!tip.has_base).then_some(looked_ns));
            let earlier_ns = report.restorable_ns.filter(|ns| *ns <= latest_ns);
            report.restorable_ns = if tip.has_base { Some(now_ns) } else { earlier_ns };
            report.gap.iter_mut().for_each(|gap| gap.to_ns = gap.to_ns.or(found_ns));
        });
        Ok(())
    }

    /// Returns the latest time that any node's clock can show now. A later date comes from a clock that was wrong.
    pub(super) fn latest_ns(&self) -> i64 {
        self.agent.parts.host.now_ns().saturating_add(SKEW_NS)
    }

    /// Whether `point` is at or after `tip`. It fails if they cannot belong to one history.
    fn follows(&self, tip: &Point, point: &Point) -> Result<bool, Failure> {
        let pairs = || tip.groups.iter().zip(&point.groups);
        let is_behind = pairs().any(|(tip, point)| point.index < tip.index);
        let differs = |(tip, point): (&Position, &Position)| {
            tip.index == point.index && tip.marks.zip(point.marks).is_some_and(|(tip, point)| tip != point)
        };
        if self.agent.has(Mutant::ChainAcrossRebuild) {
            Ok(!is_behind)
        } else if pairs().any(|(tip, point)| tip.rebuilds != point.rebuilds) {
            Err(REBUILT)
        } else if is_behind && point.ns < tip.ns.saturating_add(SKEW_NS) {
            // The node that was archiving before this one has already stored a later restore point.
            Ok(false)
        } else if is_behind || pairs().any(differs) {
            Err(OTHER_HISTORY)
        } else {
            Ok(true)
        }
    }

    /// Stores the log entries between two restore points. Returns the later point, with the hash of each group's last
    /// entry filled in.
    async fn store_span(
        &self,
        store: &dyn Store,
        chain: &Chain,
        keys: &Arc<Keys>,
        from: &Point,
        mut to: Point,
        source: &mut NodeId,
    ) -> Result<Point, Failure> {
        let id = self.agent.parts.host.random() as u32;
        let span = Span { from: summary(&from.groups).entries, to: summary(&to.groups).entries, point_ns: to.ns, id };
        let (mut runs, mut packed, mut number) = (Vec::new(), Vec::new(), 0);
        for (group, (from, to)) in (0..).zip(from.groups.iter().zip(&mut to.groups)) {
            let mut after = from.index;
            to.entry = from.entry;
            while after < to.index {
                if packed.len() >= PART_BYTES {
                    let (path, runs) = (chain.path(&span, number, false), std::mem::take(&mut runs));
                    self.put(store, keys, layout::Index { path, runs, point: vec![] }, std::mem::take(&mut packed))
                        .await?;
                    number += 1;
                }
                let request = EntriesRequest { group: GroupId(group), after, to: to.index, rebuilds: to.rebuilds };
                let entries =
                    match self.agent.fetch(request, source).await.map_err(|error| Failure::Retry(error.detail))? {
                        Some(entries) => entries,
                        None if self.agent.has(Mutant::AcceptGap) => {
                            to.entry = None;
                            break;
                        }
                        None => return Err(DROPPED),
                    };
                let differs = to.entry.zip(entries.previous).is_some_and(|(archived, found)| archived != found);
                if differs && !self.agent.has(Mutant::ChainAcrossRebuild) && !self.agent.has(Mutant::ArchiveUncommitted)
                {
                    return Err(OTHER_HISTORY);
                }
                runs.push(Run { group, after, count: entries.count });
                packed.extend_from_slice(&entries.packed.0);
                (after, to.entry) = (after + entries.count, Some(entries.last));
            }
        }
        let index = layout::Index { path: chain.path(&span, number, true), runs, point: to.groups.clone() };
        self.put(store, keys, index, packed).await?;
        Ok(to)
    }

    async fn put(
        &self,
        store: &dyn Store,
        keys: &Arc<Keys>,
        index: layout::Index,
        packed: Vec<u8>,
    ) -> Result<(), Error> {
        let (path, keys) = (index.path.clone(), keys.clone());
        let encode = move || layout::encode(&index, &packed, &keys);
        let file = match self.agent.parts.snapshots {
            Snapshots::OnThreads => {
                tokio::task::spawn_blocking(encode).await.unwrap_or_else(|why| Err(why.to_string()))
            }
            Snapshots::Copied => encode(),
        };
        store.put(&path, file.map_err(Error::Store)?).await
    }
}

/// Finds the end of the newest chain that ends by `latest_ns`. If `keys` cannot decrypt the chain's last file, the
/// returned point has no groups.
async fn find_tip(store: &dyn Store, catalog: &Catalog, keys: &Keys, latest_ns: i64) -> Result<Option<Tip>, Error> {
    let Some((chain, span, path)) = catalog.newest(latest_ns) else { return Ok(None) };
    let decoded = store.get(&path).await?.and_then(|file| layout::decode(&path, &file, keys));
    let point = Point { ns: span.point_ns, groups: decoded.map(|(index, _)| index.point).unwrap_or_default() };
    Ok(Some(Tip { chain: chain.clone(), point, has_base: false, bases: Bases::default() }))
}
