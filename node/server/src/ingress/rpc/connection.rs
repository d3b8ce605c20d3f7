//! Serves one RPC connection. A single task reads frames, runs the calls and writes the replies. Replies that are ready
//! together are sent in one write.

use super::flow::{Arrived, Done, Flow, Step};
use super::socket::{Socket, push};
use super::table::{Codec, Live, Table};
use super::{Limits, hello, request, system};
use crate::accounts::Caller;
use crate::deadline::DEADLINE_GRACE;
use crate::ingress::{DRAIN, IngressResponse, IngressState, Operation, ResolvedEndpoint, declared, json, too_late};
use crate::limiter;
use crate::send_budget::{Backlog, Charge};
use crate::shutdown::Stop;
use bytes::{Bytes, BytesMut};
use futures::FutureExt;
use futures::stream::{AbortHandle, Abortable, FuturesUnordered, StreamExt};
use serde::Serialize;
use std::future::poll_fn;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::AsyncReadExt;
use tokio::time::sleep_until;
use wire::codec;
use wire::error::reasons;
use wire::frame::{FRAME_BYTES_MAX, Frame, HEADER_BYTES, Kind, Trace};
use wire::rpc::{Body, Call, Credit, Reply};
use wire::{Error, Outcome};

/// How often a busy connection checks for timed-out calls and a stalled peer.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How long a stopping node waits for the client to disconnect, which it does once it has its replies. Closing the
/// connection at once could lose requests and replies that are in transit.
const DISCONNECT_GRACE: Duration = Duration::from_millis(500);
/// The largest output buffer that a connection keeps while it has nothing to send.
const IDLE_BUFFER_BYTES_MAX: usize = 32 << 10;

pub struct Connection {
    ingress: Arc<IngressState>,
    caller: Caller,
    is_tunnel: bool,
    limits: Limits,
    table: Table,
    steps: FuturesUnordered<Step>,
    input: BytesMut,
    out: BytesMut,
    backlog: Backlog,
    /// The charge for `out`, which is renewed whenever the client takes some of it.
    charge: Option<Charge>,
    /// The most bytes that `out` has held.
    out_bytes_peak: usize,
    /// Whether TLS may still be buffering the end of the written data.
    unflushed: bool,
    /// When data was last received.
    last_received: Instant,
    /// When the incomplete incoming frame began. `stuck_since` is when the client stopped reading its replies.
    partial_since: Option<Instant>,
    stuck_since: Option<Instant>,
    /// Whether the client has been asked to switch to another node.
    leaving: bool,
    stopping: Option<Instant>,
}

impl Connection {
    /// Serves one client until it disconnects (`Ok`) or breaks a rule, which the error then names. `input` holds the
    /// beginning of its hello, which must be complete by `deadline`.
    pub async fn serve(
        mut stream: impl Socket,
        mut input: BytesMut,
        origin: hello::Origin,
        ingress: Arc<IngressState>,
        limits: Limits,
        deadline: tokio::time::Instant,
        mut stop: Stop,
    ) -> Result<(), String> {
        input.reserve(4 << 10);
        let is_tunnel = matches!(origin, hello::Origin::Tunnel(_));
        let admitted = tokio::select! {
            biased;
            () = stop.wait() => return Ok(()),
            admitted = hello::receive(&mut stream, &mut input, origin, &ingress, deadline) => admitted?,
        };
        let Some(caller) = admitted else { return Ok(()) };
        if stop.is_leaving() {
            // The client will try another address.
            return Ok(());
        }
        let now = Instant::now();
        let connection = Connection {
            caller,
            is_tunnel,
            backlog: ingress.gate.unsent.open(),
            charge: None,
            out_bytes_peak: 0,
            ingress,
            limits,
            table: Table::default(),
            steps: FuturesUnordered::new(),
            input,
            out: BytesMut::new(),
            unflushed: false,
            last_received: now,
            partial_since: None,
            stuck_since: None,
            leaving: false,
            stopping: None,
        };
        connection.run(stream, stop).await
    }

