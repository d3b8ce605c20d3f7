//! Updates meta by a read-modify-write that no other update can interleave with.

use super::eviction::Voters;
use super::rows::Rows;
use super::{Meta, MetaError, WRITER, caught_up, key, put, read};
use crate::entry::{Entry, Fence};
use crate::group::{Group, Settled, commit};
use storage::replica::ReplicaStore;
use storage::state::Op;
use wire::ids::Term;

/// Writes `meta` as the metadata of a new cluster, unless there is some already, and returns what is stored.
///
/// `epoch` must be random and used only once.
pub async fn bootstrap(
    group: &dyn Group,
    store: &ReplicaStore,
    meta: &Meta,
    epoch: u64,
    now_ns: i64,
) -> Result<Meta, MetaError> {
    caught_up(group).await?;
    let writer = FencedWriter::open(group, epoch, now_ns).await?;
    if let Err(MetaError::Missing(_)) = read(store) {
        let meta = Meta { voters: Voters::of_all(meta), ..meta.clone() };
        writer.write(1, difference(&Rows::new(), meta.rows()?)).await?;
    }
    read(store)
}

/// Applies `change` to meta on its leader, and returns the new version. If nothing changes, no row is written.
///
/// `epoch` must be random and used only once. Of two concurrent updates, one ends as `NotRun` and may be retried.
pub async fn update<T>(
    group: &dyn Group,
    store: &ReplicaStore,
    epoch: u64,
    now_ns: i64,
    change: impl FnOnce(&mut Meta) -> Result<T, String>,
) -> Result<(T, Meta), MetaError> {
    caught_up(group).await?;
    let writer = FencedWriter::open(group, epoch, now_ns).await?;
    let before = read(store)?;
    let mut after = before.clone();
    let answer = change(&mut after).map_err(MetaError::Refused)?;
    if after == before {
        return Ok((answer, before));
    }
    after.topology.version = before.topology.version + 1;
    writer.write(1, difference(&before.rows()?, after.rows()?)).await?;
    Ok((answer, after))
}

fn difference(before: &Rows, after: Rows) -> Vec<Op> {
    let gone = before.keys().filter(|name| !after.contains_key(*name));
    let mut ops: Vec<Op> = gone.map(|name| Op::Delete { key: key(name).into() }).collect();
    let changed = after.into_iter().filter(|(name, row)| before.get(name) != Some(row));
    ops.extend(changed.map(|(name, row)| put(&name, row)));
    ops
}

/// A writer that holds a fencing token (see [`crate::entry`]). If another writer takes a new token before this one
/// writes, the write is ignored. So a writer never overwrites a change that it has not read.
pub(super) struct FencedWriter<'a> {
    group: &'a dyn Group,
    term: Term,
    epoch: u64,
    now_ns: i64,
}

impl FencedWriter<'_> {
    pub(super) async fn open(group: &dyn Group, epoch: u64, now_ns: i64) -> Result<FencedWriter<'_>, MetaError> {
        let term = group.leading().ok_or(MetaError::NotLeading)?;
        let writer = FencedWriter { group, term, epoch, now_ns };
        writer.write(0, vec![]).await?;
        Ok(writer)
    }

    pub(super) async fn write(&self, n: u64, ops: Vec<Op>) -> Result<(), MetaError> {
        let fence = Fence { writer: WRITER.into(), epoch: self.epoch, n };
        match commit(self.group, self.term, Entry { fence, now_ns: self.now_ns, ops }).await {
            Settled::Applied => Ok(()),
            how => Err(MetaError::Settled(how)),
        }
    }
}
