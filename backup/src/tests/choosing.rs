//! Tests of which backup counts as the newest, when several clusters share a store or a clock was wrong.

use crate::manifest::{MANIFESTS, Manifest};
use crate::prune::{Options, prune};
use crate::store::{Memory, Store};
use crate::{Error, read};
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
            log: None,
        };
        store.put(&format!("{MANIFESTS}/{name}"), manifest.encode().into()).await.unwrap();
    }
    store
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
    let options = Options { keep: NonZeroUsize::MIN, cluster: None, incomplete: false, now_ns: 3 * HOUR_NS };
    let pruned = prune(&store, &options).await.unwrap();
    assert!(pruned.removed == ["1"] && pruned.future == ["9"], "{pruned:?}");
    assert_eq!(Vec::from_iter(read::complete(&store).await.unwrap()), ["2", "9"]);
}
