//! JSON records in named indexes, found by their words and values.
//!
//! The inverted index is rows like any others, written in the commit of their record: a search sees every write that was
//! answered before it, on any replica, and there is nothing to rebuild.
//!
//! Not yet: indexes of more than 100,000 records or 256 MiB, stemming, synonyms.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod matcher;
#[cfg(feature = "implementation")]
mod page;
#[cfg(feature = "implementation")]
mod query;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod terms;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
