//! One attempt of an invocation: its running pass, and the journal to which it appends.

mod delegated;
mod errors;
mod retries;

pub(crate) use errors::{has_run, no_longer_valid, not_stored, outdated_reads, unrecorded_success};
pub(crate) use retries::StepOptions;

use crate::announcement::Announcement;
use crate::endpoint::{Contract, is_failure_of_code};
use crate::http::HttpResponse;
use crate::journal::entry::{Caller, Changed, Entry, Write};
use crate::journal::mutants::Mutant;
use crate::journal::pass::{Begun, Cause, Conflict, Mode, Pass};
use crate::journal::rows::{Loaded, Revision, Store};
use crate::resources::gateway;
use crate::visitors;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared, join};
use sdk::{Error, Result};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use wire::error::reasons::{DISK_FULL, ID_REUSED};
use wire::{Outcome, Source};

/// The state of one attempt. The default belongs to an invocation without a journal.
#[derive(Default)]
pub struct Effects {
    pub(crate) policy: Policy,
    pub(crate) store: Option<Store>,
    pub(crate) caller: Caller,
    pub(crate) older: OlderAttempts,
    pub(crate) announcement: Announcement,
    pub(crate) contract: Option<Arc<dyn Contract>>,
    pub(crate) state: Mutex<State>,
    pub(crate) findings: Mutex<retries::Findings>,
}

/// How the kinds of invocation differ.
#[derive(Clone, Copy, Default)]
pub(crate) struct Policy {
    /// Whether a refused write gets a new request id when its attempt fails. A caller's own retry keeps its refusals,
    /// so that a late duplicate never charges somebody who was refused.
    pub renews: bool,
    /// Whether the attempt is given up, to be repeated later, when the account is blocked or the engine has no memory.
    pub can_wait: bool,
    /// Whether the code must not be started again without being asked.
    pub runs_once: bool,
    /// Whether the invocation's key cannot be guessed, so that a retry with other headers is from the same caller.
    pub has_one_caller: bool,
    pub success: Success,
    pub step: StepOptions,
}

/// What is stored when an attempt succeeds.
#[derive(Clone, Copy, Default)]
pub(crate) enum Success {
    #[default]
    Response,
    Status,
    /// Nothing, because the service stores the result. The function tells whether a response reports a failure.
    Nothing(fn(&HttpResponse) -> bool),
}

/// What is known of the attempts that ran before format 6.
#[derive(Default)]
pub(crate) struct OlderAttempts {
    pub may_exist: bool,
    /// The names of their writes, such as `wallet.Debit #1`.
    pub writes: Vec<String>,
}

type Appending = Shared<BoxFuture<'static, Result<Option<Revision>>>>;

#[derive(Default)]
pub(crate) struct State {
    pub pass: Pass,
    pub changed: Changed,
    /// Whether the journal may have the observations of other code.
    pub has_other_code: bool,
    /// Whether the journal's writes were made by a release that accepted requests which are not valid.
    pub has_unchecked_writes: bool,
    /// The passes that may follow. They are dropped when the stored journal changes.
    later: std::vec::IntoIter<Pass>,
    revision: Revision,
    /// The append in flight, and the number of entries that are stored after it. It outlives the write that began it.
    appending: Option<(Appending, usize)>,
    history: History,
    /// Whether an earlier attempt may have given the call to a worker.
    was_delegated: bool,
    /// Whether the attempt has its final response. Work that continues after an early response is not journalled.
    pub is_closed: bool,
    /// The name of the first write that differed from that of an earlier attempt.
    conflict: Option<String>,
    /// Whether the code has been refused a write that may have taken effect. Its next write may be a fallback for it.
    is_misled: bool,
    stop: Option<Stop>,
    on_stop: Option<Waker>,
}

impl State {
    fn switch_to(&mut self, mut next: Pass) {
        next.follow(&mut self.pass);
        (self.pass, self.is_misled, self.conflict, self.stop) = (next, false, None, None);
    }
}

/// How an attempt relates to the earlier ones.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum History {
    /// There is none, or they had the same request and have not succeeded.
    #[default]
    Unfinished,
    /// The journal was begun by a request with another fingerprint.
    OtherCaller,
    /// One has succeeded without storing its response.
    Finished,
}

/// Why a pass is stopped, or why its result does not count.
pub(crate) enum Stop {
    /// A concurrent attempt has appended to the journal.
    Overtaken,
    /// The pass had to repeat the journalled writes, and did not.
    Diverged,
    /// New code was about to get a record in the form that it had before a release.
    Outdated,
    /// The attempt ends with an error that the code must not catch, such as that of a suspended account or a guard.
    Blocked(Error),
}

