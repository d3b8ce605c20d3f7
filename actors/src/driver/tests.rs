//! Tests of the driver against a scripted Raft group: when it takes commands, opens the shard and confirms replies.

use super::*;
use crate::messaging::{IncomingBatch, OutboxRelay};
use crate::shard::ReplyTo;
use crate::test_service;
use bytes::Bytes;
use cluster::entry::Entry;
use cluster::group::{Done, ReadDone};
use rand::SeedableRng;
use sdk::runtime::Run;
use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::{Duration, Instant};
use storage::replica::{Generation, ReplicaState};
use storage::state::Memory;
use tokio::sync::oneshot;
use wire::ids::{GroupId, Index, ReplicaId, Term};
use wire::rpc::RequestId;
use wire::{Endpoint, Outcome};

/// A group of several voters that the test controls.
#[derive(Default)]
struct ScriptedGroup {
    leading: Mutex<Option<Term>>,
    proposals: Mutex<Vec<(Entry, Done)>>,
    reads: Mutex<Vec<ReadDone>>,
}

impl Group for ScriptedGroup {
    fn id(&self) -> GroupId {
        GroupId(1)
    }
    fn leading(&self) -> Option<Term> {
        *self.leading.lock().unwrap()
    }
    fn leader(&self) -> Option<wire::ids::ReplicaId> {
        None
    }

    fn sole(&self) -> Option<Term> {
        None
    }
    fn propose(&self, _: Term, entry: Entry, done: Done) {
        self.proposals.lock().unwrap().push((entry, done));
    }
    fn read(&self, done: ReadDone) {
        self.reads.lock().unwrap().push(done);
    }
}

#[derive(Default)]
struct TestInbox(Mutex<VecDeque<Command>>);

impl Inbox for TestInbox {
    fn is_empty(&self) -> bool {
        self.0.lock().unwrap().is_empty()
    }
    fn drain(&self) -> Commands<'_> {
        Box::new(std::mem::take(&mut *self.0.lock().unwrap()).into_iter())
    }
    fn take_batches(&self) -> Vec<IncomingBatch> {
        vec![]
    }
}

/// A relay that delivers nothing.
struct NoRelay;

impl OutboxRelay for NoRelay {
    fn send(&self, _: crate::messaging::MessageBatch, _: u32, done: crate::messaging::AckCallback) {
        done(None);
    }

    fn launch(&self, _: crate::messaging::Launch) {}

    fn timer_blockers(&self, _: GroupId) -> crate::messaging::TimerBlockers {
        crate::messaging::TimerBlockers::default()
    }
}

struct Fixture {
    driver: ShardDriver,
    group: Arc<ScriptedGroup>,
    inbox: Arc<TestInbox>,
    outcome: Arc<Mutex<VecDeque<ProposalOutcome>>>,
    now: Now,
}

impl Fixture {
    fn new() -> Fixture {
        let state = ReplicaState {
            generation: Generation(0),
            applied: Index(1),
            applied_term: Term(1),
            conf_state: Bytes::new(),
        };
        let (group, inbox): (Arc<ScriptedGroup>, Arc<TestInbox>) = Default::default();
        *group.leading.lock().unwrap() = Some(Term(7));
        let config = ShardConfig {
            service: Arc::new(test_service::service()),
            group: group.clone(),
            rows: ReplicaCell::of(ReplicaStore::bootstrap(Arc::new(Memory::new()), ReplicaId(2), state).unwrap()),
            inbox: inbox.clone(),
            relay: Arc::new(NoRelay),
            layout: cluster::layout::Layout::of(4),
            can_regroup: true,
            public_url: "".into(),
            key: [3; 32],
        };
        let outcome: Arc<Mutex<VecDeque<ProposalOutcome>>> = Arc::default();
        let on_event = outcome.clone();
        let on_event: EventCallback = Arc::new(move |event| match event {
            ShardEvent::Ended(outcome) => on_event.lock().unwrap().push_back(outcome),
            ShardEvent::Delivery(on_ack) => panic!("{on_ack:?}"),
        });
        let now = Now { time: wire::Rfc3339(1_000_000), instant: Instant::now() };
        Fixture { driver: ShardDriver::new(config, on_event, StdRng::seed_from_u64(1)), group, inbox, outcome, now }
    }

    /// Adds a command to the inbox, and returns the receiver for its reply.
    fn arrive(&mut self, by: i64) -> oneshot::Receiver<Result<Bytes, wire::Error>> {
        let request = test_service::BumpRequest { entity: "e".into(), by };
        let service = test_service::service();
        let Some((_, Run::Command(run))) = service.run("Bump") else { panic!("no command") };
        let (reply, answer) = oneshot::channel();
        self.inbox.0.lock().unwrap().push_back(Command {
            account: "alice".into(),
            entity: "e".into(),
            endpoint: Endpoint::of::<test_service::BumpRequest>(),
            run: run.clone(),
            request_id: RequestId::None,
            body: wire::endpoint::encode(&request).unwrap().into(),
            deadline: self.now.instant + Duration::from_secs(60),
            disk_full: None,
            reply: ReplyTo::new(reply),
        });
        self.driver.advance(self.now);
        answer
    }

