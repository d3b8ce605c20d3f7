//! The interface between the `email` service and the SMTP client of a node.
//!
//! Services have no sockets. The node puts an [`Smtp`] into its [`Resources`](sdk::Resources), and tests put in their
//! own.

mod server;

pub use server::{Login, Security, Server};

use futures::future::BoxFuture;
use sdk::{Error, Result};

/// The node's SMTP client.
pub struct Smtp(pub Box<dyn SmtpClient>);

/// Talks to the operator's SMTP server. Dropping a future closes its connection.
pub trait SmtpClient: Send + Sync {
    /// Connects, logs in and submits the mail to the recipients that the server accepts, and returns the others. Without
    /// a mail, it only checks that the server can be used.
    ///
    /// An error has the outcome `not_run` if the server certainly did not accept the mail. Its detail omits the server's
    /// text, which may quote the mail or the password.
    fn submit(&self, server: Server, mail: Option<Envelope>) -> BoxFuture<'static, Result<Vec<Refusal>>>;
}

/// A mail with its sender and recipients. Everything is ASCII.
pub struct Envelope {
    pub from: String,
    pub recipients: Vec<String>,
    /// The headers and the body, with CRLF line endings.
    pub message: Vec<u8>,
}

/// A recipient for whom the server has not confirmed the mail.
#[derive(Clone)]
pub struct Refusal {
    pub recipient: String,
    /// The error, which has a status of 500 or more if the refusal is temporary. Its outcome is `unknown` if the server may
    /// have accepted the mail.
    pub error: Error,
    /// Whether the server has said that the recipient does not exist.
    pub is_unknown: bool,
}
