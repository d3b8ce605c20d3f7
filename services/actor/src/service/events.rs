//! The stored events of an actor.

use super::rows::*;
use crate::api::*;
use sdk::prelude::*;
use std::time::Duration;

pub const EVENTS_KEPT: u64 = 1000;
/// How long a deleted actor's last event id is kept. If the actor is created again, its ids continue from there, so
/// that its watchers miss nothing.
const IDS_KEPT: Duration = Duration::from_secs(86_400);
const PAGE_BYTES_MAX: usize = 256 << 10;
const PAGE_EVENTS_MAX: usize = 100;

pub fn append(tx: &mut Tx, events: &[Event]) -> Result<()> {
    if events.is_empty() {
        return Ok(());
    }
    let (mut last, history) = (tx.get_or_default(&LAST_EVENT)?, tx.history()?.unsigned_abs());
    if last < history {
        // The data was restored or imported, and a watcher may hold the id of an event that was lost. New ids therefore
        // start above `history`, which exceeds all earlier ids. The older events are deleted, because the stored ids
        // must be consecutive.
        tx.delete_table(&EVENTS);
        last = history;
    }
    for event in events {
        last += 1;
        tx.put_at(&EVENTS, &last, event)?;
        if last > EVENTS_KEPT {
            tx.delete_at(&EVENTS, &(last - EVENTS_KEPT))?;
        }
    }
    tx.put(&LAST_EVENT, &last)
}

pub fn delete(tx: &mut Tx) -> Result<()> {
    let Some(last) = tx.get(&LAST_EVENT)? else { return Ok(()) };
    tx.delete_table(&EVENTS);
    tx.put_until(&LAST_EVENT, &last, tx.now().plus(IDS_KEPT))
}

pub fn read(view: &View, req: EventsRequest) -> Result<Events> {
    let (last, history) = (view.get_or_default(&LAST_EVENT)?, view.history()?.unsigned_abs());
    let Some(after) = req.after.map(i64::unsigned_abs) else {
        let incarnation = view.get_or_default(&ACTOR)?.incarnation;
        return Ok(Events::default().last(last.max(history) as i64).incarnation(incarnation));
    };
    // A position beyond the last event may come from an actor with the same key that was deleted long ago.
    let from = if after > last.max(history) { 0 } else { after }.max(last.saturating_sub(EVENTS_KEPT));
    let found = view.scan(&EVENTS).after(&from).within(PAGE_BYTES_MAX).take(PAGE_EVENTS_MAX)?;
    let Some(&(first, _)) = found.first() else { return Ok(Events::default()) };
    Ok(Events {
        last: (first + found.len() as u64 - 1) as i64,
        gap: first != after + 1 && (after, first) != (0, history + 1),
        events: found.into_iter().map(|(_, event)| event).collect(),
        incarnation: view.get_or_default(&ACTOR)?.incarnation,
    })
}
