//! Searches an export of Open Charge Map that an operator adds.

mod api;
#[cfg(feature = "implementation")]
mod import;
#[cfg(feature = "implementation")]
mod search;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
mod types;

pub use api::*;
#[cfg(feature = "implementation")]
pub use import::DATA;
#[cfg(feature = "implementation")]
pub use service::service;
pub use types::*;
