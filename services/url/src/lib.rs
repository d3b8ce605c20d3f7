//! The `url` service makes short links and counts their visits.
//!
//! Ids are unique across the cluster, so a visitor need not know whose link it is. Only the account that created a link
//! can see its visits, change it or delete it.
//!
//! These are not supported: passwords, visits by day and country, custom domains, batches and tags.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
