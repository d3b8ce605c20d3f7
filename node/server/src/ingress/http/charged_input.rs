//! Counts a large request on a WebSocket in the send budget. The library holds a message until its last byte has
//! arrived, and keeps the buffer until the socket closes.

use crate::send_budget::{Backlog, Charge};
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The bytes that every connection may send without a charge.
const FREE_BYTES: usize = 64 << 10;

/// A connection whose input counts, up to the size of the largest message.
pub struct ChargedInput<S> {
    stream: S,
    backlog: Option<Backlog>,
    charge: Option<Charge>,
    bytes: usize,
    bytes_max: usize,
}

impl<S> ChargedInput<S> {
    pub fn new(stream: S, backlog: Option<Backlog>, bytes_max: usize) -> ChargedInput<S> {
        ChargedInput { stream, backlog, charge: None, bytes: 0, bytes_max }
    }

    fn count(&mut self, read: usize) {
        self.bytes = self.bytes_max.min(self.bytes + read);
        if let Some(backlog) = self.backlog.as_ref().filter(|_| self.bytes > FREE_BYTES) {
            let charge = self.charge.get_or_insert_with(|| backlog.charge(0));
            charge.renew();
            charge.resize(self.bytes);
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for ChargedInput<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buffer))?;
        self.count(buffer.filled().len() - before);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for ChargedInput<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
