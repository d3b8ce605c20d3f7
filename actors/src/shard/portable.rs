//! Converts idempotency records to rows of an export and back, so that a call is not repeated after an import (P5).
//!
//! An exported record names no account or cluster. What a sensitive endpoint's record holds is encrypted with the
//! account's key, like the secrets in exported rows.

use super::RESULT_LOST;
use super::cipher::ReplyCipher;
use super::idempotency::{self, Hashed, IdempotencyRecord};
use crate::call_id::{CallId, Origin, routing_entity};
use crate::stored_name;
use bytes::Bytes;
use sdk::runtime::account_key::AccountKey;
use sdk::runtime::portable::{AccountData, Portable};
use sdk::runtime::seal::{NONCE_BYTES, Seal};
use sdk::runtime::{Op, keys, value::Value};
use sdk::{Endpoint, Error, Service, Time};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::rpc::RequestId;

/// The table of the exported rows that hold idempotency records. No service can declare it.
pub const REPLIES: &str = "~replies";
const VERSION: u8 = 1;
/// A larger reply would not fit into a request of an import, so its record only says that the call ran.
const REPLY_BYTES_MAX: usize = 5 << 18;
/// The cipher tolerates a repeated nonce, which reveals only that two values under the same row key are equal.
const NONCE: [u8; NONCE_BYTES] = [0; NONCE_BYTES];

/// The key of an exported record. The row's entity is the one on which the command ran.
#[derive(Serialize, Deserialize)]
struct RecordKey {
    id: String,
    /// The name is empty for a tombstone, which has no content.
    endpoint: String,
    /// Whether the record is stored under the [`routing_entity`], which depends on the account and the cluster.
    is_derived: bool,
    is_encrypted: bool,
}

#[derive(Serialize, Deserialize)]
struct Content {
    hash: [u8; 16],
    hash_key: Option<[u8; 32]>,
    result: Result<wire::Bytes, Error>,
}

/// Where an imported record belongs.
pub(crate) enum Home<'a> {
    /// The record belongs with this entity. `space` is the account that owns the entity.
    Entity {
        space: &'a str,
        entity: String,
    },
    EveryGroup,
    /// This binary lacks the endpoint, so the call cannot be retried.
    Nowhere,
}

/// Exports and imports the idempotency records of one account in one service.
pub(crate) struct Records<'a> {
    service: &'a Service,
    account: &'a str,
    cluster_key: &'a [u8; 32],
    cipher: ReplyCipher,
}

/// Returns the cipher for the exported records of the account and service to which `key` belongs.
pub(crate) fn export_cipher(key: &AccountKey) -> Result<Seal, Error> {
    // An export may merge further keys into this one, which must not change the cipher.
    let encrypting = encode(&key.parts()[0])?;
    Ok(Seal::new(&Sha256::new().chain_update("exported replies").chain_update(encrypting).finalize().into()))
}

/// Returns whether the record at `key` is a tombstone, of which every group has a copy.
pub(crate) fn is_tombstone(key: &[u8]) -> bool {
    keys::parse_once(key).is_some_and(|(_, endpoint, _)| endpoint.is_empty())
}

