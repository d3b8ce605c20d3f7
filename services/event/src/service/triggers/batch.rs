//! Chooses the events that a trigger handles together.
//!
//! A *batch* begins with the group's [head](super::attempts::head), and has up to `concurrency` events. Each is the
//! oldest unfinished one with its key, so the events of one key keep their order. Choosing a batch stores nothing. The
//! events that it has overtaken enter their [lines] when its results are recorded.

use crate::service::groups::{FREE, GroupTx, NOBODY, Open, Progress};
use crate::service::lines::{self, READY};
use crate::service::log::{Event, Log};
use crate::service::names;
use crate::service::retry::{origin_of, read_event};
use crate::service::unhandled::Budget;
use crate::trigger::CONCURRENCY_MAX;
use sdk::prelude::*;

/// How many unread events are examined for each place in a batch.
const EXAMINED_PER_PLACE: usize = 4;

/// Returns whether an earlier event with the same key has been read, and is unfinished.
pub fn is_blocked(rows: &impl Read, group: &str, open: &Open) -> Result<bool> {
    Ok(lines::first(rows, group, &open.key)?.is_some_and(|(first, _)| first < open.seq))
}

/// Returns the batch of at most `size` events that begins with `head`.
pub fn choose(
    rows: &impl Read,
    group: &String,
    progress: &Progress,
    log: &Log,
    head: (Open, Event),
    size: usize,
) -> Result<Vec<(Open, Event)>> {
    let mut budget = Budget::default();
    budget.spend(&head.1);
    let ready = if progress.free > 0 { rows.scan(&READY).only(group).take(size)? } else { vec![] };
    let unread = (progress.next.max(log.first)..log.next).take(size * EXAMINED_PER_PLACE);
    let mut batch = vec![head];
    for seq in ready.into_iter().map(|((_, seq), ())| seq).chain(unread) {
        if batch.len() == size || budget.is_spent() {
            break;
        }
        if batch.iter().any(|(other, _)| other.seq == seq) {
            continue;
        }
        let Some(event) = read_event(rows, group, seq)? else { continue };
        budget.spend(&event);
        let open = rows.get_at(&FREE, &(group.clone(), seq))?.unwrap_or_else(|| Open::new(seq, &event));
        let is_key_taken = !open.key.is_empty() && batch.iter().any(|(other, _)| other.key == open.key);
        if !is_key_taken
            && !names::is_for_others(&origin_of(rows, group, seq)?, &event)
            && !is_blocked(rows, group, &open)?
        {
            batch.push((open, event));
        }
    }
    Ok(batch)
}

impl GroupTx<'_, '_> {
    /// Reads the events that a batch has overtaken on its way to the event `seq`, and stores them as free.
    pub fn read_overtaken(&mut self, seq: u64) -> Result<()> {
        let overtaken = self.progress.next.max(self.log.first)..seq;
        // No batch reaches further. The group must have been moved back during the attempt.
        let is_far = seq.saturating_sub(overtaken.start) > (CONCURRENCY_MAX * EXAMINED_PER_PLACE) as u64;
        if overtaken.is_empty() || is_far || self.is_open(seq)? {
            return Ok(());
        }
        for _ in overtaken {
            if let Some((open, event)) = self.read_next()?
                && !names::is_for_others(&self.group, &event)
                && !self.is_open(open.seq)?
            {
                self.store_free(open)?;
            }
        }
        Ok(())
    }

    /// The replay of a dead letter can open an event that the group has not read yet.
    fn is_open(&mut self, seq: u64) -> Result<bool> {
        Ok(self.find("", seq)?.is_some() || self.find(NOBODY, seq)?.is_some())
    }
}
