//! Tests of the log archive during money transfers and faults (P32). Every restore point that the archive lists is
//! restored into a new world and audited like a backup. A *chain* is a part of the archive that has no gaps.

use super::backups::{Record, TELLERS, audit_rows, open_wallets, rows_of, services, text, transfer};
use super::directed::{cut_off, until};
use super::lost_nodes::{Operator, holders, kill, quorum_of, run_for_ms};
use crate::cluster::backups::{Mode, SECRET};
use crate::cluster::clients::ROW;
use crate::cluster::wall::true_ns;
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use crate::consensus::Trace;
use crate::run::Run;
use crate::workload::Workload;
use backup::archive::{Catalog, Range, Route};
use backup::cut::{Agent, Archiver, Mutant, OpenStore};
use backup::manifest::is_future;
use backup::read::{self, Unlocked};
use backup::store::{File, Memory, Store};
use backup::{Error, create};
use bytes::Bytes;
use cluster::group::Group;
use cluster::runtime::{CopiedReplica, GroupHandle};
use futures::executor::block_on;
use futures::future::{join, select, try_join_all};
use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use storage::replica::{ReplicaStore, keys};
use storage::state::{Batch, Engine, Op, Order, View};
use tokio::time::Instant;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// The time between restore points.
const EVERY: Duration = Duration::from_secs(1);
/// How far a clock may drift during a run.
const DRIFT_MS: u64 = 25;
/// The tag of the services' rows.
const SERVICE_ROW: u8 = 1;

type Rows = Vec<(Bytes, Bytes)>;

/// What the nodes, the bank and the test share.
#[derive(Default)]
pub(super) struct Shared {
    bank: Record,
    /// Samples of how many transfers each teller had acknowledged, with the time in microseconds since the world began.
    samples: Mutex<Vec<(u64, [usize; TELLERS])>>,
    /// Whether the wallets exist, so that archiving may begin.
    is_enabled: AtomicBool,
    is_down: AtomicBool,
    /// Whether the interval between restore points is longer than any run.
    has_long_interval: AtomicBool,
    /// Requests an extra backup while the log is being archived.
    is_backup_due: AtomicBool,
    backups: AtomicU64,
    /// The nodes that have run the archiver. The timestamps of the restore points come from their clocks.
    archivers: Mutex<BTreeSet<NodeId>>,
    files: Memory,
}

#[async_trait::async_trait]
impl Store for Shared {
    async fn put(&self, path: &str, data: Bytes) -> Result<(), Error> {
        delay(Duration::from_millis(10)).await;
        match self.is_down.load(Ordering::Relaxed) {
            true => Err(Error::Store("the store is down".into())),
            false => self.files.put(path, data).await,
        }
    }

    async fn get(&self, path: &str) -> Result<Option<Bytes>, Error> {
        self.files.get(path).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<File>, Error> {
        self.files.list(folder).await
    }

    async fn delete(&self, path: &str) -> Result<(), Error> {
        self.files.delete(path).await
    }
}

impl std::fmt::Display for Shared {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.files)
    }
}

async fn delay(time: Duration) {
    // tidy: sleep because the clock is virtual
    tokio::time::sleep(time).await;
}

async fn wait_for(condition: impl Fn() -> bool) {
    while !condition() {
        delay(Duration::from_millis(100)).await;
    }
}

/// While the node leads the meta group, archives the log and takes the backups that the archive needs, as a real node
/// does.
async fn run_archiver(agent: Agent, meta_group: GroupHandle, shared: Arc<Shared>) {
    let should_archive = || meta_group.leading().is_some() && shared.is_enabled.load(Ordering::Relaxed);
    loop {
        wait_for(should_archive).await;
        shared.archivers.lock().unwrap().insert(agent.node());
        let store: Arc<dyn Store> = shared.clone();
        let open: OpenStore = Box::new(move || Box::pin(std::future::ready(Ok(store.clone()))));
        let every = if shared.has_long_interval.load(Ordering::Relaxed) { 60 * EVERY } else { EVERY };
        let archiver = Archiver::new(agent.clone(), every, open);
        select(pin!(join(archiver.run(|| ()), back_up(&agent, &shared))), pin!(wait_for(|| !should_archive()))).await;
    }
}

