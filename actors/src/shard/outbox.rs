//! A shard's outbox. Messages are stored in the entry of the command that sends them, and stay until their receiver
//! acknowledges them (P7).
//!
//! A group that was rebuilt after losing its quorum may have forgotten messages that it sent. It therefore skips to
//! numbers that it has never used. Otherwise its receivers would mistake new messages for duplicates of the forgotten
//! ones (P29).

use crate::messaging::{Ack, Message, MessageBatch, ShardAddress};
use bytes::Bytes;
use sdk::runtime::{Op, Order, Rows, keys};
use sdk::{Error, Time};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Range;
use wire::error::reasons;
use wire::ids::GroupId;
use wire::{Outcome, codec};

/// The tags of a message's row and of a channel's row.
pub(super) const MESSAGE: u8 = 5;
pub(super) const CHANNEL: u8 = 6;

/// The most messages that may wait for one receiver. Commands that would send more are rejected.
pub(super) const BACKLOG_MAX: u64 = if cfg!(test) { 300 } else { 10_000 };
/// An upper bound for scans of channel rows. The services and groups of a cluster cannot form this many channels.
const CHANNELS_MAX: usize = 1 << 20;
/// The most messages that one entry deletes.
const ACKS_MAX: u64 = 2_000;
/// The most messages, and bytes, in one batch.
const MESSAGES_MAX: usize = 256;
const BATCH_BYTES_MAX: usize = 256 << 10;

/// After a group has lost its quorum and been rebuilt n times, it numbers new messages from n times this value.
const NUMBERS_PER_REBUILD: u64 = 1 << 40;

/// All outgoing channels of a shard, in its speculative state.
#[derive(Default)]
pub(super) struct Outbox {
    channels: BTreeMap<ShardAddress, Channel>,
    /// New messages get numbers above this. It is 0 unless the group was rebuilt.
    floor: u64,
    /// The numbers that channels have skipped to reach `floor`, until they are recorded in rows.
    skips: Vec<(ShardAddress, Range<u64>)>,
}

#[derive(Default)]
struct Channel {
    /// The last message's number.
    last: u64,
    /// The receiver has acknowledged all messages up to this number.
    acked: u64,
    /// The rows of the messages up to this number are deleted.
    deleted: u64,
    /// Whether a batch is in flight.
    in_flight: bool,
    /// The number of consecutive batches from which the receiver accepted no message.
    failures: u32,
    /// The numbers that rebuilds skipped, in order. Each range starts at the last number before the gap.
    gaps: Vec<Range<u64>>,
}

impl Channel {
    fn is_waiting(&self) -> bool {
        !self.in_flight && self.last > self.acked
    }

    /// Returns `n`, or the last skipped number if a rebuild of the group skipped the numbers after `n`. The next
    /// message has the result plus one as its number.
    fn past_gap(&self, n: u64) -> u64 {
        self.gaps.iter().find(|gap| gap.contains(&n)).map_or(n, |gap| gap.end)
    }

    fn backlog(&self) -> u64 {
        let skipped: u64 = self.gaps.iter().filter(|gap| gap.start >= self.acked).map(|gap| gap.end - gap.start).sum();
        self.last - self.acked - skipped
    }

    /// Loads a channel. Messages from before a rebuild keep their numbers, so that receivers recognise copies.
    fn load(
        rows: &dyn Rows,
        service: &str,
        to: &ShardAddress,
        state: ChannelState,
        floor: u64,
    ) -> Result<Channel, Error> {
        let mut channel = Channel { last: state.last.max(floor), ..Channel::default() };
        if state.deleted < floor {
            let (first, end) = (message_key(service, to, state.deleted + 1), message_key(service, to, floor + 1));
            let old = rows.scan(&first, &end, Order::Ascending, CHANNELS_MAX)?;
            let numbers = old.iter().filter_map(|(key, _)| key.last_chunk().copied().map(u64::from_be_bytes));
            let mut before = state.deleted;
            for n in numbers.chain([floor + 1]) {
                channel.gaps.extend((n > before + 1).then_some(before..n - 1));
                before = n;
            }
        }
        channel.deleted = channel.past_gap(state.deleted);
        channel.acked = channel.deleted;
        Ok(channel)
    }
}

