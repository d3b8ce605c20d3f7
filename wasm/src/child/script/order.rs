//! Gives a script its replies and timers in the order that its [tape](crate::child::tape) has recorded.

use crate::child::tape::{Key, Tape};
use crate::protocol::{Reply, Request};
use guest::engine::{HostCall, StreamCall};
use std::collections::{BTreeMap, VecDeque};

#[derive(Default)]
pub struct Order {
    /// The keys of the requests whose replies the script has not taken, by ticket. It omits the requests that a retry
    /// may not get a reply to, such as a read from the visitor. Their replies are passed on at once, and begin no turn.
    open: BTreeMap<u32, Key>,
    /// The keys of fetches, by stream.
    fetches: BTreeMap<u32, Key>,
    pub arrived: VecDeque<(u32, Reply)>,
}

/// What the script must get next.
pub enum Next {
    Reply(u32, Reply),
    Timer,
    /// A reply that has not arrived. It comes before any timer.
    Awaited,
    /// Whichever comes first.
    Any,
}

impl Order {
    pub fn start(&mut self, tape: &mut Tape, ticket: u32, request: &Request) {
        let key = match request {
            Request::Call(HostCall::Call { service, endpoint, json, key }) => {
                tape.key_of_request(&[service, endpoint, key, json].map(String::as_bytes))
            }
            Request::Stream(stream, StreamCall::Fetch { request, has_more: false, .. }) => {
                let key = tape.key_of_request(&[request.method.as_bytes(), request.url.as_bytes()]);
                *self.fetches.entry(*stream).or_insert(key)
            }
            Request::Stream(stream, call @ (StreamCall::Read | StreamCall::Close)) => {
                let Some(fetch) = self.fetches.get(stream) else { return };
                tape.key_of_request(&[&fetch.to_le_bytes(), &[u8::from(*call == StreamCall::Read)]])
            }
            _ => return,
        };
        self.open.insert(ticket, key);
    }

    pub fn next(&mut self, tape: &mut Tape, has_timer: bool) -> Next {
        let mut chosen = self.arrived.iter().position(|(ticket, _)| !self.open.contains_key(ticket));
        if chosen.is_none() {
            if has_timer && tape.replays_timers && tape.find(tape.key_of_timer(self.open.len())).is_some() {
                return Next::Timer;
            }
            // A reply that differs from its recording comes after those that do not, so that the writes which follow
            // them keep their numbers.
            let recorded = self.open.iter().filter_map(|(ticket, key)| {
                let (position, had_failed) = tape.find(*key)?;
                let at = self.arrived.iter().position(|(arrived, _)| arrived == ticket);
                at.is_none_or(|at| has_failed(&self.arrived[at].1) == had_failed).then_some((position, at))
            });
            chosen = match recorded.min() {
                Some((_, None)) if tape.replays_timers => return Next::Awaited,
                Some((_, at)) => at,
                None => Some(0),
            };
        }
        let Some((ticket, reply)) = chosen.and_then(|at| self.arrived.remove(at)) else { return Next::Any };
        if let Some(key) = self.open.remove(&ticket) {
            tape.begin_turn(key, has_failed(&reply), has_timer || !self.open.is_empty());
        }
        Next::Reply(ticket, reply)
    }

    pub fn fire_timer(&self, tape: &mut Tape) {
        tape.begin_turn(tape.key_of_timer(self.open.len()), false, true);
    }
}

fn has_failed(reply: &Reply) -> bool {
    !reply.as_ref().is_ok_and(|reply| reply.response.status < 400)
}
