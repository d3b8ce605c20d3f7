//! Idempotency records: the reply that is stored under a request id (P5).
//!
//! A record is written in the same log entry as its command's effects. Any later call with that id gets the stored
//! reply.

use super::Command;
use super::cipher::ReplyCipher;
use crate::call_id::{CallId, Origin};
use bytes::Bytes;
use sdk::runtime::{Op, Order, Rows, grace, keys, value::Value};
use sdk::{Error, Time};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use wire::rpc::RequestId;
use wire::{Outcome, Reason, codec, error::reasons};

/// The most records that are reported for one id and group. An id is meant for a single call.
const CALLS_MAX: usize = 1_000;
/// The tag of a session's rows. The other tags are defined in [`keys`].
const SESSION: u8 = 3;
/// The encoding version of a record that starts with its call's number in the session.
const WITH_CALL: u8 = 2;
/// The encoding version of a record that starts with a [`Hashed`].
const WITH_HASHED: u8 = 3;

/// The flag of a record whose command has shortened its retention, as for a reply with a secret. It is never extended.
pub(super) const FIXED_EXPIRY: u64 = 1;
/// The flag of a record whose request id comes from a visitor or an end user.
const OF_VISITOR: u64 = 2;
/// The flag of a record that a retry with another payload also gets, because the cluster has changed its work's input.
pub(super) const ANY_PAYLOAD: u64 = 4;

/// The stored result of a *claim*, with which formats 6 and 7 reserved a request id for one version of an endpoint. The
/// call's own record is elsewhere, if it ran. No caller sees this result.
pub(super) const CLAIMED: Reason = Reason::conflict("request_id_claimed");

/// The final result of a command: its reply or its application error.
pub(crate) type CommandResult = Result<Bytes, Error>;

/// The stored result of a call. Its key holds the caller's request id or, for a call in a session, a slot number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct IdempotencyRecord {
    /// A hash of the endpoint, entity and payload. A different call under the same id is rejected.
    pub(super) hash: [u8; 16],
    /// The lowest call number that the session still waited for when this was written. The record of any other
    /// id holds its [`flags`] here.
    pub(super) low: u64,
    pub(super) reply: StoredReply,
    /// The number of a session's call. It is set only if the record has reused the key of an earlier call, because the
    /// key then ends in a different number.
    #[serde(skip)]
    pub(super) call: Option<u64>,
    /// It is set if the call created its entity, or if the record was imported. A session's record never has it.
    #[serde(skip)]
    pub(super) hashed: Option<Hashed>,
}

/// The inputs of a record's hash that a retry does not supply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Hashed {
    /// The entity on which the command ran.
    pub(super) entity: String,
    /// The encrypted key of an imported record's hash, if its endpoint is sensitive.
    pub(super) key: Option<wire::Bytes>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum StoredReply {
    Plain(Result<wire::Bytes, Error>),
    /// The encrypted form of `Plain`, for a sensitive endpoint.
    Sealed(wire::Bytes),
    /// A tombstone: the id was fenced, and no call under it may run (P6).
    Never,
    /// The reply is held until this saga has ended (P9).
    Pending(u64),
    /// Like `Pending`, for an id whose retention time cannot be derived from its key.
    PendingFor {
        saga: u64,
        retention: Duration,
    },
}

/// Where the record of a session's call is stored, or is going to be.
#[derive(Clone, Copy)]
pub(super) struct Place {
    pub(super) client: u128,
    pub(super) n: u64,
    pub(super) slot: u64,
    /// The lowest call number that the client still waits for, updated with the value that this call carries.
    pub(super) low: u64,
    /// Whether the call has a record, staged or committed. This is exact, because the index of sessions starts with
    /// all rows and sees every change.
    pub(super) is_taken: bool,
}

impl IdempotencyRecord {
    /// Builds the record of a finished command. `nonce` must return random bytes, and is called only if the reply is
    /// encrypted.
    pub(super) fn of(
        is_sensitive: bool,
        key: &[u8],
        hash: [u8; 16],
        result: &CommandResult,
        cipher: &ReplyCipher,
        nonce: impl FnOnce() -> [u8; 12],
    ) -> IdempotencyRecord {
        let plain = result.clone().map(|bytes| wire::Bytes(bytes.to_vec()));
        let reply = match is_sensitive {
            false => StoredReply::Plain(plain),
            true => {
                let plain = codec::encode(&plain).expect("a reply and an error are plain data");
                StoredReply::Sealed(wire::Bytes(cipher.seal(key, &plain, nonce())))
            }
        };
        IdempotencyRecord { hash, low: 0, reply, call: None, hashed: None }
    }

    /// The record of a call whose reply is held until `saga` has ended.
    pub(super) fn pending(command: &Command, hash: [u8; 16], saga: u64) -> IdempotencyRecord {
        let reply = match call_id(command).filter(CallId::is_tagged) {
            Some(id) => StoredReply::PendingFor { saga, retention: id.origin().retention() },
            None => StoredReply::Pending(saga),
        };
        IdempotencyRecord { hash, low: 0, reply, call: None, hashed: None }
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
        IdempotencyRecord { hash: [0; 16], low: 0, reply: StoredReply::Never, call: None, hashed: None }
    }

