//! Keeps an index in use while a backfill of one of its fields has it built again.
//!
//! A backfill writes no entries, so an *outdated* index still has the records that lacked the field under "missing".
//! A record moves when a write changes its indexed values. A query for the backfilled value therefore also reads the
//! entries under "missing", and the index cannot sort by that field. It is [retired](super::replacement) once its
//! successor is ready.

use super::arrays::{self, Extra};
use super::{FieldIndex, State, definition};
use crate::service::record::document::Document;
use crate::service::record::field;
use crate::service::record::keys::Key;
use sdk::Format;
use sdk::prelude::*;
use service_support_query::sort_key::SortKey;

impl FieldIndex {
    /// Marks the index as outdated by a backfill of these `fields`. Returns `false` if it cannot stay in use, because
    /// the backfill may change more than the value under which a record has its one entry.
    pub fn outdate(&mut self, rows: &impl Read, fields: &JsonObject) -> Result<bool> {
        let layout = definition::layout(&self.field);
        let is_filled = |key: &Key| fields.0.contains_key(&*field::split_first(field::path_of(&key.field)).0);
        let has_arrays = layout.iter().any(|key| key.has_items || (is_filled(key) && field::is_nested(&key.field)));
        let is_plain = !has_arrays && !self.unique && !field::is_search(&self.field);
        let is_complete = self.state == State::Ready && is_plain && arrays::extra(rows, self)? != Extra::Missing;
        // Gate: outdated indexes.
        if !is_complete || !rows.is_active(Format::V7) {
            return Ok(false);
        }
        let filled = Document { id: "".into(), data: fields.0.clone() };
        self.state = State::Outdated(layout.iter().map(|key| is_filled(key).then(|| filled.key(&key.field))).collect());
        Ok(true)
    }

    pub fn is_outdated(&self) -> bool {
        matches!(self.state, State::Outdated(_))
    }

    /// Whether the index has every record, so that queries can use it.
    pub fn is_usable(&self) -> bool {
        self.state == State::Ready || self.is_outdated()
    }

    /// Returns the value that a record may have in the key at this position, although it is indexed as "missing".
    pub fn backfilled(&self, position: usize) -> Option<&SortKey> {
        match &self.state {
            State::Outdated(values) => values.get(position)?.as_ref(),
            _ => None,
        }
    }

    /// Returns the values under one of which an outdated index has a record.
    pub(super) fn possible_values(&self, document: &Document) -> Vec<SortKey> {
        let mut values = vec![SortKey::default()];
        for (position, key) in definition::layout(&self.field).iter().enumerate() {
            let own = document.key(&key.field);
            let missing = (self.backfilled(position) == Some(&own)).then(|| SortKey::of(None));
            let ends: Vec<_> = [own].into_iter().chain(missing).map(|value| value.directed(key.direction())).collect();
            values = values.iter().flat_map(|start| ends.iter().map(|end| start.then(end))).collect();
        }
        values
    }
}
