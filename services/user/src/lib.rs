//! Accounts for an application's users: sign-up, login, sessions, a second factor, and what is proved by mail.
//!
//! A user is one entity, with password, sessions and tokens; each email and username is another, which says whose it is.
//!
//! Not yet: passkeys, when a session was last seen, mail by SMTP.

// `endpoints!` recurses once for each word of its table, and this table is long.
#![recursion_limit = "512"]
// The API needs only a part of `keys` and of the internal requests.
#![cfg_attr(not(feature = "implementation"), allow(dead_code))]

#[cfg(feature = "implementation")]
mod accounts;
mod api;
#[cfg(feature = "implementation")]
mod email;
#[cfg(feature = "implementation")]
mod examples;
#[cfg(feature = "implementation")]
mod hashes;
mod keys;
#[cfg(feature = "implementation")]
mod limits;
#[cfg(feature = "implementation")]
mod mails;
#[cfg(feature = "implementation")]
mod passwords;
#[cfg(feature = "implementation")]
mod provider;
#[cfg(feature = "implementation")]
mod second_factor;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod sessions;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod tokens;

pub use api::*;
#[cfg(feature = "implementation")]
pub use provider::MailProvider;
#[cfg(feature = "implementation")]
pub use service::{service, with_mail};
