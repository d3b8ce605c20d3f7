//! The interface to the node's TCP, UDP and ICMP sockets.

use futures::future::{BoxFuture, Either, select};
use sdk::fetch::{ChosenBy, Host, OUTBOUND_OFF};
use sdk::{Cx, Reason, Result};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// The host's name does not resolve.
pub const UNKNOWN_HOST: Reason = Reason::not_found("unknown_host");
/// The host is up, and nothing listens on the port.
pub const CONNECTION_REFUSED: Reason = Reason { code: 502, word: "connection_refused" };
/// The operating system does not let the node send ICMP.
pub const ICMP_DENIED: Reason = Reason::unavailable("icmp_denied");

/// A server to connect to, and the account on whose behalf it is called.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    pub host: Host,
    pub port: u16,
    pub chosen_by: ChosenBy,
    /// The account whose share of the node's connections is used.
    pub account: Arc<str>,
}

impl Target {
    /// A server whose address came from a caller or from another server. The address must pass the address guard, which
    /// is the node's check of outbound connections.
    pub fn of_caller(cx: &Cx, host: Host, port: u16) -> Target {
        Target { host, port, chosen_by: ChosenBy::Caller, account: cx.account() }
    }

    /// A server whose address comes from a setting. It may be on a private network.
    pub fn of_operator(cx: &Cx, host: Host, port: u16) -> Target {
        Target { chosen_by: ChosenBy::Operator, ..Target::of_caller(cx, host, port) }
    }
}

/// The node's sockets. Errors have the reasons of this crate and of [`sdk::fetch`]. Except for [`Sockets::echo`], the
/// methods wait without a limit, so call them through [`within`].
pub trait Sockets: Send + Sync {
    /// Checks that the host resolves and may be called, without sending anything to it.
    fn resolve<'a>(&'a self, target: &'a Target) -> BoxFuture<'a, Result<()>>;
    /// Opens a TCP connection.
    fn connect<'a>(&'a self, target: &'a Target) -> BoxFuture<'a, Result<Box<dyn Connection>>>;
    /// Sends one UDP datagram from a new port, and returns the first one that the target sends back.
    fn exchange<'a>(&'a self, target: &'a Target, datagram: &'a [u8]) -> BoxFuture<'a, Result<Vec<u8>>>;
    /// Sends `count` ICMP echo requests 200 ms apart, and returns the round-trip times of the replies that arrive up to
    /// a second after the last request. `token` identifies the replies.
    fn echo<'a>(&'a self, target: &'a Target, count: u8, token: [u8; 16]) -> BoxFuture<'a, Result<Vec<Duration>>>;
}

/// A TCP connection. Dropping it closes it.
pub trait Connection: Send {
    /// Sends all of the bytes.
    fn write<'a>(&'a mut self, bytes: &'a [u8]) -> BoxFuture<'a, Result<()>>;
    /// Appends the next bytes to `buffer`. Returns false if the server has closed the connection.
    fn read<'a>(&'a mut self, buffer: &'a mut Vec<u8>) -> BoxFuture<'a, Result<bool>>;
}

/// The resource that holds the node's sockets.
pub struct Network(pub Arc<dyn Sockets>);

/// Returns the node's sockets.
pub fn sockets(cx: &Cx) -> Result<Arc<dyn Sockets>> {
    let network = cx.node_context().resource::<Network>();
    Ok(network.ok_or_else(|| OUTBOUND_OFF.refuse("this node cannot connect to other servers"))?.0.clone())
}

/// Runs `work`, and cancels it and returns `None` if it takes longer than `limit`.
pub async fn within<T>(cx: &Cx, limit: Duration, work: impl Future<Output = T>) -> Option<T> {
    match select(pin!(work), pin!(cx.sleep(limit))).await {
        Either::Left((result, _)) => Some(result),
        Either::Right(_) => None,
    }
}
