//! Lists the addresses of a UK postcode from a data set that an operator adds, or else from Ideal Postcodes.

mod api;
#[cfg(feature = "implementation")]
mod import;
#[cfg(feature = "implementation")]
mod lookup;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use import::DATA;
#[cfg(feature = "implementation")]
pub use service::service;
