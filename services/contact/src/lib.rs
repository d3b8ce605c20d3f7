//! The `contact` service: an address book with search, upcoming birthdays, and import and export as vCard or CSV.
//!
//! Searches have no index and scan the contacts page by page. A contact has no photo.

mod api;
#[cfg(feature = "implementation")]
mod birthday;
#[cfg(feature = "implementation")]
mod book;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod csv;
#[cfg(feature = "implementation")]
mod export;
#[cfg(feature = "implementation")]
mod fields;
#[cfg(feature = "implementation")]
mod import;
#[cfg(feature = "implementation")]
mod phone;
#[cfg(feature = "implementation")]
mod search;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod vcard;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
