//! A shard: one service in one group, on the group's leader. Pure: no I/O, no clock, no tasks.
//!
//! Commands run one at a time over the *staged view*: committed rows with everything staged before on top. What a run of
//! neighbours wants becomes one proposal; the next run does not wait for it. Every reply waits until what it was
//! computed from is on a quorum's disk and applied (P3). [`crate::host`] drives it, in production and in the simulation.

mod batch;
mod chains;
mod command;
mod intake;
mod kept;
mod mend;
mod mutants;
mod outbox;
mod parked;
mod post;
mod quarantine;
mod replies;
mod seal;
mod sessions;
#[cfg(test)]
mod tests;
mod timers;
pub(crate) mod traces;

pub(crate) use command::panic_text;
pub use command::{Command, EFFECTS_BYTES_MAX, RunCommand};
pub(crate) use kept::{CALLER_ID_KEPT_NS, Kept, keep, kept_rows, sessions_wait};
pub use mend::{Lanes, Mended};
pub use mutants::{Mutant, Mutants};
pub(crate) use outbox::{waiting_lanes, waits as mail_waits};
pub(crate) use parked::{Id, Most, Unpark, Wanted, find as find_parked, read as read_parked, unpark};
pub use post::Seat;
pub use replies::{Replies, ReplyTo};
pub(crate) use timers::{AHEAD_NS, next as next_timer};

use crate::parcel::{Arrived, End, Launch, Parcel, Receipt};
use batch::Batch;
use cluster::entry::{Entry, Fence};
use cluster::group::Settled;
use intake::{Ground, Incoming};
use outbox::Outbox;
use quarantine::Quarantine;
pub use quarantine::Resting;
use sdk::runtime::{Declared, Delta, Op, Rows, expiry};
use sdk::{Error, Service, Time};
use seal::Seal;
use sessions::Sessions;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Instant;
use timers::Timers;
use wire::Outcome;
use wire::error::reasons;
use wire::ids::Term;

/// Most due rows one sweep takes (P15).
const SWEEP_ROWS_MAX: usize = 256;

/// What its driver must do next, in order.
pub enum Step {
    /// Propose, then tell [`Shard::settled`] how it ended, finish `replies` with it, and if it is applied launch `launches`.
    Propose { term: Term, entry: Entry, replies: Replies, launches: Vec<Launch> },
    /// Run a ReadIndex round begun now, then finish `replies`, if this node has led in `term` all the while.
    Confirm { term: Term, replies: Replies },
}

/// The moment a run happens at.
#[derive(Clone, Copy)]
pub struct Now {
    /// The group's clock.
    pub time: Time,
    /// For deadlines.
    pub instant: Instant,
}

pub struct Shard {
    service: Arc<Service>,
    seat: Seat,
    tables: Arc<[Declared]>,
    /// The cluster's own.
    key: [u8; 32],
    public_url: Arc<str>,
    seal: Seal,
    view: View,
    staged: Delta,
    sessions: Sessions,
    outbox: Outbox,
    /// Callers whose replies wait for the end of a chain.
    settling: BTreeMap<u64, Vec<ReplyTo>>,
    quarantine: Quarantine,
    timers: Timers,
    /// Never goes back within this shard (P13).
    latest: Time,
    mutants: Mutants,
    /// For [`Mutant::DeferRequestRow`] alone.
    deferred: Vec<Op>,
}

/// The staged view: it belongs to one term and one epoch (P1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum View {
    Closed,
    /// Its opening entry is under way; nothing runs.
    Opening {
        term: Term,
        epoch: u64,
    },
    Open {
        term: Term,
        epoch: u64,
        proposed: u64,
        applied: u64,
    },
}

impl Shard {
    /// `key`: the cluster's own.
    pub fn new(service: Arc<Service>, seat: Seat, key: [u8; 32], public_url: Arc<str>) -> Shard {
        let tables = service.tables().into();
        Shard {
            service,
            seat,
            tables,
            key,
            public_url,
            seal: Seal::new(&key),
            view: View::Closed,
            staged: Delta::default(),
            sessions: Sessions::default(),
            outbox: Outbox::default(),
            settling: BTreeMap::new(),
            quarantine: Quarantine::default(),
            timers: Timers::default(),
            latest: wire::Rfc3339(0),
            mutants: Mutants::default(),
            deferred: Vec::new(),
        }
    }

    pub(crate) fn set_mutants(&mut self, mutants: Mutants) {
        self.mutants = mutants;
    }

    pub fn is_open(&self) -> bool {
        matches!(self.view, View::Open { .. })
    }

    /// The term of the open view.
    pub fn opened_in(&self) -> Option<Term> {
        match self.view {
            View::Open { term, .. } => Some(term),
            _ => None,
        }
    }

    /// Proposals of the open view that are not applied yet.
    pub fn under_way(&self) -> u64 {
        match self.view {
            View::Open { proposed, applied, .. } => proposed - applied,
            _ => 0,
        }
    }

