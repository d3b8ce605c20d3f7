//! A connection that sends a request in one write and reads one reply. It does as little work as possible, because the
//! workers take their CPU time from the store on the same machine.

use anyhow::{Context, Result, ensure};
use std::net::SocketAddr;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

pub struct Exchange<S = TcpStream> {
    stream: S,
    /// The request buffer, which the caller fills.
    pub out: Vec<u8>,
    input: Vec<u8>,
}

impl Exchange {
    pub async fn connect(at: SocketAddr) -> Result<Exchange> {
        let stream = TcpStream::connect(at).await.with_context(|| format!("cannot connect to {at}"))?;
        stream.set_nodelay(true)?;
        Ok(Exchange::over(stream))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Exchange<S> {
    pub fn over(stream: S) -> Exchange<S> {
        Exchange { stream, out: Vec::with_capacity(1024), input: Vec::with_capacity(4096) }
    }

    /// Sends `out`, and reads until the reply is complete. `whole` returns the length of a complete reply, or `None` if
    /// more bytes are needed. Each request has exactly one reply, so any further bytes are an error.
    pub async fn run(&mut self, whole: impl Fn(&[u8]) -> Result<Option<usize>>) -> Result<&[u8]> {
        self.stream.write_all(&self.out).await?;
        self.out.clear();
        self.input.clear();
        loop {
            ensure!(self.stream.read_buf(&mut self.input).await? > 0, "the store closed the connection");
            if let Some(length) = whole(&self.input)? {
                ensure!(length == self.input.len(), "the store sent more than it was asked for");
                return Ok(&self.input);
            }
        }
    }
}

/// Returns the offset of the first occurrence of `what` in `bytes`.
pub fn find(bytes: &[u8], what: &[u8]) -> Option<usize> {
    bytes.windows(what.len()).position(|window| window[0] == what[0] && window == what)
}
