//! Idempotency records: the reply that is stored under a request id (P5).
//!
//! A record is written in the same log entry as its command's effects. Any later call with that id gets the stored
//! reply.

use super::Command;
use super::cipher::ReplyCipher;
use super::sessions::Place;
use crate::call_id::CallId;
use bytes::Bytes;
use hmac::Mac;
use sdk::runtime::{Op, Order, Rows, keys, value::Value};
use sdk::{Error, Time};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::time::Duration;
use wire::rpc::RequestId;
use wire::{Format, Outcome, codec, error::reasons};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128_with_seed};

/// The most records that are reported for one id and group. An id is meant for a single call.
const CALLS_MAX: usize = 1_000;
/// The tag of a session's rows. The other tags are defined in [`keys`].
const SESSION: u8 = 3;
/// The encoding version of a record that starts with its call's number in the session. It exists since format 5.
const WITH_CALL: u8 = 2;

/// The final result of a command: its reply or its application error.
pub(crate) type CommandResult = Result<Bytes, Error>;

/// The stored result of a call. Its key holds the caller's request id or, for a call in a session, a slot number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct IdempotencyRecord {
    /// A hash of the endpoint, entity and payload. A different call under the same id is rejected.
    pub(super) hash: [u8; 16],
    /// The lowest call number that the session still waited for when this was written; 0 for a caller's id.
    pub(super) low: u64,
    reply: StoredReply,
    /// The number of a session's call. It is set only if the record has reused the key of an earlier call, because the
    /// key then ends in a different number.
    #[serde(skip)]
    pub(super) call: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum StoredReply {
    Plain(Result<wire::Bytes, Error>),
    /// The encrypted form of `Plain`, for a sensitive endpoint.
    Sealed(wire::Bytes),
    /// A tombstone: the id was fenced, and no call under it may run (P6).
    Never,
    /// The reply is held until this saga has ended (P9). This variant exists since format 3.
    Pending(u64),
    /// Like `Pending`, for an id whose retention time cannot be derived from its key. This variant exists since format
    /// 5.
    PendingFor {
        saga: u64,
        retention: Duration,
    },
}

impl IdempotencyRecord {
    /// Builds the record of a finished command. `nonce` must return random bytes, and is called only if the reply is
    /// encrypted.
    pub(super) fn of(
        command: &Command,
        key: &[u8],
        hash: [u8; 16],
        result: &CommandResult,
        cipher: &ReplyCipher,
        nonce: impl FnOnce() -> [u8; 12],
    ) -> IdempotencyRecord {
        let plain = result.clone().map(|bytes| wire::Bytes(bytes.to_vec()));
        let reply = match command.endpoint.sensitive {
            false => StoredReply::Plain(plain),
            true => {
                let plain = codec::encode(&plain).expect("a reply and an error are plain data");
                StoredReply::Sealed(wire::Bytes(cipher.seal(key, &plain, nonce())))
            }
        };
        IdempotencyRecord { hash, low: 0, reply, call: None }
    }

    /// The record of a call whose reply is held until `saga` has ended.
    pub(super) fn pending(command: &Command, hash: [u8; 16], saga: u64) -> IdempotencyRecord {
        let reply = match call_id(command).filter(CallId::is_tagged) {
            Some(id) => StoredReply::PendingFor { saga, retention: id.origin().retention() },
            None => StoredReply::Pending(saga),
        };
        IdempotencyRecord { hash, low: 0, reply, call: None }
    }

    /// Adds the call's number and the lowest number that its client still waits for, if the call belongs to a session.
    pub(super) fn at(self, place: Option<Place>) -> IdempotencyRecord {
        let Some(Place { n, slot, low, .. }) = place else { return self };
        IdempotencyRecord { low, call: (n != slot).then_some(n), ..self }
    }

    /// Returns the saga that must end before the reply is released, if there is one.
    pub(super) fn saga(&self) -> Option<u64> {
        match self.reply {
            StoredReply::Pending(saga) | StoredReply::PendingFor { saga, .. } => Some(saga),
            _ => None,
        }
    }

    /// Returns when this record, which is stored at `key`, will expire if its saga ends now. A session's record has no
    /// expiry, and is deleted with the session.
    pub(super) fn settled_due(&self, key: &[u8], now: Time) -> Option<Time> {
        match self.reply {
            StoredReply::PendingFor { retention, .. } => Some(now.plus(retention)),
            _ => keys::once_id(key).map(|id| now.plus(CallId::parse(&id).origin().retention())),
        }
    }

    /// The record after its saga has ended.
    pub(super) fn settled(self, result: &CommandResult) -> IdempotencyRecord {
        let reply = StoredReply::Plain(result.clone().map(|bytes| wire::Bytes(bytes.to_vec())));
        IdempotencyRecord { reply, ..self }
    }

    /// The tombstone of an id (P6).
    pub(crate) fn never() -> IdempotencyRecord {
        IdempotencyRecord { hash: [0; 16], low: 0, reply: StoredReply::Never, call: None }
    }

