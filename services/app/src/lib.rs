//! The `app` service hosts static sites, scripts and `wasi:http` components.
//!
//! An app is an entity of its account, with its versions, content and logs. Its public id is a shared entity. A job
//! deploys each version: it gets the archive, chooses what to serve, tries the module, stores the content and switches.
//!
//! These are not supported: build commands, containers, custom domains and WebSockets.

#![recursion_limit = "512"]

mod api;
#[cfg(feature = "implementation")]
mod build;
#[cfg(feature = "implementation")]
mod bundle;
#[cfg(feature = "implementation")]
mod deploy;
#[cfg(feature = "implementation")]
mod files;
#[cfg(feature = "implementation")]
mod ids;
#[cfg(feature = "implementation")]
mod queries;
#[cfg(feature = "implementation")]
mod rows;
#[cfg(feature = "implementation")]
mod serve;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod versions;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
