//! Removes old backups, and the chunks and archived log that no remaining backup needs. It is safe while backups are
//! being written.

use crate::archive::Catalog;
use crate::archive::layout::LOG;
use crate::cut::Agent;
use crate::history::{self, SILENCE_NS};
use crate::manifest::{AFTER_GAP, CHUNKS, Fork, LOST_WRITES, LogPosition, MANIFESTS, RUNNING, is_future, is_name};
use crate::store::Store;
use crate::{Error, read, transfer};
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;

/// A backup that has been running for this long counts as interrupted.
const INTERRUPTED_AFTER_NS: i64 = 24 * 3600 * 1_000_000_000;

/// What to remove.
#[derive(Clone, Debug)]
pub struct Options {
    /// How many of the newest backups of each cluster are kept. Backups that were made because of a gap in the log
    /// archive do not count. Otherwise an hour with many gaps could cause weeks of backups to be removed.
    pub keep: NonZeroUsize,
    /// Removes only backups of the cluster with this id.
    pub cluster: Option<String>,
    /// Treats every incomplete backup as interrupted. A backup that is in fact still running will then fail.
    pub incomplete: bool,
    /// The current time, in nanoseconds since 1970.
    pub now_ns: i64,
    /// How far `now_ns` is ahead of the wall clock, by which the store dates its files.
    pub lead_ns: i64,
}

/// What was removed.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize)]
pub struct Pruned {
    pub removed: Vec<String>,
    pub freed_bytes: u64,
    /// Backups that may still be running. If there is one, no chunk was deleted.
    pub running: Vec<String>,
    /// Backups that are dated in the future. They stay, and do not count among those to keep.
    pub future: Vec<String>,
    /// Old backups that stay, because another copy of their cluster may need them.
    pub shared: Vec<String>,
}

/// The backups that may also belong to another copy of a cluster: those that were taken before a time.
struct Shared {
    cluster: String,
    before_ns: i64,
}

/// Removes old backups and unused chunks. It removes nothing if a manifest is unreadable, or if a backup that would be
/// kept is missing a chunk.
pub async fn prune(store: &dyn Store, options: &Options) -> Result<Pruned, Error> {
    prune_listed(store, read::complete(store).await?, Vec::new(), options).await
}

/// Like [`prune`], but removes only backups of the agent's own history, whatever `options.cluster` is. It keeps those
/// from before `started_ns`. A node that has just started passes that time, because it may be a clone whose original
/// has yet to write to the store.
pub async fn prune_own(
    agent: &Agent,
    store: &dyn Store,
    options: &Options,
    started_ns: Option<i64>,
) -> Result<Pruned, Error> {
    // The claims are checked after this listing, so they show whether another copy has made one of these backups.
    let names = read::complete(store).await?;
    let joined = agent.join(store).await?;
    let shared = joined.clone().zip(started_ns).map(|(history, before_ns)| Shared { cluster: history.id, before_ns });
    let cluster = Some(joined.unwrap_or_else(|| agent.first_history()).id);
    prune_listed(store, names, shared.into_iter().collect(), &Options { cluster, ..options.clone() }).await
}

/// Removes the manifests, the archived log and the fork of the one cluster whose id begins with `prefix`, and returns the
/// names of its backups. Pruning then frees their chunks.
pub async fn remove_cluster(store: &dyn Store, prefix: &str, now_ns: i64) -> Result<Vec<String>, Error> {
    let refused = |why: String| Error::NotRemoved { cluster: prefix.into(), why };
    let (backups, forks) = (read::readable(store).await?, Fork::list(store).await?);
    let ids = backups.iter().map(|backup| &backup.cluster).chain(forks.iter().map(|fork| &fork.history));
    let matching: BTreeSet<&String> = ids.filter(|id| id.starts_with(prefix)).collect();
    let cluster = match Vec::from_iter(matching)[..] {
        [cluster] => cluster,
        [] => return Err(Error::UnknownCluster { store: store.to_string(), cluster: prefix.into() }),
        _ => return Err(refused("the ids of several clusters begin like that".into())),
    };
    let (own, others): (Vec<_>, Vec<_>) = backups.iter().partition(|backup| backup.cluster == *cluster);
    if others.is_empty() {
        return Err(refused(format!("{store} would have no backup left")));
    }
    if let Some(fork) = forks.iter().find(|fork| fork.from == *cluster && fork.keeps_backups(now_ns)) {
        let (other, path) = (&fork.history, fork.path());
        return Err(refused(format!("they include the earlier backups of {other}. To give those up, delete {path}")));
    }
    if history::claims(store, cluster).await?.iter().any(|claim| claim.ns.abs_diff(now_ns) < SILENCE_NS as u64) {
        return Err(refused(format!("it has written to {store} in the last five minutes, so it may be running")));
    }
    // The manifests go last, so that the command can be repeated if it is interrupted.
    for folder in [LOG, LOST_WRITES] {
        transfer::delete(store, store.sizes(&format!("{folder}/{cluster}")).await?.into_keys().collect()).await?;
    }
    transfer::delete(store, own.iter().map(|backup| format!("{MANIFESTS}/{}", backup.name)).collect()).await?;
    Ok(own.into_iter().map(|backup| backup.name.clone()).collect())
}

