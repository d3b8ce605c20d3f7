//! What a shard sends: messages beside the rows of the commands that sent them, until their receivers have them (P7).

use crate::parcel::{End, Message, Parcel, Receipt};
use bytes::Bytes;
use sdk::runtime::{Op, Order, Rows, keys};
use sdk::{Error, Time};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::error::reasons;
use wire::ids::GroupId;
use wire::{Outcome, codec};

/// Tags of the rows: a message, and how far a lane is.
pub(super) const MESSAGE: u8 = 5;
pub(super) const LANE: u8 = 6;

/// So many messages may wait for one receiver; commands that would send more are refused.
pub(super) const BACKLOG_MAX: u64 = if cfg!(test) { 300 } else { 10_000 };
/// More lanes than services and groups can make.
const LANES_MAX: usize = 1 << 20;
/// The most messages forgotten in one entry.
const ACKS_MAX: u64 = 2_000;
/// The most in one parcel.
const MESSAGES_MAX: usize = 256;
const PARCEL_BYTES_MAX: usize = 256 << 10;

/// All lanes of a shard, as its staged view has them.
#[derive(Default)]
pub(super) struct Outbox {
    lanes: BTreeMap<End, Lane>,
}

#[derive(Default)]
struct Lane {
    /// The last message's number.
    last: u64,
    /// The receiver has all up to this one.
    acked: u64,
    /// And the rows up to this one are gone.
    gone: u64,
    /// A parcel is on its way.
    away: bool,
    /// Parcels in a row that the receiver took nothing of.
    tries: u32,
}

impl Lane {
    fn is_waiting(&self) -> bool {
        !self.away && self.last > self.acked
    }
}

/// A lane's row.
#[derive(Serialize, Deserialize)]
pub(super) struct Kept {
    pub(super) last: u64,
    pub(super) gone: u64,
}

impl Outbox {
    pub(super) fn load(rows: &dyn Rows, service: &str) -> Result<Outbox, Error> {
        let lane = |(to, Kept { last, gone }): (End, Kept)| (to, Lane { last, gone, acked: gone, ..Lane::default() });
        Ok(Outbox { lanes: lanes(rows, service)?.into_iter().map(lane).collect() })
    }

    /// May a command send to these?
    pub(super) fn room(&self, to: impl Iterator<Item = End>) -> Result<(), Error> {
        for end in to {
            if self.lanes.get(&end).is_some_and(|lane| lane.last - lane.acked >= BACKLOG_MAX) {
                let detail =
                    format!("{BACKLOG_MAX} messages wait for {} in group {} already", end.service, end.group.0);
                return Err(reasons::BACKLOG.refuse(detail).retry_after_ms(1000));
            }
        }
        Ok(())
    }

    /// The next message of a lane, encoded: from here on nothing may fail, or the lane has a hole.
    pub(super) fn put(&mut self, service: &str, to: End, message: Bytes) -> [Op; 2] {
        let lane = self.lanes.entry(to.clone()).or_default();
        lane.last += 1;
        let row = Op::Put { key: message_key(service, &to, lane.last), value: message };
        [row, lane_row(service, &to, lane)]
    }

    /// Is there anything that no parcel has taken along yet?
    pub(super) fn is_waiting(&self) -> bool {
        self.lanes.values().any(Lane::is_waiting)
    }

    /// What can leave: of *committed* `rows`, since what is staged may never be.
    pub(super) fn take(&mut self, rows: &dyn Rows, from: &End) -> Result<Vec<(Parcel, u32)>, Error> {
        let mut parcels = Vec::new();
        for (to, lane) in self.lanes.iter_mut().filter(|(_, lane)| lane.is_waiting()) {
            let first = lane.acked + 1;
            let (mut messages, mut bytes) = (Vec::new(), 0);
            // One by one: mostly there are one or two, and a scan costs as much as ten gets.
            for n in (first..=lane.last).take(MESSAGES_MAX) {
                let row = rows.get(&message_key(&from.service, to, n));
                match row.and_then(|row| row.inspect(|row| bytes += row.len()).map(|row| decode(&row)).transpose()) {
                    Ok(Some(message)) if bytes <= PARCEL_BYTES_MAX || messages.is_empty() => messages.push(message),
                    Ok(_) => break,
                    Err(error) => {
                        // This lane's own trouble: parcels of the others are on their way already.
                        tracing::error!(to = to.service, group = to.group.0, %error, "a message cannot be read");
                        break;
                    }
                }
            }
            if !messages.is_empty() {
                lane.away = true;
                parcels.push((Parcel { from: from.clone(), to: to.clone(), first, messages }, lane.tries));
            }
        }
        Ok(parcels)
    }

