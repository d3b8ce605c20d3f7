//! Tests of an original and its clone that share a store. `clones` simulates their races.

use super::machine::{Machine, World, keep_one, pass, restore_newest};
use crate::archive::{Wanted, choose};
use crate::cut::Host;
use crate::manifest::Fork;
use crate::prune::{prune, remove_cluster};
use crate::store::{Memory, Store};
use crate::{Error, read};

const DAY_MS: u64 = 86_400_000;

/// Writes a key and makes a backup. Returns the backup's name.
async fn back_up(machine: &Machine, store: &Memory) -> String {
    pass(1000).await;
    machine.write();
    machine.back_up(store, machine.backup_name()).await.unwrap().name
}

/// Returns a store, the names of two backups in it, the machine that made them, and a clone of that machine.
async fn cloned() -> (Memory, [String; 2], [Machine; 2]) {
    let (store, original) = (Memory::default(), Machine::found(&World::new(0, None)));
    let shared = [back_up(&original, &store).await, back_up(&original, &store).await];
    pass(1000).await;
    let clone = Machine::start(&original.world, original.disk());
    (store, shared, [original, clone])
}

#[tokio::test(start_paused = true)]
async fn both_copies_restore_exactly_after_each_has_made_and_pruned_backups() {
    for first in [0, 1] {
        let (store, shared, machines) = cloned().await;
        let world = &machines[0].world;
        let started_ns = [None, Some(world.now_ns())];
        // The original may prune its backups until the clone shows itself, so it only does so afterwards here.
        back_up(&machines[first], &store).await;
        for turn in first + 1..first + 7 {
            back_up(&machines[turn % 2], &store).await;
            machines[turn % 2].prune(&store, started_ns[turn % 2].filter(|_| turn < 3)).await.unwrap();
        }
        let asked = restore_newest(&store, world, "").await.unwrap_err().to_string();
        for machine in &machines {
            let id = machine.history().await;
            assert!(asked.contains("--cluster") && asked.contains(&id), "{asked}");
            assert_eq!(restore_newest(&store, world, &id).await.unwrap(), machine.state());
        }
        assert_eq!(machines[first].history().await, machines[first].agent.first_history().id);
        // Each has its newest backup, and the three from before the fork stay.
        let left = read::complete(&store).await.unwrap();
        assert!(left.len() == 5 && shared.iter().all(|name| left.contains(name)), "{left:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_clone_that_has_just_started_keeps_the_backups_of_a_quiet_original() {
    let (store, shared, [_, clone]) = cloned().await;
    let started_ns = clone.world.now_ns();
    let own = back_up(&clone, &store).await;
    back_up(&clone, &store).await;
    let pruned = clone.prune(&store, Some(started_ns)).await.unwrap();
    assert_eq!((pruned.removed, pruned.shared), (vec![own], shared.to_vec()));
}

#[tokio::test(start_paused = true)]
async fn a_restart_keeps_the_history_and_so_does_an_older_copy_of_the_store() {
    let (store, _, [_, restarted]) = cloned().await;
    let older = Memory::default();
    older.files().clone_from(&store.files());
    for _ in 0..20 {
        back_up(&restarted, &store).await;
    }
    back_up(&restarted, &older).await;
    assert_eq!(restarted.history().await, restarted.agent.first_history().id);
    assert_eq!(store.list("claims").await.unwrap().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn restore_asks_although_the_original_has_stopped_before_its_first_backup_after_the_fork() {
    let (store, _, [original, clone]) = cloned().await;
    back_up(&clone, &store).await;
    assert!(original.prune(&store, None).await.unwrap().removed.is_empty());
    let asked = restore_newest(&store, &original.world, "").await.unwrap_err().to_string();
    assert!(asked.contains(&original.history().await) && asked.contains("no backup yet"), "{asked}");
    // The cluster's id now selects the clone.
    let by_id = Wanted { cluster: original.agent.first_history().id, ..Wanted::default() };
    let warnings = choose(&store, &by_id, original.world.now_ns()).await.unwrap().warnings.concat();
    assert!(warnings.contains(&format!("--cluster {}", original.history().await)), "{warnings}");
}

#[tokio::test(start_paused = true)]
async fn the_backups_from_before_a_fork_stay_for_thirty_days_or_until_its_record_is_deleted() {
    for is_deleted in [false, true] {
        let (store, shared, [original, clone]) = cloned().await;
        back_up(&clone, &store).await;
        back_up(&original, &store).await;
        let now_ns = || original.world.now_ns();
        let early = Wanted { cluster: original.history().await, at_ns: Some(now_ns() - 1_500_000_000), name: None };
        let refused = choose(&store, &early, now_ns()).await.unwrap_err().to_string();
        assert!(refused.ends_with(&format!("use --cluster {}", clone.history().await)), "{refused}");
        pass(29 * DAY_MS).await;
        assert_eq!(prune(&store, &keep_one(now_ns())).await.unwrap().shared, shared);
        match is_deleted {
            true => store.delete(&Fork::list(&store).await.unwrap()[0].path()).await.unwrap(),
            false => pass(DAY_MS).await,
        }
        back_up(&original, &store).await;
        assert_eq!(clone.prune(&store, None).await.unwrap().removed, shared);
    }
}

#[tokio::test(start_paused = true)]
async fn a_clone_that_has_stopped_can_be_removed_but_the_backups_that_the_original_needs_cannot() {
    let (store, _, [original, clone]) = cloned().await;
    back_up(&original, &store).await;
    let of_clone = back_up(&clone, &store).await;
    let (world, [original_id, clone_id]) = (&original.world, [original.history().await, clone.history().await]);
    let remove = async |id: &str| remove_cluster(&store, id, world.now_ns()).await.map_err(|why| why.to_string());
    assert!(remove(&clone_id).await.unwrap_err().contains("last five minutes"));
    pass(DAY_MS).await;
    assert!(remove(&original_id).await.unwrap_err().contains("the earlier backups of"));
    assert!(remove("").await.unwrap_err().contains("several clusters"));
    assert!(matches!(remove_cluster(&store, "unknown", 0).await, Err(Error::UnknownCluster { .. })));
    assert_eq!(remove(&clone_id[..8]).await.unwrap(), [of_clone]);
    assert!(remove(&original_id).await.unwrap_err().contains("no backup left"));
    assert_eq!(prune(&store, &keep_one(world.now_ns())).await.unwrap().removed.len(), 2);
    assert_eq!(restore_newest(&store, world, "").await.unwrap(), original.state());
}
