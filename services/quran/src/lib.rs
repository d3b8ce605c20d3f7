//! The `quran` service has the chapters and the Arabic text built in. Translations, commentary and summaries come from
//! the Quran Foundation.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
