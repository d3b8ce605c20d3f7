//! Tests of the stored format and of one node's part in a backup's snapshot. The simulator tests snapshots across
//! nodes.

mod archive;
mod buckets;
mod choosing;
mod clones;
mod fixture;
mod forks;
mod machine;
mod pruning;

use crate::Error;
use crate::api::{BeginBackupRequest, CUT_GONE, Cluster, NO_CUT, ReadBackupRequest};
use crate::cut::Snapshots;
use crate::manifest::{Manifest, new_name};
use crate::read::{self, Unlocked};
use crate::store::{Directory, Memory, Store};
use cluster::trust::Secret;
use fixture::{Node, SECRET, TOKEN, restored};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Returns the files of a store except the claims, which belong to no backup.
fn files_of_backups(store: &Memory) -> Vec<(String, bytes::Bytes)> {
    store.files().clone().into_iter().filter(|(path, _)| !path.starts_with("claims/")).collect()
}

fn small() -> Node {
    let node = Node::new(Snapshots::Copied);
    node.fill(1, 300);
    node.put(2, "wallet of alice", "a balance of 100");
    node
}

#[tokio::test]
async fn a_second_backup_copies_only_the_chunks_that_changed() {
    let (node, directory) = (Node::new(Snapshots::OnThreads), tempfile::tempdir().unwrap());
    let store = Directory::new(directory.path().join("new/backups"));
    node.fill(1, 3000);
    node.put(1, "large", vec![7; 1 << 20]);
    let (before, first) = (node.rows(), node.back_up(&store, "1").await.unwrap());
    node.put(1, "row 000010 inserted", vec![1; 5000]);
    let second = node.back_up(&store, "2").await.unwrap();
    assert!(first.new_bytes() > 3_000_000 && second.new_bytes() < 300_000, "{}", second.new_bytes());
    assert_eq!(restored(&store, "1").await.unwrap(), before);
    assert_eq!(restored(&store, "2").await.unwrap(), node.rows());
    assert_eq!(read::newest(&store, "", 0).await.unwrap(), second);
    let recorded = cluster::meta::read(&node.groups[0].0.store).unwrap().backups.last.unwrap();
    assert_eq!((recorded.name, recorded.taken_ns), (second.name, second.taken_ns));
}

#[tokio::test(start_paused = true)]
async fn nothing_can_be_read_without_the_secret() {
    let store = Memory::default();
    let manifest = small().back_up(&store, "1").await.unwrap();
    for (path, data) in store.files().iter() {
        let text = String::from_utf8_lossy(data);
        assert!(["alice", "balance", "row 0", TOKEN].iter().all(|word| !text.contains(word)), "{path}");
    }
    let refused = Unlocked::new(manifest.clone(), &[Secret::random()]).err().unwrap().to_string();
    assert!(refused.contains(&format!("needs the cluster secret {}", SECRET.key_id())), "{refused}");
    assert_eq!(Unlocked::new(manifest, std::slice::from_ref(&SECRET)).unwrap().header.token, TOKEN);
}

