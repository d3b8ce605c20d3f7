//! Keeps the [blocks](super::blocks) of a table in the node's cache, arranged for [estimates](super::estimates).
//!
//! Before each search, the copy reloads the blocks that differ from the search's snapshot. If the cache has no room for
//! all blocks, it holds the first ones, and every search reads the others from the snapshot.

use super::blocks::Packings;
use super::estimates::Block;
use super::{CODES, PACKINGS};
use crate::service::record::stored::INCARNATION;
use sdk::memory::Reserve;
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

/// The `end` of a copy that has all blocks.
const COMPLETE: i64 = i64::MAX;

/// A copy of the blocks whose keys are below `end`.
#[derive(Clone, Default)]
pub struct Blocks {
    packings: Packings,
    by_key: BTreeMap<i64, Arc<Block>>,
    end: i64,
    bytes: usize,
}

impl Blocks {
    /// Returns the copy of the table in this section, which must have this centre.
    pub fn of(rows: &impl Read, centre: &[f32]) -> Result<Arc<Blocks>> {
        let Some(cache) = rows.cache() else { return Ok(Arc::default()) };
        // Codes without a stamp are replaced only by a restore, which changes the history or the incarnation.
        let name = (rows.key(), rows.section_name(), rows.history()?, rows.get_or_default(&INCARNATION)?);
        let packings = rows.get_or_default(&PACKINGS)?;
        cache.refresh(&rows.scope().account, format!("{name:?}"), |copy: &mut Arc<Blocks>, reserve| {
            if copy.packings.stamp != packings.stamp || copy.end != COMPLETE {
                let copy = Arc::make_mut(copy);
                copy.follow(rows, centre, packings)?;
                copy.resize(rows, centre, reserve)?;
            }
            Ok(())
        })
    }

    /// Passes all blocks of the table to `visit`, in the order of their positions.
    pub fn each(&self, rows: &impl Read, centre: &[f32], mut visit: impl FnMut(&Block)) -> Result<()> {
        self.by_key.values().for_each(|block| visit(block));
        if self.end == COMPLETE {
            return Ok(());
        }
        let rest = rows.scan(&CODES).from(&self.end).each(&mut |row| {
            visit(&Block::new(&row.value()?.0, centre));
            Ok(ControlFlow::Continue(()))
        });
        rest.map(drop)
    }

    /// Reloads the blocks that differ from the snapshot. That may be older than the copy, if another search was faster.
    fn follow(&mut self, rows: &impl Read, centre: &[f32], packings: Packings) -> Result<()> {
        let changed = packings.changed_since(self.packings.stamp).or(self.packings.changed_since(packings.stamp));
        let Some(changed) = changed else {
            *self = Blocks { packings, ..Blocks::default() };
            return Ok(());
        };
        for key in changed.range(..self.end) {
            self.bytes -= self.by_key.remove(key).map_or(0, |old| old.bytes());
            if let Some(stored) = rows.get_at(&CODES, key)? {
                self.insert(*key, Block::new(&stored.0, centre));
            }
        }
        self.packings = packings;
        Ok(())
    }

    /// Drops or adds blocks at the end, until the copy has as many as the cache grants.
    fn resize(&mut self, rows: &impl Read, centre: &[f32], reserve: Reserve) -> Result<()> {
        while !reserve(self.bytes) {
            let Some((key, last)) = self.by_key.pop_last() else { return Ok(()) };
            self.bytes -= last.bytes();
            self.end = key;
        }
        if self.end == COMPLETE {
            return Ok(());
        }
        let flow = rows.scan(&CODES).from(&self.end).each(&mut |row| {
            let (key, block) = (row.decoded_key()?, Block::new(&row.value()?.0, centre));
            if !reserve(self.bytes + block.bytes()) {
                return Ok(ControlFlow::Break(()));
            }
            self.insert(key, block);
            self.end = key + 1;
            Ok(ControlFlow::Continue(()))
        })?;
        if flow.is_continue() {
            self.end = COMPLETE;
        }
        Ok(())
    }

    fn insert(&mut self, key: i64, block: Block) {
        self.bytes += block.bytes();
        self.by_key.insert(key, Arc::new(block));
    }
}
