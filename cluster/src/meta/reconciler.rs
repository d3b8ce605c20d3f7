//! The membership reconciler. It tells a group's leader the next change that brings the group's Raft membership closer
//! to the placement in meta.
//!
//! The reconciler is pure. Meta says which replicas belong to a group, and the leader works out each step from its own
//! log and the newest topology that it has. No progress is stored anywhere else, so the next leader finishes a move
//! that was interrupted.

use super::Meta;
use crate::consensus::{Change, GroupView, PeerView, Role};
use crate::topology::{Placement, ReplicaStage};
use std::ops::Range;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// The next step for a group's leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembershipAction {
    Change(Change),
    /// Transfer leadership to this voter.
    HandOver(ReplicaId),
}

/// Whether meta has dropped the replica, so that it may be deleted. A removed replica keeps voting until then
/// (Raft §4). A cached meta from before the replica was placed does not list it either. That does not count as dropped,
/// and is recognised because such a meta has not allocated the replica's id yet.
pub fn has_dropped(meta: &Meta, group: GroupId, replica: ReplicaId) -> bool {
    replica < meta.topology.next_replica && !meta.topology.of(group).any(|placed| placed.replica == replica)
}

/// Whether a node that has started on a copy of its directory has every replica up to date on disk (P44). `old_ids` are
/// the ids that the original directory may have used, so those replicas count even before they are created again.
pub fn copy_has_caught_up(meta: &Meta, node: NodeId, old_ids: Range<ReplicaId>, views: &[GroupView]) -> bool {
    let here = meta.topology.placed.iter().filter(|placed| placed.node == node && placed.stage == ReplicaStage::Active);
    let mut old = here.filter(|placed| old_ids.contains(&placed.replica));
    old.all(|placed| views.iter().any(|view| view.replica == placed.replica))
        && views.iter().all(|view| view.copy.as_ref().is_none_or(|copy| copy.is_saved))
}

/// Returns the next step for the leader in `view`, if any. `placed` lists all replicas that meta has for the group,
/// `factor` is the replication factor, and `wanted` is the replica that should lead.
pub fn next(view: &GroupView, placed: &[Placement], factor: u8, wanted: Option<ReplicaId>) -> Option<MembershipAction> {
    let joint = !view.conf.voters_outgoing.is_empty();
    if view.role != Role::Leader || !view.serving || joint || placed.is_empty() {
        return None;
    }
    let is_placed =
        |replica: &ReplicaId| placed.iter().any(|p| p.replica == *replica && p.stage == ReplicaStage::Active);
    // A node creates a replica only once its former one is gone. A copy of a directory waits for every member (P44), so a
    // learner that cannot exist yet would keep the copy from the quorum that removes the former replica.
    let has_member = |node: NodeId| placed.iter().any(|p| p.node == node && view.conf.contains(p.replica));
    if let Some(missing) = placed.iter().find(|p| p.stage == ReplicaStage::Active && !has_member(p.node)) {
        return Some(MembershipAction::Change(Change::AddLearner(missing.replica)));
    }
    if let Some(gone) = view.conf.learners.iter().find(|replica| !is_placed(replica)) {
        return Some(MembershipAction::Change(Change::Remove(*gone)));
    }
    // Remove inactive voters first, because the group may need an active leaving voter to reach a quorum.
    let leavers = view.conf.voters.iter().copied().filter(|replica| !is_placed(replica) && *replica != view.replica);
    let leaver = leavers.min_by_key(|replica| is_active(view, *replica));
    // A full group promotes a learner when the controller has retired the voter that it replaces. A sole voter is never
    // retired, so its successor joins it first.
    let has_room = view.conf.voters.iter().filter(|voter| is_placed(voter)).count() < usize::from(factor.max(2));
    let ready = view.conf.learners.iter().copied().find(|replica| is_close(view, *replica));
    match (ready, leaver) {
        (Some(into), Some(out)) => return Some(MembershipAction::Change(Change::Swap { into, out })),
        (Some(ready), None) if has_room => return Some(MembershipAction::Change(Change::Promote(ready))),
        _ => {}
    }
    let stays = |replica: &ReplicaId| is_placed(replica) && *replica != view.replica && is_close(view, *replica);
    let transferee = view.conf.voters.iter().copied().find(stays);
    if !is_placed(&view.replica) {
        // A leader never removes itself. Its successor does that (Raft §4).
        return transferee.map(MembershipAction::HandOver);
    }
    // A learner that answers will soon take the voter's place. A silent one may be waiting for that voter's node.
    let awaits_swap = view.conf.learners.iter().any(|learner| is_active(view, *learner));
    if let Some(out) = leaver.filter(|out| !awaits_swap && has_quorum_without(view, *out)) {
        return Some(MembershipAction::Change(Change::Remove(out)));
    }
    let better = wanted.filter(|wanted| *wanted != view.replica && view.conf.voters.contains(wanted));
    better.filter(|wanted| is_close(view, *wanted)).map(MembershipAction::HandOver)
}