    /// The stored result, from the row at `key`. It is `None` for a tombstone or a pending reply. The outer error means
    /// that the row is corrupt.
    pub(super) fn result(self, key: &[u8], cipher: &ReplyCipher) -> Result<Option<CommandResult>, Error> {
        let plain = match self.reply {
            StoredReply::Plain(plain) => plain,
            StoredReply::Sealed(sealed) => codec::decode(&cipher.open(key, &sealed.0)?).map_err(broken)?,
            StoredReply::Never | StoredReply::Pending(_) | StoredReply::PendingFor { .. } => return Ok(None),
        };
        Ok(Some(plain.map(|bytes| Bytes::from(bytes.0))))
    }

    /// Returns the key of an imported record's hash. `key` is the key of the record's row.
    pub(super) fn imported_hash_key(&self, key: &[u8], cipher: &ReplyCipher) -> Result<Option<[u8; 32]>, Error> {
        let Some(Hashed { key: Some(sealed), .. }) = &self.hashed else { return Ok(None) };
        Ok(cipher.open(key, &sealed.0)?.try_into().ok())
    }

    /// Returns the result for a call under this record's id. `is_same` says whether that call is identical to the first
    /// one. The outer error rejects the call.
    pub(super) fn replay(self, key: &[u8], is_same: bool, cipher: &ReplyCipher) -> Result<CommandResult, Error> {
        let is_fenced = self.reply == StoredReply::Never;
        match self.result(key, cipher)? {
            Some(result) if is_claim(&result) => {
                let detail = "a call began under this request id before the upgrade; `_.Outcome` shows its result";
                Err(reused(detail).with_outcome(Outcome::Unknown))
            }
            // This also applies while the other call's reply is pending, because that call ran.
            _ if !is_same && !is_fenced => {
                Err(reused("a different call already ran under this request id; repeat that call to get its reply"))
            }
            Some(result) => Ok(result),
            None => Err(reasons::ID_GIVEN_UP.refuse("this request id was fenced by an outcome lookup; use a new one")),
        }
    }
}

/// Returns the error for a call whose request id belongs to an earlier call, which ran.
pub(super) fn reused(detail: &str) -> Error {
    reasons::ID_REUSED.refuse(detail).with_outcome(Outcome::Ran)
}

/// The key of this command's record, if it has a request id. `place` is set if the call belongs to a session.
pub(super) fn key(command: &Command, place: Option<Place>) -> Option<Bytes> {
    let (service, account) = (command.endpoint.service, command.account.as_ref());
    match place {
        Some(Place { client, slot, .. }) => Some(session_key(service, account, client, slot)),
        None => Some(keys::once(account, call_id(command)?.key(), service, command.endpoint.name, &command.entity)),
    }
}

pub(super) fn call_id(command: &Command) -> Option<CallId<'_>> {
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
    if stored.is_due(now.0) && stored.is_due(grace::retention_time(rows, now)?.0) {
        return Ok(None);
    }
    decode(&stored).map(Some)
}

pub(super) fn decode(stored: &Value) -> Result<IdempotencyRecord, Error> {
    let record = match stored.version {
        WITH_CALL => {
            codec::decode(&stored.payload).map(|(call, record)| IdempotencyRecord { call: Some(call), ..record })
        }
        WITH_HASHED => {
            codec::decode(&stored.payload).map(|(hashed, record)| IdempotencyRecord { hashed: Some(hashed), ..record })
        }
        _ => codec::decode(&stored.payload),
    };
    record.map_err(broken)
}

/// The effects that store `record` in the row `key` of `service`. It expires at `due`, if that is set.
pub(crate) fn store(
    service: &str,
    key: Bytes,
    record: &IdempotencyRecord,
    due: Option<Time>,
) -> Result<Vec<Op>, Error> {
    let (version, payload) = match (record.call, &record.hashed) {
        (Some(call), _) => (WITH_CALL, codec::encode(&(call, record))),
        (None, Some(hashed)) => (WITH_HASHED, codec::encode(&(hashed, record))),
        (None, None) => (1, codec::encode(record)),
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
        let entity = record.hashed.as_ref().map_or(entity, |hashed| hashed.entity.clone());
        let result = record.result(&key, &cipher)?.filter(|result| !is_claim(result)).or(settling);
        found.extend(result.map(|result| (service, endpoint, entity, result)));
    }
    Ok(found)
}

/// When this command's record expires. `until` is the time that the command itself set.
pub(super) fn due(command: &Command, now: Time, until: Option<Time>) -> Option<Time> {
    let by_id = call_id(command).map(|id| now.plus(id.origin().retention()));
    by_id.into_iter().chain(until).min()
}

/// Returns the flags of this command's record. `until` is the expiry that the command itself set.
pub(super) fn flags(command: &Command, now: Time, until: Option<Time>) -> u64 {
    let Some(origin) = call_id(command).map(|id| id.origin()) else { return 0 };
    let is_fixed = until.is_some_and(|until| until < now.plus(origin.retention()));
    (u64::from(is_fixed) * FIXED_EXPIRY) | (u64::from(origin == Origin::EndUser) * OF_VISITOR)
}

/// Returns whether a stored record is exempt from its account's quota, because visitors can cause any number of such
/// records. That includes the short-lived records of the journal and the log that each visit writes.
pub(crate) fn is_exempt(stored: Bytes) -> bool {
    let record = Value::decode("~once", stored).and_then(|stored| decode(&stored));
    record.is_ok_and(|record| record.low & (OF_VISITOR | FIXED_EXPIRY) != 0)
}

pub(super) fn is_claim(result: &CommandResult) -> bool {
    result.as_ref().is_err_and(|error| error.is(&CLAIMED))
}

fn broken(error: codec::CodecError) -> Error {
    reasons::STORAGE.refuse(format!("a stored reply cannot be decoded: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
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
