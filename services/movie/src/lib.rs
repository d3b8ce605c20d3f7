//! The `movie` service searches Wikidata or TMDB for films. Both return TMDB's ids for films and genres.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
