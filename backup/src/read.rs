//! Finds, verifies and decrypts the backups in a store.

use crate::chunk::{self, Row};
use crate::keys::{Content, Keys, hash};
use crate::manifest::{Chunk, Header, LogPosition, MANIFESTS, Manifest, RUNNING, is_future, is_name};
use crate::store::Store;
use crate::{Error, Progress, transfer};
use bytes::Bytes;
use cluster::trust::Secret;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt, TryStreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// How many manifests are read at a time. One can take tens of megabytes.
const MANIFESTS_AT_ONCE: usize = 8;

/// Returns the names of the files in a folder of the store, in order.
async fn names(store: &dyn Store, folder: &str) -> Result<BTreeSet<String>, Error> {
    let files = store.list(folder).await?;
    let names = files.iter().filter_map(|file| file.path.strip_prefix(folder)?.strip_prefix('/'));
    Ok(names.filter(|name| is_name(name)).map(String::from).collect())
}

/// Returns the names of the backups that have a manifest, ordered by start time to the nearest second.
pub async fn complete(store: &dyn Store) -> Result<BTreeSet<String>, Error> {
    names(store, MANIFESTS).await
}

/// Returns the names of all backups, including incomplete ones.
pub async fn all(store: &dyn Store) -> Result<BTreeSet<String>, Error> {
    let mut all = names(store, RUNNING).await?;
    all.extend(complete(store).await?);
    Ok(all)
}

/// Reads the manifest of a backup.
pub async fn manifest(store: &dyn Store, name: &str) -> Result<Manifest, Error> {
    let unknown = || Error::Unknown { store: store.to_string(), name: name.into() };
    if !is_name(name) {
        return Err(unknown());
    }
    match store.get(&format!("{MANIFESTS}/{name}")).await? {
        Some(file) => Manifest::decode(name, &file),
        None if store.get(&format!("{RUNNING}/{name}")).await?.is_some() => Err(Error::Incomplete(name.into())),
        None => Err(unknown()),
    }
}

/// Reads several manifests at a time, and returns them in order with their names.
fn manifests(store: &dyn Store, names: Vec<String>) -> BoxStream<'_, (String, Result<Manifest, Error>)> {
    let read = move |name: String| async move {
        let read = manifest(store, &name).await;
        (name, read)
    };
    stream::iter(names).map(read).buffered(MANIFESTS_AT_ONCE).boxed()
}

/// Reads the manifest of the newest complete backup of the cluster whose id begins with `cluster`.
///
/// It fails instead of guessing if several clusters match, if a damaged manifest may be the newest, or if the newest
/// is dated in the future and its log position does not show that it is the newest.
pub async fn newest(store: &dyn Store, cluster: &str, now_ns: i64) -> Result<Manifest, Error> {
    let mut by_cluster: BTreeMap<String, Manifest> = BTreeMap::new();
    let mut positions = Vec::new();
    let second = |name: &str| name.split('-').next().map(String::from);
    let names = complete(store).await?;
    let mut manifests = manifests(store, names.iter().rev().cloned().collect());
    while let Some((name, read)) = manifests.next().await {
        match read {
            Ok(found) if found.cluster.starts_with(cluster) => {
                positions.push(found.log);
                if by_cluster.get(&found.cluster).is_none_or(|newest| found.taken_ns > newest.taken_ns) {
                    by_cluster.insert(found.cluster.clone(), found);
                }
            }
            Ok(_) => {}
            Err(error @ Error::Store(_)) => return Err(error),
            Err(error) if by_cluster.values().all(|newest| second(&newest.name) <= second(&name)) => return Err(error),
            Err(_) => {}
        }
    }
    if by_cluster.len() > 1 {
        let listed = by_cluster.iter().map(|(cluster, newest)| {
            let lineage = newest.lineage(by_cluster.values()).map(|lineage| lineage + "; ").unwrap_or_default();
            format!("{cluster} ({lineage}newest backup {})", newest.name)
        });
        let clusters = listed.collect::<Vec<_>>().join(", ");
        return Err(Error::SeveralClusters { store: store.to_string(), clusters });
    }
    // A cluster whose time is ahead of the wall clock dates all its backups in the future.
    let is_furthest = |newest: LogPosition| {
        let is_before = |other: &&LogPosition| (other.rebuilds, other.entries) < (newest.rebuilds, newest.entries);
        positions.iter().flatten().filter(is_before).count() + 1 == positions.len()
    };
    match by_cluster.into_values().next() {
        Some(newest) if is_future(newest.taken_ns, now_ns) && !newest.log.is_some_and(is_furthest) => {
            Err(Error::Future(newest.name))
        }
        Some(newest) => Ok(newest),
        None if !names.is_empty() => Err(Error::UnknownCluster { store: store.to_string(), cluster: cluster.into() }),
        None => Err(all(store).await?.pop_last().map_or_else(|| Error::Empty(store.to_string()), Error::Incomplete)),
    }
}

/// Reads the manifests of all complete backups, except those that are damaged or of a newer release.
pub async fn readable(store: &dyn Store) -> Result<Vec<Manifest>, Error> {
    let mut found = Vec::new();
    let mut manifests = manifests(store, complete(store).await?.into_iter().collect());
    while let Some((_, read)) = manifests.next().await {
        match read {
            Err(error @ Error::Store(_)) => return Err(error),
            read => found.extend(read.ok()),
        }
    }
    Ok(found)
}

/// Returns the latest readable manifest that is encrypted under this secret.
pub(crate) async fn newest_under(store: &dyn Store, secret: &str) -> Result<Option<Manifest>, Error> {
    for name in complete(store).await?.iter().rev() {
        match manifest(store, name).await {
            Ok(found) if found.secret == secret => return Ok(Some(found)),
            Err(error @ Error::Store(_)) => return Err(error),
            _ => {}
        }
    }
    Ok(None)
}

