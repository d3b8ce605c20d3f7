//! What a shard sends: messages beside the rows of the commands that sent them, until their receivers have them (P7).

use crate::messaging::{Ack, Message, MessageBatch, ShardAddress};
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
pub(super) const CHANNEL: u8 = 6;

/// So many messages may wait for one receiver; commands that would send more are refused.
pub(super) const BACKLOG_MAX: u64 = if cfg!(test) { 300 } else { 10_000 };
/// More lanes than services and groups can make.
const CHANNELS_MAX: usize = 1 << 20;
/// The most messages forgotten in one entry.
const ACKS_MAX: u64 = 2_000;
/// The most in one parcel.
const MESSAGES_MAX: usize = 256;
const BATCH_BYTES_MAX: usize = 256 << 10;

/// All lanes of a shard, as its staged view has them.
#[derive(Default)]
pub(super) struct Outbox {
    channels: BTreeMap<ShardAddress, Channel>,
}

#[derive(Default)]
struct Channel {
    /// The last message's number.
    last: u64,
    /// The receiver has all up to this one.
    acked: u64,
    /// And the rows up to this one are gone.
    deleted: u64,
    /// A parcel is on its way.
    in_flight: bool,
    /// Parcels in a row that the receiver took nothing of.
    tries: u32,
}

impl Channel {
    fn is_waiting(&self) -> bool {
        !self.in_flight && self.last > self.acked
    }
}

/// A lane's row.
#[derive(Serialize, Deserialize)]
pub(super) struct ChannelState {
    pub(super) last: u64,
    pub(super) deleted: u64,
}

impl Outbox {
    pub(super) fn load(rows: &dyn Rows, service: &str) -> Result<Outbox, Error> {
        let channel = |(to, ChannelState { last, deleted }): (ShardAddress, ChannelState)| {
            (to, Channel { last, deleted, acked: deleted, ..Channel::default() })
        };
        Ok(Outbox { channels: channels(rows, service)?.into_iter().map(channel).collect() })
    }

    /// May a command send to these?
    pub(super) fn check_capacity(&self, to: impl Iterator<Item = ShardAddress>) -> Result<(), Error> {
        for end in to {
            if self.channels.get(&end).is_some_and(|channel| channel.last - channel.acked >= BACKLOG_MAX) {
                let detail =
                    format!("{BACKLOG_MAX} messages wait for {} in group {} already", end.service, end.group.0);
                return Err(reasons::BACKLOG.refuse(detail).retry_after_ms(1000));
            }
        }
        Ok(())
    }

    /// The next message of a lane, encoded: from here on nothing may fail, or the lane has a hole.
    pub(super) fn put(&mut self, service: &str, to: ShardAddress, message: Bytes) -> [Op; 2] {
        let channel = self.channels.entry(to.clone()).or_default();
        channel.last += 1;
        let row = Op::Put { key: message_key(service, &to, channel.last), value: message };
        [row, channel_row(service, &to, channel)]
    }

    /// Is there anything that no parcel has taken along yet?
    pub(super) fn is_waiting(&self) -> bool {
        self.channels.values().any(Channel::is_waiting)
    }

    /// What can leave: of *committed* `rows`, since what is staged may never be.
    pub(super) fn take(&mut self, rows: &dyn Rows, from: &ShardAddress) -> Result<Vec<(MessageBatch, u32)>, Error> {
        let mut batches = Vec::new();
        for (to, channel) in self.channels.iter_mut().filter(|(_, channel)| channel.is_waiting()) {
            let first = channel.acked + 1;
            let (mut messages, mut bytes) = (Vec::new(), 0);
            // One by one: mostly there are one or two, and a scan costs as much as ten gets.
            for n in (first..=channel.last).take(MESSAGES_MAX) {
                let row = rows.get(&message_key(&from.service, to, n));
                match row.and_then(|row| row.inspect(|row| bytes += row.len()).map(|row| decode(&row)).transpose()) {
                    Ok(Some(message)) if bytes <= BATCH_BYTES_MAX || messages.is_empty() => messages.push(message),
                    Ok(_) => break,
                    Err(error) => {
                        // This lane's own trouble: parcels of the others are on their way already.
                        tracing::error!(to = to.service, group = to.group.0, %error, "a message cannot be read");
                        break;
                    }
                }
            }
            if !messages.is_empty() {
                channel.in_flight = true;
                batches.push((MessageBatch { from: from.clone(), to: to.clone(), first, messages }, channel.tries));
            }
        }
        Ok(batches)
    }

