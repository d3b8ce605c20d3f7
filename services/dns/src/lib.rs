//! The `dns` service asks recursive resolvers for DNS records, and registries for the registration of a domain.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
