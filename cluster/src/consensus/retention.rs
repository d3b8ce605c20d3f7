//! Keeps the [holds](super::holds) of all replicas of a node within one budget (Raft §3).
//!
//! An entry counts once, however many holders need it. When the budget runs out, the holds for voters are dropped first,
//! because such a voter only has to take a snapshot. The holds for transfers and for the archive are costlier to lose.
//! Once they use half of the budget, the leader therefore delays large writes, and the more the fuller the budget is.

use super::holds::Holder;
use super::replica::Replica;
use super::settings::Settings;
use raft::eraftpb as pb;
use raft::{ProgressState, StateRole};
use std::time::Duration;

const HOLDERS: [Holder; 3] = [Holder::Voter, Holder::Transfer, Holder::Archive];

/// The most messages in flight to a peer that is catching up from the log. More would overflow the queue of its
/// connection, and everything after a dropped message is sent again.
const CATCH_UP_MESSAGES: usize = 4;

impl Replica {
    /// Returns the index after which the holder needs the log.
    fn hold(&self, holder: Holder) -> Option<u64> {
        match holder {
            Holder::Voter => self.voter_hold.after,
            Holder::Transfer => self.outgoing.hold(),
            Holder::Archive => self.archive_hold.after(),
        }
    }

    /// Returns the memory of the entries that the holder needs.
    pub(super) fn bytes_held_for(&self, holder: Holder) -> usize {
        // The archive also holds the last entry that it has stored, which no archiving can free.
        let stored = u64::from(holder == Holder::Archive);
        self.hold(holder).map_or(0, |after| self.node.store().bytes_after(after.saturating_add(stored)))
    }

    /// Returns the memory that counts towards the budget.
    pub(super) fn held_bytes(&self) -> usize {
        HOLDERS.into_iter().map(|holder| self.bytes_held_for(holder)).max().unwrap_or(0)
    }

    /// Returns the memory of the holds for which writes are slowed down.
    fn awaited_bytes(&self, now: Duration) -> usize {
        let archive = if self.archive_hold.is_awaited(now) { self.bytes_held_for(Holder::Archive) } else { 0 };
        archive.max(self.bytes_held_for(Holder::Transfer))
    }

    /// Brings the holds up to date, at each tick.
    pub(super) fn update_holds(&mut self, now: Duration, keeps_log_for_voters: bool) {
        self.archive_hold.expire(now);
        if self.bytes_held_for(Holder::Archive) == 0 {
            self.archive_hold.note_complete(now);
        }
        let (raft, start) = (&self.node.raft, self.node.store().start());
        let announced = self.voter_hold.announced;
        if !keeps_log_for_voters {
            self.voter_hold.after = None;
        } else if raft.state == StateRole::Leader {
            // Without an announcement, a voter that has not answered may need all that is left of the log.
            let assumed = announced.unwrap_or(start);
            let voters =
                raft.prs().iter().filter(|(id, _)| **id != self.id.0 && raft.prs().conf().voters().contains(**id));
            let positions = voters.map(|(_, peer)| match peer.matched {
                0 => assumed.min(peer.next_idx - 1),
                matched => matched,
            });
            self.voter_hold.cover(positions, start);
            self.voter_hold.announced = Some(self.hold_to_announce());
        } else {
            self.voter_hold.cover(announced.into_iter(), start);
        }
    }

    fn hold_to_announce(&self) -> u64 {
        self.voter_hold.after.unwrap_or(u64::MAX).min(self.node.raft.raft_log.committed)
    }

    /// Adds the hold for voters to a heartbeat, in a field that raft-rs and older releases ignore. It is sent as the
    /// first index that is needed, because 0 means that the leader announces nothing.
    pub(super) fn announce_hold(&self, message: &mut pb::Message) {
        if message.get_msg_type() == pb::MessageType::MsgHeartbeat {
            message.index = self.hold_to_announce() + 1;
        }
    }

    /// Takes the hold for voters from the leader's heartbeat.
    pub(super) fn note_announced_hold(&mut self, message: &pb::Message) {
        if message.get_msg_type() == pb::MessageType::MsgHeartbeat && message.term >= self.node.raft.term {
            self.voter_hold.announced = message.index.checked_sub(1);
        }
    }

    /// Limits the messages in flight to the peers that return with much to catch up on, until they have done so.
    pub(super) fn pace_catching_up(&mut self, settings: &Settings) {
        if self.node.raft.state != StateRole::Leader {
            return;
        }
        let few = CATCH_UP_MESSAGES.min(settings.messages_in_flight_max);
        let store = self.node.store();
        let near_after = store.index_before_last(few * settings.message_bytes_max as usize);
        for (_, peer) in self.node.raft.mut_prs().iter_mut() {
            // The limit is lowered only during a probe, when nothing is in flight. Otherwise lost messages beyond the
            // limit would block the peer for a heartbeat each.
            if peer.state == ProgressState::Probe && peer.next_idx <= near_after {
                peer.ins.set_cap(few);
            } else if peer.matched >= near_after {
                peer.ins.set_cap(settings.messages_in_flight_max);
            }
        }
    }

