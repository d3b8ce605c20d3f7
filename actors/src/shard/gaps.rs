//! Finds the messages that were lost when a group lost its last writes (P31).
//!
//! Both ends of a channel skip message numbers after a rebuild: the sender to a range that it has never used, and the
//! receiver over messages that no longer exist. Skipping would hide the mismatch between the two ends, so each end
//! stores a *skip row* with the range that it skipped. An audit can compare the two ends, with their skips, at any
//! later time.

use super::batch::Batch;
use super::outbox::{channel_prefix, encode, messages_between};
use super::{Shard, ShardAddress};
use sdk::runtime::Op;
use std::fmt;
use std::ops::Range;

/// The key tags of the rows in which senders and receivers record the message numbers that they skipped.
pub(super) const SENDER_SKIP: u8 = 16;
pub(super) const RECEIVER_SKIP: u8 = 17;

/// The stored state of both ends of a channel.
#[derive(Clone, Default)]
pub(super) struct ChannelEnds {
    pub(super) last: u64,
    pub(super) deleted: u64,
    pub(super) mark: u64,
    /// The ranges of message numbers that each end has skipped, in order.
    pub(super) sender_skips: Vec<Range<u64>>,
    pub(super) receiver_skips: Vec<Range<u64>>,
}

/// The messages of one channel that one end has a record of and the other end has lost.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Gap {
    pub from: ShardAddress,
    pub to: ShardAddress,
    /// The last message number that the receiver had processed before the gap. It identifies the gap within its
    /// channel.
    pub mark: u64,
    /// The number of messages that the receiver had processed and has lost, together with their effects.
    pub lost_by_receiver: u64,
    /// The number of messages that the receiver still has, while the sender has lost the commands that sent them.
    pub lost_by_sender: u64,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Gap { from, to, lost_by_receiver, lost_by_sender, .. } = self;
        let count = lost_by_receiver + lost_by_sender;
        let (side, part) = if *lost_by_sender > 0 { ("sender", "cause") } else { ("receiver", "effect") };
        write!(
            f,
            "the {side} lost the {part} of {count} {} from {} in group {} to {} in group {}",
            if count == 1 { "message" } else { "messages" },
            from.service,
            from.group.0,
            to.service,
            to.group.0,
        )
    }
}

impl ChannelEnds {
    /// Returns the gaps of a channel. Its ends are not read at one instant, so this takes two readings, and compares
    /// each end only with a later reading of the other.
    pub(super) fn gaps(&self, earlier: &ChannelEnds, from: &ShardAddress, to: &ShardAddress) -> Vec<Gap> {
        // A channel that has been idle since the loss has not skipped any numbers yet, so compute the range that it
        // will skip.
        let current = if self.mark < earlier.deleted { self.mark..earlier.deleted } else { earlier.mark..earlier.mark };
        let is_recorded = self.receiver_skips.iter().any(|skip| skip.start == current.start);
        let skips = self.receiver_skips.iter().cloned().chain((!is_recorded).then_some(current));
        let gap = |Range { start: mark, end }| {
            let sender_skip = self.sender_skips.iter().find(|skip| mark < skip.end);
            let sent = sender_skip.map_or(self.last, |skip| skip.start);
            let is_crossed = sender_skip.is_some_and(|skip| skip.end <= end);
            let before_rebuild = if is_crossed { messages_between(mark, sent.max(mark)) } else { 0 };
            Gap {
                from: from.clone(),
                to: to.clone(),
                mark,
                lost_by_receiver: before_rebuild + messages_between(mark, end),
                lost_by_sender: messages_between(sent.min(mark), mark),
            }
        };
        skips.map(gap).filter(|gap| gap.lost_by_receiver + gap.lost_by_sender > 0).collect()
    }
}

impl Shard {
    /// Records that this shard, as the receiver, has skipped message numbers in the channel whose sender is `from`.
    pub(super) fn record_receiver_skip(&mut self, from: &ShardAddress, skip: Range<u64>, batch: &mut Batch) {
        let messages = messages_between(skip.start, skip.end);
        if messages > 0 {
            let (service, group) = (self.shard_id.service, self.shard_id.group.0);
            let (from, from_group) = (&from.service, from.group.0);
            tracing::warn!(service, group, from, from_group, messages, "the effects of received messages were lost");
        }
        self.stage(batch, vec![skip_row(RECEIVER_SKIP, self.shard_id.service, from, skip)]);
    }

    /// Records the message numbers that the outbox has skipped. This must happen no later than in the log entry that
    /// overwrites the channel's row.
    pub(super) fn record_sender_skips(&mut self, batch: &mut Batch) {
        let (service, skips) = (self.shard_id.service, self.outbox.take_skips());
        self.stage(batch, skips.into_iter().map(|(to, skip)| skip_row(SENDER_SKIP, service, &to, skip)).collect());
    }
}

/// A skip row's key ends in the number before the skip, and its value is the last number that was skipped.
fn skip_row(tag: u8, service: &str, other: &ShardAddress, skip: Range<u64>) -> Op {
    let key = [channel_prefix(tag, service, other), skip.start.to_be_bytes().to_vec()].concat();
    Op::Put { key: key.into(), value: encode(&skip.end).expect("a number encodes") }
}
