//! The byte stream under a connection. It is TLS over TCP in production, and plain TCP or an in-memory pipe in tests.

use std::io;
use std::os::fd::AsFd;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream};
use tokio::net::TcpStream;

/// A bidirectional byte stream that gives access to its underlying TCP connection, if it has one.
pub trait Socket: AsyncRead + AsyncWrite + Unpin + Send + 'static {
    fn tcp(&mut self) -> Option<&mut TcpStream>;
}

impl Socket for TcpStream {
    fn tcp(&mut self) -> Option<&mut TcpStream> {
        Some(self)
    }
}

impl Socket for DuplexStream {
    fn tcp(&mut self) -> Option<&mut TcpStream> {
        None
    }
}

impl Socket for Box<dyn Socket> {
    fn tcp(&mut self) -> Option<&mut TcpStream> {
        (**self).tcp()
    }
}

impl<S: Socket> Socket for tokio_rustls::client::TlsStream<S> {
    fn tcp(&mut self) -> Option<&mut TcpStream> {
        self.get_mut().0.tcp()
    }
}

impl<S: Socket> Socket for tokio_rustls::server::TlsStream<S> {
    fn tcp(&mut self) -> Option<&mut TcpStream> {
        self.get_mut().0.tcp()
    }
}

/// Disables Nagle's algorithm and enables TCP keep-alive, which detects a vanished peer on any class of connection.
pub fn tune(tcp: &TcpStream) -> io::Result<()> {
    tcp.set_nodelay(true)?;
    let probe = socket2::TcpKeepalive::new().with_time(Duration::from_secs(5)).with_interval(Duration::from_secs(2));
    socket2::SockRef::from(tcp).set_tcp_keepalive(&probe.with_retries(3))
}

/// Moves the connection to the I/O driver of the current runtime.
///
/// A socket is woken by the runtime in which it was created, wherever its task runs. Without this, a Raft connection
/// that was accepted on the request runtime would wait for user requests.
pub fn rehome(stream: &mut dyn Socket) -> io::Result<()> {
    if let Some(tcp) = stream.tcp() {
        // This duplicates the descriptor. The original is closed when the old value is dropped.
        let duplicate = std::net::TcpStream::from(tcp.as_fd().try_clone_to_owned()?);
        *tcp = TcpStream::from_std(duplicate)?;
    }
    Ok(())
}
