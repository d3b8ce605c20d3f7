//! The fetches and the calls to streaming endpoints that one invocation has open.
//!
//! Nothing is buffered here. A piece is read when the guest asks for it, and a write returns when the piece has been
//! passed on, so the slower side sets the pace.

use crate::engine::{STREAMS_MAX, StreamCall, StreamReply};
use crate::gateway::Pieces;
use crate::http::{BODY_BYTES_MAX, Header, HttpResponse};
use crate::reasons::LIMIT_EXCEEDED;
use futures::channel::mpsc;
use futures::future::{BoxFuture, Either, select};
use futures::{FutureExt, StreamExt, TryStreamExt};
use sdk::fetch::{Fetched, Streamed};
use sdk::{Bytes, Cx, Error, Result};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use wire::error::reasons::BAD_BODY;

/// How long a fetch waits for a short body of known length to arrive completely. If the guest then forwards the
/// response, it is not streamed, so it can be compressed and stored for retries.
const WHOLE_WITHIN: Duration = Duration::from_millis(100);

pub(crate) type Reply<'a> = BoxFuture<'a, Result<StreamReply>>;

/// The open streams by their numbers. A read or write takes its end of the stream out of the map while it runs, so
/// dropping the operation closes that end.
#[derive(Default)]
pub(crate) struct Streams(Mutex<BTreeMap<u32, Ends>>);

#[derive(Default)]
struct Ends {
    incoming: Option<Pieces>,
    /// The body of a fetch's request. `None` is sent to complete it.
    outgoing: Option<mpsc::Sender<Option<Vec<u8>>>>,
}

impl Streams {
    /// Returns a request body that consists of the guest's writes to `stream`. Reading the body fails if the guest
    /// closes the stream without [`StreamCall::End`].
    pub fn upload(&self, stream: u32) -> Result<Pieces> {
        let (outgoing, written) = mpsc::channel(0);
        self.add(stream, Some(outgoing))?;
        let next = |mut written: mpsc::Receiver<Option<Vec<u8>>>| async move {
            Ok(written.next().await.ok_or_else(closed)?.map(|piece| (piece, written)))
        };
        Ok(futures::stream::try_unfold(written, next).boxed())
    }

