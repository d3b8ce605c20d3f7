//! Counts a response's body in the [send budget](crate::send_budget) until the socket has taken it.

use crate::send_budget::{Backlog, Charge};
use axum::body::{Body, HttpBody};
use bytes::{Buf, Bytes};
use hyper::body::{Frame, SizeHint};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

pub struct ChargedBody {
    body: Body,
    backlog: Backlog,
    /// The charge for a body that is complete in memory. Over HTTP/2, hyper may not ask for it until the client has room.
    whole: Option<Charge>,
}

/// A part of a body, which hyper keeps until it is written.
pub struct ChargedBytes {
    bytes: Bytes,
    charge: Charge,
}

impl ChargedBody {
    pub fn new(body: Body, backlog: Backlog) -> ChargedBody {
        // A body that is produced piece by piece states its length only in a header.
        let whole = body.size_hint().exact().map(|bytes| backlog.charge(bytes as usize));
        ChargedBody { body, backlog, whole }
    }
}

impl HttpBody for ChargedBody {
    type Data = ChargedBytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<ChargedBytes>, axum::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        let with_charge = |bytes: Bytes| {
            let charge = self.whole.take().unwrap_or_else(|| self.backlog.charge(bytes.len()));
            ChargedBytes { bytes, charge }
        };
        Poll::Ready(frame.map(|frame| frame.map(|frame| frame.map_data(with_charge))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Buf for ChargedBytes {
    fn remaining(&self) -> usize {
        self.bytes.remaining()
    }

    fn chunk(&self) -> &[u8] {
        self.bytes.chunk()
    }

    fn advance(&mut self, count: usize) {
        self.bytes.advance(count);
        if count > 0 && !self.bytes.is_empty() {
            self.charge.renew();
        }
    }
}
