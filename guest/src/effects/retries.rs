//! What an attempt decides about the next one: whether it resumes the journal, runs afresh, or is pointless.

use super::{Effects, History, State, Stop};
use crate::endpoint::is_failure_of_code;
use crate::http::HttpResponse;
use crate::journal::entry::Entry;
use crate::journal::pass::Pass;
use crate::journal::records::Records;
use crate::reasons::{FAILED, unsafe_retry};
use sdk::{Error, Result};
use std::sync::{MutexGuard, PoisonError};

const WARNINGS_MAX: usize = 5;
const FINAL_FAILURE: &str = "the failure is final, because the code may have made a payment after it, such as a refund. \
    Make the payment in a step of its own, or begin again under a new id. A run can be retried with afresh and force";
const KEPT_FAILURE: &str = "a failed request is not made again, because the code has answered it with what may be a \
    payment or a fallback. If that is why it fails, make the request in a step of its own, or retry it afresh";
const WOULD_RESEND: &str = "a server has accepted a request such as a POST, which a retry sends again because no write \
    has followed it. Send that server an idempotency key, or make the request in a step of its own";
const STUCK: &str = "the code does not repeat the writes of an earlier attempt. Retry it afresh, or give it the option \
    retry: \"afresh\"";
const OLD_REPLIES: &str = "This retry has got the replies of an earlier attempt. If the code waits for one of them to \
    change, or needs a new token, give it the option retry: \"afresh\"";

/// What all passes of an attempt have found.
#[derive(Default)]
pub(crate) struct Findings {
    pub records: Records,
    warnings: Vec<String>,
    /// Why no further attempt should follow this one's failure.
    why_final: Option<String>,
    has_paid: bool,
    keeps_failure: bool,
    may_need_new_replies: bool,
    /// Whether the journal does not keep a fetch such as a `POST` that its server has accepted.
    drops_accepted_fetch: bool,
}

/// What a workflow has decided for an attempt of a step.
#[derive(Clone, Copy, Default)]
pub(crate) struct StepOptions {
    pub is_afresh: bool,
    /// The number of an operator's request to empty the journal, or 0.
    pub empty_for: u32,
    pub is_forced: bool,
}

impl Effects {
    pub(crate) fn findings(&self) -> MutexGuard<'_, Findings> {
        self.findings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives the next pass the guest's label, and applies the options of a step.
    pub(crate) fn prepare(&self, label: &str) -> Result<()> {
        self.check_not_delegated()?;
        let options = self.policy.step;
        {
            let pass = &mut self.lock().pass;
            pass.note_label(label);
            if ![0, pass.emptied_for()].contains(&options.empty_for) {
                if let Some(risk) = pass.risk_of_emptying().filter(|_| !options.is_forced) {
                    return Err(unsafe_retry(not_afresh(&risk)));
                }
                *pass = pass.emptied(options.empty_for, self.policy.renews);
            }
        }
        if options.is_afresh { self.retry_afresh() } else { Ok(()) }
    }

    /// Names the code in a journal that has no writes yet, and otherwise notes whether the code has changed.
    pub(crate) fn note_code(&self, digest: &str) {
        let State { pass, has_other_code, .. } = &mut *self.lock();
        let own = Entry::Code(digest.into());
        let named = pass.entries.iter().rfind(|entry| matches!(entry, Entry::Code(_)));
        let has_writes = pass.entries.iter().any(|entry| entry.write().is_some());
        *has_other_code = has_writes && named != Some(&own);
        if !has_writes && named != Some(&own) {
            pass.entries.push(own);
        }
    }

    /// Notes that the code wants an empty journal after a failure. It fails if the code must not run.
    pub(crate) fn retry_afresh(&self) -> Result<()> {
        let State { pass, history, .. } = &mut *self.lock();
        if pass.entries.contains(&Entry::Halted) {
            return Err(unsafe_retry(not_afresh(&pass.risk_of_emptying().unwrap_or_default())));
        }
        // A request that may be somebody else's, or that follows a success, can only repeat the journalled writes.
        if *history == History::Unfinished {
            pass.setup.is_afresh = true;
        }
        Ok(())
    }

    /// Refuses a success that what an earlier attempt has done would make untrue.
    pub(super) fn check_success(&self) -> Result<(), Stop> {
        let pass = &mut self.lock().pass;
        if !pass.admits_new_effect() {
            return Err(Stop::Diverged);
        }
        let Some(write) = pass.leftover() else { return Ok(()) };
        Err(Stop::Blocked(unsafe_retry(format!(
            "the retry has done its work, but a record still has the value that the failed attempt gave it with the \
             call {}. Set that field after a success too, or use retry: \"afresh\"",
            write.name()
        ))))
    }