fn is_active(view: &GroupView, replica: ReplicaId) -> bool {
    replica == view.replica || view.peers.iter().any(|peer| peer.replica == replica && peer.active)
}

/// Whether a quorum of the voters other than `out` appears active. The consensus core verifies that before the removal,
/// by checking that they acknowledge an extra log entry.
fn has_quorum_without(view: &GroupView, out: ReplicaId) -> bool {
    let rest: Vec<ReplicaId> = view.conf.voters.iter().copied().filter(|replica| *replica != out).collect();
    rest.iter().filter(|replica| is_active(view, **replica)).count() > rest.len() / 2
}

/// Whether the peer is caught up and also lacks only a few entries, so that commits need not wait long for it.
fn is_close(view: &GroupView, replica: ReplicaId) -> bool {
    const LAG_MAX: u64 = 64;
    let close = |peer: &PeerView| peer.caught_up && peer.matched.0 + LAG_MAX >= view.last.0;
    view.peers.iter().any(|peer| peer.replica == replica && close(peer))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consensus::{Conf, PeerState};
    use crate::meta::tests::founded;
    use wire::ids::{Index, Term};

    fn view(leader: u64, voters: &[u64], learners: &[u64], is_caught_up: &[u64]) -> GroupView {
        let ids = |ids: &[u64]| ids.iter().copied().map(ReplicaId).collect::<Vec<_>>();
        let others = voters.iter().chain(learners).filter(|id| **id != leader);
        let peer = |id: &u64| PeerView {
            replica: ReplicaId(*id),
            matched: Index(if is_caught_up.contains(id) { 1000 } else { 1 }),
            state: PeerState::Replicate,
            active: true,
            caught_up: is_caught_up.contains(id),
        };
        GroupView {
            group: GroupId(1),
            replica: ReplicaId(leader),
            role: Role::Leader,
            term: Term(2),
            leader: Some(ReplicaId(leader)),
            serving: true,
            last: Index(1000),
            last_term: Term(2),
            commit: Index(1000),
            applied: Index(1000),
            flushed: Index(0),
            conf: Conf { voters: ids(voters), learners: ids(learners), ..Conf::default() },
            installing: false,
            log_bytes: 0,
            held_bytes: 0,
            pressure: 0,
            peers: others.map(peer).collect(),
            has_pending_change: false,
            copy: None,
        }
    }

    fn next(view: &GroupView, placed: &[Placement], wanted: Option<ReplicaId>) -> Option<MembershipAction> {
        super::next(view, placed, 3, wanted)
    }

    fn placed(is_placed: &[u64], leaving: &[u64]) -> Vec<Placement> {
        let row =
            |stage| move |id: &u64| Placement { group: GroupId(1), replica: ReplicaId(*id), node: NodeId(*id), stage };
        is_placed.iter().map(row(ReplicaStage::Active)).chain(leaving.iter().map(row(ReplicaStage::Leaving))).collect()
    }

    fn change(change: Change) -> Option<MembershipAction> {
        Some(MembershipAction::Change(change))
    }

    #[test]
    fn a_group_grows_one_replica_at_a_time_and_promotes_only_caught_up_learners() {
        let r = ReplicaId;
        assert_eq!(next(&view(1, &[1], &[], &[]), &placed(&[1], &[]), None), None);
        assert_eq!(next(&view(1, &[1], &[], &[]), &placed(&[1, 2, 3], &[]), None), change(Change::AddLearner(r(2))));
        assert_eq!(next(&view(1, &[1], &[2], &[]), &placed(&[1, 2, 3], &[]), None), change(Change::AddLearner(r(3))));
        assert_eq!(next(&view(1, &[1], &[2, 3], &[]), &placed(&[1, 2, 3], &[]), None), None, "both learners lag");
        assert_eq!(next(&view(1, &[1], &[2, 3], &[3]), &placed(&[1, 2, 3], &[]), None), change(Change::Promote(r(3))));
        assert_eq!(next(&view(1, &[1, 2, 3], &[], &[2, 3]), &placed(&[1, 2, 3], &[]), None), None);
    }

    #[test]
    fn a_learner_without_its_snapshot_is_not_promoted_however_short_the_log_is() {
        let mut short = GroupView { last: Index(5), ..view(1, &[1], &[2], &[]) };
        short.peers[0].matched = Index(0);
        assert_eq!(next(&short, &placed(&[1, 2], &[]), None), None);
    }

    #[test]
    fn replacing_a_replica_never_reduces_the_number_of_voters() {
        let (r, rows) = (ReplicaId, placed(&[1, 2, 4], &[3]));
        assert_eq!(next(&view(1, &[1, 2, 3], &[], &[2]), &rows, None), change(Change::AddLearner(r(4))));
        assert_eq!(next(&view(1, &[1, 2, 3], &[4], &[2]), &rows, None), None, "the learner has not caught up");
        let swap = Change::Swap { into: r(4), out: r(3) };
        assert_eq!(next(&view(1, &[1, 2, 3], &[4], &[2, 4]), &rows, None), change(swap));
        assert_eq!(next(&view(1, &[1, 2, 4], &[], &[2, 4]), &rows, None), None);
    }

    #[test]
    fn a_full_group_promotes_no_learner_until_a_voter_is_retired() {
        assert_eq!(next(&view(1, &[1, 2, 3], &[4], &[2, 3, 4]), &placed(&[1, 2, 3, 4], &[]), None), None);
        let sole = super::next(&view(1, &[1], &[2], &[2]), &placed(&[1, 2], &[]), 1, None);
        assert_eq!(sole, change(Change::Promote(ReplicaId(2))));
    }

    #[test]
    fn a_retired_voter_does_not_wait_for_a_silent_learner() {
        let mut view = view(1, &[1, 2, 3], &[4], &[2, 3]);
        view.peers[2].active = false;
        assert_eq!(next(&view, &placed(&[1, 2, 4], &[3]), None), change(Change::Remove(ReplicaId(3))));
    }

    #[test]
    fn a_replica_becomes_a_learner_only_after_the_former_one_on_its_node_has_left() {
        let (r, mut rows) = (ReplicaId, placed(&[1, 2, 4], &[3]));
        rows[2].node = NodeId(3);
        assert_eq!(next(&view(1, &[1, 2, 3], &[], &[2, 3]), &rows, None), change(Change::Remove(r(3))));
        assert_eq!(next(&view(1, &[1, 2], &[3], &[2, 3]), &rows, None), change(Change::Remove(r(3))));
        assert_eq!(next(&view(1, &[1, 2], &[], &[2]), &rows, None), change(Change::AddLearner(r(4))));
    }

    #[test]
    fn a_leader_never_removes_itself() {
        let rows = placed(&[2, 3], &[1]);
        assert_eq!(next(&view(1, &[1, 2, 3], &[], &[3]), &rows, None), Some(MembershipAction::HandOver(ReplicaId(3))));
        assert_eq!(next(&view(3, &[1, 2, 3], &[], &[2]), &rows, None), change(Change::Remove(ReplicaId(1))));
        assert_eq!(next(&view(1, &[1], &[], &[]), &placed(&[], &[1]), None), None, "no other replica can lead");
    }

    /// Found by seed 752 of the cluster simulation. One of three replicas was lost, the group had to shrink to one, and
    /// the wrong replica was removed first.
    #[test]
    fn of_two_leaving_voters_the_inactive_one_is_removed_first() {
        let rows = placed(&[2], &[1, 3]);
        let mut three = view(2, &[1, 2, 3], &[], &[1, 3]);
        three.peers[1].active = false;
        assert_eq!(next(&three, &rows, None), change(Change::Remove(ReplicaId(3))));
        let mut two = view(2, &[1, 2], &[], &[1]);
        assert_eq!(next(&two, &rows, None), change(Change::Remove(ReplicaId(1))));
        two.conf.voters.push(ReplicaId(3));
        assert_eq!(next(&two, &rows, None), change(Change::Remove(ReplicaId(3))), "an unknown peer counts as inactive");
        three.peers[0].active = false;
        assert_eq!(next(&three, &rows, None), None, "no voter is removed while the others have no active quorum");
    }

    #[test]
    fn leadership_is_transferred_to_the_wanted_replica_once_no_change_is_pending() {
        let rows = placed(&[1, 2, 3], &[]);
        assert_eq!(
            next(&view(1, &[1, 2, 3], &[], &[2]), &rows, Some(ReplicaId(2))),
            Some(MembershipAction::HandOver(ReplicaId(2)))
        );
        assert_eq!(next(&view(1, &[1, 2, 3], &[], &[2]), &rows, Some(ReplicaId(3))), None, "replica 3 lags");
        assert_eq!(next(&view(1, &[1, 2], &[3], &[2]), &rows, Some(ReplicaId(3))), None, "replica 3 is a learner");
    }

    #[test]
    fn an_old_meta_does_not_report_a_newer_replica_as_dropped() {
        let mut meta = founded(2);
        let coming = meta.topology.next_replica;
        assert!(!has_dropped(&meta, GroupId(1), coming), "this meta is older than the replica");
        assert_eq!(meta.topology.place(GroupId(1), NodeId(2)), coming);
        assert!(!has_dropped(&meta, GroupId(1), coming), "the replica is still listed");
        meta.topology.placed.retain(|placed| placed.replica != coming);
        assert!(has_dropped(&meta, GroupId(1), coming), "the id is allocated and no longer listed");
    }

    #[test]
    fn no_action_is_taken_on_a_follower_or_without_a_placement() {
        let follower = GroupView { role: Role::Follower, ..view(1, &[1], &[], &[]) };
        assert_eq!(next(&follower, &placed(&[1, 2], &[]), None), None);
        assert_eq!(next(&view(1, &[1, 2], &[], &[2]), &[], None), None, "an empty placement must cause no change");
    }
}
