//! Short links that count their visits.
//!
//! Ids are the whole cluster's: whoever follows a link need not know whose it is. Only who made one sees its visits, changes or
//! deletes it.
//!
//! Not yet: passwords, visits by day and country, a domain of one's own, many at once, tags.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod destination;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
