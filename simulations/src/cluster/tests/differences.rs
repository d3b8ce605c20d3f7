//! Replicas are compared at markers in their log, and those that differ are replaced.

use super::directed::{cut_off, settled, until};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use cluster::entry::Entry;
use cluster::group::Group;
use cluster::meta::differences::{self, Difference};
use cluster::meta::{Meta, absence::Absence};
use cluster::topology::Placement;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use storage::replica::StateHash;
use wire::ids::{GroupId, NodeId, ReplicaId};

const GROUP: GroupId = GroupId(1);

fn with_few_writes(seed: u64, nodes: usize) -> Plan {
    Plan { think_us: (50_000, 150_000), ..Plan::calm(seed, nodes) }
}

fn meta(world: &World) -> &Meta {
    world.newest_meta().expect("the cluster exists")
}

fn leader(world: &World, group: GroupId) -> Option<NodeId> {
    world.machines.iter().find_map(|host| host.life.as_ref()?.handles[&group].leading().and(host.node))
}

/// Records a comparison in which the replicas on the nodes `wrong` have each a hash of their own.
fn record(meta: &mut Meta, group: GroupId, wrong: &BTreeSet<NodeId>) {
    let hashes = meta.topology.of(group).map(|placed| (placed.replica, wrong.get(&placed.node))).collect();
    differences::record(meta, group, differences::find(&hashes));
}

/// Makes a change that records a difference. It is repeated, because a concurrent update of meta can reject it.
fn change(world: &mut World, change: impl Fn(&mut Meta) -> Result<(), String> + Clone + 'static) {
    let is_recorded = |world: &World| !meta(world).differences.is_empty();
    let attempt = |_| {
        world.script(change.clone());
        world.run_until(world.now + 1_000 * MS, is_recorded).expect("no checker fails");
        is_recorded(world)
    };
    assert!((0..3).any(attempt), "the difference was not recorded");
}

#[test]
fn all_replicas_show_the_same_index_and_rows_at_a_marker_under_writes_and_faults() {
    let mut compared = 0;
    for seed in 0..if cfg!(feature = "long-tests") { 40 } else { 2 } {
        let mut world = settled(Plan::calm(seed, 3));
        // Applying is slow, so that one round often has entries on both sides of a marker.
        world.plan.apply_us = (5, 30_000);
        let seen = Arc::new(Mutex::new(BTreeMap::<u64, Vec<StateHash>>::new()));
        for step in 0..80 {
            let victim = world.rng.below(3) as usize;
            match step {
                20 => world.crash(victim, 300 * MS),
                50 => cut_off(&mut world, victim, 500),
                _ => {}
            }
            for machine in 0..world.machines.len() {
                let (id, seen) = (world.epoch(), seen.clone());
                let Some(life) = &world.machines[machine].life else { continue };
                life.slots[&GROUP].on_marker(move |id, store| {
                    seen.lock().unwrap().entry(id).or_default().push(store.hash().unwrap())
                });
                if let Some(term) = life.handles[&GROUP].leading().filter(|_| !world.machines[machine].paused) {
                    life.handles[&GROUP].propose(term, Entry::marker(id), Box::new(drop));
                    world.schedule_components(machine);
                }
            }
            world.run_until(world.now + 50 * MS, |_| false).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        }
        world.heal().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        for hashes in seen.lock().unwrap().values() {
            assert!(hashes.iter().all(|hash| *hash == hashes[0]), "seed {seed}: {hashes:?}");
            compared += usize::from(hashes.len() >= 3);
        }
    }
    assert!(compared >= 30, "only {compared} markers reached three replicas");
}

#[test]
fn a_differing_leader_leaves_its_group_before_a_new_replica_is_placed() {
    let cases = [(3, GROUP, 1), (3, GroupId::META, 1), (5, GROUP, 1), (3, GROUP, 2)];
    for (seed, (nodes, group, count)) in (0..).zip(cases) {
        let mut world = settled(with_few_writes(seed, nodes));
        let mut before: Vec<Placement> = meta(&world).topology.of(group).copied().collect();
        before.sort_by_key(|placed| Some(placed.node) != leader(&world, group));
        let wrong: BTreeSet<NodeId> = before[..count].iter().map(|placed| placed.node).collect();
        change(&mut world, move |meta| {
            record(meta, group, &wrong);
            differences::replace(meta, group, &wrong)
        });
        let placed = |world: &World| meta(world).topology.of(group).map(|one| one.replica).collect::<Vec<ReplicaId>>();
        until(&mut world, |world| placed(world).iter().any(|new| before.iter().all(|old| old.replica != *new)));
        assert!(before[..count].iter().all(|old| !placed(&world).contains(&old.replica)), "seed {seed}");
        until(&mut world, |world| world.unrest().is_none());
        assert_eq!((placed(&world).len(), differences::all(meta(&world)).count()), (3, 0), "seed {seed}");
        world.heal().expect("the cluster recovers");
    }
}

#[test]
fn a_replica_in_the_minority_stops_leading_and_unsafe_replacements_are_refused() {
    let mut world = settled(with_few_writes(0, 3));
    world.run_until(world.now + 5_000 * MS, |_| false).expect("no checker fails");
    let wrong = leader(&world, GROUP).expect("the group has a leader");
    change(&mut world, move |meta| {
        record(meta, GROUP, &[wrong].into());
        Ok(())
    });
    until(&mut world, |world| leader(world, GROUP).is_some_and(|node| node != wrong));

    let (mut meta, right) = (meta(&world).clone(), NodeId(wrong.0 % 3 + 1));
    let refusal = |meta: &Meta, nodes| differences::replace(&mut meta.clone(), GROUP, &nodes).unwrap_err();
    assert!(refusal(&meta, [right].into()).contains("known to differ"));
    meta.absent.insert(right, Absence::Down);
    assert!(refusal(&meta, [wrong].into()).contains("is down"));
    record(&mut meta, GROUP, &[wrong, right].into());
    assert!(differences::all(&meta).map(|(_, how)| how).eq([Difference::Undecided; 3]));
    assert!(refusal(&meta, [1, 2, 3].map(NodeId).into()).contains("must stay"));
    record(&mut meta, GROUP, &BTreeSet::new());
    assert!(meta.differences.is_empty());
}
