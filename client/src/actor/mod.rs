//! Calls actors with typed messages, and runs them in this process.
//!
//! A caller implements [`Class`] and [`Message`], whichever language the actor is written in. A *worker* also implements
//! [`Actor`] and [`Handle`], and awaits [`Client::serve`](crate::Client::serve).
//!
//! ```no_run
//! use client::actor::{Actor, Class, Context, Failure, Handle, Message, Methods};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Default, Serialize, Deserialize)]
//! struct Counter {
//!     count: i64,
//! }
//!
//! #[derive(Serialize, Deserialize)]
//! struct Add(i64);
//!
//! impl Class for Counter {
//!     const NAME: &str = "Counter";
//! }
//!
//! impl Message<Counter> for Add {
//!     const METHOD: &str = "add";
//!     type Reply = i64;
//! }
//!
//! impl Actor for Counter {
//!     fn methods() -> Methods<Self> {
//!         Methods::new().with::<Add>()
//!     }
//! }
//!
//! impl Handle<Add> for Counter {
//!     async fn handle(&mut self, Add(amount): Add, _: &mut Context<Self>) -> Result<i64, Failure> {
//!         self.count += amount;
//!         Ok(self.count)
//!     }
//! }
//!
//! # async fn example(client: client::Client) -> Result<(), client::Error> {
//! tokio::spawn(client.serve::<Counter>().into_future());
//! let count = client.actor::<Counter>("visits").call(Add(1)).await?;
//! # Ok(()) }
//! ```

mod caller;
mod context;
mod failure;
mod methods;
mod rows;
mod server;
#[cfg(test)]
mod tests;
mod turn;

pub use caller::{ActorRef, Update, Updates};
pub use context::{CallError, CallReply, Context, User};
pub use failure::Failure;
pub use methods::Methods;
pub use rows::{RowRange, Rows};
pub use server::Server;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Names a class of actors. For a class that runs elsewhere, implement it on an empty type.
pub trait Class: Sized + 'static {
    /// The name under which the class is deployed.
    const NAME: &'static str;
}

/// The argument of one method of the class `C`. It is sent as JSON.
pub trait Message<C: Class>: Send + 'static {
    /// The method's name.
    const METHOD: &'static str;
    /// What the method returns.
    type Reply;
}

/// A class that a worker runs. The type is the state of one actor, and a new actor starts with its default.
pub trait Actor: Class + Default + Serialize + DeserializeOwned + Send {
    /// The version of the state. Raise it when you change the type, so that older workers leave the new state alone.
    const STATE_VERSION: u32 = 1;

    /// Lists the messages that the class handles.
    fn methods() -> Methods<Self>;

    /// Converts a state that was stored under the older version `from`. Top-level fields that are still missing
    /// afterwards are taken from the default.
    fn upgrade(state: Value, from: u32) -> Result<Value, Failure> {
        let _ = from;
        Ok(state)
    }
}

/// The method of an actor for the message `M`.
pub trait Handle<M: Message<Self>>: Actor {
    /// Handles a message. The new state, the reply and the effects in `cx` are committed together. After an error or a
    /// panic, the state and the effects are discarded.
    ///
    /// It may run again if its result could not be committed, so anything else that it does must be safe to repeat.
    fn handle(&mut self, message: M, cx: &mut Context<Self>) -> impl Future<Output = Result<M::Reply, Failure>> + Send;
}

/// Asks whether the end user in [`Context::user`] may watch the actor. Changes made while handling it are discarded.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Watch;

const WATCH: &str = "watch";

impl<C: Class> Message<C> for Watch {
    const METHOD: &'static str = WATCH;
    type Reply = ();
}