    /// Waits for the response to a request for `url`. If its body has not arrived completely, the rest can be read from
    /// `stream`. A journal stores only complete responses, so with `is_journalled` it also waits briefly for a body of
    /// unknown length, unless that is a stream of events.
    pub fn fetch<'a>(
        &'a self,
        cx: &'a Cx,
        stream: u32,
        url: String,
        opening: BoxFuture<'a, Result<Streamed>>,
        is_journalled: bool,
    ) -> Result<Reply<'a>> {
        self.add(stream, None)?;
        let fetching = async move {
            let mut opened = opening.await?;
            let length = opened.head.header("content-length").and_then(|length| length.parse::<usize>().ok());
            let has_events = opened.head.header("content-type").is_some_and(|kind| kind.contains("event-stream"));
            let is_short = length.map_or(is_journalled && !has_events, |length| length <= BODY_BYTES_MAX);
            let is_whole = is_short && gather(cx, &mut opened).await?;
            let redirected_to = Some(opened.head.url.clone()).filter(|last| *last != url);
            let reply = StreamReply { response: response_of(opened.head), redirected_to, has_more: !is_whole };
            Ok((reply, opened.body.map_ok(Vec::from).boxed()))
        };
        Ok(self.keep(stream, fetching).boxed())
    }

    /// Waits until a streaming endpoint has accepted the call. Its items can then be read from `stream`.
    pub fn open(&self, stream: u32, opening: BoxFuture<'static, Result<Pieces>>) -> Result<Reply<'_>> {
        self.add(stream, None)?;
        let opening = async move { Ok((StreamReply::piece(vec![], true), opening.await?)) };
        Ok(self.keep(stream, opening).boxed())
    }

    /// Starts an operation on an open stream.
    pub fn operate(&self, stream: u32, call: StreamCall) -> Reply<'_> {
        match call {
            StreamCall::Read => {
                let incoming = self.lock().get_mut(&stream).and_then(|ends| ends.incoming.take());
                let reading = async move {
                    let mut incoming = incoming.ok_or_else(closed)?;
                    let piece = incoming.next().await.transpose()?;
                    let has_more = piece.is_some();
                    Ok((StreamReply::piece(piece.unwrap_or_default(), has_more), incoming))
                };
                self.keep(stream, reading).boxed()
            }
            StreamCall::Write(piece) => self.write(stream, Some(piece.0)).boxed(),
            StreamCall::End => self.write(stream, None).boxed(),
            StreamCall::Close => {
                self.lock().remove(&stream);
                async { Ok(StreamReply::default()) }.boxed()
            }
            _ => async { Err(closed()) }.boxed(),
        }
    }

    fn add(&self, stream: u32, outgoing: Option<mpsc::Sender<Option<Vec<u8>>>>) -> Result<()> {
        let mut streams = self.lock();
        if streams.len() >= STREAMS_MAX && !streams.contains_key(&stream) {
            return Err(LIMIT_EXCEEDED.because(format!("one invocation may have at most {STREAMS_MAX} streams open")));
        }
        streams.entry(stream).or_insert(Ends { incoming: None, outgoing });
        Ok(())
    }

    /// Waits for `reading`. If there is more to read, this stores the stream's reader for the next read. Otherwise it
    /// closes the stream.
    async fn keep(
        &self,
        stream: u32,
        reading: impl Future<Output = Result<(StreamReply, Pieces)>>,
    ) -> Result<StreamReply> {
        match reading.await {
            Ok((reply, incoming)) if reply.has_more => {
                self.lock().get_mut(&stream).ok_or_else(closed)?.incoming = Some(incoming);
                Ok(reply)
            }
            ended => {
                self.lock().remove(&stream);
                ended.map(|(reply, _)| reply)
            }
        }
    }

    async fn write(&self, stream: u32, piece: Option<Vec<u8>>) -> Result<StreamReply> {
        let outgoing = self.lock().get_mut(&stream).and_then(|ends| ends.outgoing.take());
        let mut outgoing = outgoing.ok_or_else(closed)?;
        std::future::poll_fn(|waker| outgoing.poll_ready(waker)).await.map_err(|_| closed())?;
        outgoing.start_send(piece).map_err(|_| closed())?;
        self.lock().get_mut(&stream).ok_or_else(closed)?.outgoing = Some(outgoing);
        Ok(StreamReply::default())
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u32, Ends>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Appends the pieces that arrive within [`WHOLE_WITHIN`] to `opened.head.body`, and returns whether the body has
/// ended.
async fn gather(cx: &Cx, opened: &mut Streamed) -> Result<bool> {
    let mut late = pin!(cx.sleep(WHOLE_WITHIN));
    while opened.head.body.len() <= BODY_BYTES_MAX {
        match select(opened.body.next(), &mut late).await {
            Either::Left((Some(piece), _)) => opened.head.body.extend_from_slice(&piece?),
            Either::Left((None, _)) => return Ok(true),
            Either::Right(_) => break,
        }
    }
    Ok(false)
}

pub(crate) fn response_of(fetched: Fetched) -> HttpResponse {
    let headers = fetched.headers.into_iter().map(|(name, value)| Header { name, value }).collect();
    HttpResponse { status: fetched.status, headers, body: Bytes(fetched.body), stored: None }
}

pub(crate) fn closed() -> Error {
    BAD_BODY.refuse("the stream is closed")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_waits_for_the_reader_and_an_abandoned_body_is_not_complete() {
        let streams = Streams::default();
        let write = |stream, byte| streams.operate(stream, StreamCall::Write(Bytes(vec![byte])));
        let [mut completed, mut abandoned] = [1, 2].map(|stream| streams.upload(stream).unwrap());
        let next = |body: &mut Pieces| body.next().now_or_never().unwrap().map(|piece| piece.ok());
        assert!(write(1, 7).now_or_never().unwrap().is_ok());
        let mut end = streams.operate(1, StreamCall::End);
        assert!((&mut end).now_or_never().is_none());
        assert_eq!(next(&mut completed), Some(Some(vec![7])));
        assert!(end.now_or_never().unwrap().is_ok());
        assert_eq!(next(&mut completed), None);
        drop(streams.operate(2, StreamCall::Close));
        assert_eq!(next(&mut abandoned), Some(None));
        assert!(write(2, 7).now_or_never().unwrap().is_err());
    }

    #[test]
    fn a_stream_counts_towards_the_limit_until_it_has_ended() {
        let streams = Streams::default();
        let open = |stream| streams.open(stream, async { Ok(futures::stream::empty().boxed()) }.boxed());
        for stream in 1..=STREAMS_MAX as u32 {
            assert!(open(stream).unwrap().now_or_never().unwrap().unwrap().has_more);
        }
        assert!(open(99).is_err());
        assert!(!streams.operate(1, StreamCall::Read).now_or_never().unwrap().unwrap().has_more);
        assert!(open(99).is_ok());
    }
}
