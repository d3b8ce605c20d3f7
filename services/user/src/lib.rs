//! The `user` service: accounts for an application's users, with sign-up, login, sessions, a second factor, and
//! verification and password reset by mail. A web page can call it directly, to sign in with a password or a magic
//! link, through an OpenID Connect or OAuth 2.0 provider, or as a guest.
//!
//! A user is one entity, which holds the password, the sessions and the tokens. Each email address, username and
//! identity at a provider is another entity, which records the user that has it. The account's mail templates,
//! providers and sign-in options are in the entity `settings`.
//!
//! Passkeys and the time of a session's last use are not implemented.

// `endpoints!` recurses once for each word of its table, and this table is long.
#![recursion_limit = "2048"]
// Without the feature `implementation`, some of the internal requests are unused.
#![cfg_attr(not(feature = "implementation"), allow(dead_code))]

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::{MailProvider, service, with_mail};

/// What the tests need of the implementation. It can change in any release.
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub mod internals {
    pub use crate::api::internal::{AdmitRequest, ChallengeRequest, ClickRequest, InsertRequest};
    pub use crate::api::internal_oidc::InsertVerifiedRequest;
    pub use crate::api::internal_policy::CountGuessRequest;
    pub use crate::api::internal_sign_in::InsertGuestRequest;
    pub use crate::service::*;
}
