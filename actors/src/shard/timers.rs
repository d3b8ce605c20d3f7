//! Fires timers. A timer runs one command, whose entry also deletes the timer, so it fires once and never early.

use super::batch::Batch;
use super::command::{CommandOutput, Execution};
use super::incoming::PANICS_MAX;
use super::outgoing::IdGenerator;
use super::parked::{park, parked};
use super::{Now, Shard, SpeculativeState, Step};
use crate::holds::{HeldAccounts, Holds};
use crate::messaging::{Invocation, Message, MessageKind};
use crate::mutants::Mutant;
use crate::stored_name;
use bytes::Bytes;
use sdk::runtime::{self, Due, Layered, Op, Order, Rows, Run, Timer, keys, timer_removal};
use sdk::{Error, Time};
use std::sync::Arc;
use wire::error::reasons;

/// The most timers that fire in one round. The next round waits until these are committed, so that calls run in between
/// and a node that restarts with a million overdue timers stays responsive.
const FIRE_MAX: usize = 256;
/// The most timers that one round examines, including those that cannot fire at the moment.
const SCAN_MAX: usize = 16 * FIRE_MAX;
/// A shard's actor is started this long before its next timer is due.
pub(crate) const AHEAD_NS: i64 = 2_000_000_000;

/// What a shard knows about its timers without reading rows.
#[derive(Default)]
pub(super) struct Timers {
    /// The key at which the next round starts to read the index. Only held timers come before it, and with `None` there
    /// are no others. A scan from the start would also step over the deleted entries that are not compacted yet.
    from: Option<Bytes>,
    /// When the timers at `from` need to be read.
    next_ns: Option<i64>,
    held: HeldAccounts,
    /// The number of the proposal that holds the most recently fired timers.
    in_flight: Option<u64>,
}

/// What became of a due timer.
enum Firing {
    Done,
    /// It waits for its account.
    Held,
    /// It cannot fire at the moment, and is tried again.
    Failed,
}

impl Timers {
    pub(super) fn load(rows: &dyn Rows, service: &str) -> Result<Timers, Error> {
        let next_ns = next(rows, service)?;
        Ok(Timers { from: next_ns.map(|due_ns| keys::timer(service, due_ns, &[])), next_ns, ..Timers::default() })
    }

    /// Makes sure that the index is read from `key`, at `time_ns` at the latest.
    fn read_from(&mut self, key: Bytes, time_ns: i64) {
        self.from = self.from.take().into_iter().chain([key]).min();
        self.next_ns = self.next_ns.into_iter().chain([time_ns]).min();
    }

    /// Updates the cached timer state for a staged effect that sets a timer.
    pub(super) fn staged(&mut self, op: &Op, service: &str) {
        if let Op::Put { key, .. } = op
            && let Some((due_ns, _)) = keys::parse_timer(service, key)
        {
            self.read_from(key.clone(), due_ns);
        }
    }

    pub(super) fn settled(&mut self, n: u64) {
        self.in_flight = self.in_flight.filter(|fired| *fired > n);
    }

    pub(super) fn next(&self) -> Option<Time> {
        self.next_ns.into_iter().chain(self.held.review_ns).min().map(wire::Rfc3339)
    }

    /// Whether no timer is firing or due soon.
    pub(super) fn is_quiet(&self, now: Time) -> bool {
        self.in_flight.is_none() && self.next().is_none_or(|next| next.0 > now.0.saturating_add(AHEAD_NS))
    }

    fn is_due(&self, now: Time) -> bool {
        self.in_flight.is_none() && self.next().is_some_and(|next| next.0 <= now.0)
    }
}

/// When the service's first timer is due.
pub(crate) fn next(rows: &dyn Rows, service: &str) -> Result<Option<i64>, Error> {
    let (from, to) = keys::timers_until(service, i64::MAX);
    let first = rows.scan(&from, &to, Order::Ascending, 1)?;
    Ok(first.first().and_then(|(key, _)| keys::parse_timer(service, key)).map(|(due, _)| due))
}

impl Shard {
    /// When the next timer is due, if the shard is open and has one.
    pub fn next_timer(&self) -> Option<Time> {
        self.is_open().then(|| self.timers.next()).flatten()
    }

    /// Whether [`Shard::fire`] may have something to do.
    pub fn has_due(&self, now: Now) -> bool {
        self.is_open() && self.timers.is_due(self.due_by(now.time.max(self.latest)))
    }

    /// The time up to which timers are due. It is exactly `now`, unless a mutant is enabled.
    pub(super) fn due_by(&self, now: Time) -> Time {
        if self.mutants.has(Mutant::RingEarly) { wire::Rfc3339(now.0 + 1_000_000_000) } else { now }
    }

