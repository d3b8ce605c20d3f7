//! Checks P5. A call under one request id takes effect once and always gets the same reply, even if that reply is an
//! error.

use crate::node::calls::{Call, Done, Kind, Reply, known_outcome};
use crate::node::counts::Counts;
use std::collections::BTreeSet;
use wire::Outcome;
use wire::error::reasons;

#[derive(Default)]
pub struct Once {
    never: BTreeSet<u64>,
}

impl Once {
    /// Checks a reply, and returns whether it is a new result rather than a repetition or a rejection. `waits` is true
    /// until the client has declared that it no longer needs the reply.
    pub fn reply(&mut self, call: &mut Call, reply: &Reply, waits: bool, counts: &mut Counts) -> Result<bool, String> {
        if let Err(error) = reply
            && error.is(&reasons::PANICKED)
        {
            counts.panics += 1;
            if call.kind != Kind::Explode {
                return Err(format!("{} panicked", call.names()));
            }
        }
        if let Err(error) = reply
            && error.is(&reasons::ID_REUSED)
        {
            counts.late_copies += 1;
            // This error is allowed only for a call below the session's low-water mark `low`, because the client no
            // longer waits for such a call.
            let late = error.outcome == Outcome::Unknown && !waits;
            return if late { Ok(false) } else { Err(format!("{}: {error}", call.names())) };
        }
        if known_outcome(reply) != Some(Outcome::Ran) {
            return Ok(false);
        }
        if call.kind == Kind::Explode {
            return Err(format!("{} should have panicked, but returned {reply:?}", call.names()));
        }
        if call.kind.is_query() {
            return Ok(true);
        }
        match &call.reply {
            None => {
                call.reply = Some(reply.clone());
                Ok(true)
            }
            Some(first) if first == reply => {
                counts.repeated += 1;
                Ok(false)
            }
            Some(first) => Err(format!("{} got two different replies: {first:?}, then {reply:?}", call.names())),
        }
    }

    /// Checks a reply that arrives after the client has finished the call.
    pub fn after_the_end(&self, call: &Call, reply: &Reply) -> Result<(), String> {
        if call.done == Some(Done::NotRun) && known_outcome(reply) == Some(Outcome::Ran) {
            return Err(format!("{} was reported as not run, but later returned {reply:?}", call.names()));
        }
        Ok(())
    }

    /// Checks the reply to a different payload that was sent under the request id of a call that has run.
    pub fn forged(&self, call: &Call, reply: &Reply) -> Result<(), String> {
        match reply {
            Err(error) if error.is(&reasons::ID_REUSED) || error.outcome != Outcome::Ran => Ok(()),
            other => Err(format!("a different payload ran under the request id of {}: {other:?}", call.names())),
        }
    }

    pub fn never(&mut self, call: &Call) {
        self.never.insert(call.token);
    }
}
