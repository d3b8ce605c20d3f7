//! Tests that a node stores the cluster's key only encrypted with the cluster secret, both from its first start and
//! after a rotation.

use crate::testing::live_node::{TIMEOUT, keyring, live};
use cluster::member::kind;
use cluster::meta::DataKey;
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::transport::{self, Me};
use cluster::trust::rotation::Begin;
use cluster::trust::{Keyring, Secret, file};
use node_server::bootstrap::cached_meta::{self, CachedMeta};
use node_server::bootstrap::formats;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio::time::{interval, timeout};

fn cached(data: &Path) -> CachedMeta {
    cached_meta::load(data, &keyring(data)).unwrap().expect("the cluster metadata should be cached")
}

/// Rotates the cluster secret without a grace period, and waits until the node has discarded the old one.
async fn rotate(data: &Path, listen: String) {
    let (keyring, new) = (keyring(data), Secret::random());
    let begin = MetaRequest::Rotate(Begin::new(&keyring, &new, Duration::ZERO));
    let (me, body) = (Me::asking(None, formats::known()), wire::codec::encode(&begin).unwrap().into());
    let answer = transport::ask(&listen, &keyring, me, kind::META, body, Instant::now() + TIMEOUT).await.unwrap();
    assert!(matches!(wire::codec::decode(&answer).unwrap(), MetaResponse::Meta(Some(_))));
    let given_up = async {
        let mut look = interval(Duration::from_millis(20));
        while std::fs::read_to_string(data.join(file::FILE)).unwrap() != new.text() + "\n" {
            look.tick().await;
        }
    };
    timeout(TIMEOUT, given_up).await.expect("the secret file should hold only the new secret");
}

fn files(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { files(&path, found) } else { found.push(path) }
    }
}

/// Returns all files in the data directory that contain `bytes`.
fn lies_in(data: &Path, bytes: &[u8]) -> Vec<PathBuf> {
    let mut all = vec![];
    files(data, &mut all);
    all.retain(|path| std::fs::read(path).unwrap().windows(bytes.len()).any(|part| part == bytes));
    all
}

#[test]
fn the_data_key_is_never_stored_in_plain_text_before_or_after_a_rotation() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    live(&data, async |_| {});
    let first = keyring(&data);
    let before = cached(&data).meta.data_key;
    let key = before.open(&first).unwrap();
    assert_eq!(lies_in(&data, &key), Vec::<PathBuf>::new());
    let DataKey::Wrapped(wrap) = &before else { panic!("{before:?}") };
    assert!(!lies_in(&data, wrap).is_empty(), "the search should find the wrapped key on disk");
    live(&data, async |listen| rotate(&data, listen).await);
    let after = cached(&data).meta.data_key;
    let (now, DataKey::Wrapped(wrap)) = (keyring(&data), &after) else { panic!("{after:?}") };
    assert_ne!(now.current(), first.current());
    assert_eq!(Keyring::named_in(wrap).unwrap(), now.current().key_id());
    assert_eq!(after.open(&now).unwrap(), key, "rotating the secret should not change the data key");
    assert_eq!(lies_in(&data, &key), Vec::<PathBuf>::new());
}