async fn back_up(agent: &Agent, shared: &Shared) {
    let mut taken_ns: Option<i64> = None;
    loop {
        delay(Duration::from_millis(200)).await;
        let is_due = |seen_ns: i64| taken_ns.is_none_or(|ns: i64| seen_ns > ns || is_future(ns, seen_ns));
        let lacks_base = agent.archive_report().no_base_ns.is_some_and(is_due);
        if lacks_base || shared.is_backup_due.swap(false, Ordering::Relaxed) {
            let name = format!("{:04}", shared.backups.fetch_add(1, Ordering::Relaxed));
            let options = create::Options { name, ..Default::default() };
            let made = create::create(agent, shared, &options, &|_, _| ()).await;
            taken_ns = made.map_or(taken_ns, |made| Some(made.manifest.taken_ns + 2 * EVERY.as_nanos() as i64));
        }
    }
}

pub(super) async fn bank(run: Run, shared: Arc<Shared>) -> Result<(), String> {
    let began = Instant::now();
    open_wallets(&run).await?;
    shared.is_enabled.store(true, Ordering::Relaxed);
    let sample = async {
        while run.goes_on() {
            let acknowledged = *shared.bank.acknowledged.lock().unwrap();
            shared.samples.lock().unwrap().push((began.elapsed().as_micros() as u64, acknowledged));
            run.pause(20).await;
        }
    };
    join(try_join_all((0..TELLERS).map(|teller| transfer(&run, teller, &shared.bank))), sample).await.0.map(drop)
}

/// A world whose cluster archives its log.
pub(super) struct Archived {
    pub world: World,
    pub shared: Arc<Shared>,
}

impl Archived {
    pub fn start(plan: Plan, mutant: Option<Mutant>) -> Archived {
        let plan = Plan { clients: 1, window_bytes_max: 20_000, chunk_bytes: 64_000, clock_every_ms: 0, ..plan };
        let (mut world, shared) = (World::new(plan, Trace::default()), Arc::new(Shared::default()));
        let (for_nodes, for_bank) = (shared.clone(), shared.clone());
        world.backups = Some(Mode { adversarial: false, mutant });
        world.archiver =
            Some(Arc::new(move |agent, meta_group| Box::pin(run_archiver(agent, meta_group, for_nodes.clone()))));
        world.populate(services(), &[Workload::new("bank", move |run| bank(run, for_bank.clone())).within_ms(30_000)]);
        world.start();
        Archived { world, shared }
    }

    /// Starts a world without random faults, and runs it until it has its replicas in place and its first backup.
    fn calm(seed: u64, nodes: usize, mutant: Option<Mutant>) -> Result<Archived, String> {
        let plan = Plan { groups: 4, think_us: (20_000, 80_000), clock_ms_max: 150, ..Plan::calm(seed, nodes) };
        let mut archived = Archived::start(plan, mutant);
        let is_placed = |world: &World| {
            world.newest_meta().is_some_and(|it| (it.nodes.len(), it.topology.placed.len()) == (nodes, 15))
        };
        until(&mut archived.world, is_placed);
        run_for_ms(&mut archived.world, 3_000)?;
        Ok(archived)
    }

    /// Returns the number of points in time that can be restored.
    pub fn restore_points(&self) -> usize {
        let store = &self.shared.files;
        let (backups, catalog) = (block_on(read::readable(store)), block_on(Catalog::list(store, "")));
        catalog.unwrap().ranges(&backups.unwrap()).iter().map(|range| range.points.len()).sum()
    }

    pub fn acknowledged(&self) -> usize {
        self.shared.bank.acknowledged.lock().unwrap().iter().sum()
    }

    /// Takes the backup store down for a while. The transfers must go on meanwhile.
    fn outage(&mut self, seconds: u64) -> Result<(), String> {
        self.shared.is_down.store(true, Ordering::Relaxed);
        for second in 0..seconds {
            let before = self.acknowledged();
            run_for_ms(&mut self.world, 1_000)?;
            assert!(self.acknowledged() >= before + 5, "the transfers stalled in second {second} of an outage");
        }
        self.shared.is_down.store(false, Ordering::Relaxed);
        run_for_ms(&mut self.world, 3_000)
    }

    /// Restores the backup that `route` starts from, replays the archived log up to the route's restore point, and
    /// returns the rows of all groups other than meta.
    fn restore(&self, route: &Route) -> Result<Vec<Rows>, String> {
        let (store, engine): (_, Arc<dyn Engine>) = (&self.shared.files, Arc::new(storage::state::Memory::new()));
        let backup = Unlocked::new(route.manifest.clone(), std::slice::from_ref(&SECRET)).map_err(text)?;
        let mut replicas = Vec::new();
        for group in 0..=u64::from(self.world.plan.groups) {
            let replica = CopiedReplica::empty(&engine, GroupId(group), ReplicaId(group + 1)).map_err(text)?;
            let prefix = keys::rows_prefix(replica.store.replica(), replica.store.state().generation);
            let put = |(key, value): (Bytes, Bytes)| Op::Put { key: keys::row(&prefix, &key), value };
            engine
                .write(Batch { ops: rows_of(store, &backup, group)?.into_iter().map(put).collect() })
                .map_err(text)?;
            replicas.push(replica);
        }
        block_on(route.replay(store, &backup, &mut replicas, &|_, _| ())).map_err(|why| format!("replay: {why}"))?;
        replicas[1..].iter().map(|replica| all_rows(&replica.store)).collect()
    }

