//! Replies that are held until their proposal or ReadIndex round has an outcome.

use crate::clock::monotonic_now;
use crate::in_flight::InFlightGuard;
use crate::messaging::{Ack, AckCallback};
use crate::trace::Stages;
use bytes::Bytes;
use cluster::entry::ProposalId;
use cluster::group::Settled;
use sdk::trace::{Flags, Trace};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;
use tokio::sync::oneshot;
use wire::Error;
use wire::Outcome;
use wire::error::reasons;

/// The handle through which one call gets its reply.
pub struct ReplyTo {
    to: oneshot::Sender<Result<Bytes, Error>>,
    /// Keeps the call registered as in flight until the reply is sent (P6).
    in_flight: Option<InFlightGuard>,
    progress: Arc<Progress>,
}

impl ReplyTo {
    pub fn new(to: oneshot::Sender<Result<Bytes, Error>>) -> ReplyTo {
        ReplyTo { to, in_flight: None, progress: Arc::default() }
    }

    pub(crate) fn counted(
        to: oneshot::Sender<Result<Bytes, Error>>,
        in_flight: Option<InFlightGuard>,
        trace: Trace,
    ) -> ReplyTo {
        let stages = Flags::of(&trace).is_sampled.then(Box::default);
        ReplyTo { to, in_flight, progress: Arc::new(Progress { ran: AtomicBool::new(false), trace, stages }) }
    }

    pub(crate) fn progress(&self) -> Arc<Progress> {
        self.progress.clone()
    }

    pub(super) fn trace(&self) -> Trace {
        self.progress.trace
    }

    /// Records that the command has left the mailbox.
    pub(super) fn taken(&self, now: Instant) {
        if let Some(stages) = &self.progress.stages {
            stages.taken.get_or_init(|| now);
        }
    }

    pub fn send(self, reply: Result<Bytes, Error>) {
        drop(self.in_flight);
        // The caller may have stopped waiting because its deadline passed.
        let _ = self.to.send(reply);
    }

    pub fn is_gone(&self) -> bool {
        self.to.is_closed()
    }
}

/// The replies of a batch of commands, and the proposal that they wait for.
pub struct Replies {
    pub epoch: u64,
    pub n: u64,
    waiting: Vec<Waiting>,
    acks: Vec<(AckCallback, Ack)>,
    /// The calls whose replies also wait for a saga. Once this proposal is applied, they are known to have run.
    ran: Vec<Arc<Progress>>,
}

/// How far a call has progressed, for the task that waits for it. No decision of a shard depends on it.
#[derive(Default)]
pub(crate) struct Progress {
    /// Set when the call has run and its reply is held for a saga (P9).
    pub ran: AtomicBool,
    trace: Trace,
    /// Present if the call is sampled.
    pub stages: Option<Box<Stages>>,
}

struct Waiting {
    to: ReplyTo,
    reply: Result<Bytes, Error>,
    /// Whether the reply comes from an idempotency record, which means that an earlier attempt ran or may have run.
    replayed: bool,
}

impl Replies {
    pub fn none(epoch: u64, n: u64) -> Replies {
        Replies { epoch, n, waiting: vec![], acks: vec![], ran: vec![] }
    }

    pub fn push(&mut self, to: ReplyTo, reply: Result<Bytes, Error>) {
        self.waiting.push(Waiting { to, reply, replayed: false });
    }

    /// Like [`Replies::push`], for a call whose earlier attempt ran or is in flight. Whatever happens to this proposal,
    /// the caller must not be told that the call did not run.
    pub fn push_replayed(&mut self, to: ReplyTo, reply: Result<Bytes, Error>) {
        self.waiting.push(Waiting { to, reply, replayed: true });
    }

    /// Like [`Replies::push`], for the acknowledgement of a message batch.
    pub(super) fn ack(&mut self, to: AckCallback, ack: Ack) {
        self.acks.push((to, ack));
    }

    pub(super) fn note(&mut self, ran: Arc<Progress>) {
        self.ran.push(ran);
    }

    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.acks.is_empty() && self.ran.is_empty()
    }

    /// Records that the log entry for these replies is about to be proposed.
    pub(crate) fn proposed(&self) {
        for stages in self.traced() {
            stages.proposed.get_or_init(|| (monotonic_now(), ProposalId { epoch: self.epoch, n: self.n }));
        }
    }

    fn traced(&self) -> impl Iterator<Item = &Stages> {
        let all = self.waiting.iter().map(|waiting| &waiting.to.progress).chain(&self.ran);
        all.filter_map(|progress| progress.stages.as_deref())
    }

    /// Sends all replies and acknowledgements, according to the proposal's outcome.
    pub fn finish(self, how: Settled) {
        for stages in self.traced() {
            stages.decided.get_or_init(monotonic_now);
        }
        for (to, ack) in self.acks {
            to((how == Settled::Applied).then_some(ack));
        }
        for progress in self.ran.into_iter().filter(|_| how == Settled::Applied) {
            progress.ran.store(true, Ordering::Release);
        }
        for Waiting { to, reply, replayed } in self.waiting {
            to.send(match how {
                Settled::Applied => reply,
                Settled::NotRun if !replayed => Err(lost(Outcome::NotRun)),
                Settled::NotRun | Settled::Unknown => Err(lost(Outcome::Unknown)),
            });
        }
    }
}

pub(super) fn lost(outcome: Outcome) -> Error {
    let detail = match outcome {
        Outcome::Unknown => "leadership was lost while the call was in flight; retry with the same request id",
        _ => "leadership was lost before the call took effect; try again",
    };
    reasons::LEADER_LOST.refuse(detail).with_outcome(outcome).retry_after_ms(100)
}
