//! Tests of incoming snapshots that are interrupted, resumed, superseded or abandoned.

use super::*;
use crate::consensus::Conf;
use crate::runtime::{join, members};
use std::ops::ControlFlow;
use storage::replica::{Applied, Round};
use storage::state::{Engine, Memory, Op, Order};

const GROUPS: u64 = 4;
const CHUNK_BYTES: usize = 100;

/// A node with a new replica of each group. It records the staged snapshots that are reported to its ready loop.
struct Rig {
    receiver: Receiver,
    engine: Arc<dyn Engine>,
    told: Arc<Mutex<Vec<StagedSnapshot>>>,
}

fn replica(group: u64) -> ReplicaId {
    ReplicaId(100 + group)
}

impl Rig {
    fn new() -> Rig {
        let engine: Arc<dyn Engine> = Arc::new(Memory::new());
        let slot = |group| {
            let (_, store) = join(&engine, GroupId(group), replica(group)).expect("made");
            (GroupId(group), ReplicaCell::of(store))
        };
        let slots = Arc::new((1..=GROUPS).map(slot).collect());
        let told: Arc<Mutex<Vec<StagedSnapshot>>> = Arc::default();
        let send: SendRequest = {
            let told = told.clone();
            Arc::new(move |ask| {
                if let LoopRequest::Input(Input::Staged(staged)) = ask {
                    told.lock().unwrap().push(staged);
                }
                None
            })
        };
        Rig {
            receiver: Receiver { slots, received: Arc::default(), send, disk: DiskPressure::default() },
            engine,
            told,
        }
    }

    /// Returns the number of rows in staged snapshots.
    fn staged_rows(&self) -> usize {
        let mut rows = 0;
        self.engine.view(&mut |view| rows = view.scan(&[2]..&[3], Order::Ascending, usize::MAX).unwrap().len());
        rows
    }

    /// Sends the chunks of `sent` before chunk `until`. Returns the chunk numbers that the receiver asked for, and the
    /// result.
    fn receive(&self, sent: &Sent, until: usize) -> (Vec<u64>, Result<(), ReceiveError>) {
        let (mut had, mut next) = (vec![], None);
        let had_by = Mutex::new(&mut had);
        let ended = self.receiver.receive(
            &sent.head,
            |number| had_by.lock().unwrap().push(number),
            || {
                let number = next.get_or_insert(had_by.lock().unwrap()[0] as usize);
                *number += 1;
                sent.chunks.get(*number - 1).filter(|_| *number <= until).cloned()
            },
        );
        (had, ended)
    }
}

/// A snapshot of a group on another node, whose rows were written up to `index`.
struct Sent {
    head: Vec<u8>,
    chunks: Vec<Bytes>,
}

fn snapshot(group: u64, index: u64) -> Sent {
    let engine: Arc<dyn Engine> = Arc::new(Memory::new());
    let (_, store) = join(&engine, GroupId(group), ReplicaId(7)).expect("made");
    let mut round = Round::default();
    let conf_state = crate::runtime::applier::encode_members(GroupId(group), &Conf::of_voters([ReplicaId(7)]));
    let put = |n| Op::Put { key: Bytes::from(format!("row {n:03}")), value: Bytes::from(vec![b'x'; 20]) };
    round.apply(&store, Applied { index: Index(index), term: Term(3), conf_state: Some(conf_state) }, (0..40).map(put));
    round.write().expect("written");
    let mut chunks = vec![];
    let all = store.snapshot(CHUNK_BYTES, &mut |chunk| {
        chunks.push(chunk);
        ControlFlow::Continue(())
    });
    assert!(all.expect("read") && chunks.len() > 10);
    assert!(members(&store.state()).is_ok());
    let name = SnapshotName::of(&store.state(), CHUNK_BYTES);
    let (group, to, message) = (GroupId(group), replica(group), wire::Bytes(vec![1, 2, 3]));
    let head = codec::encode(&SnapshotHead { group, to, name, bytes: store.bytes(), message }).expect("encodes");
    Sent { head, chunks }
}

#[test]
fn an_interrupted_snapshot_resumes_at_the_first_missing_chunk() {
    let (rig, sent) = (Rig::new(), snapshot(1, 50));
    let (had, cut) = rig.receive(&sent, 6);
    assert!(matches!(cut, Err(ReceiveError::Cut)), "{cut:?}");
    assert_eq!(had, [0, 1, 2, 3, 4, 5, 6]);
    let (rows, partial) = (rig.staged_rows(), rig.receiver.incoming());
    assert!(rows > 0 && partial[0].bytes > 0 && partial[0].bytes <= partial[0].bytes_total, "{partial:?}");
    let (had, ended) = rig.receive(&sent, usize::MAX);
    assert!(ended.is_ok(), "{ended:?}");
    assert_eq!((had[0], *had.last().unwrap() as usize), (6, sent.chunks.len() - 1));
    assert_eq!(rig.staged_rows(), 40);
    assert_eq!(rig.told.lock().unwrap().len(), 1);
    assert_eq!(rig.receiver.incoming(), []);
}

#[test]
fn a_snapshot_at_another_index_starts_over_and_discards_the_partial_one() {
    let rig = Rig::new();
    rig.receive(&snapshot(1, 50), 6).1.expect_err("cut");
    let (had, ended) = rig.receive(&snapshot(1, 51), usize::MAX);
    assert!(ended.is_ok(), "{ended:?}");
    assert_eq!((had[0], rig.staged_rows()), (0, 40));
}