    async fn run(mut self, mut stream: impl Socket, mut stop: Stop) -> Result<(), String> {
        let (mut reader, mut writer) = stream.halves();
        let mut stop_too = stop.clone();
        let mut leave_signal = std::pin::pin!(stop_too.wait_to_leave());
        let mut stopped = std::pin::pin!(stop.wait());
        let mut timer = std::pin::pin!(sleep_until((self.last_received + self.limits.idle).into()));
        // A client may have sent calls immediately after its hello.
        self.handle_frames()?;
        loop {
            let may_disconnect = self.stopping.is_some_and(|since| since.elapsed() >= DISCONNECT_GRACE);
            if may_disconnect && self.table.is_empty() && !self.is_writing() {
                return Ok(());
            }
            if self.is_busy() && timer.deadline() > tokio::time::Instant::now() + CHECK_INTERVAL {
                timer.as_mut().reset(tokio::time::Instant::now() + CHECK_INTERVAL);
            }
            self.charge_output();
            let has_capacity = self.has_capacity();
            tokio::select! {
                biased;
                () = poll_fn(|cx| self.backlog.poll_dropped(cx)) => {
                    return Err("the client does not read, and its unsent replies need too much memory".into());
                }
                // Handle all futures that are ready first, so that one write carries all of their replies. That goes on
                // while the client does not read, because a reply that is left in its future would not be counted.
                Some(step) = self.steps.next(), if !self.steps.is_empty() => {
                    if let Ok((stream, done)) = step {
                        self.finish_step(stream, done);
                    }
                }
                wrote = push(&mut writer, &mut self.out), if self.is_writing() => {
                    // A peer that has disconnected no longer needs its replies, so this is not worth a warning.
                    let Ok(written) = wrote else { return Ok(()) };
                    self.stuck_since = None;
                    self.charge = None;
                    self.unflushed = written > 0;
                }
                read = reader.read_buf(&mut self.input), if has_capacity => {
                    let Ok(1..) = read else { return self.handle_disconnect() };
                    self.last_received = Instant::now();
                    self.handle_frames()?;
                }
                () = timer.as_mut() => {
                    self.check_timeouts(Instant::now())?;
                    if !self.is_busy() && self.last_received.elapsed() >= self.limits.idle {
                        return Ok(());
                    }
                    let next = if self.is_busy() {
                        Instant::now() + CHECK_INTERVAL
                    } else {
                        self.last_received + self.limits.idle
                    };
                    timer.as_mut().reset(next.into());
                }
                () = leave_signal.as_mut(), if !self.leaving => self.begin_to_leave(),
                () = stopped.as_mut(), if self.stopping.is_none() => self.begin_to_stop(),
            }
        }
    }

    /// Counts the unsent replies in the send budget, and frees a large buffer once it is empty.
    fn charge_output(&mut self) {
        self.out_bytes_peak = self.out_bytes_peak.max(self.out.len());
        match &mut self.charge {
            Some(charge) => charge.resize(self.out.len()),
            None if !self.out.is_empty() => self.charge = Some(self.backlog.charge(self.out.len())),
            None if self.out_bytes_peak > IDLE_BUFFER_BYTES_MAX => {
                (self.out, self.out_bytes_peak) = (BytesMut::new(), 0)
            }
            None => {}
        }
    }

    fn is_busy(&self) -> bool {
        !self.table.is_empty() || self.is_writing() || !self.input.is_empty() || self.stopping.is_some()
    }

    fn has_capacity(&self) -> bool {
        self.out.len() < self.limits.unsent
    }

    fn is_writing(&self) -> bool {
        !self.out.is_empty() || self.unflushed
    }

    fn handle_disconnect(&self) -> Result<(), String> {
        match self.input.is_empty() {
            true => Ok(()),
            false => Err("the client disconnected in the middle of a frame".into()),
        }
    }