/// The stored state of a channel.
#[derive(Serialize, Deserialize)]
pub(super) struct ChannelState {
    pub(super) last: u64,
    pub(super) deleted: u64,
}

impl Outbox {
    pub(super) fn load(rows: &dyn Rows, service: &str) -> Result<Outbox, Error> {
        let floor = cluster::runtime::rebuild_count(|key| rows.get(key))? * NUMBERS_PER_REBUILD;
        let channel = |(to, state)| Channel::load(rows, service, &to, state, floor).map(|channel| (to, channel));
        let stored = channels(rows, service)?;
        let skipping = stored.iter().filter(|(_, state)| state.last < floor);
        let skips = skipping.map(|(to, state)| (to.clone(), state.last..floor)).collect();
        Ok(Outbox { channels: stored.into_iter().map(channel).collect::<Result<_, _>>()?, floor, skips })
    }

    /// Takes the ranges of skipped message numbers that are not recorded in rows yet.
    pub(super) fn take_skips(&mut self) -> Vec<(ShardAddress, Range<u64>)> {
        std::mem::take(&mut self.skips)
    }

    /// Whether this shard accepts a batch that starts at `first` although it has not seen the preceding numbers. Either
    /// the sender skipped them, or this group received them and lost them in a rebuild.
    pub(super) fn allows_gap_before(&self, first: u64) -> bool {
        self.floor > 0 || first % NUMBERS_PER_REBUILD == 1
    }

    /// Fails if the backlog of any of these receivers is full.
    pub(super) fn check_capacity(&self, to: impl Iterator<Item = ShardAddress>) -> Result<(), Error> {
        for end in to {
            if self.channels.get(&end).is_some_and(|channel| channel.backlog() >= BACKLOG_MAX) {
                let detail =
                    format!("{BACKLOG_MAX} messages are already queued for {} in group {}", end.service, end.group.0);
                return Err(reasons::BACKLOG.refuse(detail).retry_after_ms(1000));
            }
        }
        Ok(())
    }

    /// Appends an encoded message to a channel. Nothing may fail after this, or the channel would have a gap.
    pub(super) fn put(&mut self, service: &str, to: ShardAddress, message: Bytes) -> [Op; 2] {
        if self.floor > 0 && !self.channels.contains_key(&to) {
            self.skips.push((to.clone(), 0..self.floor));
        }
        let new = Channel { last: self.floor, acked: self.floor, deleted: self.floor, ..Channel::default() };
        let channel = self.channels.entry(to.clone()).or_insert(new);
        channel.last += 1;
        let row = Op::Put { key: message_key(service, &to, channel.last), value: message };
        [row, channel_row(service, &to, channel)]
    }

    /// Whether `to` has acknowledged every message that was stored for it.
    pub(super) fn is_delivered(&self, to: &ShardAddress) -> bool {
        self.channels.get(to).is_none_or(|channel| channel.last == channel.acked)
    }

    /// Whether any channel has messages to send and no batch in flight.
    pub(super) fn is_waiting(&self) -> bool {
        self.channels.values().any(Channel::is_waiting)
    }

    /// Takes the batches that can be sent. It reads only *committed* `rows`, because a staged message may never be
    /// committed.
    pub(super) fn take(&mut self, rows: &dyn Rows, from: &ShardAddress) -> Result<Vec<(MessageBatch, u32)>, Error> {
        let mut batches = Vec::new();
        for (to, channel) in self.channels.iter_mut().filter(|(_, channel)| channel.is_waiting()) {
            let first = channel.acked + 1;
            let (mut messages, mut bytes) = (Vec::new(), 0);
            // The messages are read one by one, because there are usually only one or two and a scan costs as much as
            // ten lookups.
            for n in (first..=channel.last).take(MESSAGES_MAX) {
                let row = rows.get(&message_key(&from.service, to, n));
                match row.and_then(|row| row.inspect(|row| bytes += row.len()).map(|row| decode(&row)).transpose()) {
                    Ok(Some(message)) if bytes <= BATCH_BYTES_MAX || messages.is_empty() => messages.push(message),
                    Ok(_) => break,
                    Err(error) => {
                        // Only this channel is held up. The other channels' batches are already marked as in flight,
                        // and must be sent.
                        tracing::error!(to = to.service, group = to.group.0, %error, "cannot read a message");
                        break;
                    }
                }
            }
            if !messages.is_empty() {
                channel.in_flight = true;
                batches.push((MessageBatch { from: from.clone(), to: to.clone(), first, messages }, channel.failures));
            }
        }
        Ok(batches)
    }

