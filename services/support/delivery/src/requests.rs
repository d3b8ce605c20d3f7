//! The internal endpoints that every service with a [`Channel`] has.

use crate::{Attempts, CONTENT_BYTES_MAX, Channel, Receipt, Record};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use sdk::{Bytes, Key, Request};
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use std::borrow::Cow;
use std::marker::PhantomData;
use wire::endpoint::kind;

/// A request `T` that is addressed to the service of the channel `C`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Of<C, T> {
    pub request: T,
    #[serde(skip)]
    channel: PhantomData<C>,
}

impl<C, T> Of<C, T> {
    pub fn new(request: T) -> Of<C, T> {
        Of { request, channel: PhantomData }
    }
}

impl<C, T: JsonSchema> JsonSchema for Of<C, T> {
    fn schema_name() -> Cow<'static, str> {
        T::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        T::json_schema(generator)
    }
}

macro_rules! requests {
    ($($(#[$doc:meta])* $kind:ident $name:ident {$($field:ident: $type:ty),*} -> $response:ty, $key:expr;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
        #[serde(default)]
        pub struct $name {
            $(pub $field: $type),*
        }

        hidden!($name);

        impl<C: Channel> Request for Of<C, $name> {
            type Response = $response;
            type Kind = kind::$kind;
            const SERVICE: &'static str = C::SERVICE;
            const ENDPOINT: &'static str = concat!("~", stringify!($name));
            const KEY: &'static str = "id";
            const INTERNAL: bool = true;
            const SENSITIVE: bool = true;
            const BODY_BYTES_MAX: usize = 2 * CONTENT_BYTES_MAX;

            fn key(&self) -> Key {
                let key: fn(&$name) -> Key = $key;
                key(&self.request)
            }
        }
    )*};
}

requests! {
    /// Generates the id of a message. The reply is stored, so a retry with the same request id and digest gets the same
    /// id.
    Command Reserve { digest: Bytes } -> String, |_| Key::New;
    /// Reads the record of a message.
    Query Lookup { id: String } -> Option<Record>, |request| Key::of(&request.id);
    /// Stores a message and starts its job.
    Command Enqueue { id: String, to: String, content: Bytes, attempts: Attempts } -> Record, |request| Key::of(&request.id);
    /// The job that delivers a message.
    Handler Deliver { id: String, attempts: Attempts } -> (), |_| Key::None;
    /// Reads the content of a message that is still queued.
    Query Load { id: String } -> Option<Bytes>, |request| Key::of(&request.id);
    /// Records the result of an attempt.
    Command Report { id: String, receipt: Receipt } -> (), |request| Key::of(&request.id);
    /// Marks a message's state as unknown after its job has stopped without a result.
    Command Abandon { id: String, why: String } -> (), |request| Key::of(&request.id);
    /// Puts a message into the outbox.
    Command Keep { content: Bytes } -> (), |_| Key::of("outbox");
    /// Reads the outbox, newest first.
    Query Kept {} -> Vec<Bytes>, |_| Key::of("outbox");
    /// Stores a further piece of a large message, before it is enqueued.
    Command KeepPiece { id: String, number: u32, content: Bytes } -> (), |request| Key::of(&request.id);
    /// Reads such a piece.
    Query LoadPiece { id: String, number: u32 } -> Option<Bytes>, |request| Key::of(&request.id);
}