    fn handle_frames(&mut self) -> Result<(), String> {
        while let Some(frame) = Frame::decode(&mut self.input).map_err(|why| why.to_string())? {
            self.partial_since = None;
            self.handle_frame(frame)?;
        }
        match self.input.is_empty() {
            true => self.partial_since = None,
            false => drop(self.partial_since.get_or_insert(self.last_received)),
        }
        Ok(())
    }

    fn handle_frame(&mut self, frame: Frame) -> Result<(), String> {
        match frame.kind {
            Kind::Call => self.call(frame),
            Kind::Cancel => {
                self.table.remove(frame.stream);
                Ok(())
            }
            Kind::Credit => {
                let credit: Credit = codec::decode(&frame.payload).map_err(|why| format!("credit: {why}"))?;
                // Credit for a stream that has ended in the meantime is not an error.
                if let Some(live) = self.table.get(frame.stream) {
                    live.flow.add_credit(credit.items);
                    self.pump(frame.stream);
                }
                Ok(())
            }
            kind => Err(format!("a client must not send {kind:?} frames")),
        }
    }

    fn call(&mut self, frame: Frame) -> Result<(), String> {
        let call: Call = codec::decode(&frame.payload).map_err(|why| format!("cannot decode a call: {why}"))?;
        if self.table.has(frame.stream) {
            return Err(format!("call {} is already in flight", frame.stream));
        }
        if let Some(answer) = system::answer(&self.ingress, &self.caller, self.is_tunnel, &call) {
            match answer {
                Ok(value) => self.send(Kind::Reply, frame.stream, &Reply { body: json_body(&value), stale: false }),
                Err(refused) => self.fail(frame.stream, refused),
            }
            return Ok(());
        }
        let time_limit = Some(frame.time_left_ms).filter(|&ms| ms > 0).map(|ms| Duration::from_millis(ms.into()));
        let is_built_in = self.ingress.catalogue.address(&call.service, &call.endpoint).is_none();
        let received = self.last_received;
        let arrived = Arrived { call, trace: frame.trace, received, time_limit };
        let started = match is_built_in {
            true => self.dispatch(frame.stream, arrived, self.caller.clone(), None, Flow::default()),
            false => self.resolve(frame.stream, arrived),
        };
        started.unwrap_or_else(|error| self.fail(frame.stream, error));
        Ok(())
    }

    /// Looks up an installation in a step of its own, so that the connection's other calls do not wait.
    fn resolve(&mut self, stream: u64, arrived: Arrived) -> Result<(), Error> {
        let (codec, bytes) = request::codec_and_size(&arrived.call);
        self.check_room(bytes).map_err(|error| error.at("v1"))?;
        let (times_out_at, trace) = (Some(arrived.lookup_deadline() + DEADLINE_GRACE), arrived.trace);
        let (ingress, caller) = (self.ingress.clone(), self.caller.clone());
        let resolving = async move {
            let address = ingress.catalogue.address(&arrived.call.service, &arrived.call.endpoint);
            match ingress.resolve(&caller, address.expect("the name is not a built-in one")).await {
                Ok((caller, operation)) => (stream, Done::Resolved(Box::new((arrived, caller, operation)))),
                Err(error) => (stream, Done::Answered(Err(error))),
            }
        };
        let (abort, resolved) = (self.start(resolving.boxed()), declared::resolved("v1".into(), &Default::default()));
        self.table.insert(stream, Live { resolved, codec, times_out_at, flow: Flow::default(), abort, bytes, trace });
        Ok(())
    }

