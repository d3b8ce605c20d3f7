//! Migrates the idempotency records of commands whose versions have become one endpoint.
//!
//! A record is found by its endpoint's name. If it kept the old name, a retry would find nothing and run again. The hash
//! of the old request cannot be computed from the new one, so the record gets the flag [`ANY_PAYLOAD`].

use super::cipher::ReplyCipher;
use super::idempotency::{self, ANY_PAYLOAD, Hashed, IdempotencyRecord, StoredReply, is_claim};
use super::saga::RESULT_LOST;
use crate::rows::read_row;
use bytes::Bytes;
use sdk::migration::MergedCommand;
use sdk::runtime::seal::NONCE_BYTES;
use sdk::runtime::{Op, keys, value::Value};
use sdk::{Error, Read, Tx};
use wire::error::reasons;

/// The key prefix of the idempotency records of all accounts.
pub(crate) const RECORDS: [u8; 1] = [4];

/// Returns the account in the key of an idempotency record.
pub(crate) fn account_of(key: &[u8]) -> Option<String> {
    String::from_utf8(keys::unescape(key.strip_prefix(&RECORDS)?)?.0).ok()
}

/// Migrates the record at `key`, and returns whether that was still necessary.
pub(crate) fn migrate(tx: &mut Tx, command: &MergedCommand, key: &Bytes) -> Result<bool, Error> {
    let (service, cipher) = (command.service, ReplyCipher::new(&tx.scope().key));
    let Some((record, due_ns)) = read(tx, key, &cipher)? else { return Ok(false) };
    if command.stored_as == command.name && record.low & ANY_PAYLOAD != 0 {
        return Ok(false);
    }
    let id = keys::once_id(key).ok_or_else(|| reasons::STORAGE.refuse("a stored reply has a malformed key"))?;
    let new_key = keys::once(&tx.scope().caller, &id, service, command.name, &tx.scope().entity);
    if new_key != key {
        tx.stage(Op::Delete { key: key.clone() });
        tx.stage(Op::Delete { key: keys::due(service, due_ns, key) });
        // Before format 6, both versions could run under one id. Either reply keeps a retry from running.
        if read(tx, &new_key, &cipher)?.is_some_and(|(_, due_ns)| due_ns == 0 || due_ns > tx.now().0) {
            return Ok(true);
        }
    }
    let due = if record.saga().is_some() { record.settled_due(key, tx.now()) } else { Some(wire::Rfc3339(due_ns)) };
    let is_sensitive = matches!(record.reply, StoredReply::Sealed(_));
    // A reply that waits for the command's messages would be stored under the old key when they end.
    let lost = || Err(RESULT_LOST.because("the call ran, but its reply was lost in the upgrade").by_cluster());
    let result = record.clone().result(key, &cipher)?.unwrap_or_else(lost);
    // The cipher tolerates a repeated nonce, and no other value is stored under this key with this one.
    let moved = IdempotencyRecord::of(is_sensitive, &new_key, record.hash, &result, &cipher, || [0; NONCE_BYTES]);
    let hashed = record.hashed.map(|hashed| Hashed { key: None, ..hashed });
    let moved = IdempotencyRecord { low: record.low | ANY_PAYLOAD, hashed, ..moved };
    idempotency::store(service, new_key, &moved, due)?.into_iter().for_each(|op| tx.stage(op));
    Ok(true)
}

/// Returns the record at `key` with its expiry time. A claim is left out, because no command ran for it.
fn read(tx: &Tx, key: &[u8], cipher: &ReplyCipher) -> Result<Option<(IdempotencyRecord, i64)>, Error> {
    let Some(row) = read_row(tx, key)? else { return Ok(None) };
    let stored = Value::decode("~once", row)?;
    let record = idempotency::decode(&stored)?;
    let result = record.clone().result(key, cipher)?;
    Ok((!result.is_some_and(|result| is_claim(&result))).then_some((record, stored.due_ns)))
}
