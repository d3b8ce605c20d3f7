//! The `user` service: accounts for an application's users, with sign-up, login, sessions, a second factor, and
//! verification and password reset by mail. A web page can call it directly, to sign in with a password or through
//! an OpenID Connect provider.
//!
//! A user is one entity, which holds the password, the sessions and the tokens. Each email address, username and
//! identity at a provider is another entity, which records the user that has it. The account's mail templates and
//! providers are in the entity `settings`.
//!
//! Passkeys and the time of a session's last use are not implemented.

// `endpoints!` recurses once for each word of its table, and this table is long.
#![recursion_limit = "1024"]
// The API needs only a part of `keys` and of the internal requests.
#![cfg_attr(not(feature = "implementation"), allow(dead_code))]

#[cfg(feature = "implementation")]
mod access;
#[cfg(feature = "implementation")]
mod accounts;
mod api;
#[cfg(feature = "implementation")]
mod email;
#[cfg(feature = "implementation")]
mod end_users;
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
mod oidc;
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
#[cfg(feature = "implementation")]
mod signatures;
#[cfg(feature = "implementation")]
mod templates;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod tokens;

pub use api::*;
#[cfg(feature = "implementation")]
pub use provider::MailProvider;
#[cfg(feature = "implementation")]
pub use service::{service, with_mail};
