//! Keeps an index in use while a backfill of one of its fields has it built again.
//!
//! A backfill writes no entries, so an *outdated* index still has the records that lacked the field under "missing".
//! A record moves when a write changes its indexed values. A query for the backfilled value therefore also reads the
//! entries under "missing", and the index cannot sort by that field. It is [retired](super::replacement) once its
//! successor is ready.
//!
//! An `items()` key has no entry for a record that lacked the field, so it serves all items but the backfilled ones.

use super::arrays::{self, Extra};
use super::{ENTRIES, FieldIndex, State, definition};
use crate::service::record::document::{Document, Object};
use crate::service::record::field;
use sdk::prelude::*;
use service_support_query::sort_key::SortKey;
use std::collections::BTreeSet;

/// The backfilled values are stored in the table's state, which every call reads.
const BACKFILLED_BYTES_MAX: usize = 2 << 10;

impl FieldIndex {
    /// Marks the index as outdated by a backfill of these `fields`. Returns `false` if it cannot stay in use.
    pub fn outdate(&mut self, rows: &impl Read, fields: &JsonObject) -> Result<bool> {
        let is_plain = !self.unique && !field::is_search(&self.field);
        let is_complete = self.is_usable() && is_plain && arrays::extra(rows, self)? != Extra::Missing;
        if !is_complete {
            return Ok(false);
        }
        let filled = Document { id: "".into(), data: fields.0.clone() };
        let mut all = vec![];
        for (position, key) in definition::layout(&self.field).iter().enumerate() {
            let mut values = self.backfilled(position).to_vec();
            if fields.0.contains_key(&*field::split_first(field::path_of(&key.field)).0) {
                let is_listed = !key.has_items && filled.passes_through_array(&key.field);
                let Some(own) = definition::values_of_key(key, filled.object()).filter(|_| !is_listed) else {
                    return Ok(false);
                };
                values.extend(own);
            }
            all.push(values);
        }
        if all.iter().flatten().map(|value| value.0.len()).sum::<usize>() > BACKFILLED_BYTES_MAX {
            return Ok(false);
        }
        self.state = State::Outdated(all);
        Ok(true)
    }

    pub fn is_outdated(&self) -> bool {
        matches!(self.state, State::Outdated(_))
    }

    /// Whether the index has every record, so that queries can use it.
    pub fn is_usable(&self) -> bool {
        self.is_built() && !definition::is_partial(&self.field)
    }

    pub fn is_built(&self) -> bool {
        self.state == State::Ready || self.is_outdated()
    }

    /// Returns the values that a record may have in the key at this position without being indexed under them.
    pub fn backfilled(&self, position: usize) -> &[SortKey] {
        match &self.state {
            State::Outdated(values) => values.get(position).map_or(&[], Vec::as_slice),
            _ => &[],
        }
    }

    /// Returns the values under which the index has a record.
    pub fn stored_values(&self, rows: &impl Read, document: Object, id: &str) -> Result<BTreeSet<SortKey>> {
        if !self.is_outdated() {
            return Ok(definition::values(&definition::layout(&self.field), document, id).unwrap_or_default());
        }
        let mut stored = BTreeSet::new();
        for value in self.possible_values(document) {
            if rows.get_at(&ENTRIES, &self.by_value().then(&value).then(&SortKey::text(id)))?.is_some() {
                stored.insert(value);
            }
        }
        Ok(stored)
    }

    fn possible_values(&self, document: Object) -> Vec<SortKey> {
        let mut values = vec![SortKey::default()];
        for (position, key) in definition::layout(&self.field).iter().enumerate() {
            let mut own = definition::values_of_key(key, document).unwrap_or_default();
            if !key.has_items && self.backfilled(position).iter().any(|value| own.contains(value)) {
                own.insert(SortKey::of(None));
            }
            let ends: Vec<_> = own.into_iter().map(|value| value.directed(key.direction())).collect();
            values = values.iter().flat_map(|start| ends.iter().map(|end| start.then(end))).collect();
        }
        values
    }
}
