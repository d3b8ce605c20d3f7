//! Copies a *cut*, a consistent snapshot of all groups, from a cluster to a store. This needs no secret, and holds only
//! a few megabytes in memory at a time.

use crate::api::{
    BackupChunk, BackupCut, BackupGroup, BackupOrigin, BeginBackupRequest, CUT_GONE, Cluster, EndBackupRequest,
    ReadBackupBatchRequest, ReadBackupRequest,
};
use crate::keys::hash;
use crate::manifest::{CHUNKS, Chunk, Group, LogPosition, MANIFESTS, Manifest, RUNNING};
use crate::store::Store;
use crate::transfer::{self, Window};
use crate::{Error, Progress, history, read};
use cluster::meta::Origin;
use futures::stream::FuturesUnordered;
use futures::{StreamExt, TryStreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::mpsc;
use tokio::time::Instant;

/// How many groups are read at a time.
const CONCURRENCY: usize = 4;
/// How many snapshots are tried if nodes fail during the copy.
const ATTEMPTS: usize = 3;

/// How a backup is made.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The name, from [`crate::manifest::new_name`].
    pub name: String,
    /// Copies every chunk, even if an earlier backup has it.
    pub full: bool,
    /// Whether the backup was started by the backup schedule.
    pub scheduled: bool,
}

/// A complete backup.
#[derive(Debug)]
pub struct Created {
    pub manifest: Manifest,
    /// The error, if the cluster could not record this backup as its latest one.
    pub unrecorded: Option<wire::Error>,
}

/// Makes a backup. When this returns `Ok`, all of it is durable in the store.
pub async fn create<C: Cluster>(
    cluster: &C,
    store: &dyn Store,
    options: &Options,
    progress: Progress<'_>,
) -> Result<Created, Error> {
    // No chunk is pruned while the marker exists, so the marker is written before earlier backups are examined.
    let marker = format!("{RUNNING}/{}", options.name);
    store.put(&marker, "This backup is being written, or was interrupted.\n".into()).await?;
    let mut may_have_manifest = false;
    let created = copy_and_commit(cluster, store, options, progress, &marker, &mut may_have_manifest).await;
    // Delete the chunks of a failed backup, because they could fill the store. If its manifest may have been written,
    // keep them: another backup may have reused them, and only pruning can tell whether they are needed.
    if !may_have_manifest && let Err(error) = delete_chunks(store, &options.name).await {
        tracing::warn!(%error, "could not delete the chunks of a failed backup");
    }
    if let Err(error) = store.delete(&marker).await {
        tracing::warn!(%error, "could not delete the marker of a backup");
    }
    created
}

async fn delete_chunks(store: &dyn Store, name: &str) -> Result<(), Error> {
    let paths = store.sizes(&format!("{CHUNKS}/{name}")).await?.into_keys().collect();
    transfer::delete(store, paths).await
}

async fn copy_and_commit<C: Cluster>(
    cluster: &C,
    store: &dyn Store,
    options: &Options,
    progress: Progress<'_>,
    marker: &str,
    may_have_manifest: &mut bool,
) -> Result<Created, Error> {
    let stored = if options.full { BTreeMap::new() } else { store.sizes(CHUNKS).await? };
    let copier = Copier { cluster, store, options, progress, known: Mutex::default(), done: AtomicU64::new(0) };
    let mut attempt = 0;
    loop {
        attempt += 1;
        let cut = cluster.call(BeginBackupRequest::default()).await?;
        let end = EndBackupRequest::default().cut(cut.cut.clone());
        let committed = async {
            claim(cluster, store, &cut).await?;
            let manifest = copier.copy(cut, &stored).await?;
            *may_have_manifest = true;
            commit(store, &manifest, marker).await.map(|()| manifest)
        };
        match committed.await {
            Ok(manifest) => {
                let end = end.name(manifest.name.clone()).taken_ns(manifest.taken_ns).scheduled(options.scheduled);
                return Ok(Created { manifest, unrecorded: cluster.call(end).await.err() });
            }
            Err(error) => {
                // If this fails too, the nodes release the snapshot after a while.
                let _ = cluster.call(end).await;
                if attempt == ATTEMPTS || !matches!(error, Error::Cluster(_)) {
                    return Err(error);
                }
            }
        }
    }
}

