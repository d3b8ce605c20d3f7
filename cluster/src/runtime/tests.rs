//! Tests that step the ready loop, the log writer and the applier without threads.

use super::{ApplyJob, LogJob, LoopJob, LoopRequest, RuntimeParts};
use crate::consensus::{Input, Settings};
use crate::group::Group;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use storage::disk::MemoryDisk;
use storage::log::{Log, Options};
use storage::state::Memory;
use wire::ids::{ClusterId, GroupId, NodeId, ReplicaId};

/// Returns the runtime of a newly bootstrapped one-node cluster.
pub(super) fn founded() -> RuntimeParts {
    let options = Options::new(ClusterId([7; 16]), NodeId(1)).create(5);
    let (log, recovered) = Log::open(Arc::new(MemoryDisk::new(1)), &options).expect("a new log should open");
    RuntimeParts::open(Arc::new(Memory::new()), log, recovered, 1, Settings::default(), Duration::ZERO)
        .expect("founded")
}

/// A caller whose read is answered continues at once on another thread and proposes in the leader's term, so that term
/// must already be visible.
#[test]
fn a_read_is_answered_only_after_the_leadership_is_visible() {
    let mut parts = founded();
    let handle = parts.handles(Arc::new(Some))[&GroupId::META].clone();
    let seen = Arc::new(Mutex::new(None));
    let done = {
        let (handle, seen) = (handle.clone(), seen.clone());
        Box::new(move |read: Result<_, _>| *seen.lock().unwrap() = Some((read.is_ok(), handle.leading().is_some())))
    };
    let mut asks = vec![LoopRequest::Read { group: GroupId::META, done }];
    for _ in 0..1000 {
        let now = parts.ready_loop.core().next_tick();
        asks.push(LoopRequest::Input(Input::Tick));
        let (mut log, mut apply): (Vec<LogJob>, Vec<ApplyJob>) = Default::default();
        for job in parts.ready_loop.turn(std::mem::take(&mut asks), now) {
            match job {
                LoopJob::Log(job) => log.push(job),
                LoopJob::Apply(job) => apply.push(job),
                LoopJob::Flush(_) | LoopJob::Send { .. } | LoopJob::Snapshot(_) => {}
            }
        }
        asks.extend(
            parts.writer.write(log).expect("written").into_iter().map(|id| LoopRequest::Input(Input::Synced(id))),
        );
        asks.extend(parts.applier.apply(apply).expect("applied").into_iter().map(LoopRequest::Input));
        if let Some(seen) = *seen.lock().unwrap() {
            assert_eq!(seen, (true, true), "the read must succeed with the leadership already visible");
            return;
        }
    }
    panic!("the read was never answered");
}

/// A member sees that the group has no local replica and asks to open a new one, while the core still has the old one.
#[test]
fn opening_a_replica_waits_until_the_groups_old_replica_is_destroyed() {
    let (mut parts, group, next) = (founded(), GroupId(1), ReplicaId(9));
    let old = parts.stores[&group].clone();
    let destroyed = parts.applier.apply(vec![ApplyJob::Destroy { group, replica: old.replica() }]).expect("destroyed");
    let (seed, store) = super::join(old.engine(), group, next).expect("created");
    parts.ready_loop.turn(vec![LoopRequest::Open { seed, store }], Duration::ZERO);
    parts.ready_loop.turn(destroyed.into_iter().map(LoopRequest::Input).collect(), Duration::ZERO);
    parts.ready_loop.turn(Vec::new(), Duration::ZERO);
    assert_eq!(parts.ready_loop.core().view(group).map(|view| view.replica), Some(next));
}

#[test]
fn an_interrupted_rebuild_is_not_opened_at_startup_and_can_be_resumed() {
    use storage::replica::{ReplicaState, ReplicaStore};
    let (parts, group, into) = (founded(), GroupId(1), ReplicaId(9));
    let (old, recovered) = (parts.stores[&group].clone(), storage::log::Recovered::default());
    let engine = old.engine().clone();
    let opened = || {
        let stores =
            super::open::open_stores(&engine, &recovered, super::Origin::Joined(1)).expect("the stores should open");
        let (store, conf) = &stores[&group];
        super::open::seed(group, store, conf.clone(), &recovered).expect("the seed should need no log").replica
    };
    let draft = ReplicaStore::bootstrap(engine.clone(), into, ReplicaState::default()).expect("created");
    assert_eq!(opened(), old.replica(), "an empty draft must not be opened");
    super::recovery::copy_rows(group, &old, &draft).expect("copied");
    assert_eq!(opened(), old.replica(), "a draft with rows must not be opened");
    let rebuild = crate::meta::eviction::Rebuild { number: 1, from: Some(old.replica()), into };
    for _ in 0..2 {
        let survivor = Some(super::Survivor { store: old.clone(), tail: Vec::new() });
        let (seed, _) =
            super::rebuild(&engine, &crate::meta::tests::founded(1), group, rebuild, survivor, 0).expect("done");
        assert_eq!(
            (seed.state.applied.0, opened()),
            (2, old.replica()),
            "the survivor must be opened even if a complete copy exists"
        );
    }
    old.destroy().expect("destroyed");
    assert_eq!(opened(), into);
}

#[test]
fn a_new_history_begins_after_the_time_of_the_group_even_if_the_clock_is_behind() {
    use super::fence::{Mark, mark, put};
    use storage::replica::{Applied, Round};
    let store = founded().stores[&GroupId(1)].clone();
    let write = |op: storage::state::Op| {
        let (mut state, mut round) = (store.state(), Round::new());
        state.applied.0 += 1;
        round.apply(&store, Applied { index: state.applied, term: state.applied_term, conf_state: None }, [op]);
        round.write().expect("written");
    };
    write(put("event", Mark { epoch: 1, n: 0, now_ns: 9_000_000 }));
    write(super::begin_history(&store, 1_000).expect("read"));
    assert!(mark(&store, "~history").expect("read").is_some_and(|history| history.epoch > 9_000));
}
