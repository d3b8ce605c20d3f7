//! Timers, which run a command of an entity once, at a given time on the group's clock.
//!
//! A timer is a row of the entity and an entry in an index that is ordered by due time. Firing is one log entry that
//! deletes both and applies the command's writes. A timer therefore never fires early or twice. One that became due
//! while its group had no leader fires as soon as there is one.

use crate::runtime::keys::{self, RowKey};
use crate::runtime::{Op, broken_row, value::Value};
use crate::{Read, Request, Result, Time, Tx, section};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use wire::endpoint::kind;
use wire::{Key, codec, error::reasons};

/// The table that stores timers. No service can declare it.
pub const TIMERS: &str = "~timers";

/// The content of a timer's row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timer {
    /// The name of a command of the service.
    pub endpoint: String,
    /// The request as JSON, because the timer may fire in a newer release whose request type has changed.
    pub body: wire::Bytes,
}

/// A timer that is due, as the runtime finds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    /// The key of the timer's row.
    pub row: Bytes,
    pub due: Time,
    pub account: String,
    pub entity: String,
    pub timer: Timer,
}

impl Timer {
    /// Returns the timer that an index entry refers to, or `None` if the entry is stale.
    pub fn find(service: &str, index: &[u8], row: Option<Bytes>, now_ns: i64) -> Result<Option<Due>> {
        let (Some(stored), Some((_, key))) = (row, keys::parse_timer(service, index)) else { return Ok(None) };
        let value = Value::decode(TIMERS, stored)?;
        if !value.is_due(now_ns) {
            // This entry was left behind by a range deletion. The timer has since been set again, with a new entry.
            return Ok(None);
        }
        let (account, entity, _) =
            keys::parse_row(service, TIMERS, key).ok_or_else(|| broken_row(TIMERS, "its key is malformed"))?;
        let timer = codec::decode(&value.payload).map_err(|e| broken_row(TIMERS, e))?;
        let due = wire::Rfc3339(value.due_ns);
        Ok(Some(Due { row: Bytes::copy_from_slice(key), due, account, entity, timer }))
    }
}

impl Tx<'_> {
    /// Schedules `request`, an `internal` command of this service, to run on this entity at `due` as this command's
    /// account. A time in the past fires at once, and a timer with the same `name` is replaced.
    ///
    /// If the command refuses, the timer is still removed. If it panics three times, the timer is parked for an
    /// operator.
    pub fn set_timer<R: Request<Kind = kind::Command>>(&mut self, name: &str, due: Time, request: R) -> Result<()> {
        assert!(R::INTERNAL && R::SERVICE == self.service(), "a timer must run an internal command of its service");
        assert!(request.key() == Key::Entity(self.key().into()), "a timer must run a command of its own entity");
        let body = serde_json::to_vec(&request).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        self.set_raw_timer(name, due, R::ENDPOINT, body)
    }

    /// Cancels a timer, if it exists.
    pub fn cancel_timer(&mut self, name: &str) -> Result<()> {
        let row = self.timer_key(name);
        self.forget_timer(&row)?;
        self.stage(Op::Delete { key: row.into_bytes() });
        Ok(())
    }

    /// Returns the due time of the timer that triggered this command, or `None` if the command was not triggered by a
    /// timer.
    pub fn fired(&self) -> Option<Time> {
        self.fired
    }

    pub(crate) fn set_raw_timer(&mut self, name: &str, due: Time, endpoint: &str, body: Vec<u8>) -> Result<()> {
        assert!(!self.scope().is_shared(), "a shared entity cannot have timers: they would have no account to run as");
        let row = self.timer_key(name);
        self.forget_timer(&row)?;
        let due_ns = crate::tx::due_ns(Some(due));
        let timer = Timer { endpoint: endpoint.into(), body: wire::Bytes(body) };
        let payload = codec::encode(&timer).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        self.stage(Op::Put { key: keys::timer(self.service(), due_ns, row.as_bytes()), value: Bytes::new() });
        self.stage(Op::Put { key: row.into_bytes(), value: Value::encode(1, due_ns, &payload) });
        Ok(())
    }

    /// Adds the removal of the timer to this command's writes. This is for runtimes.
    #[doc(hidden)]
    pub fn fire(&mut self, due: &Due) {
        self.fired = Some(due.due);
        timer_removal(self.service(), due).into_iter().for_each(|op| self.stage(op));
    }

    fn timer_key(&self, name: &str) -> RowKey {
        section::prefix(self, TIMERS).row(name.as_bytes())
    }

    /// Deletes the timer's entry in the timer index.
    fn forget_timer(&mut self, row: &RowKey) -> Result<()> {
        if let Some(old) = self.raw_get(row)? {
            let due_ns = Value::decode(TIMERS, old)?.due_ns;
            self.stage(Op::Delete { key: keys::timer(self.service(), due_ns, row.as_bytes()) });
        }
        Ok(())
    }
}

/// Returns the writes that remove a timer.
pub fn timer_removal(service: &str, due: &Due) -> [Op; 2] {
    let index = keys::timer(service, due.due.0, &due.row);
    [Op::Delete { key: index }, Op::Delete { key: due.row.clone() }]
}

/// Returns when the entity's timer with this name is due. Commands and queries share this function.
pub(crate) fn due_of(read: &(impl Read + ?Sized), name: &str) -> Result<Option<Time>> {
    let key = section::prefix(read, TIMERS).row(name.as_bytes());
    let stored = read.raw_get(&key)?.map(|bytes| Value::decode(TIMERS, bytes)).transpose()?;
    Ok(stored.map(|value| wire::Rfc3339(value.due_ns)))
}
