//! The types that clients and nodes share: ids, values, errors, the binary codec, frames and the endpoint table.
//!
//! This crate has no runtime, storage or actors, so that a client needs to link only it and the services' API types.

pub mod codec;
pub mod coerce;
mod coercion_error;
pub mod endpoint;
pub mod error;
pub mod exact;
pub mod fields;
pub mod format;
pub mod frame;
mod growable;
pub mod ids;
#[doc(hidden)]
pub mod installation;
pub mod limits;
mod names;
#[doc(hidden)]
pub mod parses;
mod released_text;
pub mod rpc;
pub mod slot;
pub mod value;

pub use endpoint::{Endpoint, Key, Kind, Page, Request};
pub use error::{BadField, Error, FailedAt, Outcome, Reason, Source};
pub use format::{Format, Formats};
pub use growable::GROWABLE;
#[doc(hidden)]
pub use names::has_destructive_verb;
pub use value::{Bytes, Json, JsonObject, Rfc3339, UnixSecs};

/// Items that this crate's macros need in the crate that calls them.
#[doc(hidden)]
pub mod __private {
    pub use crate::growable::{is_default, written_fields};
    pub use schemars;
    pub use serde;
    pub use serde_json;
}