    /// A parcel's carrier is back.
    pub(super) fn on_ack(&mut self, to: &ShardAddress, ack: Option<&Ack>) {
        let Some(channel) = self.channels.get_mut(to) else { return };
        channel.in_flight = false;
        let received_up_to = ack.map_or(0, |ack| ack.received_up_to.min(channel.last));
        match received_up_to > channel.acked {
            true => (channel.acked, channel.tries) = (received_up_to, 0),
            false => channel.tries = channel.tries.saturating_add(1),
        }
    }

    /// Effects that forget what receivers have, some at a time; they ride with whatever comes next.
    pub(super) fn acks(&mut self, service: &str) -> Vec<Op> {
        let mut ops = Vec::new();
        for (to, channel) in self.channels.iter_mut().filter(|(_, channel)| channel.acked > channel.deleted) {
            let some = channel.acked.min(channel.deleted + ACKS_MAX.saturating_sub(ops.len() as u64));
            if some > channel.deleted {
                ops.extend((channel.deleted + 1..=some).map(|n| Op::Delete { key: message_key(service, to, n) }));
                channel.deleted = some;
                ops.push(channel_row(service, to, channel));
            }
        }
        ops
    }

    /// Receivers have everything, and nothing is left to forget.
    pub(super) fn is_quiet(&self) -> bool {
        self.channels.values().all(|channel| channel.last == channel.deleted)
    }
}

/// Does anything wait to be sent, or to be forgotten?
pub(crate) fn has_pending_messages(rows: &dyn Rows, service: &str) -> Result<bool, Error> {
    Ok(channels(rows, service)?.iter().any(|(_, channel)| channel.last > channel.deleted))
}

/// The lanes that hold messages: where to, how many, and when the oldest was sent.
pub(crate) fn pending_channels(rows: &dyn Rows, service: &str) -> Result<Vec<(ShardAddress, u64, Time)>, Error> {
    let mut waiting = vec![];
    for (to, channel) in channels(rows, service)?.into_iter().filter(|(_, channel)| channel.last > channel.deleted) {
        if let Some(oldest) = rows.get(&message_key(service, &to, channel.deleted + 1))? {
            waiting.push((to, channel.last - channel.deleted, wire::Rfc3339(decode::<Message>(&oldest)?.sent_ns)));
        }
    }
    Ok(waiting)
}

fn channels(rows: &dyn Rows, service: &str) -> Result<Vec<(ShardAddress, ChannelState)>, Error> {
    let prefix = prefix(CHANNEL, service);
    let found = rows.scan(&prefix, &keys::successor(&prefix), Order::Ascending, CHANNELS_MAX)?;
    found.into_iter().map(|(key, value)| Ok((end_of(&key[prefix.len()..])?, decode(&value)?))).collect()
}

fn channel_row(service: &str, to: &ShardAddress, channel: &Channel) -> Op {
    let value = encode(&ChannelState { last: channel.last, deleted: channel.deleted }).expect("two numbers encode");
    Op::Put { key: channel_prefix(CHANNEL, service, to).into(), value }
}

fn message_key(service: &str, to: &ShardAddress, n: u64) -> Bytes {
    let mut key = channel_prefix(MESSAGE, service, to);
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
pub(super) fn channel_prefix(tag: u8, service: &str, other: &ShardAddress) -> Vec<u8> {
    let mut key = prefix(tag, service);
    key.extend_from_slice(other.service.as_bytes());
    key.push(0);
    key.extend_from_slice(&other.group.0.to_be_bytes());
    key
}

pub(super) fn end_of(rest: &[u8]) -> Result<ShardAddress, Error> {
    let broken = || reasons::STORAGE.refuse("a lane's row has a key that makes no sense");
    let at = rest.iter().position(|byte| *byte == 0).ok_or_else(broken)?;
    let service = String::from_utf8(rest[..at].to_vec()).map_err(|_| broken())?;
    let group = rest[at + 1..].try_into().map_err(|_| broken())?;
    Ok(ShardAddress { service, group: GroupId(u64::from_be_bytes(group)) })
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
