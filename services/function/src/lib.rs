//! The `function` service runs users' JavaScript, TypeScript and WebAssembly in a sandbox.
//!
//! A function is an entity of its account, with its versions, code and log. Its public id is a shared entity. It runs on
//! the node that receives the call, which reads and compiles the code on first use.
//!
//! These are not supported: compiling other languages, installing packages and gradual rollouts.

#![recursion_limit = "512"]

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub use service::endpoints::EndpointCall;
#[cfg(feature = "implementation")]
pub use service::service;

/// What the migrations need of the implementation. It can change in any release.
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub mod internals {
    pub use crate::service::rows::*;
    pub use crate::service::subscription;
}
