//! The `email` service sends mail through the operator's SMTP server or SendGrid, and parses and validates addresses.
//!
//! `service-support-delivery` makes sure that a mail is sent at most once. The `user` and `otp` services send their
//! mail with [`SubmitRequest`].
//!
//! Templates, scheduled mail, DKIM signing and bounces that arrive after the provider has accepted a mail are not
//! supported.

#[cfg(feature = "implementation")]
mod address;
mod api;
#[cfg(feature = "implementation")]
mod log;
#[cfg(feature = "implementation")]
mod mime;
#[cfg(feature = "implementation")]
mod provider;
#[cfg(feature = "implementation")]
mod send;
#[cfg(feature = "implementation")]
mod sendgrid;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod suppression;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use provider::{Fallback, Route, route};
#[cfg(feature = "implementation")]
pub use service::{service, with_fallback};
