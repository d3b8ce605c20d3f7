//! The table from a method's name to its typed handler.

use super::{Actor, Context, Failure, Handle, Message};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::pin::Pin;

type Running<'a> = Pin<Box<dyn Future<Output = Result<Value, Failure>> + Send + 'a>>;
type Method<A> = for<'a> fn(&'a mut A, Value, &'a mut Context<A>) -> Running<'a>;

/// The messages that a class handles. [`Actor::methods`] returns it.
pub struct Methods<A> {
    by_name: BTreeMap<&'static str, Method<A>>,
    pub(super) open: Vec<&'static str>,
}

impl<A: Actor> Methods<A> {
    /// Returns an empty table.
    pub fn new() -> Methods<A> {
        Methods { by_name: BTreeMap::new(), open: Vec::new() }
    }

    /// Adds a message that servers and other actors may send. It panics if the method's name is taken.
    pub fn with<M>(mut self) -> Methods<A>
    where
        M: Message<A, Reply: Serialize> + DeserializeOwned,
        A: Handle<M>,
    {
        let is_new = self.by_name.insert(M::METHOD, run::<A, M>).is_none();
        assert!(is_new, "the class {} has two methods named {}", A::NAME, M::METHOD);
        self
    }

    /// Adds a message that signed-in end users may send too. Adding [`Watch`](super::Watch) lets them watch the actor's
    /// events.
    pub fn open<M>(mut self) -> Methods<A>
    where
        M: Message<A, Reply: Serialize> + DeserializeOwned,
        A: Handle<M>,
    {
        self.open.push(M::METHOD);
        self.with::<M>()
    }

    pub(super) fn find(&self, name: &str) -> Result<Method<A>, Failure> {
        let missing = || Failure::refusal("method_not_found", format!("the class {} has no method {name}", A::NAME));
        self.by_name.get(name).copied().ok_or_else(|| missing().status(404))
    }
}

impl<A: Actor> Default for Methods<A> {
    fn default() -> Methods<A> {
        Methods::new()
    }
}

fn run<'a, A, M>(actor: &'a mut A, args: Value, cx: &'a mut Context<A>) -> Running<'a>
where
    M: Message<A, Reply: Serialize> + DeserializeOwned,
    A: Handle<M>,
{
    Box::pin(async move {
        let unfit = |why| Failure::refusal("bad_args", format!("invalid argument for {}: {why}", M::METHOD));
        let message: M = decode_args(&args).map_err(unfit)?;
        let reply = actor.handle(message, cx).await?;
        serde_json::to_value(reply).map_err(|why| Failure::exception(format!("the reply is not JSON: {why}")))
    })
}

/// JavaScript callers do not distinguish a missing argument from an empty object, so if one of the two fails to decode,
/// the other is tried.
fn decode_args<M: DeserializeOwned>(args: &Value) -> serde_json::Result<M> {
    M::deserialize(args).or_else(|error| match args {
        Value::Null => M::deserialize(Value::Object(Map::new())),
        Value::Object(fields) if fields.is_empty() => M::deserialize(Value::Null).map_err(|_| error),
        _ => Err(error),
    })
}
