//! The `workflow` service runs users' durable functions, whose steps survive crashes and deploys.
//!
//! A workflow is a class of the `actor` service, and each run is an actor. The `actor` service stores the code and the
//! runs, and executes them (P38). The `workflow` service is their public interface, and stores only each workflow's
//! schedule and topic. The workflow engine is in `services/actor/src/service/workflow_engine`.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;

/// What the tests need of the implementation. It can change in any release.
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub mod internals {
    pub use crate::service::*;
}
