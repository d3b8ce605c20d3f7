//! Time and time zones of any place on earth, from data in the binary: nothing is asked over a network.
//!
//! Places are GeoNames' cities, zones by name the IANA database, zones of points the polygons of OpenStreetMap: see
//! `places/data/NOTICE`. Dublin's summer counts as daylight saving, as everybody but its law says (the database's rearguard
//! form).
//!
//! Not yet: postcodes and IP addresses (404 that says so; they come with the services `postcode` and `ip`), holidays beside
//! `is_weekend` (with `holidays`). Airports only by the codes that GeoNames gives to cities: LAX is found, LHR is not.

#[cfg(feature = "implementation")]
mod abbreviations;
#[cfg(feature = "implementation")]
mod aliases;
mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod locate;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod zone;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