    pub fn is_closed(&self) -> bool {
        self.view == View::Closed
    }

    /// The opening under way is this one.
    pub fn is_opening(&self, under: u64) -> bool {
        matches!(self.view, View::Opening { epoch, .. } if epoch == under)
    }

    /// Entities that are left alone for a while.
    pub fn resting(&self, now: Instant) -> Vec<Resting> {
        self.quarantine.all(now)
    }

    /// Nothing under way and nothing remembered: it may go.
    pub fn is_idle(&self, now: Time) -> bool {
        let settled = match self.view {
            View::Closed => true,
            View::Opening { .. } => false,
            View::Open { proposed, applied, .. } => proposed == applied,
        };
        let rests = self.outbox.is_quiet() && self.timers.is_quiet(now.max(self.latest));
        settled && rests && self.sessions.is_empty() && self.settling.is_empty()
    }

    /// Whether the end of a proposal or a receipt would give it something to do.
    pub fn awaits_word(&self) -> bool {
        !self.is_open() || !self.outbox.is_quiet() || !self.settling.is_empty() || !self.timers.is_quiet(self.latest)
    }

    /// Begins a view in `term` under an `epoch` nobody used before.
    pub fn open(&mut self, term: Term, epoch: u64, now: Now) -> Step {
        self.close();
        // The mark it leaves is the group's clock for whoever comes next.
        let now = self.tick(now);
        self.view = View::Opening { term, epoch };
        let entry = self.entry(epoch, 0, vec![], now.time);
        Step::Propose { term, entry, replies: Replies::none(epoch, 0), launches: vec![] }
    }

    /// How a proposal ended. For an opening (`n` = 0), `rows` are the committed rows as they are now.
    pub fn settled(&mut self, epoch: u64, n: u64, how: Settled, rows: Option<&dyn Rows>) -> Result<(), Error> {
        match &mut self.view {
            View::Opening { term, epoch: ours } if *ours == epoch && n == 0 => {
                let term = *term;
                let (Settled::Applied, Some(rows)) = (how, rows) else {
                    self.close();
                    return Ok(());
                };
                self.sessions = Sessions::load(rows, self.service.name(), self.latest)?;
                self.outbox = Outbox::load(rows, self.service.name())?;
                self.timers = Timers::load(rows, self.service.name())?;
                self.view = View::Open { term, epoch, proposed: 0, applied: 0 };
            }
            View::Open { epoch: ours, applied, .. } if *ours == epoch => match how {
                Settled::Applied => {
                    *applied = n;
                    self.staged.settle(n);
                    self.timers.settled(n);
                }
                Settled::NotRun | Settled::Unknown => self.close(),
            },
            // Of a view that is closed already.
            _ => {}
        }
        Ok(())
    }

    /// The group's clock was seen at `time` by this writer before: it never goes back.
    pub fn not_before(&mut self, time: Time) {
        self.latest = self.latest.max(time);
    }

    /// The latest time it has seen, on this node or in its mark.
    pub fn latest(&self) -> Time {
        self.latest
    }

    /// Leadership is gone: what was staged and not proposed never was; what was proposed settles on its own.
    pub fn close(&mut self) {
        self.view = View::Closed;
        if !self.mutants.has(Mutant::KeepStaged) {
            self.staged = Delta::default();
        }
        self.sessions = Sessions::default();
        self.outbox = Outbox::default();
        self.timers = Timers::default();
        // Whoever asks again under the same id waits on, wherever the group is led by then.
        for reply in std::mem::take(&mut self.settling).into_values().flatten() {
            reply.send(Err(replies::lost(Outcome::Unknown)));
        }
        self.deferred.clear();
    }

    /// Is there any mail that [`Shard::mail`] could find?
    pub fn has_mail(&self) -> bool {
        self.is_open() && self.outbox.is_waiting()
    }

    /// Parcels that can leave, and how often each lane came no further.
    pub fn mail(&mut self, rows: &dyn Rows) -> Result<Vec<(Parcel, u32)>, Error> {
        if !self.is_open() {
            return Ok(vec![]);
        }
        let parcels = self.outbox.take(rows, &self.seat.end())?;
        if self.mutants.has(Mutant::ForgetSent) {
            for (Parcel { to, first, messages, .. }, _) in &parcels {
                let have = first + messages.len() as u64 - 1;
                self.outbox.heard(to, Some(&Receipt { have, stuck: None }));
            }
        }
        Ok(parcels)
    }

    /// The carrier of a parcel for `to` is back.
    pub fn carried(&mut self, to: &End, receipt: Option<&Receipt>) {
        self.outbox.heard(to, receipt);
    }

