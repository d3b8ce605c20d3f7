//! The task that owns a connection's socket. It writes queued requests and delivers each response to its caller.

use super::socket::{Socket, push};
use super::{CallResult, Control, Event, Outgoing, credit_frame};
use bytes::{Bytes, BytesMut};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::io::AsyncReadExt;
use tokio::sync::{mpsc, oneshot};
use wire::codec;
use wire::error::reasons::{BAD_BODY, STOPPING};
use wire::frame::{Frame, Kind};

/// The limit of the output buffer. While the buffer is this full, no calls are taken from the queue.
const UNSENT_MAX: usize = 1 << 20;
/// How many calls are taken from the queue at once and sent in one write.
const BATCH: usize = 256;
/// If a caller gives up after waiting at least this long, and nothing was received meanwhile, the connection is
/// considered dead, even if TCP has not noticed.
const DEAD_AFTER: Duration = Duration::from_secs(3);

enum Waiting {
    Call(oneshot::Sender<CallResult>, Instant),
    Stream(mpsc::Sender<Event>),
}

pub struct Driver {
    waiting: BTreeMap<u64, Waiting>,
    input: BytesMut,
    out: BytesMut,
    /// Whether TLS may still be buffering some of the bytes that were written.
    unflushed: bool,
    last_received: Instant,
    /// Whether the node is shutting down. It still answers the calls that it has, but is sent no new ones.
    stopping: bool,
}

impl Driver {
    pub fn new(input: BytesMut) -> Driver {
        Driver {
            waiting: BTreeMap::new(),
            input,
            out: BytesMut::new(),
            unflushed: false,
            last_received: Instant::now(),
            stopping: false,
        }
    }

    /// Runs until the connection closes or its last handle is dropped, then reports the loss to every waiting caller.
    pub async fn run(
        mut self,
        stream: impl Socket,
        mut outgoing: mpsc::Receiver<Outgoing>,
        control: mpsc::UnboundedReceiver<Control>,
    ) {
        let why = self.drive(stream, &mut outgoing, control).await;
        tracing::debug!(why, waiting = self.waiting.len(), "a connection ended");
        // Close the queue first. Otherwise a call could enter it now and wait forever.
        outgoing.close();
        for (_, waiting) in std::mem::take(&mut self.waiting) {
            match waiting {
                Waiting::Call(answer, _) => drop(answer.send(CallResult::Lost { sent: true })),
                Waiting::Stream(items) => drop(items.try_send(Event::Lost)),
            }
        }
    }

