//! Tests in which one replica of three is recovered, first over in-memory engines and then as a node that leads.

use super::*;
use crate::consensus::{Input, Settings};
use crate::entry::{Entry as Said, Fence};
use crate::group::Group;
use crate::runtime::{ApplyJob, LogJob, LoopJob, LoopRequest, RuntimeParts, mark};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::Duration;
use storage::disk::MemoryDisk;
use storage::log::{Log, LogBatch, Options, RecoveredReplica};
use storage::replica::Generation;
use storage::state::View;
use wire::ids::{ClusterId, NodeId};

const GROUP: GroupId = GroupId(1);
const OLD: ReplicaId = ReplicaId(5);
const NEW: ReplicaId = ReplicaId(50);

/// The membership change that makes replica 8 a learner, as raft-rs encodes it.
const LEARNER: &str = "\x12\x04\x08\x02\x10\x08";

fn b(text: &'static str) -> Bytes {
    Bytes::from_static(text.as_bytes())
}

fn put(key: &'static str, value: &'static str) -> Op {
    Op::Put { key: b(key), value: b(value) }
}

/// Returns a log entry that holds a writer's proposal, at the given index and term.
fn said(index: u64, term: u64, n: u64, ops: Vec<Op>) -> Entry {
    let data = Said { fence: Fence { writer: "cache".into(), epoch: 9, n }, now_ns: 7, ops }.encode();
    Entry { index: Index(index), term: Term(term), kind: EntryKind::Normal, data, context: Bytes::new() }
}

fn other(index: u64, term: u64, kind: EntryKind, data: &'static str) -> Entry {
    Entry { index: Index(index), term: Term(term), kind, data: b(data), context: Bytes::new() }
}

/// Returns a replica whose rows are applied up to index 3. Its log ends at index 8 and is known to be committed up to
/// index 4.
fn lost() -> (Arc<dyn Engine>, Recovered) {
    let engine: Arc<dyn Engine> = Arc::new(Memory::new());
    let conf = Conf::of_voters([5, 6, 7].map(ReplicaId));
    let state = ReplicaState {
        generation: Generation(0),
        applied: Index(1),
        applied_term: Term(1),
        conf_state: encode_members(GROUP, &conf),
    };
    let store = ReplicaStore::bootstrap(engine.clone(), OLD, state).unwrap();
    let (mut replica_applier, mut round) = (ReplicaApplier::new(store), Round::new());
    let entries = vec![
        said(2, 1, 0, vec![]),
        said(3, 1, 1, vec![put("a", "1"), put("b", "1")]),
        said(4, 1, 2, vec![put("a", "2")]),
        other(5, 2, EntryKind::Normal, ""),
        // This entry's sequence number is out of order, so recovery ignores it, just as a running group would.
        said(6, 2, 9, vec![put("b", "never")]),
        other(7, 2, EntryKind::ChangeV2, LEARNER),
        said(8, 2, 3, vec![put("c", "3")]),
    ];
    for entry in &entries[..2] {
        let what = EntryPayload::Entry(entry.data.clone());
        let committed = Committed { index: entry.index, term: entry.term, what, ticket: None };
        replica_applier.apply(GROUP, committed, &mut round, None).unwrap();
    }
    round.write().unwrap();
    let hard_state = HardState { term: Term(4), vote: ReplicaId(6), commit: Index(4) };
    let start = Start { index: Index(1), term: Term(1) };
    let log = RecoveredReplica { start, entries, hard_state };
    (engine, Recovered { replicas: BTreeMap::from([(OLD, log)]), ..Recovered::default() })
}

#[test]
fn recovery_applies_the_whole_log_except_fenced_entries_and_membership_changes() {
    let (engine, recovered) = lost();
    let survivor = surviving_replicas(&engine, &recovered).unwrap().remove(0);
    assert_eq!((survivor.group, survivor.replica, survivor.undecided(), survivor.stood()), (GROUP, OLD, 4, false));
    let before = survivor.store.hash().unwrap();
    let three = Conf::of_voters([5, 6, 7].map(ReplicaId));
    let more = Conf { learners: vec![ReplicaId(8)], ..three.clone() };
    assert_eq!(survivor.memberships, [three, more]);
    let into: Arc<dyn Engine> = Arc::new(Memory::new());
    let heir = survivor.copy_to(&into, NEW).unwrap().close(vec![put("meta", "last")]).unwrap();
    assert_eq!(survivor.store.hash().unwrap(), before, "recovery must not change the surviving replica");
    let store = ReplicaStore::open(into.clone(), NEW).unwrap().unwrap();
    let row = |key: &str| store.view(|rows| Ok(rows.get(key.as_bytes())?)).unwrap();
    assert_eq!(["a", "b", "c", "meta"].map(row), ["2", "1", "3", "last"].map(|value| Some(b(value))));
    assert_eq!(mark(&store, "cache").unwrap().map(|mark| (mark.epoch, mark.n)), Some((9, 3)));
    // The new log starts after the last old entry, in a term higher than any that the replica had seen.
    assert_eq!(heir.start, Start { index: Index(9), term: Term(5) });
    let (state, log) = (store.state(), heir.log());
    assert_eq!((state.applied, state.applied_term, log.reset), (Index(9), Term(5), Some(heir.start)));
    let (group, conf) = crate::runtime::members(&state).unwrap();
    assert_eq!((group, conf), (GROUP, Conf::of_voters([NEW])));
}