    /// The stored result, from the row at `key`. It is `None` for a tombstone or a pending reply. The outer error means
    /// that the row is corrupt.
    fn result(self, key: &[u8], cipher: &ReplyCipher) -> Result<Option<CommandResult>, Error> {
        let plain = match self.reply {
            StoredReply::Plain(plain) => plain,
            StoredReply::Sealed(sealed) => codec::decode(&cipher.open(key, &sealed.0)?).map_err(broken)?,
            StoredReply::Never | StoredReply::Pending(_) | StoredReply::PendingFor { .. } => return Ok(None),
        };
        Ok(Some(plain.map(|bytes| Bytes::from(bytes.0))))
    }

    /// Whether the record belongs to this call. Both kinds of hash are tried, because the record may be older than the
    /// active format, or come from a leader that learned of a new format before this node did.
    pub(super) fn is_of(&self, command: &Command, cipher: &ReplyCipher) -> bool {
        [Format::V4, Format::V3].into_iter().any(|format| self.hash == hash(command, cipher, format))
    }

    /// Returns the result for a call under this record's id. `is_same` says whether that call is identical to the first
    /// one. The outer error rejects the call.
    pub(super) fn replay(self, key: &[u8], is_same: bool, cipher: &ReplyCipher) -> Result<CommandResult, Error> {
        if !is_same && self.reply != StoredReply::Never {
            // This also applies while the other call's reply is pending, because that call ran.
            return Err(reasons::ID_REUSED.refuse("this request id was used for another call; use a new one"));
        }
        match self.result(key, cipher)? {
            Some(result) => Ok(result),
            None => {
                let detail = "this request id was fenced by an outcome lookup; use a new one";
                Err(reasons::ID_GIVEN_UP.refuse(detail))
            }
        }
    }
}

/// Returns the hash that identifies a call in its idempotency record, computed as `format` requires.
///
/// Since format 4 it is XXH3, which is fast on every processor. It is compared only with the record of the same account
/// and request id, so a collision could only give a reused id its first reply instead of an error. A sensitive payload
/// always gets an HMAC, because its hash must reveal nothing about it.
pub(super) fn hash(command: &Command, cipher: &ReplyCipher, format: Format) -> [u8; 16] {
    let parts = [command.endpoint.name.as_bytes(), command.entity.as_bytes(), &command.body];
    let frame = |part: &[u8]| (part.len() as u32).to_le_bytes();
    let whole: [u8; 32] = match command.endpoint.sensitive {
        false if format >= Format::V4 => {
            let [endpoint, entity, body] = parts;
            return xxh3_128_with_seed(body, xxh3_64_with_seed(entity, xxh3_64(endpoint))).to_le_bytes();
        }
        false => {
            let hash =
                parts.into_iter().fold(Sha256::new(), |hash, part| hash.chain_update(frame(part)).chain_update(part));
            hash.finalize().into()
        }
        true => {
            let keyed = cipher.keyed_hash();
            let mac = parts.into_iter().fold(keyed, |mac, part| mac.chain_update(frame(part)).chain_update(part));
            mac.finalize().into_bytes().into()
        }
    };
    *whole.first_chunk().expect("SHA-256 has 32 bytes")
}

/// The key of this command's record, if it has a request id. `place` is set if the call belongs to a session.
pub(super) fn key(command: &Command, place: Option<Place>) -> Option<Bytes> {
    let (service, account) = (command.endpoint.service, command.account.as_ref());
    match place {
        Some(Place { client, slot, .. }) => Some(session_key(service, account, client, slot)),
        None => Some(keys::once(account, call_id(command)?.key(), service, command.endpoint.name, &command.entity)),
    }
}

fn call_id(command: &Command) -> Option<CallId<'_>> {
    match &command.request_id {
        RequestId::Caller(id) => Some(CallId::parse(id)),
        RequestId::None | RequestId::Session { .. } => None,
    }
}

/// The key of the tombstone that would forbid this command.
pub(super) fn tombstone_key(command: &Command) -> Option<Bytes> {
    Some(keys::once(&command.account, call_id(command)?.fenced_as()?, command.endpoint.service, "", ""))
}

pub(super) fn session_prefix(service: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(64);
    key.push(SESSION);
    keys::escape(service.as_bytes(), &mut key);
    key
}

/// Whether `service` has any session records.
pub(crate) fn has_sessions(rows: &dyn Rows, service: &str) -> Result<bool, Error> {
    let from = session_prefix(service);
    Ok(!rows.scan(&from, &keys::successor(&from), Order::Ascending, 1)?.is_empty())
}

pub(super) fn session_key(service: &str, account: &str, client: u128, slot: u64) -> Bytes {
    let mut key = session_prefix(service);
    keys::escape(account.as_bytes(), &mut key);
    key.extend_from_slice(&client.to_be_bytes());
    key.extend_from_slice(&slot.to_be_bytes());
    key.into()
}