    /// Fires the timers that are due. `disk_full` is set while the disk is full, and then only timers that free space
    /// fire.
    pub fn fire(
        &mut self,
        rows: &dyn Rows,
        now: Now,
        disk_full: Option<&Error>,
        seed: &mut dyn FnMut() -> [u8; 32],
    ) -> Result<Vec<Step>, Error> {
        self.fire_unless_held(rows, now, disk_full, &Holds::default(), seed)
    }

    /// Like [`Shard::fire`], but passes over the timers that `holds` covers.
    pub(crate) fn fire_unless_held(
        &mut self,
        rows: &dyn Rows,
        now: Now,
        disk_full: Option<&Error>,
        holds: &Holds,
        seed: &mut dyn FnMut() -> [u8; 32],
    ) -> Result<Vec<Step>, Error> {
        let SpeculativeState::Open { term, epoch, proposed, .. } = self.view else { return Ok(vec![]) };
        let now = self.tick(now);
        let by = self.due_by(now.time);
        if !self.timers.is_due(by) {
            return Ok(vec![]);
        }
        let service = self.service.name();
        let (_, to) = keys::timers_until(service, by.0);
        if let Some(released) = self.timers.held.review(holds, service, now.time.0) {
            self.timers.read_from(released, now.time.0);
        }
        // Take the cached position. The scan below finds the remaining timers, and `Timers::staged` notes new ones.
        let is_due = self.timers.next_ns.take_if(|next| *next <= by.0).is_some();
        let Some(mut at) = self.timers.from.take_if(|_| is_due) else { return Ok(vec![]) };
        let (mut batch, mut steps) = (Batch::new(epoch, proposed + 1), vec![]);
        let (mut failed, mut fired, mut scanned) = (None, 0, 0);
        // Timers that cannot fire at the moment are skipped, so that they do not block the others.
        while fired < FIRE_MAX && scanned < SCAN_MAX {
            let due = Layered { base: rows, delta: &self.staged }.scan(&at, &to, Order::Ascending, FIRE_MAX - fired);
            let due = due.unwrap_or_else(|error| {
                tracing::error!(service, %error, "cannot read the timer index");
                failed.get_or_insert(at.clone());
                vec![]
            });
            let Some((last, _)) = due.last() else { break };
            (at, scanned) = (Bytes::from([&last[..], &[0]].concat()), scanned + due.len());
            for (index, _) in &due {
                let firing =
                    self.fire_one(index, rows, now, (disk_full, holds), seed(), &mut batch).unwrap_or_else(|error| {
                        tracing::error!(service, %error, "cannot read a timer");
                        Firing::Failed
                    });
                match firing {
                    Firing::Done => fired += 1,
                    Firing::Held => {}
                    Firing::Failed => failed = failed.or_else(|| Some(index.clone())),
                }
                steps.extend(self.cut(term, &mut batch, now));
            }
        }
        if batch.has_effects() {
            steps.push(self.propose(term, batch, now));
        }
        self.timers.in_flight = (!steps.is_empty()).then(|| self.proposed());
        // If no timer has fired, no commit will start the next round, so that round needs a time in the future.
        let after = |wait_ns| if steps.is_empty() { now.time.0 + wait_ns } else { i64::MIN };
        match failed {
            Some(key) => self.timers.read_from(key, after(RETRY_NS).max(now.time.0)),
            None => self.find_next_timer(rows, at, after(CONTINUE_NS), now),
        }
        Ok(steps)
    }

    /// Notes the first timer from the key `at`. If it is already due, the next round starts at `overdue_ns` or later.
    fn find_next_timer(&mut self, rows: &dyn Rows, at: Bytes, overdue_ns: i64, now: Now) {
        let service = self.service.name();
        let (_, end) = keys::timers_until(service, i64::MAX);
        let found = Layered { base: rows, delta: &self.staged }.scan(&at, &end, Order::Ascending, 1);
        let Ok(found) = found else { return self.timers.read_from(at, now.time.0 + RETRY_NS) };
        if let Some((key, _)) = found.first()
            && let Some((due_ns, _)) = keys::parse_timer(service, key)
        {
            self.timers.read_from(key.clone(), if due_ns > now.time.0 { due_ns } else { due_ns.max(overdue_ns) });
        }
    }