/// Fetches a chunk and checks its hash.
async fn fetch(store: &dyn Store, manifest: &Manifest, chunk: &Chunk) -> Result<Bytes, Error> {
    checked(&manifest.name, chunk, store.get(&chunk.path()).await?)
}

/// Checks the file of a chunk that the backup with this name lists.
fn checked(backup: &str, chunk: &Chunk, file: Option<Bytes>) -> Result<Bytes, Error> {
    let damaged = |why: &str| Error::damaged(backup, format!("{} {why}", chunk.path()));
    let data = file.ok_or_else(|| damaged("is missing"))?;
    if hash(&data) == chunk.hash { Ok(data) } else { Err(damaged("does not match its checksum")) }
}

/// Checks the hash of every chunk of a backup, which needs no secret. Chunks whose paths are in `verified` are skipped,
/// and the others are added to it.
pub async fn verify(
    store: &dyn Store,
    manifest: &Manifest,
    verified: &mut BTreeSet<String>,
    progress: Progress<'_>,
) -> Result<(), Error> {
    let chunks: Vec<&Chunk> = manifest.chunks().filter(|chunk| !verified.contains(&chunk.path())).collect();
    let (mut done, total) = (0, chunks.iter().fold(0, |sum, chunk| chunk.bytes.saturating_add(sum)));
    let check = async |chunk| fetch(store, manifest, chunk).await.map(|data| (chunk, data.len()));
    let mut checked = transfer::download(store, chunks.into_iter().map(|chunk| (chunk.bytes, check(chunk))));
    while let Some((chunk, bytes)) = checked.try_next().await? {
        verified.insert(chunk.path());
        done += bytes as u64;
        progress(done, total);
    }
    Ok(())
}

/// A backup whose manifest has been authenticated with its secret.
pub struct Unlocked {
    pub manifest: Manifest,
    pub header: Header,
    pub secret: Secret,
    pub(crate) keys: Arc<Keys>,
}

impl Unlocked {
    /// Proves that the manifest lists exactly the chunks that the nodes produced for one snapshot. Together with
    /// [`verify`], this authenticates the whole backup.
    pub fn new(manifest: Manifest, secrets: &[Secret]) -> Result<Unlocked, Error> {
        let id = |secret: &Secret| secret.key_id().to_string();
        let Some(secret) = secrets.iter().find(|secret| id(secret) == manifest.secret).cloned() else {
            let given = secrets.iter().map(id).collect::<Vec<_>>().join(" and ");
            return Err(Error::OtherSecret { name: manifest.name, needed: manifest.secret, given });
        };
        let (keys, altered) = (Keys::of(&secret), || Error::damaged(&manifest.name, "its manifest was altered"));
        let header = keys.decrypt(Content::Header, &manifest.header.0).ok_or_else(altered)?;
        let header: Header = serde_json::from_slice(&header).map_err(|_| altered())?;
        if (&header.cluster, header.taken_ns, header.groups)
            != (&manifest.cluster, manifest.taken_ns, manifest.groups.len())
        {
            return Err(altered());
        }
        for (id, group) in (0..).zip(&manifest.groups) {
            let mut tag = keys.tag(&header.cut, id);
            group.chunks.iter().for_each(|chunk| tag.add(&chunk.hash));
            if tag.finish() != group.tag {
                return Err(altered());
            }
        }
        Ok(Unlocked { manifest, header, secret, keys: Arc::new(keys) })
    }

    /// Returns the rows of a group in key order, chunk by chunk, each with the chunk's stored size.
    pub fn rows<'a>(
        &'a self,
        store: &'a dyn Store,
        group: u64,
    ) -> impl Stream<Item = Result<(Vec<Row>, u64), Error>> + Unpin + 'a {
        self.download(store, group..group + 1).map(|downloaded| downloaded.and_then(Downloaded::decode))
    }

    /// Downloads the chunks of several groups in order.
    pub fn download<'a>(
        &'a self,
        store: &'a dyn Store,
        groups: Range<u64>,
    ) -> impl Stream<Item = Result<Downloaded, Error>> + Unpin + 'a {
        let groups = (0_u64..).zip(&self.manifest.groups).filter(move |(id, _)| groups.contains(id));
        let chunks = groups.flat_map(|(id, group)| group.chunks.iter().map(move |chunk| (id, chunk)));
        let get = move |group: u64, chunk: Chunk| async move {
            let (backup, keys) = (self.manifest.name.clone(), self.keys.clone());
            let file = store.get(&chunk.path()).await;
            file.map(|file| Downloaded { group, backup, chunk, file, keys })
        };
        transfer::download(store, chunks.map(move |(group, chunk)| (chunk.bytes, get(group, chunk.clone()))))
    }
}

/// The file of a chunk. Decoding is a separate step, because it takes time and the rows can be far larger.
pub struct Downloaded {
    pub group: u64,
    backup: String,
    chunk: Chunk,
    file: Option<Bytes>,
    keys: Arc<Keys>,
}

impl Downloaded {
    /// Verifies and decrypts the chunk, and returns its rows and its stored size.
    pub fn decode(self) -> Result<(Vec<Row>, u64), Error> {
        let Downloaded { backup, chunk, file, keys, .. } = self;
        let unreadable = || Error::damaged(&backup, format!("{} cannot be decrypted", chunk.path()));
        Ok((chunk::decode(&checked(&backup, &chunk, file)?, &keys).ok_or_else(unreadable)?, chunk.bytes))
    }
}
