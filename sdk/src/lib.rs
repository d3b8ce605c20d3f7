//! The author's kit: what a service is written with, and the [`Sandbox`] it is tested on.
//!
//! A service is plain functions over rows: no async, no lock, no clock, no account. `CONTRIBUTING.md` has the way to a
//! first endpoint in ten minutes; `services/src/wallet` is the one to copy from.
//!
//! Absent on purpose: a runtime, and any way to name another entity's or account's row.

pub mod blob;
mod bus;
mod compute;
mod cx;
pub mod describe;
pub mod fetch;
mod here;
mod index;
mod job;
mod listing;
pub mod names;
mod owner;
pub mod public;
mod read;
pub mod runtime;
mod sandbox;
mod scan;
pub mod schedule;
mod seal;
mod send;
mod service;
mod stream;
mod table;
mod timer;
mod tx;

#[cfg(test)]
mod tests;

pub use bus::{Bus, Listener, SLOW_READER};
pub use cx::Cx;
pub use fetch::{Fetch, Fetched};
pub use here::{Here, Stamp};
pub use index::Index;
pub use job::{JOB_UNKNOWN, Job, JobState, Retry};
pub use listing::{CurveIndex, Listing, Nearest};
pub use owner::Owner;
pub use read::{Read, View};
pub use sandbox::{Message, Sandbox};
pub use scan::Scan;
pub use seal::{SEAL_BYTES, hex};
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

/// What every function of a service returns: its response, or a [`Reason`] with words.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Everything `api.rs` and `commands.rs` of a service need.
pub mod prelude {
    pub use crate::{
        Bytes, Cx, Error, Here, Index, Job, Json, JsonObject, Listing, Read, Reason, Result, Row, Service, Sink, Table,
        Time, Tx, UnixSecs, View, api_types, endpoints,
    };
    pub use schemars::JsonSchema;
    pub use serde::{Deserialize, Serialize};
}