#[tokio::test(start_paused = true)]
async fn damage_in_any_file_gives_an_error_that_names_the_backup() {
    let store = Memory::default();
    small().back_up(&store, "monday").await.unwrap();
    let files = files_of_backups(&store);
    assert!(files.len() > 4);
    for (path, data) in files {
        let mut flipped = data.to_vec();
        flipped[data.len() / 2] ^= 1;
        for damaged in [Some(flipped.into()), Some(data.slice(..data.len() - 1)), Some(data.slice(..0)), None] {
            store.files().remove(&path);
            store.files().extend(damaged.map(|data| (path.clone(), data)));
            let error = restored(&store, "monday").await.unwrap_err().to_string();
            assert!(error.contains("monday"), "{path}: {error}");
        }
        store.files().insert(path, data);
    }
    restored(&store, "monday").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn an_edited_manifest_is_rejected_even_if_its_checksum_matches() {
    let (node, store) = (small(), Memory::default());
    let older = node.back_up(&store, "1").await.unwrap();
    node.put(2, "wallet of alice", "a balance of 0");
    let manifest = node.back_up(&store, "2").await.unwrap();
    let edits: [&dyn Fn(&mut Manifest); 6] = [
        &|manifest| drop(manifest.groups[1].chunks.pop()),
        &|manifest| manifest.groups[1].chunks.reverse(),
        &|manifest| manifest.groups.swap(1, 2),
        &|manifest| drop(manifest.groups.pop()),
        &|manifest| manifest.groups[2] = older.groups[2].clone(),
        &|manifest| manifest.taken_ns += 1,
    ];
    for edit in edits {
        let mut edited = manifest.clone();
        edit(&mut edited);
        store.put("manifests/2", edited.encode().into()).await.unwrap();
        assert_eq!(
            restored(&store, "2").await.unwrap_err().to_string(),
            "backup 2 is damaged: its manifest was altered"
        );
    }
    let mut escaping = manifest;
    escaping.groups[1].chunks[0].backup = "../..".into();
    assert!(matches!(Manifest::decode("2", &escaping.encode()), Err(Error::Damaged { .. })));
    assert!(matches!(Manifest::decode("2", b"commons-backup 2 x\n"), Err(Error::Newer(_))));
}

#[tokio::test(start_paused = true)]
async fn a_damaged_chunk_is_not_reused_and_a_damaged_newest_backup_is_not_skipped() {
    let (node, store) = (small(), Memory::default());
    let first = node.back_up(&store, "1").await.unwrap();
    let [flipped, missing] = [0, 1].map(|at| &first.groups[1].chunks[at]);
    store.put(&flipped.path(), vec![0; flipped.bytes as usize].into()).await.unwrap();
    store.delete(&missing.path()).await.unwrap();
    node.back_up(&store, "2").await.unwrap();
    assert_eq!(restored(&store, "2").await.unwrap(), node.rows());
    store.put("manifests/2", "junk".into()).await.unwrap();
    assert!(matches!(read::newest(&store, "", 0).await, Err(Error::Damaged { name, .. }) if name == "2"));
}

#[tokio::test(start_paused = true)]
async fn a_backup_fails_if_a_group_keeps_applying_entries() {
    let (node, store) = (small(), Memory::default());
    node.groups[2].0.moves.store(true, Ordering::Relaxed);
    let error = node.back_up(&store, "1").await.unwrap_err();
    assert!(matches!(&error, Error::Cluster(error) if error.is(&NO_CUT)), "{error}");
    assert!(store.files().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_pause_ends_by_itself_and_keeps_the_order_of_proposals() {
    let node = small();
    let groups = vec![wire::ids::GroupId(2)];
    let pin = crate::cut::PeerRequest::Pin { cut: "abandoned".into(), secret: SECRET.key_id(), groups };
    node.agent.serve(&wire::endpoint::encode(&pin).unwrap()).await.unwrap();
    let before = node.rows();
    ["first", "second"].into_iter().for_each(|value| node.put(2, "held", value));
    tokio::task::yield_now().await;
    assert_eq!(node.rows(), before);
    tokio::time::advance(Duration::from_millis(900)).await;
    tokio::task::yield_now().await;
    assert_eq!(node.rows()[1][&b"\x01held"[..]], "second");
}

#[tokio::test(start_paused = true)]
async fn chunks_are_read_in_order_and_an_idle_snapshot_is_released() {
    let node = small();
    let cut = node.agent.call(BeginBackupRequest::default()).await.unwrap().cut;
    let read = |chunk| node.agent.call(ReadBackupRequest::default().cut(cut.clone()).node(1).group(1).chunk(chunk));
    assert_eq!(read(0).await.unwrap(), read(0).await.unwrap());
    assert!(read(2).await.unwrap_err().is(&CUT_GONE) && read(u64::MAX).await.is_err());
    read(1).await.unwrap();
    tokio::time::advance(Duration::from_secs(121)).await;
    tokio::task::yield_now().await;
    assert!(read(1).await.unwrap_err().is(&CUT_GONE));
}

#[test]
fn a_backup_name_contains_its_start_time() {
    assert_eq!(new_name(1_772_330_400_500_000_000, 0x0a00_0123), "20260301T020000Z-000123");
}

#[cfg(feature = "s3")]
#[test]
fn an_invalid_location_is_rejected_before_any_request() {
    use crate::store::{S3Options, open};
    let keys = S3Options { access_key_id: "id".into(), secret_access_key: "key".into(), ..S3Options::default() };
    for (location, options, expected) in [
        ("s3://bucket", S3Options::default(), "needs an access key"),
        ("s3://", keys.clone(), "name of the bucket"),
        ("gs://bucket", keys.clone(), "neither a directory"),
        ("s3://bucket", S3Options { endpoint: "localhost:9000".into(), ..keys.clone() }, "must be a URL"),
        ("s3://bucket", S3Options { region: "a b".into(), ..keys.clone() }, "region"),
        ("s3://bucket", S3Options { access_key_id: "a\nb".into(), ..keys.clone() }, "visible ASCII"),
    ] {
        let error = open(location, &options, |_| Err("no client is needed".into())).err().unwrap().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
