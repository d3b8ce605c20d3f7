//! Tests of which backup counts as the newest, when several clusters share a store or a clock was wrong.

use crate::archive::{Wanted, choose};
use crate::history::Claim;
use crate::manifest::{LogPosition, MANIFESTS, Manifest};
use crate::prune::{Options, prune};
use crate::store::{Memory, Store};
use crate::{Error, read};
use cluster::meta::Origin;
use std::num::NonZeroUsize;

const HOUR_NS: i64 = 3600 * 1_000_000_000;

/// Returns a store with empty backups, each given as its name, its cluster and its time in hours.
async fn store_with(backups: &[(&str, &str, i64)]) -> Memory {
    let store = Memory::default();
    for &(name, cluster, hour) in backups {
        let manifest = Manifest {
            name: name.into(),
            cluster: cluster.into(),
            taken_ns: hour * HOUR_NS,
            secret: String::new(),
            header: Default::default(),
            groups: vec![],
            origin: None,
            fork: None,
            log: None,
        };
        store.put(&format!("{MANIFESTS}/{name}"), manifest.encode().into()).await.unwrap();
    }
    store
}

fn add_point(store: &Memory, cluster: &str, ns: i64) {
    let path = format!("log/{cluster}/0-0-0-secret/{}-0-1-00000000-0-last", ns / 1_000_000);
    store.files().insert(path, Default::default());
}

#[tokio::test]
async fn a_cluster_must_be_chosen_if_the_store_holds_backups_of_several() {
    let store = store_with(&[("1", "aa11", 1), ("2", "aa11", 2), ("3", "aa22", 3)]).await;
    let newest = |cluster| read::newest(&store, cluster, 9 * HOUR_NS);
    for ambiguous in ["", "aa"] {
        let error = newest(ambiguous).await.unwrap_err().to_string();
        assert!(error.ends_with("--cluster: aa11 (newest backup 2), aa22 (newest backup 3)"), "{error}");
    }
    assert_eq!([newest("aa1").await.unwrap().name, newest("aa22").await.unwrap().name], ["2", "3"]);
    assert!(matches!(newest("bb").await, Err(Error::UnknownCluster { .. })));
}

#[tokio::test]
async fn a_backup_dated_in_the_future_does_not_count_as_the_newest() {
    let store = store_with(&[("1", "a", 1), ("2", "a", 2), ("9", "a", 9)]).await;
    assert!(matches!(read::newest(&store, "", 3 * HOUR_NS).await, Err(Error::Future(name)) if name == "9"));
    let options =
        Options { keep: NonZeroUsize::MIN, cluster: None, incomplete: false, lead_ns: 0, now_ns: 3 * HOUR_NS };
    let pruned = prune(&store, &options).await.unwrap();
    assert!(pruned.removed == ["1"] && pruned.future == ["9"], "{pruned:?}");
    assert_eq!(Vec::from_iter(read::complete(&store).await.unwrap()), ["2", "9"]);
}

#[tokio::test]
async fn a_backup_dated_in_the_future_is_the_newest_only_if_its_log_position_is_the_furthest() {
    let at = |rebuilds, entries| Some(LogPosition { entries, rebuilds });
    for (other, is_newest) in [(at(0, 4), true), (at(0, 5), false), (at(0, 6), false), (at(1, 4), false), (None, false)]
    {
        let store = store_with(&[("2", "a", 2), ("9", "a", 9)]).await;
        for (name, log) in [("2", other), ("9", at(0, 5))] {
            let manifest = Manifest { log, ..read::manifest(&store, name).await.unwrap() };
            store.put(&format!("{MANIFESTS}/{name}"), manifest.encode().into()).await.unwrap();
        }
        match read::newest(&store, "", 3 * HOUR_NS).await {
            Ok(newest) => assert!(is_newest && newest.name == "9", "{other:?}"),
            Err(error) => assert!(!is_newest && matches!(error, Error::Future(_)), "{other:?}: {error}"),
        }
    }
}

