//! Distributes the rows of a restored cluster over another number of groups, while no node runs (P24).
//!
//! Messages are numbered for each pair of groups and cannot move, so `deliver` first runs those that were in flight.
//! Every row is then copied to the groups that `home` names. The *successors* of an old group are the new groups that
//! own any of its slots.

mod deliver;
mod home;
#[cfg(test)]
mod tests;

use super::losses::store::{AuditState, HOME};
use super::walk::walk;
use crate::clock::grace::STEP;
use crate::rows::{Committed, engine_error};
use crate::shard::SAGA;
use bytes::Bytes;
use cluster::meta::Meta;
use cluster::runtime::{Mark, marks_in, put_mark};
use home::{Home, Layout};
use sdk::runtime::{Order, Rows};
use sdk::{Error, Result, Service};
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::replica::{ReplicaStore, keys};
use storage::state::{Batch, Op};
use wire::error::reasons;
use wire::ids::GroupId;

/// A group stores its history number (see [`sdk::Read::history`]) as the epoch of a mark with this writer name. A
/// *mark* is the row that records the last applied log entry of one writer, which is usually a service.
const HISTORY: &str = "~history";

/// The replica of each data group.
pub type Groups = BTreeMap<GroupId, ReplicaStore>;

/// The services of this binary, by name.
type Services = BTreeMap<&'static str, Arc<Service>>;

/// Copies the rows of the `old` groups, which `meta` describes, into the empty `new` ones. It changes the old groups, so
/// they must be copies. `key` is the cluster's data key.
pub fn regroup(old: &Groups, new: &Groups, meta: &Meta, key: [u8; 32], services: &[Service]) -> Result<()> {
    let services: Services = services.iter().map(|service| (service.name(), Arc::new(service.clone()))).collect();
    let layout = Layout { old: old.len() as u16, new: new.len() as u16, services: &services };
    let mut audit = read(&old[&HOME], AuditState::read)?;
    if audit.is_due(meta) {
        return Err(unsettled("the audit after a loss of writes had not finished"));
    }
    deliver::all(old, &services, key, meta)?;
    for (group, store) in old {
        if !read(store, |rows| rows.scan(&[SAGA], &[SAGA + 1], Order::Ascending, 1))?.is_empty() {
            return Err(unsettled("a call waits for messages that were lost"));
        }
        copy_group(*group, store, new, &layout)?;
    }
    copy_marks(old, new, &layout)?;
    if audit != AuditState::default() {
        audit.emptied = audit.emptied.iter().flat_map(|group| layout.successors(*group)).collect();
        audit.audited.clear();
        write(&new[&HOME], vec![audit.row()?])?;
    }
    Ok(())
}

fn unsettled(why: &str) -> Error {
    reasons::NOT_RUN.refuse(format!(
        "{why}. Restore without --groups, start the node, wait until `commons doctor` reports no pending audit or \
         messages, and use a new backup of that cluster"
    ))
}

fn copy_group(group: GroupId, store: &ReplicaStore, new: &Groups, layout: &Layout<'_>) -> Result<()> {
    // Skip tag 0. Its rows record each writer's last applied log entry, and `copy_marks` copies them.
    let tags: Vec<_> = (1..u8::MAX).map(|tag| vec![tag]).collect();
    let mut from = Some(wire::Bytes::default());
    while let Some(at) = from {
        let mut moved = BTreeMap::<GroupId, Vec<_>>::new();
        let mut visit = |key: Bytes, value: Bytes| {
            match layout.home(group, &key)? {
                Home::Nowhere => {}
                Home::In(to) => moved.entry(to).or_default().push((key, value)),
                Home::Successors => layout
                    .successors(group)
                    .for_each(|to| moved.entry(to).or_default().push((key.clone(), value.clone()))),
                Home::Renumbered(to) => write(&new[&to], vec![(unused_key(&new[&to], &key)?, value)])?,
            }
            Ok(0)
        };
        from = read(store, |rows| walk(rows, tags.clone(), &at.0, &mut visit))?;
        moved.into_iter().try_for_each(|(to, rows)| write(&new[&to], rows))?;
    }
    Ok(())
}

/// Raises the number at the end of `key` until no row of `store` has that key.
fn unused_key(store: &ReplicaStore, key: &[u8]) -> Result<Bytes> {
    let (front, number) = key.split_last_chunk().ok_or_else(home::malformed)?;
    let mut number = u64::from_be_bytes(*number);
    loop {
        let key = [front, &number.to_be_bytes()].concat();
        if read(store, |rows| rows.get(&key))?.is_none() {
            return Ok(key.into());
        }
        number += 1;
    }
}

/// Copies the marks, which record the last applied log entry of each writer, such as a service. Each new group gets
/// each writer's latest time among the old groups that it takes over from, so that no clock goes back (P13). It also
/// gets the highest history number of those groups, and the largest step that their graces leave out.
fn copy_marks(old: &Groups, new: &Groups, layout: &Layout<'_>) -> Result<()> {
    let mut latest = BTreeMap::<(GroupId, String), (u64, i64)>::new();
    for (group, store) in old {
        for (writer, Mark { epoch, now_ns, .. }) in store.view(marks_in).map_err(engine_error)? {
            let epoch = if writer == HISTORY || writer == STEP { epoch } else { 0 };
            for to in layout.successors(*group) {
                let known = latest.entry((to, writer.clone())).or_default();
                *known = (epoch.max(known.0), now_ns.max(known.1));
            }
        }
    }
    for ((to, writer), (epoch, now_ns)) in latest {
        if let Op::Put { key, value } = put_mark(&writer, Mark { epoch, n: 0, now_ns }) {
            write(&new[&to], vec![(key, value)])?;
        }
    }
    Ok(())
}

fn read<T>(store: &ReplicaStore, reader: impl FnOnce(&dyn Rows) -> Result<T>) -> Result<T> {
    store.view(|rows| Ok(reader(&Committed(rows)))).map_err(engine_error)?
}

fn write(store: &ReplicaStore, rows: Vec<(Bytes, Bytes)>) -> Result<()> {
    let prefix = keys::rows_prefix(store.replica(), store.state().generation);
    let ops = rows.into_iter().map(|(key, value)| Op::Put { key: keys::row(&prefix, &key), value }).collect();
    store.engine().write(Batch { ops }).map_err(engine_error)
}
