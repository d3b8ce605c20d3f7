//! Simulates machines that are cloned, killed and rolled back, while all of them archive to, back up to and prune one
//! slow and unreliable store. `CLONE_SEEDS=1000` runs more seeds.

use super::machine::{Disk, Machine, State, World, pass, restore, restore_newest};
use crate::archive::{Catalog, Wanted, choose};
use crate::cut::{Archiver, Host, Mutant, OpenStore};
use crate::store::{File, Memory, Store};
use crate::{Error, read};
use bytes::Bytes;
use futures::executor::block_on;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::task::JoinHandle;

const RUNNING_MAX: usize = 3;
const EVENTS: usize = 10;

/// What the machines share.
#[derive(Default)]
struct Site {
    files: Memory,
    /// Every state that a machine has had.
    states: Mutex<BTreeSet<State>>,
    violations: Mutex<Vec<String>>,
    /// Ends the faults and the writes.
    is_calm: AtomicBool,
}

/// One machine's connection to the store, which checks what the machine overwrites and deletes.
struct Link {
    site: Arc<Site>,
    machine: Machine,
    /// The backup that the machine is making.
    backup: Mutex<String>,
}

impl Link {
    fn is_unlucky(&self, one_in: u64) -> bool {
        !self.site.is_calm.load(Relaxed) && self.machine.world.below(one_in) == 0
    }

    async fn travel(&self) {
        pass(self.machine.world.below(if self.is_unlucky(40) { 3000 } else { 20 })).await;
    }

    async fn request<T>(&self, effect: impl Future<Output = T>) -> T {
        self.travel().await;
        let result = effect.await;
        self.travel().await;
        result
    }

    fn check_pruned(&self, name: &str) {
        let (files, wanted) = (&self.site.files, Wanted { name: Some(name.into()), ..Wanted::default() });
        if let Ok(route) = block_on(choose(files, &wanted, self.machine.world.now_ns()))
            && block_on(restore(files, &route)).is_ok_and(|state| !state.is_subset(&self.machine.state()))
        {
            self.site.violations.lock().unwrap().push(format!("another copy has pruned {name}"));
        }
    }

    async fn write(&self) {
        let world = &self.machine.world;
        while !self.site.is_calm.load(Relaxed) {
            self.machine.write();
            self.site.states.lock().unwrap().insert(self.machine.state());
            pass(world.below(if self.is_unlucky(4) { 8000 } else { 600 })).await;
        }
    }

    async fn back_up(&self) {
        loop {
            pass(self.machine.world.below(5000)).await;
            let name = self.machine.backup_name();
            self.backup.lock().unwrap().clone_from(&name);
            // Both may fail, and the schedule prunes after a failed backup too.
            let _ = self.machine.back_up(self, name).await;
            let _ = self.machine.prune(self, None).await;
        }
    }

    async fn run(self: Arc<Link>) {
        let store: Arc<dyn Store> = self.clone();
        let open: OpenStore = Box::new(move || Box::pin(std::future::ready(Ok(store.clone()))));
        let archiver = Archiver::new(self.machine.agent.clone(), Duration::from_millis(500), open);
        let archive = async {
            if !self.is_unlucky(5) {
                archiver.run(|| ()).await;
            }
        };
        futures::join!(archive, self.write(), self.back_up());
    }
}

#[async_trait::async_trait]
impl Store for Link {
    async fn put(&self, path: &str, data: Bytes) -> Result<(), Error> {
        if self.is_unlucky(30) {
            return Err(Error::Store("the store is down".into()));
        }
        let put = async {
            if self.site.files.files().insert(path.into(), data.clone()).is_some_and(|before| before != data) {
                self.site.violations.lock().unwrap().push(format!("{path} was overwritten"));
            }
            Ok(())
        };
        self.request(put).await
    }

    async fn get(&self, path: &str) -> Result<Option<Bytes>, Error> {
        self.request(self.site.files.get(path)).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<File>, Error> {
        self.request(self.site.files.list(folder)).await
    }

    async fn delete(&self, path: &str) -> Result<(), Error> {
        if let Some(name) = path.strip_prefix("manifests/") {
            self.check_pruned(name);
        }
        self.request(self.site.files.delete(path)).await
    }
}

impl std::fmt::Display for Link {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.site.files.fmt(f)
    }
}

/// A running machine. Dropping it kills the machine.
struct Process(Arc<Link>, JoinHandle<()>);

