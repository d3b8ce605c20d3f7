//! The interface between the `email` service and the SMTP client of a node.
//!
//! Services have no sockets. The node puts an [`Smtp`] into its [`Resources`](sdk::Resources), and tests put in their
//! own.

mod server;

pub use server::{Login, Security, Server};

use futures::future::BoxFuture;
use sdk::Error;

/// The node's SMTP client.
pub struct Smtp(pub Box<dyn SmtpClient>);

/// Talks to the operator's SMTP server. Dropping a future closes its connection.
pub trait SmtpClient: Send + Sync {
    /// Connects, logs in and submits the mail to all of its recipients or to none. Without a mail, it only checks that
    /// the server can be used.
    fn submit(&self, server: Server, mail: Option<Envelope>) -> BoxFuture<'static, Result<(), Failure>>;
}

/// A mail with its sender and recipients. Everything is ASCII.
pub struct Envelope {
    pub from: String,
    pub recipients: Vec<String>,
    /// The headers and the body, with CRLF line endings.
    pub message: Vec<u8>,
}

/// The reason why a mail was not confirmed.
#[derive(Clone)]
pub struct Failure {
    /// The error, whose outcome is `not_run` if the server certainly did not accept the mail. Its detail omits the
    /// server's text, which may quote the mail or the password.
    pub error: Error,
    /// The recipient that the server rejected as nonexistent, if any.
    pub unknown_recipient: Option<String>,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure { error, unknown_recipient: None }
    }
}
