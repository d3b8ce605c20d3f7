//! Tests of snapshots, of log purging, and of a crash between the *flip*, which makes a snapshot's rows live, and the
//! log reset (Raft §3, P16).

use super::harness::{GROUP, Harness, encode, message};
use crate::consensus::*;
use raft::eraftpb::MessageType::MsgTimeoutNow;
use wire::ids::{Index, ReplicaId};

fn small() -> Settings {
    let usual = Settings { keeps_log_for_voters: false, ..Settings::default() };
    Settings { window_bytes_max: 2_000, held_bytes_max: 40_000, promote_lag_max: 20, ..usual }
}

/// Returns a group of three in which replica 3 lags so far that it needs a snapshot.
fn third_needs_snapshot() -> Harness {
    let mut harness = Harness::with(3, small());
    harness.elect(1);
    harness.cut.insert(3);
    for _ in 0..40 {
        harness.propose(1, "some text that fills the log");
        harness.run();
    }
    harness.cut.clear();
    harness
}

/// Continues [`third_needs_snapshot`] until the leader starts to stream the snapshot.
fn third_behind() -> (Harness, StagedSnapshot) {
    let mut harness = third_needs_snapshot();
    for at in 0..40 {
        harness.tick();
        for effect in std::mem::take(&mut harness.at(1).effects) {
            match effect {
                Effect::Build { group, .. } => {
                    let StateSeed { applied, applied_term, conf } = harness.at(1).state.clone();
                    let id = SnapshotId(7);
                    harness.give(
                        1,
                        Input::SnapshotBuilt(SnapshotHandle { group, id, index: applied, term: applied_term, conf }),
                    );
                }
                Effect::Stream { group, to, snapshot, message } => {
                    assert_eq!((to, snapshot), (ReplicaId(3), SnapshotId(7)));
                    return (harness, StagedSnapshot { group, replica: to, generation: Generation(at), message });
                }
                _ => {}
            }
        }
    }
    panic!("the leader never streamed a snapshot");
}

fn flips(harness: &Harness, id: u64) -> usize {
    harness.stands[&id].effects.iter().filter(|effect| matches!(effect, Effect::Flip { .. })).count()
}

#[test]
fn a_snapshot_for_a_peer_that_has_left_is_released_at_once() {
    let mut harness = third_needs_snapshot();
    let asked = (0..40).any(|_| {
        harness.tick();
        harness.at(1).effects.iter().any(|effect| matches!(effect, Effect::Build { .. }))
    });
    assert!(asked);
    harness.change(1, Change::Remove(ReplicaId(3)));
    harness.ticks(5);
    let StateSeed { applied, applied_term, conf } = harness.at(1).state.clone();
    assert!(!conf.contains(ReplicaId(3)));
    let handle = SnapshotHandle { group: GROUP, id: SnapshotId(7), index: applied, term: applied_term, conf };
    harness.give(1, Input::SnapshotBuilt(handle));
    let is_release = |effect: &Effect| matches!(effect, Effect::Release { snapshot: SnapshotId(7), .. });
    assert!(harness.at(1).effects.iter().any(is_release));
}

/// A peer's message that triggers a snapshot request arrives in the same batch of inputs as the built snapshot, which
/// satisfies it. A second request would build nothing, and would block snapshots for all other peers until its
/// deadline.
#[test]
fn a_snapshot_request_that_arrives_with_the_built_snapshot_starts_no_second_build() {
    let mut harness = third_needs_snapshot();
    let builds = |harness: &mut Harness| {
        let effects = std::mem::take(&mut harness.at(1).effects);
        effects.iter().filter(|effect| matches!(effect, Effect::Build { .. })).count()
    };
    let asked = (0..40).any(|_| {
        harness.tick();
        builds(&mut harness) > 0
    });
    assert!(asked);
    // Tick until replica 3 has answered the next heartbeat.
    while harness.at(3).outbox.is_empty() {
        harness.tick_alone(1);
        for (to, bytes) in std::mem::take(&mut harness.at(1).outbox) {
            if to == ReplicaId(3) {
                harness.give(3, Input::Message { group: GROUP, to, bytes });
            }
        }
    }
    let said = std::mem::take(&mut harness.at(3).outbox);
    let mut inputs: Vec<Input> =
        said.into_iter().map(|(to, bytes)| Input::Message { group: GROUP, to, bytes }).collect();
    let StateSeed { applied, applied_term, conf } = harness.at(1).state.clone();
    let handle = SnapshotHandle { group: GROUP, id: SnapshotId(7), index: applied, term: applied_term, conf };
    inputs.push(Input::SnapshotBuilt(handle));
    harness.turn(1, inputs);
    assert_eq!(builds(&mut harness), 0);
}

