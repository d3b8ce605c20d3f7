//! Tests that a migration runs each commit of a step exactly once, although nodes crash and lose contact meanwhile, and
//! that no call sees a part of it.

use super::directed::{cut_off, until};
use super::lost_nodes::run_for_ms;
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use crate::consensus::Trace;
use crate::probe::{self, AppendRequest, LookRequest};
use crate::run::Run;
use crate::workload::Workload;
use cluster::meta::MigrationProgress;
use sdk::migration::{Migration, Step, Visit};
use sdk::{Read, Table, Tx};
use std::sync::Arc;
use std::time::Duration;
use wire::Format;

const SEEDS: u64 = if cfg!(feature = "long-tests") { 60 } else { 6 };
const ENTITIES: u64 = 24;
const TOKEN: u64 = 7;
/// The items of an entity after the migration: its own, and one count of runs for each commit of the step.
const MIGRATED: [u64; 4] = [TOKEN, 1, 1, 1];

static ITEMS: Table<u64, u64> = Table::new("items");
static MIGRATION: Migration = Migration {
    format: Format::V8,
    steps: &[&[Step { name: "counts", service: "probe", table: "head", run: count_commit }]],
    merged: &[],
    reviews: Vec::new,
};

/// Takes three commits, each of which counts in an item of its own how often it has run.
fn count_commit(tx: &mut Tx, visit: &mut Visit) -> sdk::Result<()> {
    let commit = visit.cursor.first().copied().unwrap_or(0);
    let key = 100 + u64::from(commit);
    let runs = tx.get_at(&ITEMS, &key)?.unwrap_or(0);
    visit.next = (commit < 2).then(|| vec![commit + 1]);
    tx.put_at(&ITEMS, &key, &(runs + 1))
}

async fn write_and_watch(run: Run) -> Result<(), String> {
    let clients = ["ann", "bob"].map(|account| run.client(account));
    let place = |n: u64| (&clients[n as usize % 2], format!("e{n}"));
    for (client, entity) in (0..ENTITIES).map(place) {
        client.call(AppendRequest { entity, token: TOKEN }).await.map_err(|error| error.to_string())?;
    }
    while run.goes_on() {
        let (client, entity) = place(run.between(0, ENTITIES - 1));
        if let Ok(seen) = client.try_once("look", Duration::from_millis(200), LookRequest { entity }).await
            && seen.items != [TOKEN]
            && seen.items != MIGRATED
        {
            return Err(format!("a call saw the items {:?}", seen.items));
        }
        run.pause(20).await;
    }
    for (client, entity) in (0..ENTITIES).map(place) {
        let seen = client.call(LookRequest { entity }).await.map_err(|error| error.to_string())?;
        if seen.items != MIGRATED {
            return Err(format!("after the migration, an entity has the items {:?}", seen.items));
        }
    }
    Ok(())
}

/// Returns a cluster that has data, and whose nodes have just been stopped with a migration ahead of them.
fn stopped_for_migration(seed: u64) -> Result<World, String> {
    let plan =
        Plan { groups: 2, clients: 1, think_us: (100_000, 400_000), chunk_bytes: 64 << 10, ..Plan::calm(seed, 3) };
    let mut world = World::new(Plan { sync_us: (2_000, 20_000), ..plan }, Trace::default());
    let services = || vec![probe::service().migrated_by(&MIGRATION)];
    world.populate(Arc::new(services), &[Workload::new("migration", write_and_watch)]);
    world.start();
    until(&mut world, |world| world.counts.joins == 2 && world.unrest().is_none());
    run_for_ms(&mut world, 5_000)?;
    assert!(world.script(|meta| {
        meta.migration = Some(MigrationProgress { from: Format::V7, ..Default::default() });
        Ok(())
    }));
    until(&mut world, |world| world.machines.iter().flat_map(|host| &host.meta).all(|meta| !meta.is_migrated()));
    (0..3).for_each(|machine| world.crash(machine, 100 * MS));
    Ok(world)
}

#[test]
fn each_commit_of_a_step_runs_once_despite_crashes_and_partitions() {
    let scenario = |seed| {
        let (mut world, mut faults) = (stopped_for_migration(seed)?, 0);
        while faults < 12 {
            until(&mut world, |world| (0..3).any(|machine| world.leads_meta(machine)));
            let pause_ms = world.rng.between(50, 600);
            run_for_ms(&mut world, pause_ms)?;
            if world.newest_meta().is_some_and(|meta| meta.is_migrated()) {
                break;
            }
            let machine = world.rng.between(0, 2) as usize;
            match world.rng.between(0, 2) {
                0 => cut_off(&mut world, machine, 1_500),
                1 => world.crash(machine, 100 * MS),
                _ => (0..3).for_each(|machine| world.crash(machine, 100 * MS)),
            }
            faults += 1;
        }
        until(&mut world, |world| world.newest_meta().is_some_and(|meta| meta.is_migrated()));
        world.heal().map(|()| faults)
    };
    let faults: u64 = (0..SEEDS).map(|seed| scenario(seed).unwrap_or_else(|why| panic!("seed {seed}: {why}"))).sum();
    assert!(faults >= SEEDS, "only {faults} faults have interrupted a migration");
}