    /// Validates and starts a call. `operation` is the result of a lookup, if the call has needed one.
    fn dispatch(
        &mut self,
        stream: u64,
        arrived: Arrived,
        caller: Caller,
        operation: Option<&Arc<Operation>>,
        flow: Flow,
    ) -> Result<(), Error> {
        let (codec, sent) = request::codec_and_size(&arrived.call);
        let (resolved, request) =
            request::prepare(&self.ingress, arrived, caller, operation, || self.check_room(sent))?;
        let (bytes, times_out_at) = (request.body.len(), Some(request.deadline + DEADLINE_GRACE));
        let trace = self.ingress.calls.context_for(request.trace);
        let done = move |answer| (stream, Done::Answered(answer));
        let enter = || self.ingress.enter(&resolved, request).map(done).boxed();
        let mut step = sdk::trace::with(trace, enter);
        // A query that need not wait is answered here, and never enters the table. It must not overtake an earlier call.
        if resolved.endpoint.kind == wire::Kind::Query && self.steps.is_empty() && self.has_capacity() {
            match step.as_mut().now_or_never() {
                Some((_, Done::Answered(Ok(IngressResponse::Reply(bytes))))) => {
                    let reply = reply(&resolved, codec, bytes, false).map_err(|error| error.at(&resolved.id))?;
                    self.send_traced(Kind::Reply, stream, trace, &reply);
                    return Ok(());
                }
                Some((_, Done::Answered(Err(error)))) => {
                    self.send_traced(Kind::Error, stream, trace, &error.at(&resolved.id));
                    return Ok(());
                }
                Some(done) => step = std::future::ready(done).boxed(),
                None => {}
            }
        }
        let abort = self.start(step);
        self.table.insert(stream, Live { resolved, codec, times_out_at, flow, abort, bytes, trace });
        Ok(())
    }

    /// Fails unless the connection can take another call of this size.
    fn check_room(&self, bytes: usize) -> Result<(), Error> {
        if self.stopping.is_some() {
            return Err(reasons::STOPPING.refuse("the node is stopping: try another node").retry_after_ms(100));
        }
        if self.table.len() >= self.limits.calls {
            return Err(limiter::full(format!("{} calls are in flight on this connection", self.limits.calls)));
        }
        if self.table.bytes() + bytes > self.limits.bytes {
            let mib = self.limits.bytes >> 20;
            return Err(limiter::full(format!("{mib} MiB of requests are in flight on this connection")));
        }
        Ok(())
    }

    fn start(&mut self, step: futures::future::BoxFuture<'static, (u64, Done)>) -> AbortHandle {
        let (abort, registration) = AbortHandle::new_pair();
        self.steps.push(Abortable::new(step, registration));
        abort
    }

    fn finish_step(&mut self, stream: u64, done: Done) {
        let Some(live) = self.table.get(stream) else { return };
        let item = match done {
            Done::Resolved(found) => {
                // The reader of a stream may have sent credit already.
                let ((arrived, caller, operation), flow) = (*found, std::mem::take(&mut live.flow));
                self.table.remove(stream);
                let started = self.dispatch(stream, arrived, caller, Some(&operation), flow);
                return started.unwrap_or_else(|error| self.fail(stream, error));
            }
            Done::Answered(Ok(IngressResponse::Items(items))) => {
                live.times_out_at = None;
                live.flow.begin(items);
                Frame { trace: live.trace, ..Frame::new(Kind::Live, stream, Bytes::new()) }.encode(&mut self.out);
                return self.pump(stream);
            }
            Done::Answered(Ok(IngressResponse::Reply(bytes))) => return self.reply(stream, bytes, false),
            Done::Answered(Ok(IngressResponse::Stale(bytes))) => return self.reply(stream, bytes, true),
            Done::Answered(Err(error)) => Some(Err(error)),
            Done::Item(item, items) => {
                live.flow.park(items);
                if let Some(Ok(item)) = &item {
                    live.flow.sent(item.len());
                }
                item
            }
        };
        match item.map(|item| item.and_then(|bytes| reply(&live.resolved, live.codec, bytes, false))) {
            Some(Ok(item)) => {
                self.send(Kind::Item, stream, &item);
                self.pump(stream);
            }
            Some(Err(error)) => {
                let (id, trace) =
                    self.table.remove(stream).map(|live| (live.resolved.id.clone(), live.trace)).unwrap_or_default();
                self.send_traced(Kind::Error, stream, trace, &error.at(&id));
            }
            None => {
                self.table.remove(stream);
                Frame::new(Kind::End, stream, Bytes::new()).encode(&mut self.out);
            }
        }
    }