    /// Whether the message repeats a large probe that may still be on its way. raft-rs repeats a probe for every
    /// heartbeat response, and each read causes one. To Raft, a skipped probe is a lost message.
    pub(super) fn repeats_large_probe(&mut self, message: &pb::Message, now: Duration, settings: &Settings) -> bool {
        const LARGE_BYTES: usize = 64 << 10;
        let is_large = message.entries.iter().map(|entry| entry.data.len()).sum::<usize>() >= LARGE_BYTES;
        if !is_large || self.node.raft.prs().get(message.to).is_none_or(|peer| peer.state != ProgressState::Probe) {
            return false;
        }
        let is_repeat = self.large_probes.get(&message.to).is_some_and(|(term, index, sent)| {
            (*term, *index) == (message.term, message.index) && now < *sent + settings.election_max()
        });
        if !is_repeat {
            self.large_probes.insert(message.to, (message.term, message.index, now));
        }
        is_repeat
    }

    fn release(&mut self, holder: Holder, settings: &Settings) {
        let (group, limit_mib) = (self.group, settings.held_bytes_max >> 20);
        match holder {
            Holder::Voter => {
                if self.bytes_held_for(holder) > settings.window_bytes_max {
                    tracing::info!(%group, limit_mib, "a replica has missed too much, and will need a snapshot");
                }
                self.voter_hold.release();
            }
            Holder::Transfer => {
                tracing::warn!(
                    %group, limit_mib,
                    "a replica's move will start again, because too much was written during it: write less, or raise --memory"
                );
                self.outgoing.release_holds();
            }
            Holder::Archive => self.archive_hold.release(),
        }
    }
}

/// Drops holds until the rest fit into the budget, and sets each replica's delay for large writes.
pub(super) fn limit(replicas: &mut [&mut Replica], now: Duration, settings: &Settings) {
    while replicas.iter().map(|replica| replica.held_bytes()).sum::<usize>() > settings.held_bytes_max {
        let (position, holder) = cheapest_to_drop(replicas);
        if holder == Holder::Archive {
            let incomplete = replicas.iter_mut().filter(|replica| replica.bytes_held_for(holder) > 0);
            incomplete.for_each(|replica| replica.archive_hold.stop_awaiting());
        }
        replicas[position].release(holder, settings);
    }
    let awaited: usize = replicas.iter().map(|replica| replica.awaited_bytes(now)).sum();
    let (delay, average) = (write_delay(awaited, settings), awaited / replicas.len().max(1));
    for replica in replicas {
        // A group that has added little to the holds is not slowed down.
        let is_cause = replica.awaited_bytes(now) > average / 2;
        replica.delayed.set_delay(if is_cause { delay } else { Duration::ZERO });
    }
}

/// Returns the hold to drop, by the position of its replica. It is the one for voters that frees the most. If none of
/// those frees anything, it is the largest hold of the holder that uses the most.
fn cheapest_to_drop(replicas: &[&mut Replica]) -> (usize, Holder) {
    let largest = |bytes: &dyn Fn(&Replica) -> usize| {
        let sizes = replicas.iter().map(|replica| bytes(replica)).enumerate();
        sizes.filter(|(_, bytes)| *bytes > 0).max_by_key(|(_, bytes)| *bytes).map(|(position, _)| position)
    };
    let only_for_voters = |replica: &Replica| {
        replica.held_bytes() - replica.bytes_held_for(Holder::Transfer).max(replica.bytes_held_for(Holder::Archive))
    };
    if let Some(position) = largest(&only_for_voters) {
        return (position, Holder::Voter);
    }
    let total = |holder| replicas.iter().map(|replica| replica.bytes_held_for(holder)).sum::<usize>();
    let holder = if total(Holder::Archive) > total(Holder::Transfer) { Holder::Archive } else { Holder::Transfer };
    let position = largest(&|replica| replica.bytes_held_for(holder));
    (position.expect("the budget is exceeded, so some replica holds entries"), holder)
}

/// The delay grows with the cube of the used part of the budget's second half. It thus stays short if the holder is
/// only a little slower than the writes.
fn write_delay(awaited_bytes: usize, settings: &Settings) -> Duration {
    let half = (settings.held_bytes_max / 2).max(1);
    let percent = (awaited_bytes.saturating_sub(half).min(half) as u64 * 100 / half as u64) as u32;
    let delay = settings.write_delay_max * percent.pow(3) / 1_000_000;
    // Delayed writes are released at ticks, so a shorter delay would be rounded up.
    if delay < settings.tick / 2 { Duration::ZERO } else { delay }
}