    /// Returns how far a restore point's timestamp may be ahead of the true time at which it was taken.
    fn lead_ns(&self) -> i64 {
        let world = &self.world;
        let lead_ns = |node: &NodeId| match world.book.get(node) {
            Some(machine) => world.wall_ns(*machine) - true_ns(world.now),
            None => world.plan.clock_ms_max as i64 * 1_000_000,
        };
        let archivers = self.shared.archivers.lock().unwrap();
        archivers.iter().map(lead_ns).max().unwrap_or(0)
    }

    /// Lets the cluster converge, checks every restore point, and returns the time ranges that can be restored.
    fn finish(mut self) -> Result<Vec<Range>, String> {
        self.world.heal()?;
        run_for_ms(&mut self.world, 6_000)?;
        let (store, plan) = (&self.shared.files, &self.world.plan);
        let (backups, catalog) = (block_on(read::readable(store)), block_on(Catalog::list(store, "")));
        let (backups, catalog) = (backups.map_err(text)?, catalog.map_err(text)?);
        let (ranges, samples) = (catalog.ranges(&backups), self.shared.samples.lock().unwrap());
        let lead_ns = self.lead_ns();
        for point_ns in ranges.iter().flat_map(|range| range.points.iter().copied()) {
            let route = catalog.route(&backups, point_ns).expect("every listed point can be restored");
            // A new archiver with a slower clock can give a later point an earlier timestamp. The catalog then chooses
            // that later point.
            assert!((0..=2 * plan.clock_ms_max as i64 * 1_000_000).contains(&(point_ns - route.point_ns)));
            let is_before = |us: u64| true_ns(us + DRIFT_MS * MS) + lead_ns < point_ns;
            let acknowledged = samples.iter().rfind(|(us, _)| is_before(*us)).map_or([0; TELLERS], |sample| sample.1);
            audit_rows(plan, self.restore(&route)?, acknowledged).map_err(|why| format!("point {point_ns}: {why}"))?;
        }
        // Start from each backup in turn, because an older backup has to replay more of the archived log.
        for backup in &backups {
            self.restore(&catalog.route(std::slice::from_ref(backup), i64::MAX).expect("a backup is restorable"))?;
        }
        let newest = self.restore(&catalog.route(&backups, i64::MAX).ok_or("there is no backup")?)?;
        let data =
            |rows: Rows| rows.into_iter().filter(|(key, _)| [SERVICE_ROW, ROW].contains(&key[0])).collect::<Rows>();
        for (group, restored) in (1..).map(GroupId).zip(newest) {
            let mut processes = self.world.machines.iter().filter_map(|machine| machine.life.as_ref());
            let live = processes.find_map(|life| life.slots[&group].get()).expect("the group has a replica");
            if data(restored) != data(all_rows(&live)?) {
                return Err(format!("the newest restore point differs from the live rows of {group}"));
            }
        }
        Ok(ranges)
    }
}

fn all_rows(store: &ReplicaStore) -> Result<Rows, String> {
    store.view(|rows| Ok(rows.scan(&b""[..]..&b"\xff"[..], Order::Ascending, usize::MAX)?)).map_err(text)
}

/// The clocks differ, the node that archives crashes, and the store is down briefly.
fn archiver_crash(seed: u64, mutant: Option<Mutant>) -> Result<Vec<Range>, String> {
    let mut archived = Archived::calm(seed, 3, mutant)?;
    archived.outage(1)?;
    let (archiver, _) = archived.world.leader(GroupId::META).ok_or("meta has no leader")?;
    archived.world.crash(archiver, 2_000 * MS);
    run_for_ms(&mut archived.world, 4_000)?;
    archived.finish()
}

/// The backup store is down until the replicas have dropped log entries that were not archived yet.
fn long_outage(seed: u64, mutant: Option<Mutant>) -> Result<Vec<Range>, String> {
    let mut archived = Archived::calm(seed, 3, mutant)?;
    archived.outage(15)?;
    archived.finish()
}