    /// Fires one timer. Nothing is written unless the result is [`Firing::Done`].
    fn fire_one(
        &mut self,
        index: &Bytes,
        rows: &dyn Rows,
        now: Now,
        (disk_full, holds): (Option<&Error>, &Holds),
        seed: [u8; 32],
        batch: &mut Batch,
    ) -> Result<Firing, Error> {
        let service = self.service.clone();
        let staged = Layered { base: rows, delta: &self.staged };
        let row = keys::parse_timer(service.name(), index).map(|(_, row)| staged.get(row)).transpose()?.flatten();
        let Some(due) = Timer::find(service.name(), index, row, self.due_by(now.time).0)? else {
            self.stage(batch, vec![Op::Delete { key: index.clone() }]);
            return Ok(Firing::Done);
        };
        let Some((endpoint, Run::Command(run))) = stored_name::endpoint(&service, &due.timer.endpoint) else {
            // The endpoint is unknown here, but a node with a newer binary may become the leader and fire the timer.
            tracing::debug!(
                service = service.name(),
                endpoint = due.timer.endpoint,
                "skipped a timer whose endpoint this binary lacks"
            );
            return Ok(Firing::Failed);
        };
        if self.timers.held.hold(holds, index, &due, endpoint, now.time.0) {
            return Ok(Firing::Held);
        }
        if disk_full.is_some() && !endpoint.frees {
            return Ok(Firing::Failed);
        }
        let (account, entity): (Arc<str>, Arc<str>) = (due.account.as_str().into(), due.entity.as_str().into());
        let body = runtime::Envelope::request(endpoint, &due.timer.body.0);
        let result = match body.and_then(|body| endpoint.check(&body).map(|()| body)) {
            Err(error) => Err(error),
            Ok(body) => {
                let execution = Execution {
                    account: &account,
                    entity: &entity,
                    endpoint,
                    run,
                    body: &body,
                    trace: sdk::trace::of_body(&due.timer.body.0),
                    fired: Some(&due),
                    from_message: false,
                };
                match self.execute_with_retries(execution, rows, now, seed) {
                    Ok(Ok(done)) => Ok(done),
                    Ok(Err(error)) => Err(error),
                    Err(_) => return Ok(Firing::Failed),
                }
            }
        };
        let mut id_generator = IdGenerator::new(seed);
        let ops = match result {
            Ok(CommandOutput { mut ops, outgoing, launches, .. }) => {
                let encoded = self.encode_messages(&account, &outgoing, None, now, &mut id_generator)?;
                batch.launch(&account, launches);
                self.enqueue(encoded, &mut ops);
                if self.mutants.has(Mutant::OverdueFrees) && endpoint.name == "~Name" {
                    let holder = keys::RowKey::entity(&account, service.name(), "names", &entity);
                    ops.push(Op::Delete { key: holder.into_bytes() });
                }
                if self.mutants.has(Mutant::RingAgain) {
                    ops.retain(|op| !timer_removal(service.name(), &due).contains(op));
                }
                ops
            }
            Err(error) if error.is_refusal() => timer_removal(service.name(), &due).to_vec(),
            Err(error) => {
                let mut ops = timer_removal(service.name(), &due).to_vec();
                ops.push(self.park_timer(&due, &error.at(&endpoint.id()), now, id_generator.next())?);
                ops
            }
        };
        self.stage(batch, ops);
        Ok(Firing::Done)
    }

    /// Parks a failed timer as a message from this shard to itself, where an operator can find it.
    fn park_timer(&self, due: &Due, why: &Error, now: Now, n: u64) -> Result<Op, Error> {
        tracing::warn!(service = self.shard_id.service, endpoint = due.timer.endpoint, %why, "parked a failed timer");
        let letter = Invocation {
            endpoint: due.timer.endpoint.clone(),
            entity: due.entity.clone(),
            body: due.timer.body.clone(),
        };
        let what = MessageKind::Letter { letter, undo: None };
        let message = Message { account: due.account.clone(), what, link: None, sent_ns: due.due.0 };
        park(
            self.shard_id.service,
            self.shard_id.group,
            n,
            &parked(&self.shard_id.end(), message, why.clone(), now.time),
        )
    }

    /// Runs a command that has no caller to retry it. If it panics, it is tried up to three times in a row. The outer
    /// error means that it cannot run yet.
    pub(super) fn execute_with_retries(
        &mut self,
        execution: Execution<'_>,
        rows: &dyn Rows,
        now: Now,
        seed: [u8; 32],
    ) -> Result<Result<CommandOutput, Error>, Error> {
        for tries in 1.. {
            return match self.execute(execution, rows, now, seed) {
                Ok(CommandOutput { result: Err(refusal), .. }) => Ok(Err(refusal)),
                Ok(done) => Ok(Ok(done)),
                Err(error) if error.is(&reasons::PANICKED) && tries < PANICS_MAX => continue,
                Err(error) if error.is(&reasons::PANICKED) || error.is(&reasons::TOO_LARGE) => Ok(Err(error)),
                Err(error) => Err(error),
            };
        }
        unreachable!("the loop returns on the last attempt")
    }
}

/// The wait before a timer that could not fire is tried again.
const RETRY_NS: i64 = 1_000_000_000;
/// The wait after a round that found only held timers, and did not get to their end.
const CONTINUE_NS: i64 = 1_000_000;
