//! Tests that restore a node's disk from an old backup, and show when the cluster detects that and when it cannot.

use super::directed::{cut_off, settled, until};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use cluster::meta::{Meta, NodeRow, controller};
use std::sync::Arc;
use storage::disk::{CrashMode, MemoryDisk};
use storage::state::Memory;
use wire::ids::GroupId;

const GROUP: GroupId = GroupId(1);

/// A snapshot of a running machine's folder.
struct Backup {
    machine: usize,
    disk: MemoryDisk,
    engine: Memory,
    meta: Option<Arc<Meta>>,
}

impl Backup {
    fn of(world: &World, machine: usize) -> Backup {
        let at = &world.machines[machine];
        Backup {
            machine,
            disk: at.disk.copy().crash(CrashMode::Kept),
            engine: at.engine.crash(),
            meta: at.meta.clone(),
        }
    }

    fn put_back(self, world: &mut World, down_ms: u64) {
        world.crash(self.machine, down_ms * MS);
        let at = &mut world.machines[self.machine];
        (at.disk, at.engine, at.meta, at.put_back) = (self.disk, Arc::new(self.engine), self.meta, true);
    }
}

fn pass(world: &mut World, ms: u64) {
    world.run_until(world.now + ms * MS, |_| false).expect("nothing is violated");
}

/// Three nodes whose leaders are where they stay, and the machines: the group's leader first.
fn three(seed: u64) -> (World, [usize; 3]) {
    let mut world = settled(Plan::calm(seed, 3));
    pass(&mut world, 5_000);
    let (leader, _) = world.leader(GROUP).expect("led");
    (world, [0, 1, 2].map(|next| (leader + next) % 3))
}

#[test]
fn the_leader_it_acknowledged_to_gives_it_away_and_it_is_replaced() {
    let mut replaced = 0;
    for seed in 0..20 {
        let (mut world, machines) = three(seed);
        let backup = Backup::of(&world, machines[1 + seed as usize % 2]);
        // From a few entries to more than the leader's log keeps.
        pass(&mut world, 200 + seed * 200);
        let term = |world: &World| world.leader(GROUP).map(|(_, view)| view.term);
        let (before, down_ms) = (term(&world), seed % 5 * 700);
        // Unheard, or the leader may fill its log again before the first heartbeat.
        world.wires.cut(backup.machine, machines[0], world.now + (down_ms + 300) * MS);
        backup.put_back(&mut world, down_ms);
        pass(&mut world, down_ms + 300);
        // While it is down the placement controller may share out the leaders anew.
        assert!(world.counts.wipes == 1 || term(&world) != before, "seed {seed}: the same leader, and it goes on");
        world.heal().expect("it heals");
        replaced += world.counts.wipes;
    }
    println!("replaced in {replaced} of 20");
    assert!(replaced >= 8, "{replaced} of 20");
}

#[test]
fn back_at_once_it_is_replaced_or_filled_again_and_nothing_is_lost() {
    for seed in 5..15 {
        let (mut world, [_, old, _]) = three(seed);
        let backup = Backup::of(&world, old);
        pass(&mut world, 200 + seed * 200);
        backup.put_back(&mut world, 0);
        pass(&mut world, 300);
        world.heal().expect("it heals");
    }
}

#[test]
fn under_leaders_elected_without_it_it_catches_up_like_one_that_lags() {
    for seed in 0..10 {
        let (mut world, [old, others @ ..]) = three(seed);
        let backup = Backup::of(&world, old);
        pass(&mut world, 200 + seed * 400);
        backup.put_back(&mut world, 6_000);
        others.into_iter().for_each(|machine| world.crash(machine, MS));
        pass(&mut world, 6_500);
        world.heal().expect("nothing is lost");
        assert_eq!(world.counts.wipes, 0);
    }
}

/// The limit, shown: nobody who is up knows better. Only the checkers do.
#[test]
fn with_one_that_lags_it_is_a_quorum_that_loses_acknowledged_writes() {
    let (mut world, [leader, old, lags]) = three(0);
    let backup = Backup::of(&world, old);
    cut_off(&mut world, lags, 2_000);
    pass(&mut world, 1_900);
    world.crash(leader, 60_000 * MS);
    backup.put_back(&mut world, 1);
    let why = world.run_until(world.now + 10_000 * MS, |_| false).expect_err("two histories");
    assert!(why.contains("another applied"), "{why}");
}

#[test]
fn meta_refuses_a_folder_that_missed_two_starts() {
    let mut world = settled(Plan::calm(0, 3));
    let mut put_back: NodeRow = world.row(1);
    put_back.incarnation.0 += 1;
    for _ in 0..2 {
        world.crash(1, MS);
        until(&mut world, |world| world.machines[1].life.as_ref().is_some_and(|life| life.member.registered));
    }
    let mut meta = world.newest().expect("founded").clone();
    let why = controller::register(&mut meta, put_back).expect_err("refused");
    assert!(why.contains("old backup"), "{why}");
}
