//! Scores an email by rules and by its words. `cargo xtask data spam` trains the built-in model and measures the whole.
//!
//! Not yet: asking a SpamAssassin daemon; checking SPF, DKIM and DMARC ourselves (what the receiving server noted counts).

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
