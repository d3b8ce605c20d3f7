//! Finds the events that a trigger can handle while others wait for a retry, however many those are.
//!
//! The open events of a trigger that have the same key form a *line*, oldest first. A free event is *ready* if it is the
//! first of its line, or has no key.

use super::names;
use sdk::prelude::*;
use sha2::{Digest, Sha256};

/// Whether each event of a line is free, by group, the digest of its key, and sequence number.
pub static LINES: Table<(String, (u128, u64)), bool> = Table::new("lines");
/// The ready events, by group and sequence number.
pub static READY: Table<(String, u64), ()> = Table::new("ready");

fn place(group: &str, key: &str, seq: u64) -> (String, (u128, u64)) {
    let digest = Sha256::digest(key).into_iter().take(16).fold(0, |digest, byte| digest << 8 | u128::from(byte));
    (group.into(), (digest, seq))
}

/// Returns the sequence number of the first event with this key, and whether that event is free.
pub fn first(rows: &impl Read, group: &str, key: &str) -> Result<Option<(u64, bool)>> {
    if key.is_empty() {
        return Ok(None);
    }
    let line = rows.scan(&LINES).from(&place(group, key, 0)).before(&place(group, key, u64::MAX));
    Ok(line.first()?.map(|((_, (_, seq)), is_free)| (seq, is_free)))
}

/// Adds an event that has become free, or that waits for a retry.
pub fn enter(tx: &mut Tx, group: &str, key: &str, seq: u64, is_free: bool) -> Result<()> {
    if !names::is_trigger(group) {
        return Ok(());
    }
    let former_first = first(tx, group, key)?;
    if !key.is_empty() {
        tx.put_at(&LINES, &place(group, key, seq), &is_free)?;
    }
    match former_first {
        Some((other, _)) if other < seq => return Ok(()),
        Some((other, _)) => tx.delete_at(&READY, &(group.into(), other))?,
        None => {}
    }
    if is_free { tx.put_at(&READY, &(group.into(), seq), &()) } else { Ok(()) }
}

/// Removes an event, which can make the next one of its line ready.
pub fn leave(tx: &mut Tx, group: &str, key: &str, seq: u64) -> Result<()> {
    if !names::is_trigger(group) {
        return Ok(());
    }
    tx.delete_at(&READY, &(group.into(), seq))?;
    if !key.is_empty() {
        tx.delete_at(&LINES, &place(group, key, seq))?;
    }
    match first(tx, group, key)? {
        Some((next, true)) => tx.put_at(&READY, &(group.into(), next), &()),
        _ => Ok(()),
    }
}