    /// Runs `commands` in order over committed `rows`, then takes what `parcels` bring; the view must be open.
    pub fn run(
        &mut self,
        commands: VecDeque<Command>,
        parcels: Vec<Arrived>,
        rows: &dyn Rows,
        now: Now,
        seed: &mut dyn FnMut() -> [u8; 32],
    ) -> Vec<Step> {
        let View::Open { term, epoch, proposed, applied } = self.view else {
            commands
                .into_iter()
                .for_each(|c| c.reply.send(Err(reasons::NO_LEADER.refuse("the group has no leader here"))));
            parcels.into_iter().for_each(|arrived| (arrived.reply)(None));
            return vec![];
        };
        let now = self.tick(now);
        let mut batch = Batch::new(epoch, proposed + 1);
        std::mem::take(&mut self.deferred).into_iter().for_each(|op| batch.push(op));
        let mut steps = Vec::new();
        for command in commands {
            self.run_one(command, rows, now, seed(), &mut batch);
            steps.extend(self.cut(term, &mut batch, now));
        }
        for Arrived { parcel, no_room, reply } in parcels {
            let Parcel { from, first, messages, .. } = parcel;
            let Ok(mut have) = self.mark(&from, rows) else {
                reply(None);
                continue;
            };
            if self.mutants.has(Mutant::TakeAgain) {
                have = have.min(first - 1);
            }
            let mut stuck = None;
            for (n, message) in (first..).zip(&messages) {
                // Those before it came with an earlier copy; those behind a gap wait for what is missing.
                if n == have + 1 && stuck.is_none() {
                    let incoming = Incoming { from: &from, n, message, no_room: no_room.as_ref() };
                    match self.receive(incoming, Ground { rows, now, seed: seed() }, &mut batch) {
                        Ok(()) => have = n,
                        Err(error) => stuck = Some(error),
                    }
                    steps.extend(self.cut(term, &mut batch, now));
                }
            }
            batch.replies.receipt(reply, Receipt { have, stuck });
        }
        if batch.has_effects() {
            // What receivers have is forgotten by the way.
            let acks = self.outbox.acks(self.seat.service);
            self.stage(&mut batch, acks);
        }
        if batch.has_effects() || (batch.has_replies() && self.proposed() > applied) {
            // Without effects of its own but with proposals under way: an empty entry behind them confirms it all.
            steps.push(self.propose(term, batch, now));
        } else if batch.has_replies() {
            steps.push(Step::Confirm { term, replies: batch.replies });
        }
        steps
    }

    /// A batch that is large enough goes.
    fn cut(&mut self, term: Term, batch: &mut Batch, now: Now) -> Option<Step> {
        batch.is_full().then(|| {
            let next = Batch::new(batch.epoch, batch.n + 1);
            self.propose(term, std::mem::replace(batch, next), now)
        })
    }

    /// Takes away what is due, and messages that their receivers have; `None` if nothing is.
    pub fn sweep(&mut self, rows: &dyn Rows, now: Now) -> Result<Option<Step>, Error> {
        let View::Open { term, epoch, proposed, .. } = self.view else { return Ok(None) };
        let now = self.tick(now);
        let layered = sdk::runtime::Layered { base: rows, delta: &self.staged };
        let early_ns = if self.mutants.has(Mutant::SweepEarly) { 1_000_000_000 } else { 0 };
        let mut ops = expiry::sweep(&layered, self.service.name(), now.time.0 + early_ns, SWEEP_ROWS_MAX)?;
        let rest = SWEEP_ROWS_MAX.saturating_sub(ops.len());
        ops.extend(self.sessions.sweep(self.service.name(), now.time, rest));
        ops.extend(self.outbox.acks(self.seat.service));
        if ops.is_empty() {
            return Ok(None);
        }
        let mut batch = Batch::new(epoch, proposed + 1);
        self.stage(&mut batch, ops);
        Ok(Some(self.propose(term, batch, now)))
    }

    fn proposed(&self) -> u64 {
        match self.view {
            View::Open { proposed, .. } => proposed,
            _ => 0,
        }
    }

    fn tick(&mut self, now: Now) -> Now {
        self.latest = self.latest.max(now.time);
        Now { time: self.latest, ..now }
    }

    fn stage(&mut self, batch: &mut Batch, ops: Vec<Op>) {
        for op in ops {
            self.timers.staged(&op, self.seat.service);
            self.staged.stage(batch.n, op.clone());
            batch.push(op);
        }
    }

    fn propose(&mut self, term: Term, batch: Batch, now: Now) -> Step {
        if let View::Open { proposed, .. } = &mut self.view {
            assert_eq!(batch.n, *proposed + 1);
            *proposed = batch.n;
        }
        let entry = self.entry(batch.epoch, batch.n, batch.ops, now.time);
        Step::Propose { term, entry, replies: batch.replies, launches: batch.launches }
    }

    fn entry(&self, epoch: u64, n: u64, ops: Vec<storage::state::Op>, now: Time) -> Entry {
        Entry { fence: Fence { writer: self.service.name().to_string(), epoch, n }, now_ns: now.0, ops }
    }
}