impl Process {
    fn start(site: &Arc<Site>, machine: Machine) -> Process {
        let link = Arc::new(Link { site: site.clone(), machine, backup: Mutex::default() });
        Process(link.clone(), tokio::spawn(link.run()))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.1.abort();
        // The marker of an interrupted backup would keep the log from being pruned for a day.
        self.0.site.files.files().remove(&format!("running/{}", self.0.backup.lock().unwrap()));
    }
}

impl Site {
    fn copy_of_store(&self) -> Memory {
        let copy = Memory::default();
        copy.files().clone_from(&self.files.files());
        copy
    }

    /// Checks that every listed point restores to a state that a machine has had, and that the states of one id are
    /// those of one sequence of writes. `seen` holds the states that earlier audits have restored, by id.
    async fn audit(&self, seen: &mut BTreeMap<String, BTreeSet<State>>) -> Result<(), String> {
        self.violations.lock().unwrap().pop().map_or(Ok(()), Err)?;
        let store = self.copy_of_store();
        let catalog = Catalog::list(&store, "").await.unwrap();
        for backup in read::readable(&store).await.unwrap().chunks(1) {
            let (id, ranges) = (&backup[0].cluster, catalog.ranges(backup));
            for point_ns in ranges.into_iter().flat_map(|range| range.points) {
                let state = restore(&store, &catalog.route(backup, point_ns).unwrap()).await;
                let state = state.map_err(|why| format!("a point of {id} cannot be restored: {why}"))?;
                if !state.is_empty() && !self.states.lock().unwrap().contains(&state) {
                    return Err(format!("a point of {id} is a mixture"));
                }
                let others = seen.entry(id.clone()).or_default();
                if !others.iter().all(|other| other.is_subset(&state) || state.is_subset(other)) {
                    return Err(format!("{id} has the points of two copies"));
                }
                others.insert(state);
            }
        }
        Ok(())
    }
}

/// Returns the number of histories that have had a backup.
async fn simulate(seed: u64, mutant: Option<Mutant>) -> Result<usize, String> {
    let (world, site, mut seen) = (World::new(seed, mutant), Arc::new(Site::default()), BTreeMap::new());
    let mut running = vec![Process::start(&site, Machine::found(&world))];
    let mut snapshots: Vec<Disk> = Vec::new();
    for _ in 0..EVENTS {
        pass(world.below(4000)).await;
        site.audit(&mut seen).await?;
        let chosen = world.below(running.len() as u64) as usize;
        snapshots.push(running[chosen].0.machine.disk());
        // With the newest snapshot this is a restart or a fresh clone. With an older one, it is a rollback or a late clone.
        let age = if world.below(3) == 0 { world.below(snapshots.len() as u64) } else { 0 };
        if running.len() == RUNNING_MAX || world.below(3) == 0 {
            running.remove(chosen);
        }
        let disk = snapshots[snapshots.len() - 1 - age as usize].clone();
        running.push(Process::start(&site, Machine::start(&world, disk)));
    }
    pass(2000).await;
    site.is_calm.store(true, Relaxed);
    pass(30_000).await;
    site.audit(&mut seen).await?;
    let store = site.copy_of_store();
    for Process(link, _) in &running {
        let (id, state) = (link.machine.history().await, link.machine.state());
        if restore_newest(&store, &world, &id).await.map_err(|why| why.to_string())? != state {
            return Err(format!("{id} does not restore to the state of its machine"));
        }
    }
    match restore_newest(&store, &world, "").await {
        Ok(_) if seen.len() > 1 => Err("restore has chosen one of several histories".into()),
        _ => Ok(seen.len()),
    }
}

#[tokio::test(start_paused = true)]
async fn no_copy_of_a_cluster_prunes_overwrites_or_mixes_with_another() {
    let seeds = std::env::var("CLONE_SEEDS").map_or(8, |seeds| seeds.parse().expect("invalid seed count"));
    let mut histories = 0;
    for seed in 0..seeds {
        histories += simulate(seed, None).await.unwrap_or_else(|why| panic!("seed {seed}: {why}")) as u64;
    }
    assert!(histories >= 3 * seeds, "only {histories} histories");
}

#[tokio::test(start_paused = true)]
async fn the_simulation_detects_unchecked_and_missing_claims() {
    for mutant in [Mutant::IgnoreClaims, Mutant::ClaimOnce] {
        let mut seed = 0;
        let why = loop {
            assert!(seed < 40, "{mutant:?} was not detected");
            match simulate(seed, Some(mutant)).await {
                Ok(_) => seed += 1,
                Err(why) => break why,
            }
        };
        println!("{mutant:?}, seed {seed}: {why}");
    }
}
