//! The `spam` service scores an email with rules and a model of its words. `cargo xtask data spam` trains the built-in
//! model and measures the accuracy of the whole filter.
//!
//! These are not supported: querying a SpamAssassin daemon, and verifying SPF, DKIM and DMARC. The results that the
//! receiving server recorded for those are used.

mod api;
#[cfg(feature = "implementation")]
mod bayes;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod mail;
#[cfg(feature = "implementation")]
mod markup;
#[cfg(feature = "implementation")]
mod rules;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub use bayes::model;
#[cfg(feature = "implementation")]
pub use service::service;
