//! Reports the weather and the forecast from Open-Meteo.

mod api;
#[cfg(feature = "implementation")]
mod conditions;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod open_meteo;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
