//! The endpoints, errors, requests and responses of the `helloworld` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { helloworld [BuiltIn]:
    [Grantable] Local  Call(CallRequest)     -> CallResponse;
    [Grantable] reads Stream Stream(StreamRequest) -> StreamResponse;
}

/// The name is too long.
pub const NAME_TOO_LONG: Reason = Reason::bad_request("name_too_long");
/// The number of greetings is negative or too large.
pub const BAD_MESSAGES: Reason = Reason::bad_request("bad_messages");

/// These limits are checked before the service runs, and appear in the documentation.
const NAME: Bound = Bound::bytes(0, 1024).refused(NAME_TOO_LONG, "name over 1024 bytes");
const MESSAGES: Bound = Bound::range(0, 10_000).refused(BAD_MESSAGES, "messages must be 0-10000");

/// A language to greet in, by its ISO 639-1 code.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Language {
    #[default]
    En,
    Ar,
    De,
    Es,
    Fr,
    Hi,
    It,
    Ja,
    Pt,
    Ru,
    Tr,
    Zh,
}

/// Greet someone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CallRequest {
    /// The name to greet, such as Alice.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The language of the greeting. The default is en.
    pub language: Language,
}

/// The greeting.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CallResponse {
    /// The greeting, such as Hello Alice.
    pub message: String,
}

/// Stream repeated greetings, as fast as the caller reads them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StreamRequest {
    /// The name to greet.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The number of greetings to send. 0 sends one.
    #[schemars(transform = MESSAGES.on())]
    pub messages: i64,
    /// The pause between greetings, in milliseconds. It makes a stream slow enough to watch.
    #[schemars(range(min = 0, max = 10_000))]
    pub interval_ms: i64,
    /// The language of the greeting. The default is en.
    pub language: Language,
}

/// One greeting of a stream.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StreamResponse {
    /// The greeting, such as Hello Alice.
    pub message: String,
}
