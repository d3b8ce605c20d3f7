//! The commands and queries on a single key. Each key is one row. A counter is stored as decimal text, so that `Get`
//! can read it and `Set` can initialise it.

use crate::api::*;
use sdk::prelude::*;
use service_support_common::lifetime::{due, left_secs};
use service_support_common::versions;

/// The value under a key.
pub static ENTRY: Row<Entry> = Row::new("entry").expiring().large();
/// The last version of a deleted or expired key, so that its next version is higher. Versions are derived from the
/// clock, so this row is kept only until the clock passes that version. See [`versions`].
pub static FLOOR: Row<i64> = Row::new("floor").expiring();

/// A stored value. Its expiry time is stored with the row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub value: String,
    pub version: i64,
}

pub fn get(view: &View, req: GetRequest) -> Result<GetResponse> {
    let (value, version) = view.get(&ENTRY)?.map(|entry| (entry.value, entry.version)).unwrap_or_default();
    let ttl = left_secs(view, view.due(&ENTRY)?);
    Ok(GetResponse { key: req.key, value, ttl, version })
}

pub fn set(tx: &mut Tx, req: SetRequest) -> Result<SetResponse> {
    let held = tx.get(&ENTRY)?;
    versions::check(held.as_ref().map(|held| held.version), req.if_absent, req.if_version)?;
    let version = next_version(tx, held.as_ref())?;
    let due = due(tx, req.ttl);
    keep(tx, Entry { value: req.value, version }, due)?;
    Ok(SetResponse { status: "ok".into(), version })
}

pub fn delete(tx: &mut Tx, req: DeleteRequest) -> Result<DeleteResponse> {
    versions::check(tx.get(&ENTRY)?.map(|held| held.version), false, req.if_version)?;
    forget(tx)?;
    Ok(DeleteResponse { status: "ok".into() })
}

pub fn increment(tx: &mut Tx, req: IncrementRequest) -> Result<IncrementResponse> {
    let value = count(tx, req.value, i64::checked_add, req.ttl)?;
    Ok(IncrementResponse { key: req.key, value })
}

pub fn decrement(tx: &mut Tx, req: DecrementRequest) -> Result<DecrementResponse> {
    // This cannot add the negated value, because i64::MIN has no negation.
    let value = count(tx, req.value, i64::checked_sub, 0)?;
    Ok(DecrementResponse { key: req.key, value })
}

/// Lists every key that has not expired.
pub fn list_keys() -> Listing<ListKeysRequest, Entry> {
    Listing::of(&ENTRY, |key, _, _| Some(key.to_string())).prefix(|req| &req.prefix)
}

pub fn touch(tx: &mut Tx, req: TouchRequest) -> Result<TouchResponse> {
    let Some(entry) = tx.get(&ENTRY)? else { return Ok(TouchResponse { key: req.key, version: 0 }) };
    let (version, due) = (entry.version, due(tx, req.ttl));
    keep(tx, entry, due)?;
    Ok(TouchResponse { key: req.key, version })
}

pub fn get_delete(tx: &mut Tx, req: GetDeleteRequest) -> Result<GetDeleteResponse> {
    let (value, version) = forget(tx)?.map(|entry| (entry.value, entry.version)).unwrap_or_default();
    Ok(GetDeleteResponse { key: req.key, value, version })
}

fn count(tx: &mut Tx, by: i64, step: fn(i64, i64) -> Option<i64>, ttl: i64) -> Result<i64> {
    let entry = tx.get(&ENTRY)?;
    let held = match &entry {
        Some(entry) => entry.value.parse().map_err(|_| NOT_AN_INTEGER.because("value is not an integer"))?,
        None => 0,
    };
    let value = step(held, by).ok_or_else(|| OUT_OF_RANGE.because("value out of range"))?;
    // Reading a counter writes nothing, so it does not create the counter.
    if by != 0 {
        let version = next_version(tx, entry.as_ref())?;
        let due = if entry.is_some() { tx.due(&ENTRY)? } else { due(tx, ttl) };
        keep(tx, Entry { value: value.to_string(), version }, due)?;
    }
    Ok(value)
}

fn next_version(tx: &Tx, held: Option<&Entry>) -> Result<i64> {
    versions::next(tx, &FLOOR, held.map(|entry| entry.version))
}

fn keep(tx: &mut Tx, entry: Entry, due: Option<Time>) -> Result<()> {
    // If the key changes just before it expires, its version may still be ahead of the clock at expiry, and must then
    // be remembered.
    if let Some(due) = due {
        versions::ends(tx, &FLOOR, entry.version, due.0)?;
    }
    tx.put_until(&ENTRY, &entry, due)
}

fn forget(tx: &mut Tx) -> Result<Option<Entry>> {
    let held = tx.get(&ENTRY)?;
    if let Some(Entry { version, .. }) = &held {
        versions::ends(tx, &FLOOR, *version, tx.now().0)?;
    }
    tx.delete(&ENTRY)?;
    Ok(held)
}
