//! What both ends of a connection share: ids, values, errors, the codec, frames, and the table of a service's endpoints.
//!
//! Light on purpose: no runtime, no storage, no actors. A client links this and the services' types, nothing else.

pub mod codec;
pub mod endpoint;
pub mod error;
pub mod exact;
pub mod extension;
pub mod fit;
pub mod format;
pub mod frame;
mod growable;
pub mod ids;
pub mod limits;
pub mod rpc;
pub mod slot;
pub mod unknown;
pub mod value;

pub use endpoint::{Endpoint, Key, Kind, Page, Request};
pub use error::{Error, Outcome, Reason, Source};
pub use format::{Format, Formats};
pub use growable::GROWABLE;
pub use value::{Bytes, Json, JsonObject, Rfc3339, UnixSecs};

/// What the `endpoints!` macro needs in the crate that calls it.
#[doc(hidden)]
pub mod __private {
    pub use crate::growable::is_default;
    pub use schemars;
    pub use serde;
    pub use serde_json;
}
