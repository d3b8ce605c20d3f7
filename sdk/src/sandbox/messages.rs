//! Messages between the entities of a sandbox. By default they are delivered in order, right after the command that
//! sent them. A test can also hold them and deliver them in any order that a cluster could.

use super::{Inner, Sandbox};
use crate::runtime::{Envelope, Outgoing, Run};
use crate::{Error, Result};
use serde_json::Value;
use std::collections::VecDeque;
use std::sync::Arc;
use wire::error::reasons;
use wire::{Endpoint, Outcome};

/// A message that is in flight, parked, or addressed to another service.
#[derive(Clone, Debug, PartialEq)]
pub struct Message {
    /// The receiving endpoint, such as `wallet.credit`.
    pub endpoint: String,
    pub entity: String,
    pub request: Value,
}

/// The messages that a sandbox's commands have sent, grouped by their state.
#[derive(Default)]
pub(super) struct Outbox {
    waiting: VecDeque<InFlight>,
    held: bool,
    sent: Vec<Message>,
    parked: Vec<Message>,
}

/// A message that has not been delivered yet.
struct InFlight {
    account: Arc<str>,
    /// The entity that sent it.
    from: Arc<str>,
    outgoing: Outgoing,
    /// Whether the message was sent by an endpoint declared with `settles`, whose caller gets the error if the message
    /// is refused.
    is_awaited: bool,
    /// Whether the message is an undo, which reverses the sender's change after a refusal. It must not be refused.
    is_undo: bool,
}

impl Message {
    fn of(letter: &Envelope) -> Result<Message> {
        let request = serde_json::from_slice(&letter.body).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        Ok(Message { endpoint: letter.endpoint.id(), entity: letter.entity.clone(), request })
    }
}

impl Sandbox {
    /// Returns the messages to other services, in the order of sending. A sandbox delivers only those to its own
    /// service.
    pub fn sent(&self) -> Vec<Message> {
        self.lock().outbox.sent.clone()
    }

    /// Returns the messages that were refused and had no undo (dead letters).
    pub fn parked(&self) -> Vec<Message> {
        self.lock().outbox.parked.clone()
    }

    /// Holds back all further messages, which [`Sandbox::deliver`] can then deliver one by one. If an endpoint waits
    /// for its messages (it is declared with `settles`) and sends any, the call fails with `settling`, as it does when
    /// its deadline passes.
    pub fn hold_messages(&self) {
        self.lock().outbox.held = true;
    }

    /// Returns the held messages, including undos.
    pub fn waiting(&self) -> Vec<Message> {
        let waiting = self.lock();
        waiting.outbox.waiting.iter().map(|it| Message::of(&it.outgoing.letter).expect("a valid message")).collect()
    }

    /// Delivers the held message at index `place` of [`Sandbox::waiting`]. If an earlier one has the same sender and
    /// receiver, that is delivered instead, because such messages stay in order.
    pub fn deliver(&self, place: usize) -> Result<()> {
        let mut inner = self.lock();
        let end = |it: &InFlight| (it.account.clone(), it.from.clone(), it.outgoing.letter.entity.clone());
        let lane = end(inner.outbox.waiting.get(place).expect("there is no such message"));
        let first = inner.outbox.waiting.iter().position(|it| end(it) == lane).expect("the message matches itself");
        let message = inner.outbox.waiting.remove(first).expect("the index was just found");
        inner.arrive(message).map(drop)
    }

    /// Discards the held message at index `place` of [`Sandbox::waiting`], as if an operator had dropped it.
    pub fn lose(&self, place: usize) {
        self.lock().outbox.waiting.remove(place).expect("there is no such message");
    }

    /// Delivers all held messages and those that they send, and stops holding messages.
    pub fn release_messages(&self) -> Result<()> {
        let mut inner = self.lock();
        inner.outbox.held = false;
        inner.deliver_all().map(drop)
    }
}

impl Inner {
    /// Dispatches a command's messages. If the endpoint waits for its messages (`settles`) and one is refused or held
    /// back, this returns an error, which replaces the call's reply.
    pub(super) fn settle(
        &mut self,
        account: &Arc<str>,
        endpoint: &Endpoint,
        entity: &str,
        outgoing: Vec<Outgoing>,
    ) -> Result<()> {
        let (settles, sends) = (endpoint.settles, !outgoing.is_empty());
        self.leave(account, entity, outgoing, settles);
        if self.outbox.held {
            return match settles && sends {
                true => Err(reasons::SETTLING.refuse("settlement pending").with_outcome(Outcome::Ran)),
                false => Ok(()),
            };
        }
        match self.deliver_all()?.filter(|_| settles) {
            // The error names the endpoint that the caller called, and not that of the message.
            Some(refused) => Err(Error { id: endpoint.id(), ..refused }),
            None => Ok(()),
        }
    }

    pub(super) fn leave(&mut self, account: &Arc<str>, from: &str, outgoing: Vec<Outgoing>, is_awaited: bool) {
        let in_flight =
            |outgoing| InFlight { account: account.clone(), from: from.into(), outgoing, is_awaited, is_undo: false };
        self.outbox.waiting.extend(outgoing.into_iter().map(in_flight));
    }

    /// Delivers all waiting messages and those that they send in turn. Returns the first refusal, if any.
    fn deliver_all(&mut self) -> Result<Option<Error>> {
        let mut refused = None;
        while let Some(message) = self.outbox.waiting.pop_front() {
            let told = self.arrive(message)?;
            refused = refused.or(told);
        }
        Ok(refused)
    }

    /// Delivers one message, and returns the error if the receiver refuses it.
    fn arrive(&mut self, InFlight { account, outgoing, is_awaited, is_undo, .. }: InFlight) -> Result<Option<Error>> {
        let Outgoing { letter, undo } = outgoing;
        if letter.endpoint.service != self.service.name() {
            self.outbox.sent.push(Message::of(&letter)?);
            return Ok(None);
        }
        match self.receive(&account, &letter) {
            Ok(more) => {
                self.leave(&account, &letter.entity, more, is_awaited);
                Ok(None)
            }
            // The service refused the message, or the request breaks its field limits, so a retry would not help.
            Err(error) if error.is_refusal() || error.code < 500 => {
                assert!(!is_undo, "the undo {} refused: {error}", letter.endpoint.id());
                match undo {
                    Some(undo) => self.outbox.waiting.push_back(InFlight {
                        account,
                        from: letter.entity.as_str().into(),
                        outgoing: Outgoing { letter: undo, undo: None },
                        is_awaited,
                        is_undo: true,
                    }),
                    None if is_awaited => {}
                    None => self.outbox.parked.push(Message::of(&letter)?),
                }
                Ok(Some(error.at(&letter.endpoint.id())))
            }
            Err(error) => Err(error),
        }
    }

    fn receive(&mut self, account: &Arc<str>, letter: &Envelope) -> Result<Vec<Outgoing>> {
        let known = self.service.run(letter.endpoint.name).cloned();
        let Some((endpoint, Run::Command(run))) = known else {
            panic!("{} is not a command of this service", letter.endpoint.id())
        };
        let body = Envelope::request(&endpoint, &letter.body)?;
        endpoint.check(&body)?;
        let (scope, seed) = (self.scope(account, endpoint.space(account), &letter.entity), self.seed());
        self.command(scope, &*run, &body, seed, |_| {}).map(|(_, outgoing)| outgoing)
    }
}
