//! What a method knows about its message, and the effects that it asks for.

use super::{Class, Failure, Message, Rows};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::marker::PhantomData;
use std::time::Duration;

/// The message that an actor of the class `A` is handling. No effect happens before the message is committed.
pub struct Context<A> {
    pub(super) envelope: Envelope,
    pub(super) effects: Effects,
    pub(super) rows: Rows,
    /// The first effect that could not be serialised. It fails the message.
    pub(super) failure: Option<Failure>,
    /// The state at the time when the message has called `clear`.
    pub(super) cleared_state: Option<Value>,
    class: PhantomData<fn() -> A>,
}

/// A message as `actor.Take` returns it.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Envelope {
    pub id: String,
    pub method: String,
    pub args: Value,
    user: Option<User>,
    sender: String,
}

#[derive(Default)]
pub(super) struct Effects {
    pub sends: Vec<Value>,
    pub timers: Vec<Value>,
    pub calls: Vec<Value>,
    pub events: Vec<Value>,
}

/// An end user. The node has verified every field.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct User {
    /// The user's id.
    pub id: String,
    /// The user's email address.
    pub email: String,
    /// Whether the address is verified.
    pub verified: bool,
    /// The address in lower case, if the user has proved that it is theirs. Use this field for access checks.
    pub proved_email: String,
}

/// The result of [`Context::call_with_reply`]. Wrap it in a message type, such as `struct Paid(CallReply)`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CallReply {
    /// The endpoint's response, as over HTTP.
    pub result: Value,
    /// The endpoint's error, if the call failed.
    pub error: Option<CallError>,
    /// The value that was passed with the call.
    pub context: Value,
}

/// The error of a call that an actor made.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CallError {
    /// The HTTP status.
    pub code: u16,
    /// A stable code for programs.
    pub reason: String,
    /// A message for people.
    pub detail: String,
    /// Whether the call ran.
    pub outcome: wire::Outcome,
}

impl<A: Class> Context<A> {
    pub(super) fn new(rows: Rows) -> Context<A> {
        let (envelope, effects) = (Envelope::default(), Effects::default());
        Context { envelope, effects, rows, failure: None, cleared_state: None, class: PhantomData }
    }

    /// Returns the actor's key.
    pub fn key(&self) -> &str {
        &self.rows.key
    }

    /// Returns the message's unique id, which stays the same if the method runs again.
    pub fn message_id(&self) -> &str {
        &self.envelope.id
    }

    /// Returns the end user who sent the message, if one did.
    pub fn user(&self) -> Option<&User> {
        self.envelope.user.as_ref()
    }

    /// Returns the class and key of the actor that sent the message, if one did.
    pub fn sender(&self) -> Option<(&str, &str)> {
        self.envelope.sender.split_once('/')
    }

    /// Returns the actor's ordered map.
    pub fn rows(&mut self) -> &mut Rows {
        &mut self.rows
    }

    /// Sends a message to the actor of the class `C` with this key.
    pub fn send<C: Class>(&mut self, key: &str, message: impl Message<C> + Serialize) {
        let (method, args) = self.encode_message::<C, _>(message);
        self.effects.sends.push(json!({"class": C::NAME, "key": key, "method": method, "args": args}));
    }

    /// Sends a message to this actor after a delay.
    pub fn after(&mut self, delay: Duration, message: impl Message<A> + Serialize) {
        self.set_timer("", delay, message);
    }

    /// Works like [`Context::after`], and replaces the timer with this name if there is one.
    pub fn set_timer(&mut self, name: &str, delay: Duration, message: impl Message<A> + Serialize) {
        if self.rows.is_cleared {
            self.failure.get_or_insert(Failure::exception("a timer is set after clear(), which would delete it"));
        }
        let (method, args) = self.encode_message::<A, _>(message);
        self.effects.timers.push(json!({"name": name, "seconds": delay.as_secs_f64(), "method": method, "args": args}));
    }

    /// Cancels the timer with this name if there is one.
    pub fn cancel_timer(&mut self, name: &str) {
        self.effects.timers.push(json!({"name": name}));
    }

    /// Calls an endpoint once, with the scopes of the worker's token.
    pub fn call(&mut self, service: &str, endpoint: &str, request: impl Serialize) {
        let request = self.encode(request);
        self.effects.calls.push(json!({"service": service, "endpoint": endpoint, "request": request}));
    }

    /// Works like [`Context::call`]. The actor later gets the message `M`, whose content is a [`CallReply`].
    pub fn call_with_reply<M: Message<A>>(
        &mut self,
        service: &str,
        endpoint: &str,
        request: impl Serialize,
        context: impl Serialize,
    ) {
        let (request, context) = (self.encode(request), self.encode(context));
        self.effects.calls.push(
            json!({"service": service, "endpoint": endpoint, "request": request, "reply": M::METHOD, "context": context}),
        );
    }

    /// Emits an event to the actor's watchers.
    pub fn emit(&mut self, name: &str, data: impl Serialize) {
        let data = self.encode(data);
        self.effects.events.push(json!({"name": name, "data": data}));
    }

    /// Ends the actor, as in `cx.clear(self)`. The commit of this message deletes its state, rows, timers and events.
    /// Its messages and calls are still made. Emitting an event is an error, and so is changing the state, writing a
    /// row or setting a timer after this call.
    pub fn clear(&mut self, actor: &A)
    where
        A: Serialize,
    {
        self.cleared_state = Some(self.encode(actor));
        self.rows.is_cleared = true;
    }

    fn encode_message<C: Class, M: Message<C> + Serialize>(&mut self, message: M) -> (&'static str, Value) {
        (M::METHOD, self.encode(message))
    }

    fn encode(&mut self, value: impl Serialize) -> Value {
        serde_json::to_value(value).unwrap_or_else(|why| {
            self.failure.get_or_insert(Failure::exception(format!("an effect is not JSON: {why}")));
            Value::Null
        })
    }
}
