//! Reconciles channels whose two ends were restored to different points in time, as happens after a quorum is lost.
//!
//! Afterwards no new message is mistaken for a copy of a lost one, and no receiver waits for a message that no longer
//! exists.

use super::incoming::HIGH_WATER_MARK;
use super::outbox::{CHANNEL, ChannelState, MESSAGE, channel_prefix, decode, encode, end_of, messages_between};
use crate::messaging::ShardAddress;
use sdk::Error;
use sdk::runtime::{Order, Rows, keys};
use std::collections::BTreeMap;
use storage::state::Op;
use wire::error::reasons;
use wire::ids::GroupId;

/// This is more rows of one kind than the services and groups of a cluster can produce.
const ROWS_MAX: usize = 1 << 20;

/// The changes to make to each group's rows, and what remains lost.
#[derive(Default)]
pub struct Reconciled {
    pub ops: BTreeMap<GroupId, Vec<Op>>,
    /// The number of messages that their receivers had taken and have lost, together with their effects.
    pub lost: u64,
}

/// The channels between some groups.
#[derive(Default)]
pub struct Channels(BTreeMap<(ShardAddress, ShardAddress), Channel>);

/// The stored state of both ends of a channel.
#[derive(Clone, Copy, Default)]
struct Channel {
    last: u64,
    deleted: u64,
    mark: u64,
}

impl Channels {
    /// Adds the channel ends that are stored in a group's rows.
    pub fn read(&mut self, group: GroupId, rows: &dyn Rows) -> Result<(), Error> {
        for (service, to, value) in ends(rows, CHANNEL)? {
            let ChannelState { last, deleted } = decode(&value)?;
            let channel = self.0.entry((ShardAddress { service, group }, to)).or_default();
            (channel.last, channel.deleted) = (last, deleted);
        }
        for (service, from, value) in ends(rows, HIGH_WATER_MARK)? {
            self.0.entry((from, ShardAddress { service, group })).or_default().mark = decode(&value)?;
        }
        Ok(())
    }

    /// Computes the changes that make both ends of every channel agree. All groups must have been read.
    pub fn reconcile(self) -> Result<Reconciled, Error> {
        let mut reconciled = Reconciled::default();
        for ((from, to), Channel { last, deleted, mark }) in self.0 {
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

/// The owning service, the other end and the value of every row with this tag.
fn ends(rows: &dyn Rows, tag: u8) -> Result<Vec<(String, ShardAddress, bytes::Bytes)>, Error> {
    let broken = || reasons::STORAGE.refuse("a lane's row has a key that makes no sense");
    let found = rows.scan(&[tag], &[tag + 1], Order::Ascending, ROWS_MAX)?;
    let parsed = found.into_iter().map(|(key, value)| {
        let at = key.iter().position(|byte| *byte == 0).ok_or_else(broken)?;
        let service = String::from_utf8(key[1..at].to_vec()).map_err(|_| broken())?;
        Ok((service, end_of(&key[at + 1..])?, value))
    });
    parsed.collect()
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

    /// A sender that has sent `last` messages and deleted `deleted`, and a receiver that has taken `mark`.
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

    /// After reconciling: the sender's last number, the first that it sends, the receiver's mark, and the number lost.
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
    fn both_ends_of_a_channel_fit_whichever_went_back() {
        assert_eq!(reconciled(9, 4, 6), (9, 5, 6, 0), "as they may well stand");
        assert_eq!(reconciled(9, 4, 2), (9, 5, 4, 2), "the receiver lost two that nobody has any more");
        assert_eq!(reconciled(9, 4, 12), (12, 0, 12, 0), "the sender goes on behind what the receiver has");
        assert_eq!(reconciled(0, 0, 7), (7, 0, 7, 0), "and so does one that lost everything");
        assert_eq!(reconciled(9, 9, 0), (9, 0, 9, 9));
    }
}