    /// Sends the single reply of a call that is not a stream.
    fn reply(&mut self, stream: u64, bytes: Bytes, stale: bool) {
        let Some(live) = self.table.remove(stream) else { return };
        match reply(&live.resolved, live.codec, bytes, stale) {
            Ok(reply) => self.send_traced(Kind::Reply, stream, live.trace, &reply),
            Err(error) => self.fail(stream, error.at(&live.resolved.id)),
        }
    }

    /// Asks a stream for its next item, if the reader can take one.
    fn pump(&mut self, stream: u64) {
        let Some(mut items) = self.table.get(stream).and_then(|live| live.flow.next()) else { return };
        let next = async move {
            let item = items.recv().await;
            (stream, Done::Item(item, items))
        };
        let abort = self.start(next.boxed());
        if let Some(live) = self.table.get(stream) {
            live.abort = abort;
        }
    }

    fn check_timeouts(&mut self, now: Instant) -> Result<(), String> {
        for stream in self.table.timed_out(now) {
            if let Some(live) = self.table.remove(stream) {
                self.send_traced(Kind::Error, stream, live.trace, &too_late(&live.resolved));
            }
        }
        let overdue = |since: Option<Instant>| since.is_some_and(|at| now.duration_since(at) > self.limits.patience);
        if overdue(self.stuck_since) {
            return Err("the client does not read its replies".into());
        }
        if overdue(self.partial_since) {
            return Err("the client stalled in the middle of a frame".into());
        }
        if self.is_writing() {
            self.stuck_since.get_or_insert(now);
        }
        if self.stopping.is_some_and(|since| now.duration_since(since) > DRAIN) {
            return Err("calls were still in flight when the node stopped".into());
        }
        Ok(())
    }

    /// Asks the client to send new calls to other nodes. The calls that it has already sent are still answered.
    fn begin_to_leave(&mut self) {
        self.leaving = true;
        self.fail(0, reasons::STOPPING.refuse("the node is stopping: continue on another node").at("v1"));
    }

    fn begin_to_stop(&mut self) {
        self.stopping = Some(Instant::now());
        for stream in self.table.streams() {
            self.table.remove(stream);
            self.fail(stream, reasons::STOPPING.refuse("the node is stopping: continue on another node").at("v1"));
        }
    }

    fn fail(&mut self, stream: u64, error: Error) {
        self.send(Kind::Error, stream, &error);
    }

    fn send(&mut self, kind: Kind, stream: u64, payload: &impl Serialize) {
        self.send_traced(kind, stream, sdk::trace::NONE, payload);
    }

    fn send_traced(&mut self, kind: Kind, stream: u64, trace: Trace, payload: &impl Serialize) {
        match codec::encode(payload) {
            Ok(bytes) if bytes.len() + HEADER_BYTES > FRAME_BYTES_MAX => {
                // The client would treat an oversized frame as a protocol error and disconnect, which would fail all of
                // its calls.
                self.table.remove(stream);
                let detail = format!("a reply of {} bytes exceeds {FRAME_BYTES_MAX}: request less data", bytes.len());
                self.fail(stream, reasons::TOO_LARGE.refuse(detail).with_outcome(Outcome::Ran));
            }
            Ok(bytes) => Frame { trace, ..Frame::new(kind, stream, bytes) }.encode(&mut self.out),
            // This should not happen, because the reply was just decoded with the same codec.
            Err(why) => tracing::error!(%why, "cannot encode a reply, so its call will time out"),
        }
    }
}

fn reply(resolved: &ResolvedEndpoint, codec: Codec, bytes: Bytes, stale: bool) -> Result<Reply, Error> {
    let body = match codec {
        Codec::Binary => Body::Binary { schema: resolved.schema, bytes: wire::Bytes(bytes.into()) },
        Codec::Json => Body::Json(wire::Bytes(resolved.printed(&bytes)?.into_bytes())),
    };
    Ok(Reply { body, stale })
}

fn json_body(value: &serde_json::Value) -> Body {
    Body::Json(wire::Bytes(json::print(value).into_bytes()))
}