/// Prunes among the backups in `names`. They are listed first, so that all their chunks are in the listing that follows.
async fn prune_listed(
    store: &dyn Store,
    names: BTreeSet<String>,
    mut shared: Vec<Shared>,
    options: &Options,
) -> Result<Pruned, Error> {
    let forks = Fork::list(store).await?.into_iter().filter(|fork| fork.keeps_backups(options.now_ns));
    shared.extend(forks.map(|fork| Shared { cluster: fork.from, before_ns: fork.noticed_ns }));
    // List the chunks before the markers are checked below. A backup that begins after that check writes none of the
    // listed chunks.
    let mut unused = store.sizes(CHUNKS).await?;
    unused.retain(|path, _| is_chunk(path));
    let mut pruned = expired(store, &names, &unused, &shared, options).await?;
    for name in &pruned.removed {
        store.delete(&format!("{MANIFESTS}/{name}")).await?;
    }
    spare(store, read::complete(store).await?.iter(), &mut unused).await?;
    for marker in store.list(RUNNING).await? {
        let Some(name) = marker.path.rsplit('/').next().filter(|name| is_name(name)) else { continue };
        if options.incomplete
            || (options.now_ns - options.lead_ns).saturating_sub(marker.modified_ns) > INTERRUPTED_AFTER_NS
        {
            store.delete(&marker.path).await?;
            pruned.removed.extend((!names.contains(name)).then(|| name.to_string()));
        } else {
            pruned.running.push(name.into());
        }
    }
    if !pruned.running.is_empty() {
        return Ok(pruned);
    }
    // A backup may have completed and removed its marker since the manifests were listed, so keep its chunks too.
    spare(store, read::complete(store).await?.difference(&names), &mut unused).await?;
    let mut kept = read::readable(store).await?;
    kept.retain(|backup| options.cluster.as_ref().is_none_or(|only| *only == backup.cluster));
    kept.retain(|backup| !is_future(backup.taken_ns, options.now_ns));
    unused.extend(Catalog::unused(store, &kept).await?);
    pruned.freed_bytes = unused.values().sum();
    transfer::delete(store, unused.into_keys().collect()).await?;
    Ok(pruned)
}

/// Returns [`Options::lead_ns`] for a caller whose clock may be wrong, by having the store date an empty file.
pub async fn measure_lead_ns(store: &dyn Store, now_ns: i64) -> Result<i64, Error> {
    // The lead matters only for markers, and no marker has a dot in its name.
    let path = format!("{RUNNING}/clock.probe");
    // A store that is full must still be pruned.
    if store.list(RUNNING).await?.is_empty() || store.put(&path, Default::default()).await.is_err() {
        return Ok(0);
    }
    let probe = store.list(RUNNING).await?.into_iter().find(|file| file.path == path);
    store.delete(&path).await?;
    Ok(probe.map_or(0, |probe| now_ns - probe.modified_ns))
}

/// Takes the chunks of these backups out of `unused`.
async fn spare(
    store: &dyn Store,
    names: impl Iterator<Item = &String>,
    unused: &mut BTreeMap<String, u64>,
) -> Result<(), Error> {
    for name in names {
        read::manifest(store, name).await?.chunks().for_each(|chunk| _ = unused.remove(&chunk.path()));
    }
    Ok(())
}

/// Finds the backups that are older than those to keep, and those that are dated in the future. `stored` has the size
/// of each chunk in the store.
async fn expired(
    store: &dyn Store,
    names: &BTreeSet<String>,
    stored: &BTreeMap<String, u64>,
    shared: &[Shared],
    options: &Options,
) -> Result<Pruned, Error> {
    let mut clusters: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for name in names {
        let manifest = read::manifest(store, name).await?;
        let missing = manifest.chunks().find(|chunk| stored.get(&chunk.path()) != Some(&chunk.bytes));
        let missing = missing.map(|chunk| chunk.path());
        clusters.entry(manifest.cluster).or_default().push((manifest.taken_ns, manifest.name, manifest.log, missing));
    }
    clusters.retain(|cluster, _| options.cluster.as_ref().is_none_or(|only| only == cluster));
    let mut pruned = Pruned::default();
    for (cluster, mut backups) in clusters {
        backups.sort();
        let future = backups.split_off(backups.partition_point(|(taken_ns, ..)| !is_future(*taken_ns, options.now_ns)));
        pruned.future.extend(future.into_iter().map(|(_, name, ..)| name));
        let mut counted = (0..backups.len()).rev().filter(|at| !backups[*at].1.ends_with(AFTER_GAP));
        let oldest = counted.nth(options.keep.get() - 1).unwrap_or(0);
        let kept = backups.split_off(oldest);
        if let Some((_, name, _, Some(path))) = kept.iter().find(|(.., missing)| missing.is_some()) {
            return Err(Error::damaged(name, format!("{path} is missing or has the wrong size")));
        }
        // A clock that is ahead hides that a backup is dated in the future. Such a backup must not take the place of
        // one whose log position shows that it is newer.
        let position = |log: &Option<LogPosition>| log.map(|log| (log.rebuilds, log.entries));
        let mut positions: Vec<_> = kept.iter().filter_map(|(_, _, log, _)| position(log)).collect();
        positions.sort();
        backups.sort_by_key(|(_, _, log, _)| position(log));
        for earliest in positions {
            backups.pop_if(|(_, _, log, _)| position(log) > Some(earliest));
        }
        for (taken_ns, name, ..) in backups {
            match shared.iter().any(|shared| shared.cluster == cluster && taken_ns < shared.before_ns) {
                true => pruned.shared.push(name),
                false => pruned.removed.push(name),
            }
        }
    }
    Ok(pruned)
}

/// Whether a backup wrote this file. An interrupted write leaves a suffix after the hash.
fn is_chunk(path: &str) -> bool {
    let [CHUNKS, backup, file] = path.split('/').collect::<Vec<_>>()[..] else { return false };
    is_name(backup) && file.get(..64).is_some_and(|hash| hash.bytes().all(|byte| byte.is_ascii_hexdigit()))
}