/// The archiver has to ask other nodes for a group's entries, and one of them is a deposed leader.
fn deposed_leader(seed: u64, mutant: Option<Mutant>) -> Result<Vec<Range>, String> {
    let mut archived = Archived::calm(seed, 5, mutant)?;
    let world = &mut archived.world;
    for group in (1..=4).map(GroupId) {
        let Some(((archiver, _), (leader, _))) = world.leader(GroupId::META).zip(world.leader(group)) else { continue };
        if !holders(world, group).contains(&archiver) {
            for follower in holders(world, group).into_iter().filter(|holder| *holder != leader) {
                world.wires.cut(leader, follower, world.now + 4_000 * MS);
                world.wires.cut(follower, leader, world.now + 4_000 * MS);
            }
            run_for_ms(world, 5_000)?;
        }
    }
    archived.finish()
}

/// A group is rebuilt from a replica that lacks archived entries. The transfers end first, so that no money is lost.
fn group_rebuild(seed: u64, mutant: Option<Mutant>) -> Result<Vec<Range>, String> {
    let mut archived = Archived::calm(seed, 5, mutant)?;
    archived.shared.bank.is_closed.store(true, Ordering::Relaxed);
    let world = &mut archived.world;
    run_for_ms(world, 1_500)?;
    let (lost, survivor) = quorum_of(world, GroupId(1 + seed % 4));
    cut_off(world, survivor, 4_100);
    run_for_ms(world, 4_000)?;
    kill(world, lost);
    Operator { lost }.finish(world)?;
    lost.into_iter().for_each(|machine| world.machines[machine].removed = true);
    run_for_ms(world, 6_000)?;
    archived.finish()
}

/// The newest file of the archive disappears, and in every second seed the node that archives then crashes.
fn lost_file(seed: u64) -> Result<Vec<Range>, String> {
    let mut archived = Archived::calm(seed, 3, None)?;
    let newest = archived.shared.files.files().keys().rfind(|path| path.starts_with("log/")).cloned();
    run_for_ms(&mut archived.world, 1_500)?;
    archived.shared.files.files().remove(&newest.ok_or("nothing was archived")?);
    if seed.is_multiple_of(2) {
        let (archiver, _) = archived.world.leader(GroupId::META).ok_or("meta has no leader")?;
        archived.world.crash(archiver, 2_000 * MS);
    }
    run_for_ms(&mut archived.world, if seed.is_multiple_of(2) { 8_000 } else { 20_000 })?;
    archived.finish()
}

fn random_faults(seed: u64) -> Result<Vec<Range>, String> {
    let plan = Plan::of(seed);
    let plan = Plan { nodes: plan.nodes.max(3), groups: 3, faulty_ms: 12_000, ..plan };
    let mut archived = Archived::start(plan, None);
    for second in 0..12 {
        archived.shared.is_down.store(archived.world.rng.chance(150), Ordering::Relaxed);
        archived.shared.is_backup_due.store(second % 4 == 3, Ordering::Relaxed);
        run_for_ms(&mut archived.world, 1_000)?;
    }
    archived.shared.is_down.store(false, Ordering::Relaxed);
    archived.finish()
}

/// Runs a scenario with some seeds, and returns the number of points in each range. `ARCHIVE_SEEDS=100` runs more.
fn ranges(scenario: impl Fn(u64) -> Result<Vec<Range>, String>) -> Vec<Vec<usize>> {
    let usual = if cfg!(feature = "long-tests") { 5 } else { 1 };
    let seeds = std::env::var("ARCHIVE_SEEDS").map_or(usual, |seeds| seeds.parse().expect("invalid seed count"));
    let run = |seed| scenario(seed).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    let points: Vec<Vec<_>> =
        (0..seeds).map(|seed| run(seed).iter().map(|range| range.points.len()).collect()).collect();
    println!("points that were restored, by seed and range: {points:?}");
    points
}

#[test]
fn every_restore_point_can_be_restored_under_random_faults() {
    let seeds = ranges(random_faults);
    assert!(seeds.iter().flatten().sum::<usize>() >= 4 * seeds.len());
}

#[test]
fn the_archive_has_no_gap_after_a_short_store_outage_and_a_crash_of_the_archiver() {
    assert!(
        ranges(|seed| archiver_crash(seed, None)).iter().all(|ranges| matches!(ranges[..], [points] if points >= 8))
    );
}

#[test]
fn a_long_store_outage_does_not_stall_writes_and_begins_a_new_archive_chain() {
    // A chain is a part of the archive without gaps. There may be more than two, because the first new chain also ends
    // if its entries were dropped before the replicas were asked to retain them.
    assert!(
        ranges(|seed| long_outage(seed, None))
            .iter()
            .all(|ranges| matches!(ranges[..], [old, .., new] if old.min(new) >= 2))
    );
}

