//! Locates IP addresses, by country from an embedded table, and by city and network from databases that an operator adds.

mod api;
#[cfg(feature = "implementation")]
mod countries;
#[cfg(feature = "implementation")]
mod databases;
#[cfg(feature = "implementation")]
mod lookup;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use databases::{ASN_DATA, CITY_DATA};
#[cfg(feature = "implementation")]
pub use service::service;