    async fn drive(
        &mut self,
        mut stream: impl Socket,
        outgoing: &mut mpsc::Receiver<Outgoing>,
        mut control: mpsc::UnboundedReceiver<Control>,
    ) -> &'static str {
        let (mut reader, mut writer) = stream.halves();
        let mut batch = Vec::with_capacity(BATCH);
        loop {
            if self.stopping {
                // Close the queue, then drop the queued calls, which tells their callers that they were not sent.
                outgoing.close();
                while outgoing.try_recv().is_ok() {}
                if self.waiting.is_empty() {
                    return "the node is stopping";
                }
            }
            tokio::select! {
                biased;
                Some(control) = control.recv() => {
                    if !self.handle_control(control) {
                        return "the node stopped responding";
                    }
                }
                taken = outgoing.recv_many(&mut batch, BATCH), if self.out.len() < UNSENT_MAX && !self.stopping => {
                    if taken == 0 {
                        return "no caller is left";
                    }
                    let now = Instant::now();
                    batch.drain(..).for_each(|request| self.take(request, now));
                }
                wrote = push(&mut writer, &mut self.out), if self.unflushed || !self.out.is_empty() => {
                    let Ok(written) = wrote else { return "cannot write" };
                    self.unflushed = written > 0;
                }
                read = reader.read_buf(&mut self.input) => {
                    let Ok(1..) = read else { return "the node closed it" };
                    self.last_received = Instant::now();
                    loop {
                        match Frame::decode(&mut self.input) {
                            Ok(Some(frame)) => match self.deliver(frame) {
                                Some(()) => {}
                                None => return "the node violated the protocol",
                            },
                            Ok(None) => break,
                            Err(_) => return "the node violated the protocol",
                        }
                    }
                }
            }
        }
    }

    fn take(&mut self, request: Outgoing, now: Instant) {
        match request {
            // The caller has stopped waiting, so the call need not be sent.
            Outgoing::Call { answer, .. } if answer.is_closed() => {}
            Outgoing::Call { frame, answer } => {
                frame.encode(&mut self.out);
                self.waiting.insert(frame.stream, Waiting::Call(answer, now));
            }
            Outgoing::Open { items, .. } if items.is_closed() => {}
            Outgoing::Open { frame, items, credit } => {
                frame.encode(&mut self.out);
                credit_frame(frame.stream, credit).encode(&mut self.out);
                self.waiting.insert(frame.stream, Waiting::Stream(items));
            }
        }
    }

    /// Handles a cancellation or a grant of flow-control credit. Returns false if the connection is dead.
    fn handle_control(&mut self, control: Control) -> bool {
        match control {
            Control::Cancel(stream) => {
                if let Some(waiting) = self.waiting.remove(&stream) {
                    Frame::new(Kind::Cancel, stream, Bytes::new()).encode(&mut self.out);
                    if let Waiting::Call(_, sent) = waiting {
                        return self.last_received > sent || sent.elapsed() < DEAD_AFTER;
                    }
                }
            }
            Control::Credit(stream, items) => {
                if self.waiting.contains_key(&stream) {
                    credit_frame(stream, items).encode(&mut self.out);
                }
            }
        }
        true
    }

    /// Delivers a frame to its caller. Returns `None` if the node violated the protocol.
    fn deliver(&mut self, frame: Frame) -> Option<()> {
        let stream = frame.stream;
        match (frame.kind, self.waiting.get(&stream)) {
            (Kind::Reply | Kind::Item | Kind::End | Kind::Error, None) => {
                // This frame answers a cancelled call, unless its stream id is 0. Stream 0 stands for the connection
                // itself, and the node uses it to announce that it is closing the connection or soon will.
                let error = || codec::decode::<wire::Error>(&frame.payload).ok();
                self.stopping |= stream == 0 && error().is_some_and(|error| error.is(&STOPPING));
                return (stream != 0 || self.stopping).then_some(());
            }
            (Kind::Live, None) => return Some(()),
            (Kind::Live, Some(Waiting::Call(..))) => {
                // The caller expects one reply, but the endpoint is a stream. Fail only this call.
                Frame::new(Kind::Cancel, stream, Bytes::new()).encode(&mut self.out);
                if let Some(Waiting::Call(answer, _)) = self.waiting.remove(&stream) {
                    let detail = "this endpoint is a stream: open it with `stream` or `stream_json`";
                    drop(answer.send(CallResult::Failed(BAD_BODY.refuse(detail), None)));
                }
                return Some(());
            }
            (Kind::Live, Some(Waiting::Stream(items))) => {
                return items.try_send(Event::Live).ok().or_else(|| items.is_closed().then_some(()));
            }
            (Kind::Item, Some(Waiting::Stream(items))) => {
                let item = codec::decode(&frame.payload).ok()?;
                // A full channel means that the node exceeded its credit. A closed one means that the reader has left.
                return items.try_send(Event::Item(item)).ok().or_else(|| items.is_closed().then_some(()));
            }
            (Kind::Reply | Kind::End | Kind::Error, Some(_)) => {}
            _ => return None,
        }
        match (frame.kind, self.waiting.remove(&stream)?) {
            (Kind::Reply, Waiting::Call(answer, _)) => {
                drop(answer.send(CallResult::Reply(codec::decode(&frame.payload).ok()?)))
            }
            (Kind::Error, Waiting::Call(answer, _)) => {
                let trace_id = Some(frame.trace.trace).filter(|id| *id != [0; 16]);
                drop(answer.send(CallResult::Failed(codec::decode(&frame.payload).ok()?, trace_id)))
            }
            (Kind::Error, Waiting::Stream(items)) => {
                drop(items.try_send(Event::Failed(codec::decode(&frame.payload).ok()?)))
            }
            (Kind::End, Waiting::Stream(items)) => drop(items.try_send(Event::End)),
            _ => return None,
        }
        Some(())
    }
}
