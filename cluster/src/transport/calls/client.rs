//! The task that owns the call connection to one peer. It sends calls and matches the responses to them.

use crate::transport::CallError;
use crate::transport::backoff::Backoff;
use crate::transport::call_queue::{Call, CallCommand, CallPermits, late};
use crate::transport::connection_guard::ConnectionGuard;
use crate::transport::dial;
use crate::transport::frame::{Frame, Kind};
use crate::transport::hello::ConnectionClass;
use crate::transport::link::{Link, LinkError, LinkEvent};
use crate::transport::peer::Peer;
use crate::transport::shared::NetworkState;
use bytes::Bytes;
use futures::future::OptionFuture;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::{oneshot, watch};
use tokio::time::sleep_until;
use wire::codec;
use wire::ids::NodeId;

/// Calls are encoded only while fewer bytes than this are unsent. Further calls stay queued, and may time out there.
const UNSENT_BYTES_MAX: usize = 256 << 10;
/// After the route to the peer has changed, calls on the old route get this long to finish. New calls wait meanwhile.
const REROUTE_GRACE: Duration = Duration::from_millis(500);

/// Dials the peer when a call needs to be sent, and keeps the connection open afterwards.
pub async fn keep(shared: Arc<NetworkState>, peer: Arc<Peer>, mut inbox: UnboundedReceiver<CallCommand>) {
    let mut pause = RedialPause::default();
    tokio::select! {
        biased;
        () = peer.lifecycle.left() => {}
        () = async {
            while let Some(command) = inbox.recv().await {
                let CallCommand::Call(call) = command else { continue };
                let mut route = peer.relays.subscribe();
                let opened = loop {
                    // A dial on a route that has been given up would hold back all calls until it times out.
                    tokio::select! {
                        biased;
                        Ok(()) = route.changed() => {}
                        opened = open(&shared, &peer, &mut pause) => break opened,
                    }
                };
                match opened {
                    Ok((link, guard)) => {
                        let sent = BTreeMap::new();
                        let connection = CallConnection { peer: &peer, route, link, sent, away: false };
                        connection.run(guard, call, &mut inbox).await;
                    }
                    Err(why) => {
                        call.fail(&why);
                        fail_all(&mut inbox, &why);
                    }
                }
            }
        } => {}
    }
    inbox.close();
    fail_all(&mut inbox, "the peer left, or this node is stopping");
}

/// After a failed dial, calls fail at once until the next attempt is due.
#[derive(Default)]
struct RedialPause {
    backoff: Backoff,
    until: Option<Instant>,
    /// How many times the Raft connection had been opened when the dial failed. If it opens again, the pause ends.
    opened: u64,
    why: String,
}

async fn open(shared: &NetworkState, peer: &Peer, pause: &mut RedialPause) -> Result<(Link, ConnectionGuard), String> {
    // The Raft connection is redialled continuously, so its last error is recent.
    if let Some(why) = peer.last_error() {
        return Err(why);
    }
    let opened = peer.opened.load(Relaxed);
    if pause.until.is_some_and(|until| Instant::now() < until) && pause.opened == opened {
        return Err(pause.why.clone());
    }
    match dial::to_peer(shared, peer, ConnectionClass::Calls).await {
        Ok(open) => {
            *pause = RedialPause::default();
            Ok(open)
        }
        Err(why) => {
            (pause.until, pause.opened) = (Some(Instant::now() + pause.backoff.next()), opened);
            pause.why.clone_from(&why);
            Err(why)
        }
    }
}

fn fail_all(inbox: &mut UnboundedReceiver<CallCommand>, why: &str) {
    while let Ok(command) = inbox.try_recv() {
        if let CallCommand::Call(call) = command {
            call.fail(why);
        }
    }
}

/// A call in flight.
struct Sent {
    answer: oneshot::Sender<Result<Bytes, CallError>>,
    /// The call has been written completely once [`Link::handed`] reaches this count.
    end: u64,
    capacity: CallPermits,
}

struct CallConnection<'a> {
    peer: &'a Peer,
    /// Shows whether the route to the peer has changed since this connection was dialled.
    route: watch::Receiver<Vec<NodeId>>,
    link: Link,
    sent: BTreeMap<u64, Sent>,
    /// The peer is shutting down. It answers the calls that it has, and accepts no new ones.
    away: bool,
}