#[test]
fn recovery_skips_an_empty_replica_and_rejects_missing_state_or_a_damaged_log() {
    let (engine, mut recovered) = lost();
    let joins = ReplicaState { conf_state: encode_members(GroupId(2), &Conf::default()), ..ReplicaState::default() };
    ReplicaStore::bootstrap(engine.clone(), ReplicaId(8), joins).unwrap();
    assert_eq!(surviving_replicas(&engine, &recovered).unwrap().len(), 1);
    recovered.replicas.insert(ReplicaId(77), RecoveredReplica::default());
    assert!(matches!(surviving_replicas(&engine, &recovered), Err(OpenError::StateLost)));
    recovered.replicas.remove(&ReplicaId(77));
    let damaged = |change: fn(&mut RecoveredReplica)| {
        let mut recovered = recovered.clone();
        change(recovered.replicas.get_mut(&OLD).unwrap());
        matches!(surviving_replicas(&engine, &recovered), Err(OpenError::Damage(_)))
    };
    assert!(!damaged(|_| {}));
    assert!(damaged(|log| log.hard_state.commit = Index(20)));
    assert!(damaged(|log| log.entries[5].data = b("no change")));
}

/// A node opens the recovered replicas, leads both groups and accepts writes, also after a crash.
#[test]
fn recovered_replicas_lead_as_sole_voters() {
    let (engine, recovered) = lost();
    let survivor = surviving_replicas(&engine, &recovered).unwrap().remove(0);
    let into: Arc<dyn Engine> = Arc::new(Memory::new());
    let heirs = [
        survivor.copy_to(&into, NEW).unwrap().close(vec![]).unwrap(),
        CopiedReplica::empty(&into, GroupId::META, ReplicaId(51)).unwrap().close(vec![put("x", "y")]).unwrap(),
    ];
    let disk = Arc::new(MemoryDisk::new(1));
    let options = Options::new(ClusterId([7; 16]), NodeId(4));
    let (mut log, _) = Log::open(disk.clone(), &options.clone().create(5)).unwrap();
    log.append(&LogBatch { appends: heirs.iter().map(SoleReplica::log).collect() }).unwrap();
    drop(log);
    for life in 0..2 {
        let (log, recovered) = Log::open(disk.clone(), &options).unwrap();
        let settings = Settings { boot: life, ..Settings::default() };
        let mut parts =
            RuntimeParts::open_as(Origin::Joined(1), into.clone(), log, recovered, settings, Duration::ZERO).unwrap();
        let handles = parts.handles(Arc::new(Some));
        let mut turns = 0;
        while handles.values().any(|handle| handle.sole().is_none()) {
            turns += 1;
            assert!(turns < 1000, "{:?}", parts.ready_loop.core().view(GROUP));
            turn(&mut parts);
        }
        let view = parts.ready_loop.core().view(GROUP).unwrap();
        assert_eq!((view.replica, view.conf), (NEW, Conf::of_voters([NEW])));
        assert!(view.term > Term(5 + life));
        assert_eq!(parts.stores[&GroupId::META].view(|rows| Ok(rows.get(b"x")?)).unwrap(), Some(b("y")));
    }
}

fn turn(parts: &mut RuntimeParts) {
    let mut asks = vec![LoopRequest::Input(Input::Tick)];
    while !asks.is_empty() {
        let now = parts.ready_loop.core().next_tick();
        let (mut log, mut apply): (Vec<LogJob>, Vec<ApplyJob>) = Default::default();
        for job in parts.ready_loop.turn(std::mem::take(&mut asks), now) {
            match job {
                LoopJob::Log(job) => log.push(job),
                LoopJob::Apply(job) => apply.push(job),
                LoopJob::Flush(_) | LoopJob::Send { .. } | LoopJob::Snapshot(_) => {}
            }
        }
        asks.extend(parts.writer.write(log).unwrap().into_iter().map(|id| LoopRequest::Input(Input::Synced(id))));
        asks.extend(parts.applier.apply(apply).unwrap().into_iter().map(LoopRequest::Input));
    }
}
