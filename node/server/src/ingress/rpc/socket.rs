//! Abstracts over a client's connection, which is plain TCP, TLS or a tunnel.

use bytes::BytesMut;
use std::io;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, DuplexStream};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

/// The byte stream that a [`super::connection::Connection`] runs over.
pub trait Socket: AsyncRead + AsyncWrite + Unpin + Send {
    /// Splits the connection into its read and write halves. A plain TCP connection, which most local calls use, can be
    /// split without a lock.
    fn halves(&mut self) -> (impl AsyncRead + Unpin + Send, impl AsyncWrite + Unpin + Send);
}

impl Socket for TcpStream {
    fn halves(&mut self) -> (impl AsyncRead + Unpin + Send, impl AsyncWrite + Unpin + Send) {
        self.split()
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Socket for TlsStream<S> {
    fn halves(&mut self) -> (impl AsyncRead + Unpin + Send, impl AsyncWrite + Unpin + Send) {
        tokio::io::split(self)
    }
}

impl Socket for DuplexStream {
    fn halves(&mut self) -> (impl AsyncRead + Unpin + Send, impl AsyncWrite + Unpin + Send) {
        tokio::io::split(self)
    }
}

/// Writes as much of `out` as the socket accepts now. If `out` is empty, it flushes the data that TLS has buffered and
/// returns 0.
pub async fn push(writer: &mut (impl AsyncWrite + Unpin), out: &mut BytesMut) -> io::Result<usize> {
    if out.is_empty() {
        return writer.flush().await.map(|()| 0);
    }
    match writer.write_buf(out).await? {
        0 => Err(io::ErrorKind::WriteZero.into()),
        written => Ok(written),
    }
}
