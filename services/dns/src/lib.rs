//! The `dns` service asks recursive resolvers for DNS records, and registries for the registration of a domain.

mod api;
#[cfg(feature = "implementation")]
mod name;
#[cfg(feature = "implementation")]
mod port43;
#[cfg(feature = "implementation")]
mod query;
#[cfg(feature = "implementation")]
mod rdap;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod whois;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
