//! The `nft` service reads single ERC-721 tokens from an Ethereum node, and assets and collections from OpenSea.

mod api;
#[cfg(feature = "implementation")]
mod chain;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod metadata;
#[cfg(feature = "implementation")]
mod opensea;
#[cfg(feature = "implementation")]
mod records;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
