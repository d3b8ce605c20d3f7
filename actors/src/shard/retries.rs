//! Decides whether a command is a retry of an earlier call (P5).
//!
//! The account, request id, public endpoint and entity *identify* a call. Everything else is covered by the hash in its
//! idempotency record. A call with the same identity never runs again, and gets the reply only if the hash matches.

use super::idempotency::{self, ANY_PAYLOAD, IdempotencyRecord};
use super::{Command, Shard};
use crate::mutants::Mutant;
use bytes::Bytes;
use hmac::{Hmac, Mac};
use sdk::runtime::{Layered, Rows, keys};
use sdk::{Endpoint, Error, Service, Time};
use sha2::{Digest, Sha256};
use wire::{Format, Kind};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128_with_seed};

/// The record that an earlier call with a command's identity has left.
pub(super) struct EarlierCall {
    pub(super) key: Bytes,
    pub(super) record: IdempotencyRecord,
    /// Whether the command repeats that call.
    pub(super) is_same: bool,
}

/// Pairs the name of each command with the name of every other command that is a version of the same public endpoint.
pub(super) fn other_versions(service: &Service) -> Vec<(&'static str, &'static str)> {
    let commands = || service.endpoints().filter(|endpoint| endpoint.kind == Kind::Command);
    let mut pairs = vec![];
    for newer in commands().filter(|endpoint| endpoint.extends.is_some()) {
        for older in commands().filter(|other| other.public_name() == newer.public_name() && other.since < newer.since)
        {
            pairs.extend([(newer.name, older.name), (older.name, newer.name)]);
        }
    }
    pairs
}

impl Shard {
    /// Finds the command's own record at `key`, or else that of another version of its endpoint, or its id's tombstone.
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
        let Some(id) = idempotency::call_id(command) else { return Ok(None) };
        let Command { account, endpoint, entity, .. } = command;
        let versions = self.other_versions.iter().filter(|(own, _)| *own == endpoint.name);
        let versions = versions.map(|(_, other)| keys::once(account, id.key(), endpoint.service, other, entity));
        let tombstone = idempotency::tombstone_key(command).filter(|_| !self.mutants.has(Mutant::NoTombstone));
        for key in versions.chain(tombstone) {
            if let Some(record) = idempotency::find(&staged, &key, now)? {
                return Ok(Some(EarlierCall { key, record, is_same: false }));
            }
        }
        Ok(None)
    }

    /// The hash of every format is tried, because the record may be older than the active format, or come from a leader
    /// that learned of a new format before this node did.
    fn repeats(&self, command: &Command, key: &[u8], record: &IdempotencyRecord) -> Result<bool, Error> {
        if record.low & ANY_PAYLOAD != 0 && idempotency::call_id(command).is_some() {
            return Ok(true);
        }
        let entity = record.hashed.as_ref().map_or(&*command.entity, |hashed| hashed.entity.as_str());
        let imported = record.imported_hash_key(key, &self.cipher)?;
        let matches = |format, key| record.hash == self.hash(command, entity, format, key);
        if self.mutants.has(Mutant::OneKindOfHash) {
            return Ok(matches(self.format, imported));
        }
        Ok(matches(Format::V6, imported) || matches(Format::V4, None) || matches(Format::V3, None))
    }

    /// Returns the hash of a command that runs on `entity`, computed as `format` requires. `key` replaces this
    /// cluster's key for a sensitive payload.
    pub(super) fn hash(&self, command: &Command, entity: &str, format: Format, key: Option<[u8; 32]>) -> [u8; 16] {
        let Command { account, endpoint, body, .. } = command;
        let reduced =
            (format >= Format::V6).then(|| self.service.without_ignored_fields(endpoint.name, body)).flatten();
        let key = endpoint.sensitive.then(|| key.unwrap_or_else(|| self.cipher.hash_key(account, format)));
        digest(endpoint, entity, reduced.as_deref().unwrap_or(body), format, key)
    }
}

/// Since format 4 the hash is XXH3, which is fast on every processor. It is compared only with the record of the same
/// account and request id, so a collision could only give a reused id its first reply instead of an error. A sensitive
/// payload always gets an HMAC under `key`, because its hash must reveal nothing about it.
fn digest(endpoint: &Endpoint, entity: &str, body: &[u8], format: Format, key: Option<[u8; 32]>) -> [u8; 16] {
    let parts = [endpoint.name.as_bytes(), entity.as_bytes(), body];
    let frame = |part: &[u8]| (part.len() as u32).to_le_bytes();
    let whole: [u8; 32] = match key {
        None if format >= Format::V4 => {
            let [endpoint, entity, body] = parts;
            return xxh3_128_with_seed(body, xxh3_64_with_seed(entity, xxh3_64(endpoint))).to_le_bytes();
        }
        None => {
            let hash =
                parts.into_iter().fold(Sha256::new(), |hash, part| hash.chain_update(frame(part)).chain_update(part));
            hash.finalize().into()
        }
        Some(key) => {
            let keyed = Hmac::<Sha256>::new_from_slice(&key).expect("HMAC takes keys of any length");
            let mac = parts.into_iter().fold(keyed, |mac, part| mac.chain_update(frame(part)).chain_update(part));
            mac.finalize().into_bytes().into()
        }
    };
    *whole.first_chunk().expect("SHA-256 has 32 bytes")
}
