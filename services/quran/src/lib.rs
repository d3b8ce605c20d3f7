//! The `quran` service has the chapters and the Arabic text built in. Translations, commentary and summaries come from
//! the Quran Foundation.

mod api;
#[cfg(feature = "implementation")]
mod book;
#[cfg(feature = "implementation")]
mod foundation;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod search;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
