//! The `package` service records which packages an account has installed, and runs their endpoints.
//!
//! The terms are defined in [`wire::installation`], and `docs/internals/packages.md` has the design.

#![recursion_limit = "256"]

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