/// Fails if the cut must not be stored under its id, because the cluster has forked. The next cut has the new id.
async fn claim<C: Cluster>(cluster: &C, store: &dyn Store, cut: &BackupCut) -> Result<(), Error> {
    let Some(of_cut) = &cut.history else { return Ok(()) };
    let joined = history::join(cluster, store, of_cut.clone()).await?;
    match joined.id == of_cut.id && history::claim(cluster, store, &joined.id).await? {
        true => Ok(()),
        false => Err(CUT_GONE.refuse(format!("another copy of this cluster writes to {store}")).into()),
    }
}

/// Writes the manifest, and checks that the backup's `running` marker still exists. If it does, no chunk has been
/// pruned, and every later prune sees the manifest.
async fn commit(store: &dyn Store, manifest: &Manifest, marker: &str) -> Result<(), Error> {
    let path = format!("{MANIFESTS}/{}", manifest.name);
    store.put(&path, manifest.encode().into()).await?;
    if store.get(marker).await?.is_none() {
        store.delete(&path).await?;
        return Err(Error::Abandoned(manifest.name.clone()));
    }
    Ok(())
}

/// A chunk that is not in the store yet, with its data.
type Upload = (Chunk, Vec<u8>);

struct Copier<'a, C> {
    cluster: &'a C,
    store: &'a dyn Store,
    options: &'a Options,
    progress: Progress<'a>,
    /// The chunks that need not be copied, by hash.
    known: Mutex<BTreeMap<String, Chunk>>,
    done: AtomicU64,
}

