//! The SDK for writing services, and the [`Sandbox`] for testing them.
//!
//! A service is a set of plain functions over rows. Commands and queries need no async code, locks, system clock or
//! account handling. `CONTRIBUTING.md` walks through a first endpoint, and the `wallet` service is the one to copy.
//!
//! The SDK deliberately has no runtime, and no way to name a row of another entity or account.

// `Tx`, `Read`, `Table`, `Cx`, `Service` and `runtime` name each other, and services see them as one interface.
// tidy: cycle because the signatures of these modules refer to each other

mod audit;
mod backoff;
pub mod blob;
mod bus;
mod compute;
mod cx;
pub mod describe;
pub mod end_user;
pub mod fetch;
mod index;
mod job;
mod listing;
#[doc(hidden)]
pub mod memory;
pub mod migration;
pub mod names;
mod node_context;
mod owner;
pub mod provider;
pub mod public;
mod read;
mod reconcile;
#[doc(hidden)]
pub mod records;
mod resources;
#[doc(hidden)]
pub mod restore;
pub mod resume;
#[doc(hidden)]
pub mod retain;
pub mod runtime;
mod sandbox;
mod scan;
pub mod schedule;
#[doc(hidden)]
pub mod screen;
mod seal;
mod section;
mod send;
mod service;
pub mod settings;
#[doc(hidden)]
pub mod shortcut;
mod stream;
#[doc(hidden)]
pub mod survey;
mod table;
mod timer;
#[doc(hidden)]
pub mod trace;
mod tx;

#[cfg(test)]
mod tests;

pub use backoff::Backoff;
pub use bus::{Bus, Listener, SLOW_READER};
pub use cx::Cx;
pub use end_user::{Audience, EndUser};
pub use fetch::{Fetch, Fetched};
pub use index::Index;
pub use job::{JOB_UNKNOWN, Job, JobState, Retry, is_account_blocked};
pub use listing::{CurveIndex, Listing, Nearest};
pub use node_context::{NodeContext, Stamp};
pub use owner::Owner;
pub use read::{Read, View};
pub use resources::Resources;
pub use sandbox::{Message, Recording, Sandbox};
pub use scan::Scan;
pub use seal::{SEAL_BYTES, hex};
pub use section::Section;
pub use send::Sent;
pub use service::{Example, Service};
pub use stream::{Closed, Sink, Waited};
pub use table::{Row, Stored, Table, TableKey};
pub use tx::Tx;
pub use wire::endpoint::Limit;
pub use wire::{
    Bytes, Endpoint, Error, Format, Json, JsonObject, Key, Kind, Page, Reason, Request, Rfc3339 as Time, UnixSecs,
    api_types, endpoints,
};

/// The result of a service's function: its response, or an error made from a [`Reason`].
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The items that a service's `api.rs` and `commands.rs` usually need.
pub mod prelude {
    pub use crate::{
        Bytes, Cx, Error, Index, Job, Json, JsonObject, Listing, NodeContext, Read, Reason, Result, Row, Service, Sink,
        Table, Time, Tx, UnixSecs, View, api_types, endpoints,
    };
    pub use schemars::JsonSchema;
    pub use serde::{Deserialize, Serialize};
}