/// The account, client and slot in the key of a session's row.
pub(super) fn parse_session_key(service: &str, key: &[u8]) -> Option<(String, u128, u64)> {
    let (account, rest) = keys::unescape(key.strip_prefix(session_prefix(service).as_slice())?)?;
    let (client, rest) = rest.split_first_chunk::<16>()?;
    let slot = rest.first_chunk::<8>()?;
    Some((String::from_utf8(account).ok()?, u128::from_be_bytes(*client), u64::from_be_bytes(*slot)))
}

/// The record at `key`, unless there is none or it has expired.
pub(super) fn find(rows: &dyn Rows, key: &[u8], now: Time) -> Result<Option<IdempotencyRecord>, Error> {
    let Some(bytes) = rows.get(key)? else { return Ok(None) };
    let stored = Value::decode("~once", bytes)?;
    if stored.is_due(now.0) {
        return Ok(None);
    }
    decode(&stored).map(Some)
}

pub(super) fn decode(stored: &Value) -> Result<IdempotencyRecord, Error> {
    if stored.version != WITH_CALL {
        return codec::decode(&stored.payload).map_err(broken);
    }
    let (call, record) = codec::decode(&stored.payload).map_err(broken)?;
    Ok(IdempotencyRecord { call: Some(call), ..record })
}

/// The effects that store `record` in the row `key` of `service`. It expires at `due`, if that is set.
pub(crate) fn store(
    service: &str,
    key: Bytes,
    record: &IdempotencyRecord,
    due: Option<Time>,
) -> Result<Vec<Op>, Error> {
    let (version, payload) = match record.call {
        Some(call) => (WITH_CALL, codec::encode(&(call, record))),
        None => (1, codec::encode(record)),
    };
    let payload = payload.map_err(|e| reasons::STORAGE.refuse(format!("cannot encode a reply: {e}")))?;
    let due_ns = due.map_or(0, |due| due.0);
    let mut ops = Vec::with_capacity(2);
    if due_ns != 0 {
        ops.push(Op::Put { key: keys::due(service, due_ns, &key), value: Bytes::new() });
    }
    ops.push(Op::Put { key, value: Value::encode(version, due_ns, &payload) });
    Ok(ops)
}

/// The service, endpoint, entity and result of every record under `prefix` ([`keys::once_prefix`],
/// [`keys::once_inner`]).
pub(crate) fn find_records(
    rows: &dyn Rows,
    prefix: &[u8],
    cluster_key: &[u8; 32],
    now: Time,
) -> Result<Vec<(String, String, String, CommandResult)>, Error> {
    let cipher = ReplyCipher::new(cluster_key);
    let mut found = Vec::new();
    for (key, _) in rows.scan(prefix, &keys::successor(prefix), Order::Ascending, CALLS_MAX)? {
        let Some((service, endpoint, entity)) = keys::parse_once(&key) else { continue };
        let Some(record) = find(rows, &key, now)? else { continue };
        let settling = record.saga().map(|_| {
            let detail = "the call ran, but its follow-up steps have not finished";
            Err(reasons::SETTLING.refuse(detail).with_outcome(Outcome::Ran))
        });
        let result = record.result(&key, &cipher)?.or(settling);
        found.extend(result.map(|result| (service, endpoint, entity, result)));
    }
    Ok(found)
}

/// When this command's record expires. `until` is the time that the command itself set.
pub(super) fn due(command: &Command, now: Time, until: Option<Time>) -> Option<Time> {
    let by_id = call_id(command).map(|id| now.plus(id.origin().retention()));
    by_id.into_iter().chain(until).min()
}

fn broken(error: codec::CodecError) -> Error {
    reasons::STORAGE.refuse(format!("a stored reply cannot be decoded: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::call_id::Origin;
    use crate::shard::tests::fixture::{TestShard, bump, caller, session};

    /// A job may retry a call for days. If the call's record expired earlier, a retried transfer would be made twice.
    #[test]
    fn a_sagas_result_is_kept_as_long_as_its_call_may_be_retried() {
        let minutes = |id: RequestId| {
            let (command, _answer) = TestShard::new().command(&bump("e", 1), id);
            let record = IdempotencyRecord::pending(&command, [0; 16], 1);
            assert_eq!(record.saga(), Some(1));
            let key = key(&command, None).unwrap_or_else(|| session_key("s", "a", 1, 1));
            record.settled_due(&key, wire::Rfc3339(0)).map(|due| due.0 / 60_000_000_000)
        };
        let (day, week) = (Some(24 * 60), Some(7 * 24 * 60));
        assert_eq!(["order 17", " job 5 0", "job 5 0"].map(|id| minutes(caller(id))), [day, week, day]);
        let guest = |origin| minutes(CallId::guest("ab", origin).into());
        assert_eq!([Origin::Guest, Origin::Job, Origin::Session].map(guest), [day, week, Some(10)]);
        assert_eq!(minutes(CallId::inner(&session(1, 1), 0).unwrap().into()), Some(10));
        assert_eq!(minutes(session(1, 1)), None, "the record is deleted with its session");
    }
}
