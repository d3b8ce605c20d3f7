//! An address book, with search, birthdays, and files in and out.
//!
//! Not yet: an index for searches, which read the contacts page by page.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod csv;
#[cfg(feature = "implementation")]
mod files;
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