pub(crate) struct Ending {
    /// Whether neither the request nor the response was streamed.
    pub is_whole: bool,
    /// The streamed response, if it can be stored like a whole one.
    pub streamed: Option<HttpResponse>,
    pub has_called: bool,
    /// Whether a call has met a migration.
    pub is_held: bool,
}

impl Effects {
    /// Deletes the journal's observations, once the service has stored the attempt's result.
    pub async fn drop_observations(&self) {
        self.lock().pass.drop_observations();
        // After a failure they stay until the journal expires.
        let _ = self.store_due(true).await;
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_step(&self) -> bool {
        matches!(self.policy.success, Success::Nothing(_))
    }

    pub(crate) fn only_reads(&self) -> bool {
        self.contract.as_ref().is_some_and(|contract| contract.only_reads())
    }

    /// Applies the contract of a package's endpoint, if there is one.
    pub(crate) fn check(&self, response: HttpResponse) -> Result<HttpResponse> {
        let Some(contract) = &self.contract else { return Ok(response) };
        let has_acted = self.has_journal() && self.lock().pass.has_acted();
        let checked = contract.check(response, has_acted);
        checked.map_err(|error| if error.failed_status().is_some() { self.passed_on(error) } else { error })
    }

    /// Says how far the caller of an endpoint may rely on a limit or an outage that its handler has not caught.
    fn passed_on(&self, error: Error) -> Error {
        if self.only_reads() {
            return error.with_outcome(Outcome::NotRun);
        }
        // Clients retry an error of the cluster by themselves, which must repeat no effect.
        let is_repeatable = self.has_journal() && !self.lock().pass.has_sent_unsafe_fetch();
        Error { source: if is_repeatable { error.source } else { Source::Service }, outcome: Outcome::Unknown, ..error }
    }

    pub(crate) fn has_journal(&self) -> bool {
        self.store.is_some()
    }

    /// Begins a pass over the stored journal, or returns the stored response.
    pub(crate) fn begin(&self, Loaded { revision, mut entries, .. }: Loaded) -> Result<Option<HttpResponse>> {
        let has_other_caller = matches!(entries.first(), Some(Entry::Caller(first)) if !first.admits(&self.caller));
        let (mut state, stored) = (self.lock(), entries.len());
        if let Some(Entry::Response(response)) = entries.last() {
            state.is_closed = true;
            return if has_other_caller { Err(has_run()) } else { Ok(Some(response.clone())) };
        }
        if entries.last() == Some(&Entry::PartlyUndone) {
            let detail = "a call under this request id has run, and a restore has undone its writes to a table or \
                          database, or may have, but not all its effects";
            return Err(ID_REUSED.refuse(detail).with_outcome(Outcome::Ran));
        }
        let was_delegated = entries.contains(&Entry::Delegated);
        let history = match (entries.contains(&Entry::Finished), has_other_caller) {
            (true, true) => return Err(has_run()),
            (true, false) => History::Finished,
            (false, true) => History::OtherCaller,
            (false, false) => History::Unfinished,
        };
        // Only journals of edition 2026 do not name their code.
        let names_code = entries.iter().any(|entry| matches!(entry, Entry::Code(_)));
        let has_writes = entries.iter().any(|entry| entry.used_id().is_some());
        let has_unchecked_writes = has_writes && !names_code || !self.older.writes.is_empty();
        if entries.is_empty() {
            entries.push(Entry::Caller(self.caller.clone()));
            entries.extend(self.older.may_exist.then_some(Entry::Inherited));
        }
        let mut pass = Pass::new(entries, stored);
        pass.set_gateway(self.store.as_ref().and_then(|store| gateway(&store.cx).ok()));
        match history {
            History::Unfinished => {}
            History::Finished => pass = pass.reread(Cause::Finished),
            History::OtherCaller if self.policy.has_one_caller => pass.require_journal_first(),
            History::OtherCaller => {
                pass.entries[0] = Entry::Caller(self.caller.clone());
                pass = pass.reread(Cause::OtherCaller);
            }
        }
        pass.fetched.append(&mut state.pass.fetched);
        *state = State { pass, revision, has_unchecked_writes, history, was_delegated, ..State::default() };
        Ok(None)
    }

    /// Like [`Effects::begin`], after a concurrent attempt has changed the journal.
    pub(crate) async fn reload(&self) -> Result<Option<HttpResponse>> {
        let Some(store) = &self.store else { return Ok(None) };
        self.begin(store.load().await.map_err(|error| error.with_outcome(Outcome::Unknown))?)
    }

    /// Begins the pass that follows a failed or stopped one, and returns whether there is any.
    pub(crate) fn begin_following_pass(&self) -> bool {
        let state = &mut *self.lock();
        if state.is_closed || state.appending.is_some() {
            return false;
        }
        if state.pass.mode == Mode::Replay && state.pass.stored == state.pass.entries.len() {
            state.later = state.pass.following().into_iter();
        }
        state.later.next().map(|next| state.switch_to(next)).is_some()
    }

    /// Begins a pass that reads everything again after a migration, and returns whether that is possible now.
    pub(crate) fn begin_rereading(&self) -> bool {
        let state = &mut *self.lock();
        if state.is_closed || state.appending.is_some() {
            return false;
        }
        state.later = Default::default();
        state.switch_to(state.pass.reread(Cause::Migration));
        true
    }

    /// Returns the request id from which those of the writes are derived.
    pub(crate) fn id_or(&self, own: &str) -> String {
        match self.lock().pass.entries.first() {
            Some(Entry::Caller(first)) => first.id.clone(),
            _ => own.into(),
        }
    }

    /// Matches a write with the journal. Returns `None` if the pass must be stopped.
    pub(crate) fn begin_write(&self, short_id: &str, mut write: Write) -> Result<Option<Begun>> {
        if self.is_misled() {
            return Ok(None);
        }
        let mut state = self.lock();
        write.renewals = state.pass.renewals(short_id);
        match state.pass.begin_write(write.clone()) {
            Err(Conflict::Changed) if state.pass.reports_conflicts() => {
                drop(state);
                Err(self.conflict(&write))
            }
            begun => Ok(begun.ok()),
        }
    }

    /// Returns whether the pass must be stopped at its next write.
    pub(crate) fn is_misled(&self) -> bool {
        self.has_journal() && self.lock().is_misled && !Mutant::WriteAfterConflict.is_on()
    }

    pub(crate) fn is_in_no_older_attempt(&self, write: &Write) -> bool {
        self.has_journal() && !self.older.writes.contains(&write.name())
    }

    /// Returns whether an attempt without a journal may have acted on other observations.
    pub(crate) fn may_differ_from_older_attempt(&self) -> bool {
        let entries = &self.lock().pass.entries;
        entries.contains(&Entry::Inherited) && entries.iter().any(Entry::is_observation)
    }

    /// Returns whether a response may begin before the pass has ended.
    pub(crate) fn may_respond(&self) -> bool {
        let state = self.lock();
        match state.history {
            History::Finished => true,
            History::Unfinished if state.pass.mode == Mode::Replay => true,
            _ => state.pass.missing().is_none(),
        }
    }

    /// Stores what has led to the writes so far. Returns `false` if a concurrent attempt has appended first.
    pub(crate) async fn store_before_write(&self, frees: bool) -> Result<bool> {
        self.store_due(frees).await.map_err(errors::not_sent)
    }

    async fn store_due(&self, frees: bool) -> Result<bool> {
        let Some(store) = &self.store else { return Ok(true) };
        let due = self.lock().pass.due;
        loop {
            {
                let State { pass, revision, appending, is_closed, .. } = &mut *self.lock();
                if *is_closed || pass.stored >= due {
                    return Ok(true);
                }
                let append =
                    || (store.append(*revision, &pass.entries[pass.stored..pass.due], frees).shared(), pass.due);
                appending.get_or_insert_with(append);
            }
            if !self.finish_append().await? {
                return Ok(false);
            }
        }
    }

    async fn finish_append(&self) -> Result<bool> {
        let Some((append, stored)) = self.lock().appending.clone() else { return Ok(true) };
        let appended = append.clone().await;
        let mut state = self.lock();
        state.later = Default::default();
        if state.appending.take_if(|(current, _)| current.ptr_eq(&append)).is_some()
            && let Ok(Some(revision)) = &appended
        {
            (state.revision, state.pass.stored) = (*revision, stored);
        }
        appended.map(|revision| revision.is_some())
    }

    /// Stops the pass. The returned future, which never completes, stands for the reply to the guest's request.
    pub(crate) fn stop<T: 'static>(&self, why: Stop) -> BoxFuture<'static, T> {
        let mut state = self.lock();
        state.stop.get_or_insert(why);
        state.on_stop.take().into_iter().for_each(Waker::wake);
        std::future::pending().boxed()
    }

    /// Holds a request of the guest back until the invocation has been announced, and stops the pass if that fails.
    pub(crate) fn once_announced<'a, T: 'static>(&'a self, request: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
        Box::pin(async move {
            match self.announcement.make().await {
                Ok(()) => request.await,
                Err(error) => self.stop(Stop::Blocked(error)).await,
            }
        })
    }

    pub(crate) fn stopped(&self) -> impl Future<Output = Stop> {
        std::future::poll_fn(|context| {
            let mut state = self.lock();
            state.on_stop = Some(context.waker().clone());
            state.stop.take().map_or(Poll::Pending, Poll::Ready)
        })
    }

    pub(crate) fn has_failed(&self, result: &Result<HttpResponse>) -> bool {
        match (result, self.policy.success) {
            (Err(_), _) => true,
            (Ok(response), Success::Nothing(has_failed)) => has_failed(response),
            (Ok(response), _) => response.status >= 400,
        }
    }

    /// Stores the end of a pass. Its result counts only if no concurrent attempt has appended, because the pass may
    /// otherwise have read what that attempt wrote, and taken it for somebody else's work.
    pub(crate) async fn end(&self, result: Result<HttpResponse>, ending: Ending) -> Result<Result<HttpResponse>, Stop> {
        let Some(store) = self.store.as_ref().filter(|_| !self.lock().is_closed) else { return Ok(result) };
        // The next append or read shows how this one has ended.
        let _ = self.finish_append().await;
        self.lock().stop.take().map_or(Ok(()), Err)?;
        let (has_failed, is_finished) = (self.has_failed(&result), self.lock().history == History::Finished);
        let has_diverged = self.lock().pass.missing().is_some();
        if is_finished && has_diverged {
            return if has_failed { Err(Stop::Diverged) } else { Ok(result) };
        }
        if has_diverged && (result.is_ok() || !self.may_respond()) {
            return Err(Stop::Diverged);
        }
        if !has_failed && !is_finished {
            self.check_success()?;
        }
        // A stream without effects may be a feed, whose reader expects new items when it reconnects.
        let streamed = ending.streamed.as_ref().filter(|_| self.lock().changed != Changed::default());
        if let Some(response) = result.as_ref().ok().filter(|_| ending.is_whole).or(streamed).filter(|_| !has_failed) {
            match self.store_response(response).await? {
                Ok(true) => return Ok(result),
                Ok(false) => {}
                Err(error) => {
                    self.lock().is_closed = true;
                    return Ok(Err(error));
                }
            }
        }
        let (is_due, revision) = {
            let mut state = self.lock();
            if has_failed {
                let is_decided = !ending.is_held && result.as_ref().err().is_none_or(is_failure_of_code);
                self.end_failed_pass(&mut state, is_decided);
            } else if store.is_visitor && (state.pass.stored > 0 || state.pass.is_retry() && !is_finished) {
                state.pass.finish();
            }
            (state.pass.stored < state.pass.due, state.revision)
        };
        let is_current = match is_due {
            true => self.store_due(false).await,
            false if ending.has_called => store.load().await.map(|loaded| loaded.revision.has_entries_of(revision)),
            false => Ok(true),
        };
        match is_current {
            Ok(false) => Err(Stop::Overtaken),
            Err(error) if !has_failed && !self.policy.runs_once && !error.is(&DISK_FULL) => Ok(Err(not_stored(error))),
            // The journal already has what a retry needs to be safe, and the caller needs this result.
            _ => Ok(result),
        }
    }

    /// Replaces the journal with a successful response, and returns whether it did.
    pub(crate) async fn store_response(&self, response: &HttpResponse) -> Result<Result<bool>, Stop> {
        let Some(store) = self.store.as_ref().filter(|_| !self.lock().is_closed) else { return Ok(Ok(true)) };
        let response = match self.policy.success {
            Success::Response => response.clone(),
            Success::Status => HttpResponse::default().status(response.status),
            Success::Nothing(_) => return Ok(Ok(false)),
        };
        let _ = self.finish_append().await;
        let (revision, has_acted, changed) = {
            let State { revision, pass, changed, .. } = &*self.lock();
            let has_other_effects = changed.has_other_effects || pass.skipped().next().is_some();
            let changed = Changed { has_other_effects, ..changed.clone() };
            let has_acted = pass.writes().next().is_some() || !pass.fetched.is_empty() || changed.has_called_code;
            (*revision, has_acted, changed)
        };
        if store.is_visitor && !visitors::has_room(&store.cx, &response, has_acted) {
            return Ok(Ok(false));
        }
        let mut entries = vec![Entry::Caller(self.caller.clone()), Entry::Response(response)];
        // Nobody sends a trigger's event again after a restore.
        if (!changed.parts.is_empty() || changed.has_called_code) && matches!(self.policy.success, Success::Response) {
            entries.insert(1, Entry::Wrote(changed));
        }
        // If the announcement fails, the attempt has had no effect, and its caller gets that error.
        match join(self.announcement.make(), store.append(revision, &entries, false)).await.1 {
            Ok(Some(_)) => self.lock().is_closed = true,
            Ok(None) => return Err(Stop::Overtaken),
            // A guest that only reads or deletes must keep working on a full disk.
            Err(error) if error.is(&DISK_FULL) => return Ok(Ok(false)),
            Err(error) => return Ok(Err(not_stored(error))),
        }
        Ok(Ok(true))
    }

    /// Returns the names of the writes that may have taken effect in any attempt.
    pub(crate) fn writes(&self) -> Vec<String> {
        let mut names = self.older.writes.clone();
        for name in self.lock().pass.writes().map(Write::name) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }
}
