//! The `movie` service searches Wikidata or TMDB for films. Both return TMDB's ids for films and genres.

mod api;
#[cfg(feature = "implementation")]
mod search;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod tmdb;
#[cfg(feature = "implementation")]
mod wikidata;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
