//! Keeps the backups of a cluster apart from those of its clones (P32).
//!
//! A store groups backups and archived log by *history*, whose id is at first the cluster's id. A copy of the cluster's
//! disks has the same id, so every write to a store is preceded by a *claim*:
//!
//! 1. The cluster commits the claim's name to its meta group, after it has taken the cut or the point to be stored.
//! 2. The writer stores the empty file `claims/HISTORY/NAME`, and then lists that folder.
//! 3. If the cluster has not issued one of the listed claims, it *forks*: it takes a new id, and the writer begins again.
//!
//! Of two copies that claim at once, at least one lists the other's file. A copy that knows a claim was made after that
//! claim was committed, and so has all the data that was stored under it. Everything under one id therefore belongs to
//! one sequence of writes.
//!
//! A cluster that knows its data directories to be copies forks before its first claim, even if the original is silent.

use crate::api::{BackupHistory, CheckClaimsRequest, ClaimBackupsRequest, Cluster};
use crate::manifest::{CLAIMS, Fork, LOST_WRITES, is_name};
use crate::store::Store;
use crate::{Error, read};
use std::fmt;

const MS: i64 = 1_000_000;
/// The most claims that are checked at a time. A folder has more only if deleting them fails, and the older ones have
/// been checked then.
const CHECKED_MAX: usize = 64;
/// A cluster with a backup schedule makes a claim every minute, even if it is idle. It counts as gone once it has missed
/// five of them.
pub(crate) const SILENCE_NS: i64 = 300_000 * MS;
/// How long the backups from before a fork are kept. The time is limited, because they keep all later log too.
const SHARED_FOR_NS: i64 = 30 * 86_400_000 * MS;

/// The name of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Claim {
    /// The time in nanoseconds since 1970, or later. It rises with each claim of a cluster.
    pub ns: i64,
    /// A random number that identifies the process which issued the claim.
    pub issuer: u64,
}

impl Claim {
    pub(crate) fn parse(name: &str) -> Option<Claim> {
        let (ns, issuer) = name.split_once('-')?;
        let claim = Claim { ns: ns.parse().ok()?, issuer: u64::from_str_radix(issuer, 16).ok()? };
        (claim.to_string() == name).then_some(claim)
    }

    fn path(self, history: &str) -> String {
        format!("{CLAIMS}/{history}/{self}")
    }
}

impl fmt::Display for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:019}-{:016x}", self.ns, self.issuer)
    }
}

impl Fork {
    /// Returns the forks that are recorded in a store. The operator dismisses one by deleting its file.
    pub async fn list(store: &dyn Store) -> Result<Vec<Fork>, Error> {
        Ok(store.sizes(LOST_WRITES).await?.keys().filter_map(|path| Fork::parse(path)).collect())
    }

    fn parse(path: &str) -> Option<Fork> {
        let [LOST_WRITES, history, file] = path.split('/').collect::<Vec<_>>()[..] else { return None };
        let (ms, from) = file.split_once('-')?;
        let noticed_ns = ms.parse::<i64>().ok()?.checked_mul(MS)?;
        (is_name(history) && is_name(from)).then(|| Fork { history: history.into(), from: from.into(), noticed_ns })
    }

    /// Returns the path of the fork's record in a store.
    pub fn path(&self) -> String {
        format!("{LOST_WRITES}/{}/{}-{}", self.history, self.noticed_ns / MS, self.from)
    }

    /// Whether pruning still keeps the backups from before the fork. The copy that kept the id may be the clone, and
    /// its `backup.keep` must not decide about the backups of the original.
    pub fn keeps_backups(&self, now_ns: i64) -> bool {
        now_ns.saturating_sub(self.noticed_ns) < SHARED_FOR_NS
    }

    /// Records the fork, if the store has the former history.
    async fn record(&self, store: &dyn Store) -> Result<(), Error> {
        let Fork { history, from, .. } = self;
        let has_claims = !claims(store, from).await?.is_empty();
        if !has_claims && !read::readable(store).await?.iter().any(|backup| backup.cluster == *from) {
            return Ok(());
        }
        let text = format!(
            "Two copies of a cluster have written here, because it was cloned or its disks were rolled back. One now has \
             the id {history}. The other, and all earlier backups, have the id {from}. Delete this file to let those \
             backups be pruned.\n"
        );
        store.put(&self.path(), text.into()).await
    }
}

impl BackupHistory {
    /// Returns the fork with which the history began, unless it is the cluster's first.
    pub fn fork(&self) -> Option<Fork> {
        let fork = || Fork { history: self.id.clone(), from: self.forked_from.clone(), noticed_ns: self.forked_ns };
        (!self.forked_from.is_empty()).then(fork)
    }
}

/// Returns the claims of a history, oldest first.
pub(crate) async fn claims(store: &dyn Store, history: &str) -> Result<Vec<Claim>, Error> {
    let files = store.sizes(&format!("{CLAIMS}/{history}")).await?;
    Ok(files.keys().filter_map(|path| Claim::parse(path.rsplit('/').next()?)).collect())
}

/// Shows the claims of `history` to the cluster, and returns the history that it has afterwards.
async fn check<C: Cluster>(cluster: &C, history: &str, claims: &[Claim]) -> Result<BackupHistory, Error> {
    let claims = claims.iter().rev().take(CHECKED_MAX).map(Claim::to_string).collect();
    Ok(cluster.call(CheckClaimsRequest::default().history(history.into()).claims(claims)).await?)
}

/// Returns the history under which the cluster may claim this store. That is `history`, unless another copy of the
/// cluster has written there. A new history's fork is recorded before its first claim.
pub async fn join<C: Cluster>(
    cluster: &C,
    store: &dyn Store,
    mut history: BackupHistory,
) -> Result<BackupHistory, Error> {
    loop {
        let claims = claims(store, &history.id).await?;
        let checked = check(cluster, &history.id, &claims).await?;
        if checked.id == history.id {
            if let Some(fork) = history.fork().filter(|_| claims.is_empty()) {
                fork.record(store).await?;
            }
            return Ok(history);
        }
        history = checked;
    }
}

/// Returns whether the cuts and points that the cluster has taken so far may be stored under `history`, which must come
/// from [`join`]. If not, the cluster has forked.
pub async fn claim<C: Cluster>(cluster: &C, store: &dyn Store, history: &str) -> Result<bool, Error> {
    let name = cluster.call(ClaimBackupsRequest::default()).await?.name;
    let own = Claim::parse(&name).ok_or_else(|| Error::Store(format!("{name:?} is not the name of a claim")))?;
    store.put(&own.path(history), Default::default()).await?;
    let claims = claims(store, history).await?;
    let has_passed = check(cluster, history, &claims).await?.id == history;
    let obsolete: Vec<Claim> = match has_passed {
        // The previous claim stays, because a listing that is under way may miss the new one.
        true => claims.into_iter().filter(|claim| *claim < own).rev().skip(1).take(CHECKED_MAX).collect(),
        // Nothing is stored under this claim, so the other copy need not fork because of it.
        false => vec![own],
    };
    for claim in obsolete {
        if let Err(error) = store.delete(&claim.path(history)).await {
            tracing::debug!(%error, "could not delete a claim");
            break;
        }
    }
    Ok(has_passed)
}