/// The writes of one interval are several times the budget for held entries. With five nodes, the archiver's node lacks
/// some of the groups.
#[test]
fn restore_points_are_taken_by_bytes_before_the_replicas_drop_entries() -> Result<(), String> {
    let plan = Plan { groups: 4, think_us: (20_000, 80_000), ..Plan::calm(1, 5) };
    let mut archived = Archived::start(plan, None);
    archived.shared.has_long_interval.store(true, Ordering::Relaxed);
    run_for_ms(&mut archived.world, 30_000)?;
    let store = &archived.shared.files;
    let backups = block_on(read::readable(store)).map_err(text)?;
    let catalog = block_on(Catalog::list(store, "")).map_err(text)?;
    let points: Vec<_> = catalog.ranges(&backups).iter().map(|range| range.points.len()).collect();
    assert!(matches!(points[..], [points] if points >= 5), "points by range: {points:?}");
    archived.restore(&catalog.route(&backups, i64::MAX).ok_or("there is no backup")?).map(drop)
}

#[test]
fn a_lost_archive_file_leads_to_a_new_chain_and_a_new_backup() {
    assert!(ranges(lost_file).iter().all(|ranges| ranges.len() == 2));
}

#[test]
fn the_entries_of_a_deposed_leader_are_not_archived() {
    assert!(
        ranges(|seed| deposed_leader(seed, None)).iter().all(|ranges| matches!(ranges[..], [points] if points >= 8))
    );
}

#[test]
fn rebuilding_a_group_begins_a_new_archive_chain() {
    assert!(
        ranges(|seed| group_rebuild(seed, None))
            .iter()
            .all(|ranges| matches!(ranges[..], [old, .., new] if old.min(new) >= 2))
    );
}

#[test]
fn setting_clocks_back_begins_a_new_archive_chain_which_the_next_archiver_continues() -> Result<(), String> {
    const SECOND_NS: i64 = 1_000_000_000;
    let mut archived = Archived::calm(0, 3, None)?;
    let world = &mut archived.world;
    world.machines.iter_mut().for_each(|machine| machine.wall.corrected_ns = 86_400 * SECOND_NS);
    run_for_ms(world, 5_000)?;
    let (archiver, _) = world.leader(GroupId::META).ok_or("meta has no leader")?;
    let crashed_ns = world.wall_ns(archiver);
    world.crash(archiver, 2_000 * MS);
    run_for_ms(world, 7_000)?;
    let (now_ns, store) = (world.wall_ns(archiver), &archived.shared.files);
    let backups = block_on(read::readable(store)).map_err(text)?;
    let catalog = block_on(Catalog::list(store, "")).map_err(text)?;
    let route = catalog.route(&backups, now_ns).ok_or("nothing since the correction can be restored")?;
    assert!(route.point_ns > crashed_ns + SECOND_NS, "no recent point can be restored");
    assert!(route.manifest.taken_ns < crashed_ns, "the next archiver needed another backup");
    archived.restore(&route).map(drop)
}

#[cfg(feature = "long-tests")]
mod mutants {
    use super::{Archived, Mutant, Range, deposed_leader, group_rebuild, long_outage};
    use crate::hunt;

    /// Searches for a seed whose failure begins with one of `causes`. That seed must pass without the mutant.
    fn assert_detected(
        mutant: Mutant,
        scenario: fn(u64, Option<Mutant>) -> Result<Vec<Range>, String>,
        causes: &[&str],
    ) {
        let is_detected = |why: &String| causes.iter().any(|cause| why.starts_with(cause));
        let seed = hunt::find_failing_seed(mutant, 40, |seed| scenario(seed, Some(mutant)).err().filter(is_detected));
        scenario(seed, None).expect("the seed passes without the mutant");
    }

    #[test]
    fn detects_a_restore_point_that_selects_entries_by_timestamp() {
        assert_detected(Mutant::StopByClock, |seed, mutant| Archived::calm(seed, 3, mutant)?.finish(), &["point"]);
    }

    #[test]
    fn detects_uncommitted_entries_in_the_archive() {
        assert_detected(Mutant::ArchiveUncommitted, deposed_leader, &["point", "replay"]);
    }

    #[test]
    fn detects_an_archive_chain_with_a_gap() {
        assert_detected(Mutant::AcceptGap, long_outage, &["point", "replay"]);
    }

    #[test]
    fn detects_an_archive_chain_that_continues_across_a_group_rebuild() {
        assert_detected(Mutant::ChainAcrossRebuild, group_rebuild, &["point", "replay"]);
    }
}