/// Raft §3: the log is purged by size, and only up to the flushed index. If the state is not flushed, one flush is
/// requested.
#[test]
fn the_log_is_purged_only_below_what_is_flushed() {
    let mut harness = Harness::with(1, small());
    harness.elect(1);
    harness.at(1).holds_applies = true;
    let flushed = harness.view(1).flushed;
    for _ in 0..40 {
        harness.propose(1, "some text that fills the log");
        harness.run();
        let applied = harness.at(1).to_apply.last().map(|entry| entry.index);
        if let Some(index) = applied {
            harness.give(1, Input::Applied { group: GROUP, index });
        }
    }
    harness.sync(1);
    assert!(harness.view(1).log_bytes > 2_000);
    assert!(harness.at(1).disk.start.index <= flushed);
    let asked = harness.at(1).effects.iter().filter(|effect| matches!(effect, Effect::Flush { .. })).count();
    assert_eq!(asked, 1);
    let index = harness.view(1).applied;
    harness.give(1, Input::Flushed { group: GROUP, index });
    harness.run();
    assert!(harness.view(1).log_bytes <= 2_000);
    let start = harness.at(1).disk.start.index;
    assert!(start > flushed && start <= index, "{start}");
    assert!(harness.at(1).disk.entries.first().is_none_or(|first| first.index.0 == start.0 + 1));
}

/// Raft §3: the state is installed before the log is reset. The group writes nothing until the snapshot's rows are live
/// (the flip), and the log reset is its first write after that.
#[test]
fn the_log_reset_and_all_other_writes_wait_until_a_snapshots_rows_are_live() {
    let (mut harness, staged) = third_behind();
    harness.at(3).holds_syncs = true;
    let generation = staged.generation;
    harness.sync(3);
    harness.give(3, Input::Staged(staged));
    assert_eq!(flips(&harness, 3), 1);
    assert!(harness.at(3).written.is_empty() && harness.at(3).outbox.is_empty());
    assert!(harness.view(3).installing);
    // A heartbeat with a new term would normally be written at once, but now it must wait.
    let beat = message(raft::eraftpb::MessageType::MsgHeartbeat, 1, 3, harness.view(1).term.0 + 1);
    harness.give(3, Input::Message { group: GROUP, to: ReplicaId(3), bytes: encode(&beat) });
    assert!(harness.at(3).written.is_empty() && harness.at(3).outbox.is_empty());
    harness.give(3, Input::Flipped { group: GROUP, generation: Generation(99_999) });
    assert!(harness.at(3).written.is_empty(), "a Flipped for another generation must be ignored");
    harness.give(3, Input::Flipped { group: GROUP, generation });
    let first = &harness.at(3).written[0].1.appends[0];
    assert!(first.reset.is_some() && first.hard_state.is_some());
    assert!(harness.at(3).outbox.is_empty(), "the replica's messages must wait for the fsync");
    assert!(harness.view(3).installing);
    harness.sync(3);
    assert!(!harness.view(3).installing);
    assert!(!harness.at(3).outbox.is_empty());
    assert_eq!(harness.view(3).applied, harness.view(3).commit);
}

/// Raft §3: a campaign between accepting a snapshot and installing it would panic. So ticks, `MsgTimeoutNow` and a
/// second snapshot are ignored meanwhile.
#[test]
fn a_replica_does_not_campaign_while_it_installs_a_snapshot() {
    let (mut harness, staged) = third_behind();
    let (second, generation) = (StagedSnapshot { generation: Generation(5_000), ..staged.clone() }, staged.generation);
    harness.turn(3, vec![Input::Staged(staged), Input::Staged(second)]);
    let discarded = |effect: &Effect| matches!(effect, Effect::Discard { generation: Generation(5_000), .. });
    assert!(harness.at(3).effects.iter().any(discarded));
    harness.cut.insert(3);
    (0..60).for_each(|_| harness.tick_alone(3));
    let now = message(MsgTimeoutNow, 1, 3, harness.view(1).term.0);
    harness.give(3, Input::Message { group: GROUP, to: ReplicaId(3), bytes: encode(&now) });
    assert_eq!(harness.view(3).role, Role::Follower);
    harness.give(3, Input::Flipped { group: GROUP, generation });
    (0..60).for_each(|_| harness.tick_alone(3));
    assert_eq!(harness.view(3).role, Role::Follower, "the replica must not campaign before the reset is on disk");
    harness.cut.clear();
    harness.ticks(20);
    assert_eq!(harness.view(3).applied, harness.view(1).applied);
}

