//! QR codes: at an address that nobody can guess, or inline.
//!
//! A code is drawn once and kept, a kilobyte or so: a visitor, who may be anybody, costs a read and nothing of the CPU pool.
//!
//! Not yet: reading a code from a picture.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod content;
#[cfg(feature = "implementation")]
mod draw;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod symbol;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
