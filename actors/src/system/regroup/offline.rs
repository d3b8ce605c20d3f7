//! Distributes the rows of a restored cluster over another number of groups, while no node runs (P24).
//!
//! `deliver` first runs the messages that were in flight. Every row is then copied to the groups that `home` names.

use super::home::{self, Home, Mapping};
use super::{Services, deliver, marks};
use crate::rows::{Committed, engine_error};
use crate::shard::SAGA;
use crate::system::losses::store::AuditState;
use crate::system::walk::walk;
use bytes::Bytes;
use cluster::layout::Layout;
use cluster::meta::Meta;
use sdk::runtime::{Order, Rows};
use sdk::{Error, Result, Service};
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::replica::{ReplicaStore, keys};
use storage::state::{Batch, Op};
use wire::error::reasons;
use wire::ids::GroupId;

/// The replica of each group of a layout.
pub type Groups = BTreeMap<GroupId, ReplicaStore>;

/// Copies the rows of the `old` groups, which `meta` describes, into the empty `new` ones. It changes the old groups, so
/// they must be copies. `key` is the cluster's data key.
pub fn regroup(old: &Groups, new: &Groups, meta: &Meta, key: [u8; 32], services: &[Service]) -> Result<()> {
    let services: Services = services.iter().map(|service| (service.name(), Arc::new(service.clone()))).collect();
    let mapping = Mapping { old: meta.layout(), new: Layout::of(new.len() as u16), services: &services };
    let audit = read(&old[&mapping.old.first()], AuditState::read)?;
    if audit.is_due(meta) {
        return Err(unsettled("the audit after a loss of writes had not finished"));
    }
    deliver::all(old, &services, key, meta)?;
    for (group, store) in old {
        if !read(store, |rows| rows.scan(&[SAGA], &[SAGA + 1], Order::Ascending, 1))?.is_empty() {
            return Err(unsettled("a call waits for messages that were lost"));
        }
        copy_group(*group, store, new, &mapping)?;
        let inherited = store.view(marks::of_source).map_err(engine_error)?;
        for target in mapping.successors(*group).map(|target| &new[&target]) {
            let raised = target.view(|rows| marks::raise(rows, &inherited)).map_err(engine_error)?;
            let row = |op| if let Op::Put { key, value } = op { Some((key, value)) } else { None };
            write(target, raised.into_iter().filter_map(row).collect())?;
        }
    }
    if audit != AuditState::default() {
        // The restored cluster has had no rebuild.
        let audit = AuditState { audited: BTreeMap::new(), ..audit.moved(meta, mapping.old, mapping.new) };
        write(&new[&mapping.new.first()], vec![audit.row()?])?;
    }
    Ok(())
}

pub(super) fn unsettled(why: &str) -> Error {
    reasons::NOT_RUN.refuse(format!(
        "{why}. Restore without --groups, start the node, wait until `commons doctor` reports no pending audit or \
         messages, and use a new backup of that cluster"
    ))
}

fn copy_group(group: GroupId, store: &ReplicaStore, new: &Groups, mapping: &Mapping<'_>) -> Result<()> {
    // Skip tag 0. Its rows record each writer's last applied log entry, and are not copied as they are.
    let tags: Vec<_> = (1..u8::MAX).map(|tag| vec![tag]).collect();
    let mut from = Some(wire::Bytes::default());
    while let Some(at) = from {
        let mut moved = BTreeMap::<GroupId, Vec<_>>::new();
        let mut visit = |key: Bytes, value: Bytes| {
            match mapping.home(group, &key)? {
                Home::Nowhere => {}
                Home::In(to) => moved.entry(to).or_default().push((key, value)),
                Home::Successors => mapping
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

pub(super) fn read<T>(store: &ReplicaStore, reader: impl FnOnce(&dyn Rows) -> Result<T>) -> Result<T> {
    store.view(|rows| Ok(reader(&Committed(rows)))).map_err(engine_error)?
}

pub(super) fn write(store: &ReplicaStore, rows: Vec<(Bytes, Bytes)>) -> Result<()> {
    let prefix = keys::rows_prefix(store.replica(), store.state().generation);
    let ops = rows.into_iter().map(|(key, value)| Op::Put { key: keys::row(&prefix, &key), value }).collect();
    store.engine().write(Batch { ops }).map_err(engine_error)
}
