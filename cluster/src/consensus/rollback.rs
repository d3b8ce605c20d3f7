//! Detects a replica that has lost entries it acknowledged, because an old copy of its disk was restored or the disk
//! ignored an fsync.
//!
//! The `commit` of a heartbeat never exceeds what the receiver acknowledged to that leader, and a committed entry is
//! never truncated. So a log that lacks that entry has been rolled back. raft-rs would panic if the log is shorter, and
//! would apply the wrong entries if the log holds an older leader's entries there. The check has a limit: a leader
//! elected since the rollback knows of no acknowledgement, and treats the replica as one that lags. A replica that
//! knows itself to be a copy is safe in that case too, see [`super::copied`].

use super::replica::Replica;
use super::seed::Damage;
use raft::eraftpb as pb;
use raft::eraftpb::MessageType::MsgHeartbeat;

impl Replica {
    /// Adds to a heartbeat the term of the entry that it commits, in a field that raft-rs leaves unused.
    pub(super) fn stamp_heartbeat(&self, message: &mut pb::Message) {
        if message.get_msg_type() == MsgHeartbeat {
            message.log_term = self.node.raft.raft_log.term(message.commit).unwrap_or(0);
        }
    }

    /// Returns an error if the message proves that this replica has lost an entry (P17).
    pub(super) fn check_rollback(&self, message: &pb::Message) -> Result<(), Damage> {
        let (raft, commit) = (&self.node.raft, message.commit);
        if message.get_msg_type() != MsgHeartbeat || message.term < raft.term || commit <= raft.raft_log.committed {
            return Ok(());
        }
        // A term of 0 means that the leader has purged the entry or runs an older release.
        let same = message.log_term == 0 || raft.raft_log.match_term(commit, message.log_term);
        if commit <= raft.raft_log.last_index() && same {
            return Ok(());
        }
        let what = format!("it acknowledged entry {commit}, and its log does not have it");
        Err(Damage { group: self.group, replica: self.id, what })
    }
}
