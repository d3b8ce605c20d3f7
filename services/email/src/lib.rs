//! The `email` service sends mail through the operator's SMTP server or SendGrid, and parses and validates addresses.
//!
//! `service-support-delivery` makes sure that a mail is sent at most once. The `user` and `otp` services send their
//! mail with [`SubmitRequest`].
//!
//! Templates, scheduled mail, DKIM signing and bounces that arrive after the provider has accepted a mail are not
//! supported.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::{Fallback, Route, route, service, with_fallback};
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub use service::{count_visitor, has_sign_in_settings};

/// What the tests need of the implementation. It can change in any release.
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub mod internals {
    pub use crate::service::*;
}
