//! One framed connection. It has no task of its own: the task that holds it drives its reads and writes.

use super::frame::{Frame, FrameError};
use super::socket::Socket;
use bytes::{Buf, BytesMut};
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker, ready};
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The size of the read buffer. Frames are split off it without copying.
const READ_BYTES: usize = 16 << 10;
/// A buffer that grew beyond this size for one large frame is freed once it is empty.
const KEPT_BYTES_MAX: usize = 256 << 10;

/// What happened on a link.
#[derive(Debug, PartialEq, Eq)]
pub enum LinkEvent {
    /// Bytes were read, so there may be new frames.
    Read,
    /// All queued bytes were written.
    Written,
}

/// Why a connection is over.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    #[error("closed by the other side")]
    Closed,
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Frame(#[from] FrameError),
}

pub struct Link {
    stream: Box<dyn Socket>,
    input: BytesMut,
    out: BytesMut,
    /// The stream's own buffer (TLS has one) holds bytes that need a flush.
    unflushed: bool,
    /// The total bytes queued, and the total of those that were written to the stream.
    put: u64,
    handed: u64,
}

impl Link {
    pub fn new(stream: Box<dyn Socket>) -> Link {
        let input = BytesMut::with_capacity(READ_BYTES);
        Link { stream, input, out: BytesMut::new(), unflushed: false, put: 0, handed: 0 }
    }

    pub fn stream(&mut self) -> &mut dyn Socket {
        &mut *self.stream
    }

    /// Queues a frame. It has been written completely once [`Link::handed`] reaches the returned count.
    pub fn put(&mut self, frame: &Frame) -> u64 {
        let before = self.out.len();
        frame.encode(&mut self.out);
        self.put += (self.out.len() - before) as u64;
        self.put
    }

    /// Whether both this link's buffer and the stream's are empty.
    pub fn is_flushed(&self) -> bool {
        self.out.is_empty() && !self.unflushed
    }

    /// Writes what the stream accepts without blocking, from any thread. The next [`Link::turn`] handles the rest, and
    /// any error.
    pub fn write_now(&mut self) {
        let _ = self.poll_out(&mut Context::from_waker(Waker::noop()));
    }

    pub fn handed(&self) -> u64 {
        self.handed
    }

    pub fn unsent(&self) -> usize {
        self.out.len()
    }

    /// Takes the next complete frame from the read buffer.
    pub fn next(&mut self) -> Result<Option<Frame>, FrameError> {
        Frame::decode(&mut self.input)
    }

    /// Writes queued bytes and reads new ones, and returns when either has made progress. It is cancel-safe.
    pub async fn turn(&mut self, reading: bool) -> Result<LinkEvent, LinkError> {
        poll_fn(|cx| self.poll(cx, reading)).await
    }

    /// The polling form of [`Link::turn`], for callers that share the link.
    pub fn poll(&mut self, cx: &mut Context<'_>, reading: bool) -> Poll<Result<LinkEvent, LinkError>> {
        let written = self.poll_out(cx);
        // Read even if the write failed, because the peer may have sent the reason for a rejection.
        if reading && let Poll::Ready(read) = self.poll_in(cx) {
            return Poll::Ready(read.map(|()| LinkEvent::Read));
        }
        written.map(|written| Ok(written.map(|()| LinkEvent::Written)?))
    }

    /// Writes and flushes the queued bytes. It is ready only if there were some and all of them are now written.
    fn poll_out(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.out.is_empty() {
            let handed = ready!(Pin::new(&mut self.stream).poll_write(cx, &self.out))?;
            if handed == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.unflushed = true;
            self.handed += handed as u64;
            self.out.advance(handed);
        }
        if !self.unflushed {
            return Poll::Pending;
        }
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        self.unflushed = false;
        if self.out.capacity() > KEPT_BYTES_MAX {
            self.out = BytesMut::new();
        }
        Poll::Ready(Ok(()))
    }

    fn poll_in(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), LinkError>> {
        if self.input.capacity() - self.input.len() < READ_BYTES / 8 {
            self.input.reserve(READ_BYTES / 2);
        }
        Poll::Ready(match ready!(pin!(self.stream.read_buf(&mut self.input)).poll(cx)) {
            Ok(0) => Err(LinkError::Closed),
            Ok(_) => Ok(()),
            // A peer that crashes closes the connection without a TLS `close_notify`.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(LinkError::Closed),
            Err(error) => Err(error.into()),
        })
    }

    /// Waits for the next frame and returns it.
    pub async fn receive(&mut self) -> Result<Frame, LinkError> {
        loop {
            if let Some(frame) = self.next()? {
                return Ok(frame);
            }
            self.turn(true).await?;
        }
    }

    /// Writes all queued bytes.
    pub async fn flush(&mut self) -> Result<(), LinkError> {
        while !self.is_flushed() {
            self.turn(false).await?;
        }
        Ok(())
    }

    /// Flushes, and waits until the peer has closed. Closing with unread bytes would reset the connection, and the
    /// reset could overtake our last frames.
    pub async fn part(mut self) {
        if self.flush().await.is_ok() && self.stream.shutdown().await.is_ok() {
            loop {
                self.input.clear();
                if self.turn(true).await.is_err() {
                    return;
                }
            }
        }
    }
}
