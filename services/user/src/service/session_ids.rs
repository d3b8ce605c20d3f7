//! The changing ids of a sliding session, which make a copied id useless.
//!
//! `Refresh` returns a *successor* of the id that it was given: `FIRST_ID.NONCE.SEAL`, where the seal can be made only
//! with the current id. Nothing is stored until a successor is presented, so a lost reply, two tabs that renew at once
//! and a caller who ignores successors all keep their session. That successor then becomes the current id. Any other id
//! now shows that two parties have the session, which therefore ends.
//!
//! The session's handle stays the digest of its first id, so access tokens and streams are not affected.

use super::keys;
use sdk::prelude::*;
use subtle::ConstantTimeEq;

/// The digest of each session's current id, by its handle. There is no row while the first id is current.
pub static CURRENT: Table<String, String> = Table::new("session_ids").expiring();

pub fn first(id: &str) -> &str {
    id.split('.').next().unwrap_or_default()
}

pub fn handle(id: &str) -> String {
    keys::digest(first(id))
}

pub fn successor(id: &str, nonce: &str) -> String {
    sealed(first(id), &keys::digest(id), nonce)
}

fn sealed(first_id: &str, current: &str, nonce: &str) -> String {
    format!("{first_id}.{nonce}.{}", keys::digest(&format!("{current} {nonce}")))
}

fn current(rows: &impl Read, id: &str) -> Result<String> {
    let handle = handle(id);
    Ok(rows.get_at(&CURRENT, &handle)?.unwrap_or(handle))
}

pub fn is_current(rows: &impl Read, id: &str) -> Result<bool> {
    Ok(current(rows, id)? == keys::digest(id))
}

/// Whether this is the current id or one of its successors.
pub fn is_valid(rows: &impl Read, id: &str) -> Result<bool> {
    let current = current(rows, id)?;
    let is_sealed = |nonce| sealed(first(id), &current, nonce).as_bytes().ct_eq(id.as_bytes()).into();
    Ok(current == keys::digest(id) || id.split('.').nth(1).is_some_and(is_sealed))
}
