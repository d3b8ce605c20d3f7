//! A connection wrapper that times out if the peer stops reading or never sends its first bytes.

use crate::send_budget::Backlog;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep_until};

/// A connection that fails if its first byte takes longer than `limit` to arrive, or if a write is blocked for that
/// long. It fails sooner if the send budget needs the memory that waits for it.
pub struct TimeoutStream<S> {
    stream: S,
    limit: Duration,
    backlog: Backlog,
    timer: Pin<Box<Sleep>>,
    /// Whether the timer is waiting for the first byte to arrive.
    awaits_first_byte: bool,
    /// Whether the timer is waiting for a blocked write.
    is_write_blocked: bool,
}

impl<S> TimeoutStream<S> {
    pub fn new(stream: S, limit: Duration, backlog: Backlog) -> TimeoutStream<S> {
        let timer = Box::pin(sleep_until(Instant::now() + limit));
        TimeoutStream { stream, limit, backlog, timer, awaits_first_byte: true, is_write_blocked: false }
    }

    fn check_budget(&self, cx: &mut Context<'_>) -> io::Result<()> {
        match self.backlog.poll_dropped(cx) {
            Poll::Ready(()) => {
                Err(io::Error::other("the peer does not read, and its unsent replies need too much memory"))
            }
            Poll::Pending => Ok(()),
        }
    }

    fn watch<T>(&mut self, cx: &mut Context<'_>, wrote: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        self.check_budget(cx)?;
        if wrote.is_ready() {
            self.is_write_blocked = false;
            return wrote;
        }
        if !self.is_write_blocked {
            self.is_write_blocked = true;
            self.timer.as_mut().reset(Instant::now() + self.limit);
        }
        ready!(self.timer.as_mut().poll(cx));
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "the peer does not read")))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for TimeoutStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        // A client can stall HTTP/2 or a stream without blocking a write.
        self.check_budget(cx)?;
        let read = Pin::new(&mut self.stream).poll_read(cx, buf);
        if !self.awaits_first_byte {
            return read;
        }
        if read.is_ready() {
            self.awaits_first_byte = false;
            return read;
        }
        ready!(self.timer.as_mut().poll(cx));
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "the peer sent nothing in time")))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TimeoutStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let wrote = Pin::new(&mut self.stream).poll_write(cx, buf);
        self.watch(cx, wrote)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let wrote = Pin::new(&mut self.stream).poll_write_vectored(cx, bufs);
        self.watch(cx, wrote)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        self.watch(cx, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        // TLS still has to send its closing alert.
        let closed = Pin::new(&mut self.stream).poll_shutdown(cx);
        self.watch(cx, closed)
    }
}
