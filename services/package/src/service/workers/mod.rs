//! Passes the calls of an installation to *workers*, which are its owner's own programs. Nothing here is stored.
//!
//! | module | job |
//! |---|---|
//! | [`ticket`], [`answer`] | read the parts of a `Reply` |
//! | [`pool`] | holds the workers that are connected to this node, and the calls that wait for one |
//! | [`link`] | carries conversations between nodes |
//! | [`hub`] | joins a pool with a link, and serves the conversations that other nodes begin |
//! | [`dispatch`] | finds a worker for a call, on any node |
//! | [`endpoints`] | implements `Serve`, `Reply` and `Workers` |
//! | [`survey`] | tells the doctor of missing workers |
//!
//! The server authorises those three endpoints, and makes their calls in the installation's account.

mod answer;
mod dispatch;
pub mod endpoints;
mod hub;
mod link;
mod pool;
pub mod survey;
mod ticket;

pub use dispatch::run;
pub use pool::Work;