#[tokio::test]
async fn no_clock_makes_pruning_remove_the_backup_with_the_latest_data() {
    for (hour, left) in [(0, "1 2 9"), (3, "2 9"), (99, "2 9")] {
        let store = store_with(&[("1", "a", 1), ("2", "a", 2), ("9", "a", 9)]).await;
        for (name, entries) in [("9", 1), ("1", 2), ("2", 3)] {
            let log = Some(LogPosition { entries, rebuilds: 0 });
            let manifest = Manifest { log, ..read::manifest(&store, name).await.unwrap() };
            store.put(&format!("{MANIFESTS}/{name}"), manifest.encode().into()).await.unwrap();
        }
        let now_ns = hour * HOUR_NS;
        let options = Options { keep: NonZeroUsize::MIN, cluster: None, incomplete: false, lead_ns: 0, now_ns };
        prune(&store, &options).await.unwrap();
        assert_eq!(Vec::from_iter(read::complete(&store).await.unwrap()).join(" "), left, "hour {hour}");
    }
}

#[tokio::test]
async fn a_restored_cluster_is_chosen_only_if_it_has_replaced_all_others() {
    // Cluster `b` was restored from `a` at hour 2. Each row has the origin of `c` with the hour of that restore, the
    // hour of the last restore point of `a`, the wanted hour, the current hour, and whether `c` is chosen.
    for row @ (origin, made, archived, at, now, is_chosen) in [
        ("b", 5, 1, None, 9, true),
        ("b", 5, 1, Some(7), 9, true),
        ("b", 5, 1, Some(4), 9, false),
        ("b", 5, 1, None, 5, false),
        ("b", 5, 3, None, 9, false),
        ("b", 3, 1, None, 9, false),
        ("a", 5, 1, None, 9, false),
        ("unrelated", 5, 1, None, 9, false),
    ] {
        let store = store_with(&[("1", "a", 1), ("4", "b", 4), ("6", "c", 6)]).await;
        for (name, cluster, hour) in [("4", "a", 2), ("6", origin, made)] {
            let origin = Some(Origin { cluster: cluster.into(), made_ns: hour * HOUR_NS, recovered: false });
            let manifest = Manifest { origin, ..read::manifest(&store, name).await.unwrap() };
            store.put(&format!("{MANIFESTS}/{name}"), manifest.encode().into()).await.unwrap();
        }
        add_point(&store, "a", archived * HOUR_NS);
        add_point(&store, "b", 4 * HOUR_NS);
        let wanted = Wanted { at_ns: at.map(|hour: i64| hour * HOUR_NS), ..Default::default() };
        match choose(&store, &wanted, now * HOUR_NS).await {
            Ok(route) => assert!(is_chosen && route.manifest.name == "6", "{row:?}"),
            Err(error) => assert!(!is_chosen && matches!(error, Error::SeveralClusters { .. }), "{row:?}: {error}"),
        }
    }
}

#[tokio::test]
async fn a_restored_copy_is_not_chosen_while_production_may_only_be_quiet() {
    const MINUTE_NS: i64 = HOUR_NS / 60;
    // Production has a backup at minute 60, and staging is restored and backed up at minute 120. Each row has the minutes
    // of production's last point, of its last claim and of staging's last point, and whether staging is chosen.
    for row @ (point, claim, staging_point, is_chosen) in [
        (Some(119), Some(119), 125, true),
        (Some(119), None, 125, true),
        (Some(119), Some(119), 124, false),
        (Some(119), Some(121), 125, false),
        (Some(10), None, 500, false),
        (None, Some(60), 500, false),
    ] {
        let store = store_with(&[("1", "production", 1), ("2", "staging", 2)]).await;
        let origin = Some(Origin { cluster: "production".into(), made_ns: 2 * HOUR_NS, recovered: false });
        let manifest = Manifest { origin, ..read::manifest(&store, "2").await.unwrap() };
        store.put("manifests/2", manifest.encode().into()).await.unwrap();
        add_point(&store, "staging", staging_point * MINUTE_NS);
        point.into_iter().for_each(|minute: i64| add_point(&store, "production", minute * MINUTE_NS));
        let claim = claim.map(|minute: i64| Claim { ns: minute * MINUTE_NS, issuer: 1 });
        store.files().extend(claim.map(|claim| (format!("claims/production/{claim}"), Default::default())));
        match choose(&store, &Wanted::default(), 99 * HOUR_NS).await {
            Ok(route) => assert!(is_chosen && route.manifest.name == "2", "{row:?}"),
            Err(error) => assert!(!is_chosen && matches!(error, Error::SeveralClusters { .. }), "{row:?}: {error}"),
        }
    }
}