#[test]
fn a_snapshot_damaged_in_transit_starts_over() {
    let (rig, mut sent) = (Rig::new(), snapshot(1, 50));
    let whole = sent.chunks[6].clone();
    sent.chunks[6] = whole.slice(..whole.len() - 1);
    let (had, ended) = rig.receive(&sent, usize::MAX);
    assert!(matches!(ended, Err(ReceiveError::Store(_))) && had.last() == Some(&6), "{ended:?}");
    assert_eq!((rig.staged_rows(), rig.receiver.incoming()), (0, vec![]));
    sent.chunks[6] = whole;
    let (had, ended) = rig.receive(&sent, usize::MAX);
    assert_eq!((had[0], ended.is_ok()), (0, true));
}

#[test]
fn a_second_stream_for_a_group_takes_over_and_keeps_the_received_chunks() {
    let (rig, sent) = (Rig::new(), snapshot(1, 50));
    let mut number = 0;
    let first = rig.receiver.receive(
        &sent.head,
        |_| {},
        || {
            number += 1;
            if number == 5 {
                let (had, ended) = rig.receive(&sent, usize::MAX);
                assert_eq!((had[0], ended.is_ok()), (4, true));
            }
            sent.chunks.get(number - 1).cloned()
        },
    );
    assert!(matches!(first, Err(ReceiveError::Overtaken)), "{first:?}");
    assert_eq!((number, rig.staged_rows()), (5, 40), "the first stream must stop writing once it is replaced");
}

#[test]
fn partial_snapshots_are_limited_in_number_and_expire() {
    let rig = Rig::new();
    for group in 1..=3 {
        rig.receive(&snapshot(group, 50), 6).1.expect_err("cut");
        rig.receiver.sweep();
    }
    let groups: Vec<u64> = rig.receiver.incoming().iter().map(|partial| partial.group.0).collect();
    assert_eq!(groups, [2, 3], "the oldest partial snapshot is dropped");
    let quiet: Vec<u32> = rig.receiver.incoming().iter().map(|partial| partial.quiet_s).collect();
    assert_eq!(quiet, [2, 1]);
    (1..IDLE_SWEEPS_MAX).for_each(|_| rig.receiver.sweep());
    assert_eq!(rig.receiver.incoming().len(), 1);
    rig.receiver.sweep();
    assert_eq!((rig.receiver.incoming(), rig.staged_rows()), (vec![], 0));
}

#[test]
fn a_partial_snapshot_is_discarded_when_its_replica_is_destroyed() {
    let rig = Rig::new();
    rig.receive(&snapshot(1, 50), 6).1.expect_err("cut");
    rig.receiver.sweep();
    assert_eq!(rig.receiver.incoming().len(), 1);
    rig.receiver.slots[&GroupId(1)].set(None);
    rig.receiver.sweep();
    assert_eq!((rig.receiver.incoming(), rig.staged_rows()), (vec![], 0));
}

impl Rig {
    /// Leaves `bytes` for snapshots of replicas without rows.
    fn leave_room(&self, bytes: u64) {
        self.receiver.space().measured(Some(FreeSpace { free: 15_000 + bytes, low: 20_000, full: 10_000 }));
    }

    /// Serves the request for a compaction, as the disk monitor does, and lets time pass.
    fn reclaim_and_wait(&self, seconds: u32) {
        let space = self.receiver.space();
        space.reclaimed(space.wanted_reclaim().expect("a compaction was requested"));
        (0..seconds).for_each(|_| self.receiver.sweep());
    }

    fn is_refused_at_once(&self, sent: &Sent) -> bool {
        matches!(self.receive(sent, usize::MAX), (had, Err(ReceiveError::NoDiskSpace { .. })) if had.is_empty())
    }
}

#[test]
fn a_snapshot_that_outgrows_the_disk_is_deleted_and_waits_for_more_room() {
    let (rig, sent) = (Rig::new(), snapshot(1, 50));
    rig.leave_room(1_500);
    let (had, ended) = rig.receive(&sent, usize::MAX);
    assert!(matches!(ended, Err(ReceiveError::NoDiskSpace { .. })) && had.len() > 2, "{had:?} {ended:?}");
    assert_eq!((rig.staged_rows(), rig.receiver.incoming()), (0, vec![]));
    rig.leave_room(1_500);
    (0..100).for_each(|_| rig.receiver.sweep());
    assert!(rig.is_refused_at_once(&sent) && rig.receiver.shortages().is_empty(), "the compaction comes first");
    rig.reclaim_and_wait(30);
    assert!(rig.is_refused_at_once(&sent));
    let shortage = Shortage { group: GroupId(1), replica: replica(1), room_bytes: 1_500, has_rows: false };
    assert_eq!(rig.receiver.shortages(), [shortage]);
    rig.leave_room(9_000);
    assert_eq!(rig.receiver.shortages(), []);
    assert!(rig.receive(&sent, usize::MAX).1.is_ok());
    assert_eq!(rig.staged_rows(), 40);
}

#[test]
fn the_successor_of_a_replica_that_had_no_room_waits_until_its_space_is_free() {
    let (rig, sent) = (Rig::new(), snapshot(1, 50));
    rig.leave_room(1_500);
    rig.receive(&sent, usize::MAX).1.expect_err("no room");
    rig.reclaim_and_wait(5);
    let slot = &rig.receiver.slots[&GroupId(1)];
    let store = slot.get();
    slot.set(None);
    rig.receiver.sweep();
    slot.set(store);
    rig.leave_room(9_000);
    assert!(rig.is_refused_at_once(&sent));
    rig.reclaim_and_wait(1);
    assert!(rig.receive(&sent, usize::MAX).1.is_ok());
}
