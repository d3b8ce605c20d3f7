//! Messages that their receivers refused with nobody to tell (P7, P8): endpoints of the runtime itself to see them, to send them
//! again and to drop them. For operators: they show every account's.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Json, Rfc3339};

/// Messages on a page when nobody says, and at most.
pub const PAGE: u32 = 100;
pub const PAGE_MAX: u32 = 1000;

/// The bound of a page's `limit`.
pub const LIMIT: Bound = Bound::up_to(PAGE_MAX as i64);
/// Names of messages in one call.
const IDS: Bound = Bound::items(1, PAGE_MAX as usize);

/// List the messages that were refused with nobody to tell, by receiving service, account and time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ParkedRequest {
    /// only those that this service refused; empty = all services
    pub service: String,
    /// only those of this account; empty = all accounts
    pub account: String,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// where the page before ended
    pub cursor: String,
}

/// A page of them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ParkedResponse {
    pub messages: Vec<ParkedMessage>,
    /// there are more: ask again with it; empty = these were the last
    pub cursor: String,
}

/// A message that was refused.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ParkedMessage {
    /// its name, for `RetryParked` and `DropParked`
    pub id: String,
    /// when it was refused
    pub at: Rfc3339,
    /// when it was sent
    pub sent: Rfc3339,
    /// the service that sent it; of one that was sent again, the receiver itself
    pub from: String,
    /// the endpoint that refused it: `wallet.Finish`
    pub to: String,
    /// the entity it is for
    pub entity: String,
    /// whose it is
    pub account: String,
    /// it takes back what another message's refusal left undone
    pub undo: bool,
    /// the refusal
    pub why: Json,
    /// what it asks for; null when that is secret, or this program does not know the endpoint
    pub request: Json,
}

/// Send parked messages again, each once however often it is asked: as new messages, which may be refused and parked again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RetryParkedRequest {
    /// their names
    #[schemars(transform = IDS.on())]
    pub ids: Vec<String>,
}

/// Forget parked messages: what they asked for never happens.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DropParkedRequest {
    /// their names
    #[schemars(transform = IDS.on())]
    pub ids: Vec<String>,
}

/// What became of them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UnparkedResponse {
    /// sent again, or dropped, by this call
    pub done: Vec<String>,
    /// not there any more: sent again or dropped before, perhaps by a try of this very call whose answer was lost
    pub gone: Vec<String>,
}

/// Declares endpoints of the runtime's own service.
#[macro_export]
macro_rules! own_endpoints {
    ($($name:literal: $request:ty => $response:ty $({ $($more:item)* })?;)*) => {$(
        impl wire::Request for $request {
            type Response = $response;
            type Kind = wire::endpoint::kind::Handler;
            const SERVICE: &'static str = $crate::system::SERVICE;
            const ENDPOINT: &'static str = $name;
            $($($more)*)?
        }
    )*};
}

own_endpoints! {
    "Parked": ParkedRequest => ParkedResponse;
    "RetryParked": RetryParkedRequest => UnparkedResponse;
    "DropParked": DropParkedRequest => UnparkedResponse;
}
