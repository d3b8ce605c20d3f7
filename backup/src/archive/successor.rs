//! Chooses among the clusters of a store, if each was restored or recovered from the one before it.

use super::catalog::USUAL_DISTANCE_NS;
use super::layout::{LOG, PartName};
use crate::history::{self, SILENCE_NS};
use crate::manifest::Manifest;
use crate::store::Store;
use crate::{Error, read};
use std::collections::BTreeSet;

/// Returns the newest backup of the cluster that had replaced all others by the time `at_ns`, if there is one.
pub(super) async fn find(store: &dyn Store, at_ns: Option<i64>, now_ns: i64) -> Result<Option<Manifest>, Error> {
    let clusters: BTreeSet<String> = read::readable(store).await?.into_iter().map(|backup| backup.cluster).collect();
    let mut newest = Vec::new();
    for cluster in clusters {
        match read::newest(store, &cluster, now_ns).await {
            Ok(backup) => newest.push(backup),
            Err(error @ Error::Store(_)) => return Err(error),
            Err(_) => return Ok(None),
        }
    }
    newest.sort_by_key(|backup| backup.taken_ns);
    for (earlier, later) in newest.iter().zip(newest.iter().skip(1)) {
        let Some(origin) = later.origin.as_ref().filter(|origin| origin.cluster == earlier.cluster) else {
            return Ok(None);
        };
        // The time is measured in the store, because a copy of it that nobody writes to shows no signs of life.
        let seen_ns = last_point(store, later).await?.unwrap_or(0).max(later.taken_ns).min(now_ns);
        if at_ns.is_some_and(|at_ns| at_ns < origin.made_ns)
            || seen_ns.saturating_sub(origin.made_ns) < SILENCE_NS
            || !is_silent_since(store, earlier, origin.made_ns).await?
        {
            return Ok(None);
        }
    }
    Ok(newest.pop())
}

/// Whether the cluster with this newest backup has stored nothing since `since_ns`, although it would have if it were
/// running. Only a log archive shows that, because a cluster without a schedule can be silent for any length of time.
async fn is_silent_since(store: &dyn Store, newest: &Manifest, since_ns: i64) -> Result<bool, Error> {
    let Some(point_ns) = last_point(store, newest).await? else { return Ok(false) };
    let was_archiving = point_ns.saturating_add(USUAL_DISTANCE_NS) >= newest.taken_ns;
    let claimed_ns = history::claims(store, &newest.cluster).await?.last().map_or(0, |claim| claim.ns);
    Ok(was_archiving && point_ns.max(newest.taken_ns).max(claimed_ns) <= since_ns)
}

/// Returns the time of the last restore point of the backup's cluster.
async fn last_point(store: &dyn Store, backup: &Manifest) -> Result<Option<i64>, Error> {
    let files = store.list(&format!("{LOG}/{}", backup.cluster)).await?;
    Ok(files.iter().filter_map(|file| Some(PartName::parse(&file.path)?.span.point_ns)).max())
}