impl<C: Cluster> Copier<'_, C> {
    /// Copies a snapshot to the store. `stored` holds the size of each chunk that is already in the store.
    async fn copy(&self, cut: BackupCut, stored: &BTreeMap<String, u64>) -> Result<Manifest, Error> {
        if !stored.is_empty()
            && let Some(base) = read::newest_under(self.store, &cut.secret).await?
        {
            let present = base.chunks().filter(|chunk| stored.get(&chunk.path()) == Some(&chunk.bytes));
            self.known().extend(present.map(|chunk| (chunk.hash.clone(), chunk.clone())));
        }
        self.done.store(0, Ordering::Relaxed);
        let (hash_only, total) = (!self.known().is_empty(), cut.groups.iter().map(|group| group.bytes).sum());
        let (uploads, queue) = mpsc::channel(1);
        let reads: Vec<_> = cut
            .groups
            .iter()
            .map(|group| self.read_group(&cut.cut, group, hash_only, total, uploads.clone()))
            .collect();
        drop(uploads);
        let reads = stream::iter(reads).buffer_unordered(CONCURRENCY).try_collect::<BTreeMap<u64, Group>>();
        let (groups, uploaded) = futures::join!(reads, self.upload(queue));
        let groups = uploaded.and(groups)?;
        let BackupCut { cluster, taken_ns, secret, header, entries, rebuilds, origin, history, .. } = cut;
        let fork = history.and_then(|history| history.fork());
        let origin = origin.map(|BackupOrigin { cluster, made_ns, recovered }| Origin { cluster, made_ns, recovered });
        let log = (entries > 0).then_some(LogPosition { entries, rebuilds });
        let (name, groups) = (self.options.name.clone(), groups.into_values().collect());
        Ok(Manifest { name, cluster, taken_ns, secret, header, groups, origin, fork, log })
    }

    /// Reads the chunks of a group, and sends the new ones to `uploads`.
    async fn read_group(
        &self,
        cut: &str,
        group: &BackupGroup,
        hash_only: bool,
        total: u64,
        uploads: mpsc::Sender<Upload>,
    ) -> Result<(u64, Group), Error> {
        let request = ReadBackupRequest::default().cut(cut.into()).group(group.group).node(group.node);
        let mut chunks = Vec::new();
        loop {
            let first = request.clone().chunk(chunks.len() as u64).hash_only(hash_only);
            let mut batch = self.read_batch(first.clone(), Vec::new()).await?;
            let (mut reused, mut missing) = (Vec::new(), Vec::new());
            for (number, read) in (first.chunk..).zip(&batch) {
                let chunk = self.reusable(&read.hash).await?;
                missing.extend(chunk.is_none().then_some(number));
                reused.push(chunk);
            }
            if hash_only && !missing.is_empty() {
                batch = self.read_batch(first, missing).await?;
            }
            for (read, reused) in batch.into_iter().zip(reused) {
                let chunk = match reused {
                    Some(chunk) => chunk,
                    None => self.enqueue(&read.hash, read.data.0, &uploads).await?,
                };
                let done = self.done.fetch_add(chunk.bytes, Ordering::Relaxed) + chunk.bytes;
                (self.progress)(done, total.max(done));
                chunks.push(chunk);
                if !read.tag.is_empty() {
                    return Ok((group.group, Group { chunks, tag: read.tag }));
                }
            }
        }
    }

    /// Reads the chunks from `first` on. Before format 6, nodes return only one at a time.
    async fn read_batch(&self, mut first: ReadBackupRequest, with_data: Vec<u64>) -> Result<Vec<BackupChunk>, Error> {
        if self.cluster.active_format() >= wire::Format::V6 {
            return Ok(self.cluster.call(ReadBackupBatchRequest { first, with_data }).await?.chunks);
        }
        first.hash_only &= with_data.is_empty();
        Ok(vec![self.cluster.call(first).await?])
    }

    /// Returns the stored chunk with this hash. In a local store the chunk is verified first, so that the new backup
    /// does not reuse a damaged chunk.
    async fn reusable(&self, wanted: &str) -> Result<Option<Chunk>, Error> {
        let Some(chunk) = self.known().get(wanted).cloned() else { return Ok(None) };
        let is_intact =
            !self.store.is_local() || self.store.get(&chunk.path()).await?.is_some_and(|data| hash(&data) == wanted);
        Ok(is_intact.then_some(chunk))
    }

    async fn enqueue(&self, expected: &str, data: Vec<u8>, uploads: &mpsc::Sender<Upload>) -> Result<Chunk, Error> {
        let chunk = Chunk { backup: self.options.name.clone(), hash: hash(&data), bytes: data.len() as u64 };
        if chunk.hash != expected {
            return Err(wire::error::reasons::STORAGE.refuse("a chunk was damaged on its way from the node").into());
        }
        uploads.send((chunk.clone(), data)).await.map_err(|_| Error::Store("an upload has failed".into()))?;
        Ok(chunk)
    }

    /// Stores the queued chunks, many at a time. After a failure it still waits for the uploads in flight, because they
    /// could otherwise arrive after the failed backup's chunks have been deleted.
    async fn upload(&self, mut queue: mpsc::Receiver<Upload>) -> Result<(), Error> {
        let (mut window, mut running) = (Window::for_uploads(self.store), FuturesUnordered::new());
        let (mut hashes, mut result) = (BTreeSet::<String>::new(), Ok::<(), Error>(()));
        let put = |(chunk, data): Upload| async move {
            // Signing takes time, so let the connections of the other uploads make progress first.
            tokio::task::yield_now().await;
            let began = Instant::now();
            let stored = self.store.put(&chunk.path(), data.into()).await;
            (chunk, began.elapsed(), stored)
        };
        loop {
            tokio::select! {
                biased;
                Some(finished) = running.next() => {
                    let (chunk, took, stored): (Chunk, _, _) = finished;
                    window.release(chunk.bytes, took);
                    match stored {
                        Ok(()) => drop(self.known().insert(chunk.hash.clone(), chunk)),
                        Err(error) => result = result.and(Err(error)),
                    }
                }
                Some(upload) = queue.recv(), if result.is_ok() && window.has_room() => {
                    // Several groups can have the same chunk, and some servers limit the writes to one object.
                    if hashes.insert(upload.0.hash.clone()) {
                        window.admit(upload.0.bytes);
                        running.push(put(upload));
                    }
                }
                else => return result,
            }
        }
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<String, Chunk>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
