//! Brings the indexes of a table in line with its definition. An index that is replaced keeps serving queries, and
//! keeps enforcing uniqueness, until its successors are ready.

use super::{FieldIndex, State, build_later, definition};
use crate::service::record::field;
use crate::service::record::stored::RECORDS;
use sdk::prelude::*;

/// The name of each index, and whether it is unique.
type Listed = [(String, bool)];

pub fn is_listed(index: &FieldIndex, listed: &Listed) -> bool {
    field::is_search(&index.field) || listed.iter().any(|(name, unique)| implements(index, name, *unique))
}

fn implements(index: &FieldIndex, name: &str, unique: bool) -> bool {
    index.field == name && index.unique == unique && !index.is_outdated()
}

/// Changes the indexes from those listed `before` to those that are `wanted`. The search index is left alone. New and
/// failed indexes are built in the background, or at once if there are no records.
pub fn reconcile(
    tx: &mut Tx,
    indexes: &mut Vec<FieldIndex>,
    before: &Listed,
    wanted: &Listed,
    made: &mut i64,
) -> Result<()> {
    let replaces = wanted.iter().any(|index| !before.contains(index));
    // A push adds the successor of an index, and a later one with `--prune` removes the index.
    let is_succeeded =
        |old: &FieldIndex| old.unique && wanted.iter().any(|(name, unique)| *unique && share_field(name, &old.field));
    let stays = |index: &FieldIndex| match is_listed(index, wanted) {
        true => !index.has_failed(),
        false => index.is_built() && (replaces || is_succeeded(index) || !is_listed(index, before)),
    };
    indexes.extract_if(.., |index| !stays(index)).try_for_each(|index| index.erase(tx))?;
    let is_empty = tx.scan(&RECORDS).first()?.is_none();
    for (name, unique) in wanted {
        if name != "id" && !indexes.iter().any(|index| implements(index, name, *unique)) {
            *made += 1;
            let mut index = FieldIndex { unique: *unique, ..FieldIndex::new(*made, name.clone()) };
            if is_empty { index.build(tx) } else { build_later(tx) }?;
            indexes.push(index);
        }
    }
    retire(tx, indexes, wanted)
}

/// Removes the replaced indexes whose successors are all ready.
pub fn retire(tx: &mut Tx, indexes: &mut Vec<FieldIndex>, wanted: &Listed) -> Result<()> {
    let listed: Vec<_> = indexes.iter().filter(|index| is_listed(index, wanted)).cloned().collect();
    let is_due = |old: &FieldIndex| !is_listed(old, wanted) && !has_unready_successor(old, &listed);
    indexes.extract_if(.., |index| is_due(index)).try_for_each(|index| index.erase(tx))
}

/// The successors of an index are the later ones that share a field with it. Those of a unique index must be unique,
/// and if no later index shares a field, the field may have been renamed, so all later unique ones count.
fn has_unready_successor(old: &FieldIndex, listed: &[FieldIndex]) -> bool {
    let later = || listed.iter().filter(|new| new.number > old.number);
    let shares = |new: &FieldIndex| share_field(&new.field, &old.field);
    let is_renamed = old.unique && !later().any(shares);
    later().any(|new| new.state != State::Ready && (new.unique || !old.unique) && (is_renamed || shares(new)))
}

fn share_field(index: &str, other: &str) -> bool {
    let paths = definition::paths(other);
    definition::paths(index).iter().any(|path| paths.contains(path))
}
