//! Reconciles channels whose two ends were restored to different points in time, as happens after a quorum is lost.
//!
//! Afterwards no new message is mistaken for a copy of a lost one, and no receiver waits for a message that no longer
//! exists.

use super::gaps::{ChannelEnds, Gap, RECEIVER_SKIP, SENDER_SKIP};
use super::incoming::HIGH_WATER_MARK;
use super::outbox::{CHANNEL, ChannelState, MESSAGE, channel_prefix, decode, encode, end_of, messages_between, prefix};
use crate::messaging::ShardAddress;
use sdk::Error;
use sdk::runtime::{Order, Rows, keys};
use std::collections::BTreeMap;
use storage::state::Op;
use wire::error::reasons;
use wire::ids::GroupId;

/// An upper bound for scans. The services and groups of a cluster cannot produce this many rows of one kind.
const ROWS_MAX: usize = 1 << 20;

/// The changes to make to each group's rows, and the number of messages that cannot be recovered.
#[derive(Default)]
pub struct Reconciled {
    pub ops: BTreeMap<GroupId, Vec<Op>>,
    /// The number of messages that their receivers had processed and have lost, together with their effects.
    pub lost: u64,
}

/// The state of both ends of each channel, as read from the groups' rows.
#[derive(Default)]
pub struct Channels(BTreeMap<(ShardAddress, ShardAddress), ChannelEnds>);

impl Channels {
    /// The tags of the rows that describe channels.
    pub(crate) const TAGS: [u8; 4] = [CHANNEL, HIGH_WATER_MARK, SENDER_SKIP, RECEIVER_SKIP];

    /// Adds the channel ends that are stored in a group's rows.
    pub fn read(&mut self, group: GroupId, rows: &dyn Rows) -> Result<(), Error> {
        for tag in Channels::TAGS {
            let found = rows.scan(&[tag], &[tag + 1], Order::Ascending, ROWS_MAX)?;
            found.iter().try_for_each(|(key, value)| self.add(group, key, value))?;
        }
        Ok(())
    }

    /// Adds a row with one of the [`Channels::TAGS`]. A group's rows must be added in the order of their keys.
    pub(crate) fn add(&mut self, group: GroupId, key: &[u8], value: &[u8]) -> Result<(), Error> {
        let broken = || reasons::STORAGE.refuse("a channel's row has a malformed key");
        let service = keys::service_of(key).ok_or_else(broken)?;
        let (tag, mut rest, mut skipped_from) = (key[0], key.get(service.len() + 2..).ok_or_else(broken)?, 0);
        if matches!(tag, SENDER_SKIP | RECEIVER_SKIP) {
            let (other, number) = rest.split_last_chunk().ok_or_else(broken)?;
            (rest, skipped_from) = (other, u64::from_be_bytes(*number));
        }
        let (own, other) = (ShardAddress { service, group }, end_of(rest)?);
        let ends = if matches!(tag, CHANNEL | SENDER_SKIP) { (own, other) } else { (other, own) };
        let channel = self.0.entry(ends).or_default();
        match tag {
            CHANNEL => {
                let ChannelState { last, deleted } = decode(value)?;
                (channel.last, channel.deleted) = (last, deleted);
            }
            HIGH_WATER_MARK => channel.mark = decode(value)?,
            SENDER_SKIP => channel.sender_skips.push(skipped_from..decode(value)?),
            _ => channel.receiver_skips.push(skipped_from..decode(value)?),
        }
        Ok(())
    }

    /// Whether all messages between shards of `service` that were waiting in `earlier` have since been delivered.
    pub(crate) fn has_delivered(&self, earlier: &Channels, service: &str) -> bool {
        let mut within = earlier.0.iter().filter(|((from, to), _)| from.service == service && to.service == service);
        within.all(|(ends, before)| self.0.get(ends).is_none_or(|channel| channel.deleted >= before.last))
    }

    /// The key prefixes of the rows that [`Channels::has_received`] needs.
    pub(crate) fn prefixes() -> Vec<Vec<u8>> {
        vec![vec![CHANNEL], vec![HIGH_WATER_MARK]]
    }

    /// Like [`Channels::prefixes`], for the channels within `service`.
    pub(crate) fn prefixes_within(service: &str) -> Vec<Vec<u8>> {
        [CHANNEL, HIGH_WATER_MARK].map(|tag| [&prefix(tag, service)[..], service.as_bytes(), &[0]].concat()).into()
    }

    /// Whether the receivers have processed every message that had been sent in `earlier`.
    pub(crate) fn has_received(&self, earlier: &Channels) -> bool {
        earlier
            .0
            .iter()
            .all(|(ends, before)| self.0.get(ends).is_none_or(|now| now.mark.max(now.deleted) >= before.last))
    }

