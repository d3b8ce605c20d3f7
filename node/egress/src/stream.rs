//! The type of an open connection.

use tokio::io::{AsyncRead, AsyncWrite};

/// A connection to another server, which may run through a proxy or under TLS.
pub trait Stream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Sync + Unpin> Stream for S {}