/// A staged snapshot that the library does not want, or that is for another replica, is thrown away.
#[test]
fn an_unwanted_snapshot_is_discarded() {
    let (mut harness, staged) = third_behind();
    let stranger = StagedSnapshot { replica: ReplicaId(8), generation: Generation(800), ..staged.clone() };
    let nonsense =
        StagedSnapshot { message: bytes::Bytes::from_static(b"\xff"), generation: Generation(801), ..staged.clone() };
    harness.turn(3, vec![Input::Staged(stranger), Input::Staged(nonsense)]);
    let nobody = StagedSnapshot { group: wire::ids::GroupId(77), generation: Generation(802), ..staged.clone() };
    harness.give(3, Input::Staged(nobody));
    assert_eq!(discarded(&harness), [800, 801, 802]);
    harness.give(3, Input::Staged(staged.clone()));
    harness.carry_snapshots();
    let again = StagedSnapshot { generation: Generation(803), ..staged };
    harness.give(3, Input::Staged(again));
    assert_eq!(discarded(&harness), [803], "a snapshot that is already installed must be discarded");
}

fn discarded(harness: &Harness) -> Vec<u64> {
    let generation = |effect: &Effect| match effect {
        Effect::Discard { generation, .. } => Some(generation.0),
        _ => None,
    };
    harness.stands[&3].effects.iter().filter_map(generation).collect()
}

/// Raft §3: raft-rs never leaves the peer state `Snapshot` by itself, so the core applies a deadline.
#[test]
fn a_lost_snapshot_is_retried_after_its_deadline() {
    let (mut harness, _) = third_behind();
    let state =
        |harness: &Harness| harness.view(1).peers.iter().find(|peer| peer.replica.0 == 3).map(|peer| peer.state);
    assert_eq!(state(&harness), Some(PeerState::Snapshot));
    harness.ticks(20);
    assert_eq!(state(&harness), Some(PeerState::Snapshot));
    harness.now += harness.settings.snapshot_max;
    harness.ticks(40);
    let again =
        harness.at(1).effects.iter().any(|effect| matches!(effect, Effect::Stream { .. } | Effect::Build { .. }));
    assert!(again, "the leader must retry the snapshot");
}

/// A lost snapshot acknowledgement delays the peer only until the next heartbeat, not until the deadline. The commit
/// index in the peer's heartbeat response also shows that it has the snapshot.
#[test]
fn a_heartbeat_replaces_a_lost_snapshot_acknowledgement() {
    let (mut harness, staged) = third_behind();
    let state =
        |harness: &Harness| harness.view(1).peers.iter().find(|peer| peer.replica.0 == 3).map(|peer| peer.state);
    harness.give(1, Input::SnapshotSent { group: GROUP, to: staged.replica, ok: true });
    harness.cut.insert(3);
    harness.give(3, Input::Staged(staged));
    harness.carry_snapshots();
    assert!(!harness.view(3).installing && harness.view(3).applied.0 > 0);
    harness.cut.clear();
    assert_eq!(state(&harness), Some(PeerState::Snapshot), "the acknowledgement must have been lost");
    harness.ticks(10);
    assert_eq!((state(&harness), harness.view(3).applied), (Some(PeerState::Replicate), harness.view(1).applied));
}

/// The snapshot was delivered, but its receiver was killed before installing it.
#[test]
fn a_delivered_snapshot_that_is_not_installed_is_sent_again_soon() {
    let (mut harness, staged) = third_behind();
    harness.give(1, Input::SnapshotSent { group: GROUP, to: staged.replica, ok: true });
    harness.restart(3);
    harness.now += harness.settings.install_max;
    harness.ticks(40);
    let again =
        harness.at(1).effects.iter().any(|effect| matches!(effect, Effect::Stream { .. } | Effect::Build { .. }));
    assert!(again, "the leader must retry the snapshot");
}

/// The log after a snapshot is retained while the snapshot is streamed, however much is written.
#[test]
fn the_log_after_a_snapshot_is_retained_while_it_streams() {
    let (mut harness, _) = third_behind();
    let held = harness.at(1).disk.start.index;
    for _ in 0..60 {
        harness.propose(1, "some text that fills the log");
        harness.run();
    }
    let start = harness.at(1).disk.start.index;
    let built = harness.at(1).disk.entries.first().map(|entry| entry.index.0 - 1);
    assert!(start >= held && built == Some(start.0));
    assert!(harness.view(1).log_bytes > 2_000, "the log must be retained beyond the window during the stream");
}

/// An interrupted stream resumes with the same snapshot, and the log after it is retained however much is written
/// meanwhile.
#[test]
fn an_interrupted_stream_resumes_with_the_same_snapshot() {
    let (mut harness, staged) = third_behind();
    harness.give(1, Input::SnapshotSent { group: GROUP, to: staged.replica, ok: false });
    let mut again = Vec::new();
    for _ in 0..60 {
        harness.propose(1, "some text that fills the log");
        harness.tick();
        again.extend(std::mem::take(&mut harness.at(1).effects).into_iter().filter_map(|effect| match effect {
            Effect::Stream { snapshot, .. } => Some(snapshot),
            Effect::Build { .. } => panic!("the stream must resume without building a new snapshot"),
            _ => None,
        }));
    }
    assert_eq!(again, [SnapshotId(7)]);
}

