//! The `nft` service reads single ERC-721 tokens from an Ethereum node, and assets and collections from OpenSea.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