    /// Ends the oldest proposal and passes its outcome to the driver.
    fn end(&mut self, how: Settled) -> Entry {
        let (entry, done) = self.group.proposals.lock().unwrap().remove(0);
        done(how);
        while let Some(outcome) = { self.outcome.lock().unwrap().pop_front() } {
            self.driver.handle_events([ShardEvent::Ended(outcome)], self.now);
        }
        entry
    }
}

#[test]
fn nothing_is_taken_from_the_inbox_before_it_can_run() {
    let mut fixture = Fixture::new();
    let mut answers: Vec<_> = (0..5).map(|_| fixture.arrive(1)).collect();
    assert_eq!(fixture.inbox.0.lock().unwrap().len(), 5, "commands must stay in the inbox until the shard opens");
    assert_eq!(fixture.group.proposals.lock().unwrap().len(), 1, "only the opening entry must be proposed");
    assert_eq!(fixture.end(Settled::Applied).fence.n, 0);
    assert!(fixture.inbox.is_empty());
    assert_eq!(fixture.end(Settled::Applied).ops.len(), 1, "the entry must hold only the counter's last value");
    assert!(answers.iter_mut().all(|answer| answer.try_recv().unwrap().is_ok()));
}

#[test]
fn p1_a_failed_opening_entry_rejects_the_waiting_commands() {
    let mut fixture = Fixture::new();
    let mut answer = fixture.arrive(1);
    fixture.end(Settled::NotRun);
    assert_eq!(answer.try_recv().unwrap().unwrap_err().outcome, Outcome::NotRun);
    let _next = fixture.arrive(1);
    assert_eq!(fixture.end(Settled::Applied).fence.n, 0, "the shard must propose a new opening entry");
}

#[test]
fn p3_a_read_index_confirms_replies_only_while_the_term_lasts() {
    for (leading, runs) in [(Some(Term(7)), true), (Some(Term(9)), false), (None, false)] {
        let mut fixture = Fixture::new();
        let mut answer = fixture.arrive(0);
        fixture.end(Settled::Applied);
        assert!(answer.try_recv().is_err(), "the reply was sent before the read was confirmed");
        // The new leader grants a read index to the deposed node, but that does not prove that its old rows are
        // current.
        *fixture.group.leading.lock().unwrap() = leading;
        let round = fixture.group.reads.lock().unwrap().pop().expect("no read index was requested");
        round(Ok(()));
        match answer.try_recv().expect("answered") {
            Ok(_) => assert!(runs),
            Err(error) => assert!(!runs && error.outcome == Outcome::NotRun, "{error:?}"),
        }
    }
}

/// Regression test for a bug that `chaos --only cut` found: if the only calls were retries of already answered request
/// ids, none of them got a reply.
#[test]
fn a_shard_reopens_in_a_new_term_even_if_nothing_is_written() {
    let mut fixture = Fixture::new();
    let _first = fixture.arrive(0);
    fixture.end(Settled::Applied);
    fixture.group.reads.lock().unwrap().pop().expect("no read index was requested")(Ok(()));
    // Another node led in term 8.
    *fixture.group.leading.lock().unwrap() = Some(Term(9));
    let mut answer = fixture.arrive(0);
    assert_eq!(fixture.end(Settled::Applied).fence.n, 0, "the shard must propose a new opening entry");
    fixture.group.reads.lock().unwrap().pop().expect("no read index was requested")(Ok(()));
    assert!(answer.try_recv().expect("answered").is_ok());
    // This node is no longer the leader, so it rejects the call at once.
    *fixture.group.leading.lock().unwrap() = None;
    let refused = fixture.arrive(0).try_recv().expect("answered").unwrap_err();
    assert_eq!(refused.outcome, Outcome::NotRun);
}

#[test]
fn the_outcome_of_another_epochs_proposal_is_ignored() {
    let mut fixture = Fixture::new();
    let mut answer = fixture.arrive(1);
    for n in [0, 1] {
        fixture
            .driver
            .handle_events([ShardEvent::Ended(ProposalOutcome { epoch: 12345, n, how: Settled::NotRun })], fixture.now);
    }
    assert!(answer.try_recv().is_err());
    fixture.end(Settled::Applied);
    fixture.end(Settled::Applied);
    assert!(answer.try_recv().unwrap().is_ok());
}

#[test]
fn no_commands_are_taken_while_followers_or_the_storage_engine_lag_far_behind() {
    let mut fixture = Fixture::new();
    let _first = fixture.arrive(1);
    fixture.end(Settled::Applied);
    let _more: Vec<_> = (0..2 * PIPELINE_MAX).map(|_| fixture.arrive(1)).collect();
    assert_eq!(fixture.group.proposals.lock().unwrap().len() as u64, PIPELINE_MAX);
    fixture.end(Settled::Applied);
    assert!(fixture.inbox.is_empty(), "the next proposal must take all waiting commands");
    let mut held = fixture.arrive(1);
    *fixture.group.leading.lock().unwrap() = None;
    fixture.driver.tick(fixture.now);
    assert_eq!(held.try_recv().unwrap().unwrap_err().outcome, Outcome::NotRun, "a deposed leader must reject it");
}