/// The log is retained until the snapshot's receiver has the entries after it. Otherwise it would need one snapshot
/// after another.
#[test]
fn the_log_is_retained_until_a_snapshots_receiver_has_caught_up() {
    let (mut harness, staged) = third_behind();
    let (index, generation) = (harness.at(1).state.applied, staged.generation);
    let write = |harness: &mut Harness| {
        for _ in 0..60 {
            harness.propose(1, "some text that fills the log");
            harness.run();
        }
    };
    write(&mut harness);
    harness.at(3).holds_syncs = true;
    harness.give(3, Input::Staged(staged));
    harness.give(3, Input::Flipped { group: GROUP, generation });
    harness.give(1, Input::SnapshotSent { group: GROUP, to: ReplicaId(3), ok: true });
    harness.sync(3);
    harness.run();
    let peer = |harness: &Harness| harness.view(1).peers.into_iter().find(|peer| peer.replica == ReplicaId(3)).unwrap();
    assert_eq!(
        (peer(&harness).matched, peer(&harness).state == PeerState::Snapshot),
        (index, false),
        "the leader must see that the peer has installed the snapshot"
    );
    harness.ticks(2);
    write(&mut harness);
    assert_eq!(harness.at(1).disk.start.index, index);
    assert!(harness.view(1).log_bytes > 2 * harness.settings.window_bytes_max);
    harness.at(3).holds_syncs = false;
    harness.sync(3);
    harness.ticks(20);
    write(&mut harness);
    harness.ticks(1);
    assert_eq!(harness.view(3).applied, harness.view(1).applied);
    assert!(
        harness.view(1).log_bytes <= harness.settings.window_bytes_max,
        "the log must shrink once the peer has caught up"
    );
}

/// If a snapshot is streamed more slowly than the log grows, its urgency (`pressure`) rises, and finally the transfer
/// starts over (Raft §3).
#[test]
fn the_retained_log_is_limited_and_pressure_rises_as_it_grows() {
    let (mut harness, _) = third_behind();
    let limit = harness.settings.held_bytes_max;
    let mut seen = vec![harness.view(1).pressure];
    for _ in 0..limit / 100 {
        harness.propose(1, "some text that fills the log");
        harness.tick();
        seen.push(harness.view(1).pressure);
    }
    assert!(seen.is_sorted() && seen[0] <= 1, "{seen:?}");
    seen.dedup();
    assert_eq!(seen.last(), Some(&8));
    assert!(seen.contains(&3) && seen.contains(&5), "{seen:?}");
    assert!(harness.view(1).log_bytes <= limit, "{}", harness.view(1).log_bytes);
    harness.run();
    assert_eq!(harness.view(1).pressure, 8, "the pressure must stay at its maximum until the peer catches up");
}

/// A snapshot that waits in the receiver's queue counts as making progress, so it is requested only once.
#[test]
fn a_queued_snapshot_is_requested_once_while_it_reports_progress() {
    let mut harness = third_needs_snapshot();
    let mut asked = 0;
    let mut wait = |harness: &mut Harness, alive: bool| {
        for _ in 0..8 {
            harness.now += harness.settings.snapshot_max / 2;
            if alive {
                harness.give(1, Input::SnapshotMoved { group: GROUP, to: ReplicaId(3) });
            }
            harness.ticks(20);
            let effects = std::mem::take(&mut harness.at(1).effects);
            asked += effects.iter().filter(|effect| matches!(effect, Effect::Build { .. })).count();
        }
        asked
    };
    assert_eq!(wait(&mut harness, true), 1);
    assert!(wait(&mut harness, false) > 1);
}

/// Raft §5: the outcome of a proposal is `Unknown` if a snapshot skipped its entry.
#[test]
fn the_outcome_of_a_proposal_skipped_by_a_snapshot_is_unknown() {
    let mut harness = Harness::with(3, small());
    harness.elect(1);
    harness.cut.insert(1);
    let ticket = harness.propose(1, "whose?");
    harness.run();
    harness.elect(2);
    for _ in 0..40 {
        harness.propose(2, "some text that fills the log");
        harness.run();
    }
    harness.cut.clear();
    for _ in 0..60 {
        harness.tick();
        harness.carry_snapshots();
    }
    assert_eq!(harness.answer(ticket), Some(&Outcome::Unknown));
    assert_eq!(harness.view(1).applied, harness.view(2).applied);
    assert!(harness.view(1).applied > Index(30));
}