    /// A parcel's carrier is back.
    pub(super) fn heard(&mut self, to: &End, receipt: Option<&Receipt>) {
        let Some(lane) = self.lanes.get_mut(to) else { return };
        lane.away = false;
        let have = receipt.map_or(0, |receipt| receipt.have.min(lane.last));
        match have > lane.acked {
            true => (lane.acked, lane.tries) = (have, 0),
            false => lane.tries = lane.tries.saturating_add(1),
        }
    }

    /// Effects that forget what receivers have, some at a time; they ride with whatever comes next.
    pub(super) fn acks(&mut self, service: &str) -> Vec<Op> {
        let mut ops = Vec::new();
        for (to, lane) in self.lanes.iter_mut().filter(|(_, lane)| lane.acked > lane.gone) {
            let some = lane.acked.min(lane.gone + ACKS_MAX.saturating_sub(ops.len() as u64));
            if some > lane.gone {
                ops.extend((lane.gone + 1..=some).map(|n| Op::Delete { key: message_key(service, to, n) }));
                lane.gone = some;
                ops.push(lane_row(service, to, lane));
            }
        }
        ops
    }

    /// Receivers have everything, and nothing is left to forget.
    pub(super) fn is_quiet(&self) -> bool {
        self.lanes.values().all(|lane| lane.last == lane.gone)
    }
}

/// Does anything wait to be sent, or to be forgotten?
pub(crate) fn waits(rows: &dyn Rows, service: &str) -> Result<bool, Error> {
    Ok(lanes(rows, service)?.iter().any(|(_, lane)| lane.last > lane.gone))
}

/// The lanes that hold messages: where to, how many, and when the oldest was sent.
pub(crate) fn waiting_lanes(rows: &dyn Rows, service: &str) -> Result<Vec<(End, u64, Time)>, Error> {
    let mut waiting = vec![];
    for (to, lane) in lanes(rows, service)?.into_iter().filter(|(_, lane)| lane.last > lane.gone) {
        if let Some(oldest) = rows.get(&message_key(service, &to, lane.gone + 1))? {
            waiting.push((to, lane.last - lane.gone, wire::Rfc3339(decode::<Message>(&oldest)?.sent_ns)));
        }
    }
    Ok(waiting)
}

fn lanes(rows: &dyn Rows, service: &str) -> Result<Vec<(End, Kept)>, Error> {
    let prefix = prefix(LANE, service);
    let found = rows.scan(&prefix, &keys::successor(&prefix), Order::Ascending, LANES_MAX)?;
    found.into_iter().map(|(key, value)| Ok((end_of(&key[prefix.len()..])?, decode(&value)?))).collect()
}

fn lane_row(service: &str, to: &End, lane: &Lane) -> Op {
    let value = encode(&Kept { last: lane.last, gone: lane.gone }).expect("two numbers encode");
    Op::Put { key: lane_prefix(LANE, service, to).into(), value }
}

fn message_key(service: &str, to: &End, n: u64) -> Bytes {
    let mut key = lane_prefix(MESSAGE, service, to);
    key.extend_from_slice(&n.to_be_bytes());
    key.into()
}

/// Of all rows of one kind of a service's.
pub(super) fn prefix(tag: u8, service: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(48);
    key.push(tag);
    key.extend_from_slice(service.as_bytes());
    key.push(0);
    key
}

/// Of rows about the lane between `service` here and `other`.
pub(super) fn lane_prefix(tag: u8, service: &str, other: &End) -> Vec<u8> {
    let mut key = prefix(tag, service);
    key.extend_from_slice(other.service.as_bytes());
    key.push(0);
    key.extend_from_slice(&other.group.0.to_be_bytes());
    key
}

pub(super) fn end_of(rest: &[u8]) -> Result<End, Error> {
    let broken = || reasons::STORAGE.refuse("a lane's row has a key that makes no sense");
    let at = rest.iter().position(|byte| *byte == 0).ok_or_else(broken)?;
    let service = String::from_utf8(rest[..at].to_vec()).map_err(|_| broken())?;
    let group = rest[at + 1..].try_into().map_err(|_| broken())?;
    Ok(End { service, group: GroupId(u64::from_be_bytes(group)) })
}

pub(super) fn encode<T: Serialize>(what: &T) -> Result<Bytes, Error> {
    let encoded =
        codec::encode(what).map_err(|e| reasons::STORAGE.refuse(format!("a message does not encode: {e}")))?;
    Ok(encoded.into())
}

pub(super) fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    let broken = |e| reasons::STORAGE.refuse(format!("a message's row does not decode: {e}"));
    codec::decode(bytes).map_err(broken).map_err(|error| error.with_outcome(Outcome::NotRun))
}
