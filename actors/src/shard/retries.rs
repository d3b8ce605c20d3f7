//! Decides whether a command is a retry of an earlier call (P5).
//!
//! The account, request id, endpoint and entity *identify* a call. Everything else is covered by the hash in its
//! idempotency record. A call with the same identity never runs again, and gets the reply only if the hash matches.

use super::idempotency::{self, ANY_PAYLOAD, IdempotencyRecord};
use super::{Command, Shard};
use crate::mutants::Mutant;
use bytes::Bytes;
use hmac::{Hmac, Mac};
use sdk::runtime::{Layered, Rows};
use sdk::{Endpoint, Error, Time};
use sha2::Sha256;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128_with_seed};

/// The record that an earlier call with a command's identity has left.
pub(super) struct EarlierCall {
    pub(super) key: Bytes,
    pub(super) record: IdempotencyRecord,
    /// Whether the command repeats that call.
    pub(super) is_same: bool,
}

impl Shard {
    /// Finds the command's own record at `key`, or else its id's tombstone.
    pub(super) fn earlier_call(
        &self,
        command: &Command,
        key: &Bytes,
        rows: &dyn Rows,
        now: Time,
    ) -> Result<Option<EarlierCall>, Error> {
        let staged = Layered { base: rows, delta: &self.staged };
        if let Some(record) = idempotency::find(&staged, key, now)? {
            return Ok(Some(EarlierCall { is_same: self.repeats(command, key, &record)?, key: key.clone(), record }));
        }
        let tombstone = idempotency::tombstone_key(command).filter(|_| !self.mutants.has(Mutant::NoTombstone));
        let Some(key) = tombstone else { return Ok(None) };
        Ok(idempotency::find(&staged, &key, now)?.map(|record| EarlierCall { key, record, is_same: false }))
    }

    fn repeats(&self, command: &Command, key: &[u8], record: &IdempotencyRecord) -> Result<bool, Error> {
        if record.low & ANY_PAYLOAD != 0 && idempotency::call_id(command).is_some() {
            return Ok(true);
        }
        let entity = record.hashed.as_ref().map_or(&*command.entity, |hashed| hashed.entity.as_str());
        let imported = record.imported_hash_key(key, &self.cipher)?;
        Ok(record.hash == self.hash(command, entity, imported))
    }

    /// Returns the hash of a command that runs on `entity`. `key` replaces this cluster's key for a sensitive payload.
    pub(super) fn hash(&self, command: &Command, entity: &str, key: Option<[u8; 32]>) -> [u8; 16] {
        let Command { account, endpoint, body, .. } = command;
        let reduced = self.service.without_ignored_fields(endpoint.name, body);
        let key = endpoint.sensitive.then(|| key.unwrap_or_else(|| self.cipher.hash_key(account)));
        digest(endpoint, entity, reduced.as_deref().unwrap_or(body), key)
    }
}

/// The hash is XXH3, which is fast on every processor. It is compared only with the record of the same account and
/// request id, so a collision could only give a reused id its first reply instead of an error. A sensitive payload gets
/// an HMAC under `key`, because its hash must reveal nothing about it.
fn digest(endpoint: &Endpoint, entity: &str, body: &[u8], key: Option<[u8; 32]>) -> [u8; 16] {
    let (name, entity) = (endpoint.name.as_bytes(), entity.as_bytes());
    let Some(key) = key else {
        return xxh3_128_with_seed(body, xxh3_64_with_seed(entity, xxh3_64(name))).to_le_bytes();
    };
    let mut mac = Hmac::<Sha256>::new_from_slice(&key).expect("HMAC takes keys of any length");
    for part in [name, entity, body] {
        mac.update(&(part.len() as u32).to_le_bytes());
        mac.update(part);
    }
    *mac.finalize().into_bytes().first_chunk().expect("SHA-256 has 32 bytes")
}