impl<'a> Records<'a> {
    pub(crate) fn new(service: &'a Service, account: &'a str, cluster_key: &'a [u8; 32]) -> Records<'a> {
        Records { service, account, cluster_key, cipher: ReplyCipher::new(cluster_key) }
    }

    /// Exports the record at `key`, unless no retry can need it after an import.
    pub(crate) fn export(&self, key: &[u8], stored: Bytes, seal: &Seal, now: Time) -> Result<Option<Portable>, Error> {
        let (Some(id), Some((_, endpoint, entity))) = (keys::once_id(key), keys::parse_once(key)) else {
            return Ok(None);
        };
        let stored = Value::decode(REPLIES, stored)?;
        if stored.is_due(now.0) || CallId::parse(&id).origin() == Origin::Session {
            return Ok(None);
        }
        let mut row =
            Portable { table: REPLIES.into(), entity, version: VERSION, due_ns: stored.due_ns, ..Portable::default() };
        let mut named = RecordKey { id, endpoint, is_derived: false, is_encrypted: false };
        if named.endpoint.is_empty() {
            return Ok(Some(Portable { key: wire::Bytes(encode(&named)?), ..row }));
        }
        // Shared rows without an owner stay in the cluster, so the commands that wrote them must run again.
        let is_exported = |endpoint: &&Endpoint| !endpoint.shared || AccountData::shared(self.service).next().is_some();
        let Some(endpoint) = self.endpoint(&named).filter(is_exported) else { return Ok(None) };
        (named.is_derived, named.is_encrypted) = (self.derived(endpoint, &named) == row.entity, endpoint.sensitive);
        let record = idempotency::decode(&stored)?;
        if let Some(hashed) = &record.hashed {
            row.entity.clone_from(&hashed.entity);
        }
        if let Some(due) = record.saga().and_then(|_| record.settled_due(key, now)) {
            row.due_ns = due.0;
        }
        let content = encode(&self.content(record, key, endpoint)?)?;
        row.key = wire::Bytes(encode(&named)?);
        row.content = wire::Bytes(if named.is_encrypted { seal.seal(&row.key.0, &content, NONCE) } else { content });
        Ok(Some(row))
    }

    fn content(&self, record: IdempotencyRecord, key: &[u8], endpoint: &Endpoint) -> Result<Content, Error> {
        let own_key = || endpoint.sensitive.then(|| self.cipher.hash_key(self.account));
        let (hash, hash_key) = (record.hash, record.imported_hash_key(key, &self.cipher)?.or_else(own_key));
        let lost = |why: &str| RESULT_LOST.because(format!("the call ran, but {why}")).by_cluster();
        let result = match record.result(key, &self.cipher)? {
            Some(Ok(reply)) if reply.len() > REPLY_BYTES_MAX => Err(lost("its reply was too large to be exported")),
            Some(result) => result.map(|reply| wire::Bytes(reply.to_vec())),
            None => Err(lost("the account was exported before its follow-up steps had finished")),
        };
        Ok(Content { hash, hash_key, result })
    }

    /// Checks an exported record, and returns where it belongs.
    pub(crate) fn home(&self, row: &Portable) -> Result<Home<'a>, Error> {
        if row.version != VERSION || row.due_ns <= 0 {
            return Err(reasons::BAD_BODY.refuse("rows: a stored reply has an unknown version, or never expires"));
        }
        let named: RecordKey = decode(&row.key.0)?;
        Ok(match self.endpoint(&named) {
            Some(endpoint) => {
                let entity = if named.is_derived { self.derived(endpoint, &named) } else { row.entity.clone() };
                Home::Entity { space: endpoint.space(self.account), entity }
            }
            None if named.endpoint.is_empty() => Home::EveryGroup,
            None => Home::Nowhere,
        })
    }

    /// Returns the effects that store an exported record. It keeps its expiry time.
    pub(crate) fn import(&self, row: &Portable, seal: &Seal) -> Result<Vec<Op>, Error> {
        let named: RecordKey = decode(&row.key.0)?;
        let (service, due) = (self.service.name(), Some(wire::Rfc3339(row.due_ns)));
        let key_at = |entity: &str| keys::once(self.account, &named.id, service, &named.endpoint, entity);
        let key = match self.home(row)? {
            Home::Entity { entity, .. } => key_at(&entity),
            Home::EveryGroup => return idempotency::store(service, key_at(""), &IdempotencyRecord::never(), due),
            Home::Nowhere => return Ok(vec![]),
        };
        let content =
            if named.is_encrypted { seal.open(&row.key.0, &row.content.0) } else { Some(row.content.0.clone()) };
        let Content { hash, hash_key, result } = match content {
            Some(content) => decode(&content)?,
            // The record's group had lost the account's key. No retry matches this hash, so none runs or gets a reply.
            None => Content { hash: [0; 16], hash_key: None, result: Err(idempotency::reused("the reply was lost")) },
        };
        let result = result.map(|reply| Bytes::from(reply.0));
        let record = IdempotencyRecord::of(named.is_encrypted, &key, hash, &result, &self.cipher, || NONCE);
        let hash_key = hash_key.map(|plain| wire::Bytes(self.cipher.seal(&key, &plain, NONCE)));
        let hashed = Some(Hashed { entity: row.entity.clone(), key: hash_key });
        idempotency::store(service, key, &IdempotencyRecord { hashed, ..record }, due)
    }

    fn endpoint(&self, named: &RecordKey) -> Option<&'a Endpoint> {
        stored_name::endpoint(self.service, &named.endpoint).map(|(endpoint, _)| endpoint)
    }

    fn derived(&self, endpoint: &Endpoint, named: &RecordKey) -> String {
        routing_entity(self.account, endpoint, &RequestId::Caller(named.id.clone()), self.cluster_key)
            .unwrap_or_default()
    }
}