    /// Handles the result of sending a batch.
    pub(super) fn on_ack(&mut self, to: &ShardAddress, ack: Option<&Ack>) {
        let Some(channel) = self.channels.get_mut(to) else { return };
        channel.in_flight = false;
        let received_up_to = ack.map_or(0, |ack| channel.past_gap(ack.received_up_to.min(channel.last)));
        match received_up_to > channel.acked {
            true => (channel.acked, channel.failures) = (received_up_to, 0),
            false => channel.failures = channel.failures.saturating_add(1),
        }
    }

    /// The effects that delete a bounded number of acknowledged messages. They are added to the next entry.
    pub(super) fn acks(&mut self, service: &str) -> Vec<Op> {
        let mut ops = Vec::new();
        for (to, channel) in self.channels.iter_mut().filter(|(_, channel)| channel.acked > channel.deleted) {
            let some = channel.acked.min(channel.deleted + ACKS_MAX.saturating_sub(ops.len() as u64));
            let some = channel.gaps.iter().map(|gap| gap.start).filter(|n| *n > channel.deleted).fold(some, u64::min);
            if some > channel.deleted {
                ops.extend((channel.deleted + 1..=some).map(|n| Op::Delete { key: message_key(service, to, n) }));
                channel.deleted = channel.past_gap(some);
                ops.push(channel_row(service, to, channel));
            }
        }
        ops
    }

    /// Whether all messages are acknowledged and deleted.
    pub(super) fn is_quiet(&self) -> bool {
        self.channels.values().all(|channel| channel.last == channel.deleted)
    }
}

/// Whether any message waits to be sent or deleted.
pub(crate) fn has_pending_messages(rows: &dyn Rows, service: &str) -> Result<bool, Error> {
    Ok(channels(rows, service)?.iter().any(|(_, channel)| channel.last > channel.deleted))
}

/// The receiver, the number of messages and the time of the oldest message, for each channel that holds any.
pub(crate) fn pending_channels(rows: &dyn Rows, service: &str) -> Result<Vec<(ShardAddress, u64, Time)>, Error> {
    let mut waiting = vec![];
    for (to, channel) in Outbox::load(rows, service)?.channels.into_iter().filter(|(_, channel)| channel.is_waiting()) {
        if let Some(oldest) = rows.get(&message_key(service, &to, channel.deleted + 1))? {
            waiting.push((to, channel.backlog(), wire::Rfc3339(decode::<Message>(&oldest)?.sent_ns)));
        }
    }
    Ok(waiting)
}

/// Works like [`pending_channels`] for all services of a group. It skips those that have never sent a message.
pub(crate) fn all_pending_channels(rows: &dyn Rows) -> Result<Vec<(ShardAddress, u64, Time)>, Error> {
    let (mut waiting, mut from) = (vec![], vec![CHANNEL]);
    while let Some((key, _)) = rows.scan(&from, &[CHANNEL + 1], Order::Ascending, 1)?.pop() {
        let service = keys::service_of(&key).ok_or_else(malformed_key)?;
        waiting.extend(pending_channels(rows, &service)?);
        from = keys::successor(&prefix(CHANNEL, &service));
    }
    Ok(waiting)
}

fn malformed_key() -> Error {
    reasons::STORAGE.refuse("a channel's row has a malformed key")
}

