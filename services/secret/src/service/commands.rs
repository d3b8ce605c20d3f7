//! The endpoints. Each key is one row with an encrypted value. A change at a path happens within one command, so
//! concurrent changes to different paths are all kept.

use super::{json, path};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::lifetime::{due, left_secs};
use service_support_common::versions;
use wire::error::reasons::CANNOT_DECRYPT;

/// The secret that is stored under a key.
pub static SECRET: Row<Secret> = Row::new("secret").expiring();
/// The same for the notes of `commons push`, which are kept apart from the user's secrets.
pub static NOTE: Row<Secret> = Row::new("note").expiring();
/// The last version of a deleted or expired key, if that version is ahead of the clock. Versions are based on the
/// clock, so without this row a re-created key could get a lower version. See [`versions`].
pub static FLOOR: Row<i64> = Row::new("floor").expiring();

/// A stored secret. Its expiry is that of the row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret {
    /// The encrypted value. The ciphertext is bound to the version, and cannot be decrypted with another version.
    pub sealed: Bytes,
    pub created: Time,
    pub updated: Time,
    pub version: i64,
}

pub fn get(view: &View, row: &'static Row<Secret>, req: GetRequest) -> Result<GetResponse> {
    check_key(&req.key)?;
    let names = path::names(&req.path)?;
    let secret = view.need(row, NOT_FOUND, "not found")?;
    let plain = open(view, &secret)?;
    let value = match names.is_empty() {
        true => plain,
        false => {
            json::get(&plain, &names).ok_or_else(|| NOT_FOUND.because("not found: there is nothing at the path"))?
        }
    };
    let Secret { created, updated, version, .. } = secret;
    let ttl = left_secs(view, view.due(row)?);
    Ok(GetResponse { key: req.key, path: req.path, value, created, updated, version, ttl })
}

pub fn set(tx: &mut Tx, row: &'static Row<Secret>, req: SetRequest) -> Result<SetResponse> {
    check_key(&req.key)?;
    // An earlier `commons push` must stop here. It would not find its notes, and would repeat migrations.
    if req.key.starts_with(NOTE_PREFIX) != (row.name() == NOTE.name()) {
        return Err(BAD_KEY.because(format!(
            "key: only the notes of `commons push` begin with {NOTE_PREFIX}. To push, use the cluster's version of `commons`"
        )));
    }
    let names = path::names(&req.path)?;
    let held = tx.get(row)?;
    versions::check(held.as_ref().map(|held| held.version), req.if_absent, req.if_version)?;
    let plain = match names.is_empty() {
        true => req.value,
        false => {
            let plain = held.as_ref().map_or(Ok("{}".into()), |held| open_object(tx, held))?;
            json::set(&plain, &names, &req.value)?
        }
    };
    let due = match req.ttl {
        0 if !names.is_empty() => tx.due(row)?,
        ttl => due(tx, ttl),
    };
    store(tx, row, held, &plain, due)?;
    Ok(SetResponse {})
}

pub fn delete(tx: &mut Tx, row: &'static Row<Secret>, req: DeleteRequest) -> Result<DeleteResponse> {
    check_key(&req.key)?;
    let names = path::names(&req.path)?;
    let Some(held) = tx.get(row)? else { return Ok(DeleteResponse {}) };
    if names.is_empty() {
        versions::ends(tx, &FLOOR, held.version, tx.now().0)?;
        tx.delete(row)?;
    } else if let Some(plain) = json::delete(&open_object(tx, &held)?, &names) {
        let due = tx.due(row)?;
        store(tx, row, Some(held), &plain, due)?;
    }
    Ok(DeleteResponse {})
}

/// Lists every key whose secret has not expired.
pub fn list() -> Listing<ListRequest, Secret> {
    Listing::of(&SECRET, |key, _, _| Some(key.to_string())).prefix(|req| &req.prefix)
}

pub fn get_note(view: &View, GetNoteRequest { key }: GetNoteRequest) -> Result<GetResponse> {
    get(view, &NOTE, GetRequest { key, path: String::new() })
}

pub fn set_note(tx: &mut Tx, req: SetNoteRequest) -> Result<SetResponse> {
    let SetNoteRequest { key, value, ttl, if_version, if_absent } = req;
    set(tx, &NOTE, SetRequest { key, path: String::new(), value, ttl, if_version, if_absent })
}

pub fn delete_note(tx: &mut Tx, DeleteNoteRequest { key }: DeleteNoteRequest) -> Result<DeleteResponse> {
    delete(tx, &NOTE, DeleteRequest { key, path: String::new() })
}

pub fn list_notes() -> Listing<ListNotesRequest, Secret> {
    Listing::of(&NOTE, |key, _, _| Some(key.to_string())).prefix(|req| &req.prefix)
}

fn store(tx: &mut Tx, row: &'static Row<Secret>, held: Option<Secret>, plain: &str, due: Option<Time>) -> Result<()> {
    if plain.len() > VALUE_BYTES_MAX {
        return Err(VALUE_TOO_BIG.because(TOO_BIG));
    }
    let version = versions::next(tx, &FLOOR, held.as_ref().map(|held| held.version))?;
    if let Some(due) = due {
        versions::ends(tx, &FLOOR, version, due.0)?;
    }
    let updated = tx.now();
    let created = held.map_or(updated, |held| held.created);
    let sealed = tx.seal(&version.to_string(), plain.as_bytes());
    tx.put_until(row, &Secret { sealed, created, updated, version }, due)
}

fn open(rows: &impl Read, secret: &Secret) -> Result<String> {
    let plain = rows.open(&secret.version.to_string(), &secret.sealed)?;
    String::from_utf8(plain).map_err(|_| CANNOT_DECRYPT.refuse("cannot decrypt: the value is not text"))
}

/// Decrypts a secret so that the value at a JSON path can be changed. Fails unless the secret is a JSON object.
fn open_object(tx: &Tx, secret: &Secret) -> Result<String> {
    let plain = open(tx, secret)?;
    if json::is_object(&plain) { Ok(plain) } else { Err(NOT_AN_OBJECT.because("value is not a JSON object")) }
}

/// Refuses `.` and `..` as parts of a key, because callers may use keys as file paths.
fn check_key(key: &str) -> Result<()> {
    match key.split('/').find(|part| matches!(*part, "." | "..")) {
        Some(part) => Err(BAD_KEY.because(format!("key: no part between slashes may be {part}"))),
        None => Ok(()),
    }
}