    /// Returns the gaps (lost messages) of all channels. `earlier` must have been read completely before `self` was
    /// read.
    pub(crate) fn gaps(&self, earlier: &Channels) -> Vec<Gap> {
        let unused = ChannelEnds::default();
        let gaps = self.0.iter().map(|(ends, now)| now.gaps(earlier.0.get(ends).unwrap_or(&unused), &ends.0, &ends.1));
        gaps.flatten().collect()
    }

    /// Computes the changes that make both ends of every channel agree. All groups must have been read.
    pub fn reconcile(self) -> Result<Reconciled, Error> {
        let mut reconciled = Reconciled::default();
        for ((from, to), ChannelEnds { last, deleted, mark, .. }) in self.0 {
            if mark > last {
                // The receiver has messages that the sender lost. Continue with a number that neither has seen.
                let first = channel_prefix(MESSAGE, &from.service, &to);
                let all = Op::DeleteRange { to: keys::successor(&first).into(), from: first.into() };
                let key = channel_prefix(CHANNEL, &from.service, &to).into();
                let row = Op::Put { key, value: encode(&ChannelState { last: mark, deleted: mark })? };
                reconciled.ops.entry(from.group).or_default().extend([all, row]);
            } else if mark < deleted {
                let key = channel_prefix(HIGH_WATER_MARK, &to.service, &from).into();
                reconciled.ops.entry(to.group).or_default().push(Op::Put { key, value: encode(&deleted)? });
                reconciled.lost += messages_between(mark, deleted);
            }
        }
        Ok(reconciled)
    }
}

#[cfg(test)]
mod tests {
    use super::super::outbox::Outbox;
    use super::*;
    use crate::messaging::{Message, MessageKind};
    use crate::shard::tests::Committed;

    fn end(service: &str, group: u64) -> ShardAddress {
        ShardAddress { service: service.into(), group: GroupId(group) }
    }

    /// Builds the rows of a sender that has sent `last` messages and deleted `deleted`, and of a receiver that has
    /// processed `mark` messages.
    fn rows(last: u64, deleted: u64, mark: u64) -> BTreeMap<GroupId, Committed> {
        let (mut sender, mut receiver) = (Committed::default(), Committed::default());
        if last > 0 {
            let key = channel_prefix(CHANNEL, "wallet", &end("user", 2)).into();
            sender.0.insert(key, encode(&ChannelState { last, deleted }).unwrap());
        }
        let what = MessageKind::Report { saga: 1, done: 1, more: vec![], refused: None };
        let message = Message { account: "a".into(), what, link: None, sent_ns: 0 };
        for n in deleted + 1..=last {
            let key = [channel_prefix(MESSAGE, "wallet", &end("user", 2)), n.to_be_bytes().to_vec()].concat();
            sender.0.insert(key.into(), encode(&message).unwrap());
        }
        if mark > 0 {
            receiver
                .0
                .insert(channel_prefix(HIGH_WATER_MARK, "user", &end("wallet", 1)).into(), encode(&mark).unwrap());
        }
        BTreeMap::from([(GroupId(1), sender), (GroupId(2), receiver)])
    }

    /// Reconciles a channel. Returns the sender's last number, the first number that it sends, the receiver's
    /// high-water mark, and the number of lost messages.
    fn reconciled(last: u64, deleted: u64, mark: u64) -> (u64, u64, u64, u64) {
        let mut all = rows(last, deleted, mark);
        let mut channels = Channels::default();
        all.iter().for_each(|(group, rows)| channels.read(*group, rows).unwrap());
        let Reconciled { ops, lost } = channels.reconcile().unwrap();
        ops.into_iter().for_each(|(group, ops)| all.get_mut(&group).unwrap().change(ops));
        let mut outbox = Outbox::load(&all[&GroupId(1)], "wallet").unwrap();
        let first =
            outbox.take(&all[&GroupId(1)], &end("wallet", 1)).unwrap().first().map_or(0, |(batch, _)| batch.first);
        let mark = all[&GroupId(2)].get(&channel_prefix(HIGH_WATER_MARK, "user", &end("wallet", 1))).unwrap();
        let state = all[&GroupId(1)].get(&channel_prefix(CHANNEL, "wallet", &end("user", 2))).unwrap();
        let last = state.map_or(0, |row| decode::<ChannelState>(&row).unwrap().last);
        (last, first, mark.map_or(0, |row| decode(&row).unwrap()), lost)
    }

    #[test]
    fn both_ends_of_a_channel_agree_whichever_one_was_rolled_back() {
        assert_eq!(reconciled(9, 4, 6), (9, 5, 6, 0), "a consistent channel must stay unchanged");
        assert_eq!(reconciled(9, 4, 2), (9, 5, 4, 2), "the receiver lost two messages that the sender has deleted");
        assert_eq!(reconciled(9, 4, 12), (12, 0, 12, 0), "the sender must continue after the receiver's last number");
        assert_eq!(reconciled(0, 0, 7), (7, 0, 7, 0), "a sender that lost everything must continue after it too");
        assert_eq!(reconciled(9, 9, 0), (9, 0, 9, 9));
    }
}