/// Counts the messages between two sequence numbers of a channel, excluding any from before a rebuild.
pub(super) fn messages_between(from: u64, to: u64) -> u64 {
    (to - from).min(to % NUMBERS_PER_REBUILD)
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

/// The key prefix of a service's rows with this tag.
pub(super) fn prefix(tag: u8, service: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(48);
    key.push(tag);
    key.extend_from_slice(service.as_bytes());
    key.push(0);
    key
}

/// The key prefix of the rows about the channel between the local `service` and `other`.
pub(super) fn channel_prefix(tag: u8, service: &str, other: &ShardAddress) -> Vec<u8> {
    let mut key = prefix(tag, service);
    key.extend_from_slice(other.service.as_bytes());
    key.push(0);
    key.extend_from_slice(&other.group.0.to_be_bytes());
    key
}

pub(super) fn end_of(rest: &[u8]) -> Result<ShardAddress, Error> {
    let at = rest.iter().position(|byte| *byte == 0).ok_or_else(malformed_key)?;
    let service = String::from_utf8(rest[..at].to_vec()).map_err(|_| malformed_key())?;
    let group = rest[at + 1..].try_into().map_err(|_| malformed_key())?;
    Ok(ShardAddress { service, group: GroupId(u64::from_be_bytes(group)) })
}

pub(super) fn encode<T: Serialize>(what: &T) -> Result<Bytes, Error> {
    let encoded = codec::encode(what).map_err(|e| reasons::STORAGE.refuse(format!("cannot encode a message: {e}")))?;
    Ok(encoded.into())
}

pub(super) fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    let broken = |e| reasons::STORAGE.refuse(format!("cannot decode a message's row: {e}"));
    codec::decode(bytes).map_err(broken).map_err(|error| error.with_outcome(Outcome::NotRun))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messaging::MessageKind;
    use crate::shard::tests::Committed;

    fn send(outbox: &mut Outbox, rows: &mut Committed, to: &ShardAddress) {
        let what = MessageKind::Report { saga: 1, done: 1, more: vec![], refused: None };
        let message = encode(&Message { account: "a".into(), what, link: None, sent_ns: 0 }).unwrap();
        write(rows, outbox.put("wallet", to.clone(), message));
    }

    fn write(rows: &mut Committed, ops: impl IntoIterator<Item = Op>) {
        for op in ops {
            match op {
                Op::Put { key, value } => drop(rows.0.insert(key, value)),
                Op::Delete { key } => drop(rows.0.remove(&key)),
                Op::DeleteRange { .. } => panic!("an outbox deletes single rows"),
            }
        }
    }

    #[test]
    fn the_pending_channels_of_every_service_are_found() {
        let (mut rows, to) = (Committed::default(), ShardAddress { service: "wallet".into(), group: GroupId(2) });
        assert!(all_pending_channels(&rows).unwrap().is_empty());
        for (sent_ns, service) in [(1, "app"), (2, "apple"), (3, "wallet")] {
            let what = MessageKind::Report { saga: 1, done: 1, more: vec![], refused: None };
            let message = encode(&Message { account: "a".into(), what, link: None, sent_ns }).unwrap();
            write(&mut rows, Outbox::default().put(service, to.clone(), message));
        }
        let times = all_pending_channels(&rows).unwrap().into_iter().map(|(_, _, sent)| sent.0);
        assert_eq!(times.collect::<Vec<_>>(), [1, 2, 3]);
    }

    #[test]
    fn messages_from_before_a_rebuild_keep_their_numbers_and_new_ones_get_unused_numbers() {
        let (mut rows, to) = (Committed::default(), ShardAddress { service: "wallet".into(), group: GroupId(2) });
        for rebuilds in 0..3_u64 {
            rows.0.insert(Bytes::from_static(b"\0~rebuild"), rebuilds.to_be_bytes().to_vec().into());
            let mut outbox = Outbox::load(&rows, "wallet").unwrap();
            (0..2).for_each(|_| send(&mut outbox, &mut rows, &to));
        }
        assert_eq!(pending_channels(&rows, "wallet").unwrap()[0].1, 6);
        let mut outbox = Outbox::load(&rows, "wallet").unwrap();
        for first in [1, NUMBERS_PER_REBUILD + 1, 2 * NUMBERS_PER_REBUILD + 1] {
            let (batch, _) = outbox.take(&rows, &to).unwrap().remove(0);
            assert_eq!((batch.first, batch.messages.len()), (first, 2));
            assert!(Outbox::default().allows_gap_before(first) && !Outbox::default().allows_gap_before(first + 1));
            // The receiver also has five messages that this group has lost.
            outbox.on_ack(&to, Some(&Ack { received_up_to: first + 6, blocked_by: None }));
        }
        (0..3).for_each(|_| write(&mut rows, outbox.acks("wallet")));
        assert!(outbox.is_quiet() && !has_pending_messages(&rows, "wallet").unwrap());
        assert!(rows.0.keys().all(|key| key[0] != MESSAGE));
    }
}