    /// Ends a failed pass. Unless the code itself has decided to fail, it was only interrupted, and will be resumed.
    pub(super) fn end_failed_pass(&self, state: &mut State, is_decided: bool) {
        let (pass, mut findings) = (&mut state.pass, self.findings());
        let has_stored = pass.stored > 0;
        if is_decided && !pass.mode.replaces_journal() {
            pass.give_up_fetches();
            let release = pass.release_after_failure().map(|write| is_released(&write.name()));
            findings.why_final = release.or_else(|| pass.has_final_failure().then(|| FINAL_FAILURE.into()));
        } else if !pass.has_final_failure() {
            findings.why_final = None;
        }
        let risk = pass.risk_of_emptying();
        findings.keeps_failure |= pass.keeps_failure();
        findings.may_need_new_replies = is_decided && !pass.setup.is_afresh && pass.may_fail_on_stored_reply();
        findings.has_paid |= risk.is_some();
        let accepted = |pass: &Pass| pass.entries.iter().filter_map(Entry::reply).filter(|it| it.is_accepted()).count();
        let accepted_before = accepted(pass);
        pass.end(self.policy.renews);
        findings.drops_accepted_fetch |= accepted(pass) < accepted_before && !pass.setup.is_afresh;
        if !is_decided || !pass.setup.is_afresh || !has_stored {
            return;
        }
        match risk {
            Some(risk) => {
                findings.why_final = Some(not_afresh(&risk));
                pass.entries.push(Entry::Halted);
            }
            None => *pass = pass.emptied(pass.emptied_for(), self.policy.renews),
        }
        pass.due = pass.entries.len();
    }

    /// Notes that no resumed attempt can finish, because the code makes other writes than the journal has.
    pub(crate) fn note_stuck(&self) {
        self.findings().why_final.get_or_insert_with(|| STUCK.into());
    }

    /// Adds the attempt's findings to its result and its log.
    pub(crate) fn conclude(
        &self,
        result: Result<HttpResponse>,
        logged: &mut Vec<(String, String)>,
    ) -> Result<HttpResponse> {
        logged.extend(self.warnings().into_iter().map(|warning| ("warn".into(), warning)));
        if self.policy.can_wait && self.findings().drops_accepted_fetch && self.has_failed(&result) {
            logged.push(("warn".into(), WOULD_RESEND.into()));
        }
        let Some(why) = self.why_final().filter(|_| self.has_failed(&result)) else {
            return result.map_err(|error| match error.is(&FAILED) {
                true => Error { detail: self.with_advice(error.detail), ..error },
                false => error,
            });
        };
        match result {
            Err(error) if is_failure_of_code(&error) => {
                Err(unsafe_retry(format!("{why}. The failure: {}", error.detail)))
            }
            // A step adds the reason to its own report.
            Ok(response) if self.is_step() => Ok(response),
            Ok(response) if self.policy.can_wait => {
                Err(unsafe_retry(format!("{why}. The response had the status {}", response.status)))
            }
            other => {
                logged.push(("warn".into(), why));
                other
            }
        }
    }

    /// Adds the remedy to the message of a failure that may be final, but that a new reply could also explain.
    #[doc(hidden)]
    pub fn with_advice(&self, message: String) -> String {
        // The advice is given once, although a step passes on the error of its attempt.
        let Findings { keeps_failure, may_need_new_replies, .. } = &mut *self.findings();
        match (std::mem::take(keeps_failure), std::mem::take(may_need_new_replies)) {
            (true, _) => format!("{KEPT_FAILURE}. The failure: {message}"),
            (false, true) => format!("{message}\n{OLD_REPLIES}"),
            (false, false) => message,
        }
    }

    pub(crate) fn warn(&self, warning: String) {
        let warnings = &mut self.findings().warnings;
        if warnings.len() < WARNINGS_MAX && !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }

    /// Returns what the retry has done that its author may not expect.
    #[doc(hidden)]
    pub fn warnings(&self) -> Vec<String> {
        self.findings().warnings.clone()
    }

    /// Returns why the attempt's failure must not be retried, together with the remedies.
    #[doc(hidden)]
    pub fn why_final(&self) -> Option<String> {
        self.findings().why_final.clone()
    }

    /// Returns whether a payment makes it unsafe to repeat the failed attempt afresh.
    #[doc(hidden)]
    pub fn has_paid(&self) -> bool {
        self.lock().pass.risk_of_emptying().is_some() || self.findings().has_paid
    }

    /// Returns the error for a pass that has been stopped before one of its earlier payments.
    pub(super) fn error_of_bypass(&self) -> Option<Error> {
        let name = self.lock().pass.bypassed_payment()?.name();
        Some(unsafe_retry(format!(
            "an earlier attempt may have made a payment with the call {name}, and the code no longer does the same up \
             to that call, or would repeat a request that it may have refunded. If the code has changed, restore it. \
             Otherwise read each response to its end before that call, or make the call in a step of its own. To go \
             on, begin again under a new id. A run can be retried with afresh and force"
        )))
    }
}

fn not_afresh(risk: &str) -> String {
    format!(
        "the attempt is not repeated afresh, because {risk}. Give each debit a key, and make other payments and calls \
         of code in a step of their own, or use retry: \"resume\". A run can be retried with force, which repeats \
         payments without a key"
    )
}

fn is_released(name: &str) -> String {
    format!(
        "the attempt is not resumed, because after a failure its call {name} has changed what an earlier call had \
         claimed or created, such as a lock. Retry it afresh, or give it the option retry: \"afresh\""
    )
}
