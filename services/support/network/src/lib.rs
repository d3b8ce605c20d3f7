//! Network access for services that do more than call a provider over HTTP.
//!
//! A service cannot open sockets itself. The node implements [`Sockets`] and [`browser::Browser`], restricts the
//! addresses that they may connect to, and passes them in as resources. Tests pass in [`scripted::Scripted`].

pub mod address;
pub mod browser;
mod cache;
#[cfg(feature = "dns")]
pub mod dns;
pub mod http;
pub mod scripted;
mod sockets;

pub use cache::{Cache, Cached};
pub use sockets::{
    CONNECTION_REFUSED, Connection, ICMP_DENIED, Network, Sockets, Target, UNKNOWN_HOST, sockets, within,
};