impl CallConnection<'_> {
    /// Runs an open connection until it ends, then fails the calls that are still waiting.
    async fn run(mut self, guard: ConnectionGuard, first: Call, inbox: &mut UnboundedReceiver<CallCommand>) {
        self.put(CallCommand::Call(first));
        let why = match self.until_broken(guard, inbox).await {
            Ok(why) => why.to_string(),
            Err(broken) => broken.to_string(),
        };
        for Sent { answer, end, .. } in self.sent.into_values() {
            // The peer cannot have run a call whose frame was not written completely.
            let whole = self.link.handed() >= end;
            let error = if whole { CallError::Lost(why.clone()) } else { CallError::NotSent(why.clone()) };
            let _ = answer.send(Err(error));
        }
    }

    async fn until_broken(
        &mut self,
        mut guard: ConnectionGuard,
        inbox: &mut UnboundedReceiver<CallCommand>,
    ) -> Result<&'static str, LinkError> {
        let mut close_at: Option<Instant> = None;
        loop {
            // After the secret or the route is replaced, no new call is sent, and the connection closes once the last
            // response has arrived.
            let stale = guard.is_stale() || close_at.is_some();
            if stale && self.sent.is_empty() && self.link.unsent() == 0 {
                return Ok("the cluster's secrets or the route were replaced");
            }
            if self.away && self.sent.is_empty() && self.link.unsent() == 0 {
                return Ok("the peer is stopping");
            }
            let capacity = !stale && self.link.unsent() < UNSENT_BYTES_MAX;
            if !capacity {
                self.peer.request_large_keep_alive();
            }
            tokio::select! {
                biased;
                why = guard.ended() => return Ok(why),
                _ = self.route.changed(), if close_at.is_none() => close_at = Some(Instant::now() + REROUTE_GRACE),
                Some(()) = OptionFuture::from(close_at.map(|at| sleep_until(at.into()))) => {
                    return Ok("the route to the peer has changed");
                }
                Some(command) = inbox.recv(), if capacity || self.away => {
                    match command {
                        CallCommand::Call(call) if self.away => call.fail("the peer is stopping"),
                        command => self.put(command),
                    }
                    // Further queued commands go into the same write.
                    while !self.away && self.link.unsent() < UNSENT_BYTES_MAX && let Ok(command) = inbox.try_recv() {
                        self.put(command);
                    }
                }
                turn = self.link.turn(true) => {
                    if turn? == LinkEvent::Read {
                        while let Some(frame) = self.link.next()? {
                            self.take(frame);
                        }
                    }
                }
            }
        }
    }

    fn put(&mut self, command: CallCommand) {
        match command {
            CallCommand::Call(call) => match call.take(Instant::now()) {
                Some(time_left_ms) => {
                    let frame = Frame { kind: Kind::Call, what: call.kind, id: call.id, time_left_ms, body: call.body };
                    let end = self.link.put(&frame);
                    self.sent.insert(call.id, Sent { answer: call.answer, end, capacity: call.capacity });
                }
                // The caller may have given up already.
                None => drop(call.answer.send(Err(late()))),
            },
            CallCommand::Cancel(id) => {
                if self.sent.remove(&id).is_some() {
                    // The caller may have given up because this connection is stuck behind a dropped packet.
                    self.peer.request_large_keep_alive();
                    self.link.put(&Frame::new(Kind::Cancel, id, Bytes::new()));
                }
            }
        }
    }

    fn take(&mut self, frame: Frame) {
        if !matches!(frame.kind, Kind::Answer | Kind::Failed) {
            self.away |= frame.kind == Kind::Away;
            return;
        }
        // An unknown id means that the call was cancelled while its response was in flight.
        let Some(Sent { answer, capacity, .. }) = self.sent.remove(&frame.id) else { return };
        // Release the permits first, because the caller may call again at once.
        drop(capacity);
        let _ = answer.send(answer_in(frame));
    }
}

/// Converts a response frame into the call's result.
pub fn answer_in(frame: Frame) -> Result<Bytes, CallError> {
    match frame.kind {
        Kind::Failed => Err(match codec::decode(&frame.body) {
            Ok(error) => CallError::Refused(error),
            Err(why) => CallError::Lost(format!("could not decode the peer's error: {why}")),
        }),
        _ => Ok(frame.body),
    }
}
