//! A consistent view of one replica's rows.

use super::keys::{self, ROWS_PREFIX};
use super::{Error, ReplicaState, layout};
use crate::state::{self, OnRow, Order, View};
use bytes::Bytes;
use std::ops::Range;
use wire::ids::ReplicaId;

/// A [`View`] whose keys are the replica's own row keys, together with the replica's state in that view.
pub struct Rows<'a> {
    view: &'a dyn View,
    prefix: [u8; ROWS_PREFIX],
    replica: ReplicaId,
    state: ReplicaState,
}

impl<'a> Rows<'a> {
    pub(super) fn new(view: &'a dyn View, replica: ReplicaId) -> Result<Rows<'a>, Error> {
        let row = view.get(&keys::state(replica))?.ok_or(Error::Gone(replica))?;
        let state = layout::state(replica, row)?.ok_or(Error::Gone(replica))?;
        Ok(Rows { view, prefix: keys::rows_prefix(replica, state.generation), replica, state })
    }

    pub fn replica(&self) -> ReplicaId {
        self.replica
    }

    /// Returns the applied position, membership and generation of these rows.
    pub fn state(&self) -> &ReplicaState {
        &self.state
    }

    /// Calls `row` for every row in key order, until it returns `Break`.
    pub fn visit_all(&self, row: OnRow) -> Result<(), state::Error> {
        let all = keys::rows(self.replica, self.state.generation);
        self.visit_absolute(&all.start..&all.end, Order::Ascending, row)
    }

    fn visit_absolute(&self, range: Range<&[u8]>, order: Order, row: OnRow) -> Result<(), state::Error> {
        self.view.visit(range, order, &mut |key, value| row(&key[ROWS_PREFIX..], value))
    }
}

impl View for Rows<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, state::Error> {
        match state::joined(&[&self.prefix[..], key], &mut [0; 128]) {
            Some(short) => self.view.get(short),
            None => self.view.get(&keys::row(&self.prefix, key)),
        }
    }

    fn visit(&self, range: Range<&[u8]>, order: Order, row: OnRow) -> Result<(), state::Error> {
        let (from, to) = (keys::row(&self.prefix, range.start), keys::row(&self.prefix, range.end));
        self.visit_absolute(&from..&to, order, row)
    }
}
