//! The Raft connections, which carry consensus frames and keep-alives on a dedicated thread.
//!
//! A node keeps one such connection open to every known node, and frames flow only from the side that dialled. The
//! other side sends only keep-alives, so that the dialler notices a half-open connection. A small frame is written
//! directly by the thread that sends it, if the connection can take it at once.

use super::backoff::Backoff;
use super::connection_guard::{ConnectionGuard, Side};
use super::counters::count;
use super::dial;
use super::frame::{Frame, Kind};
use super::hello::ConnectionClass;
use super::link::{Link, LinkError, LinkEvent};
use super::locked;
use super::peer::Peer;
use super::queue::{Dropped, Queue};
use super::shared::NetworkState;
use bytes::Bytes;
use std::future::poll_fn;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::time::{MissedTickBehavior, interval, timeout};

/// If two connections in a row last less than this, the second does not reset the backoff, which prevents redialling in
/// a tight loop. A single short connection does reset it, so that the crash of a peer that has just started is noticed
/// at once.
const STEADY: Duration = Duration::from_secs(2);
/// A new peer may still be starting, so failures to reach it are logged at debug level for this long.
const STARTUP_GRACE: Duration = Duration::from_secs(10);

/// Writes or queues a frame for a peer, or drops and counts it. Never blocks.
pub fn send(shared: &NetworkState, peer: Option<&Peer>, frame: Bytes) {
    let counters = &shared.counters;
    if peer.is_some_and(|peer| peer.raft.write_now(&frame)) {
        return count(&counters.raft_sent);
    }
    match peer.map_or(Err(Dropped::Unreachable), |peer| peer.raft.push(frame)) {
        Ok(()) => {}
        Err(Dropped::Unreachable) => count(&counters.raft_dropped_unreachable),
        Err(Dropped::Full) => count(&counters.raft_dropped_full),
        Err(Dropped::TooLong) => {
            count(&counters.raft_dropped_too_long);
            tracing::error!("dropped a Raft frame that exceeds the maximum frame size");
        }
    }
}

/// Keeps a connection to the peer until it leaves.
pub async fn keep(shared: Arc<NetworkState>, peer: Arc<Peer>) {
    tokio::select! {
        biased;
        () = peer.lifecycle.left() => {}
        () = dial_on(&shared, &peer) => {}
    }
    drop_waiting(&shared, &peer);
}

fn drop_waiting(shared: &NetworkState, peer: &Peer) {
    let dropped = peer.raft.closed();
    shared.counters.raft_dropped_unreachable.fetch_add(dropped as u64, Relaxed);
}

async fn dial_on(shared: &Arc<NetworkState>, peer: &Peer) {
    let mut backoff = Backoff::default();
    let (started, mut logged, mut was_brief) = (Instant::now(), false, false);
    loop {
        peer.raft.dialling();
        let dialled = tokio::select! {
            biased;
            dialled = dial::to_peer(shared, peer, ConnectionClass::Raft) => dialled,
            // The peer has just dialled us, so restart an attempt that may have begun while packets were being lost.
            () = peer.dialled_in.notified() => continue,
        };
        let why = match dialled {
            Ok((link, guard)) => {
                count(&shared.counters.opened);
                peer.set_last_error(None);
                peer.opened.fetch_add(1, Relaxed);
                peer.record_activity();
                tracing::info!(node = %peer.node, "connected to a peer");
                let since = Instant::now();
                let ended = run(shared, peer, link, guard, Side::Dialled).await;
                let is_brief = since.elapsed() < STEADY;
                let is_flapping = std::mem::replace(&mut was_brief, is_brief) && is_brief;
                if !is_flapping {
                    backoff.reset();
                    if !ended.silent {
                        // Perhaps only this connection broke. Record no error until the next dial fails, because an
                        // error would also affect the peer's other connections.
                        drop_waiting(shared, peer);
                        tracing::info!(
                            node = %peer.node, reason = ended.why,
                            "the connection to a peer ended; reconnecting"
                        );
                        continue;
                    }
                }
                ended.why
            }
            Err(why) => why,
        };
        drop_waiting(shared, peer);
        let changed = peer.set_last_error(Some(why.clone())).as_ref() != Some(&why);
        if peer.opened.load(Relaxed) == 0 && started.elapsed() < STARTUP_GRACE {
            if changed {
                tracing::debug!(node = %peer.node, reason = why, "a peer is not reachable yet");
            }
        } else if !std::mem::replace(&mut logged, true) || changed {
            tracing::info!(node = %peer.node, reason = why, "cannot connect to a peer; will retry");
        }
        let wait = backoff.next();
        // The wait ends early if the peer dials us, which shows that it is reachable.
        let _ = timeout(wait, peer.dialled_in.notified()).await;
    }
}

/// Serves a Raft connection that the peer has dialled. It is the counterpart of [`keep`].
pub async fn serve(shared: &NetworkState, peer: &Peer, link: Link, guard: ConnectionGuard) -> String {
    let _open = peer.count_inbound();
    peer.record_activity();
    peer.dialled_in.notify_one();
    run(shared, peer, link, guard, Side::Accepted).await.why
}

/// How an open connection ended.
struct Ended {
    why: String,
    silent: bool,
}

/// Runs an open connection until it ends.
async fn run(shared: &NetworkState, peer: &Peer, link: Link, guard: ConnectionGuard, side: Side) -> Ended {
    let queue = (side == Side::Dialled).then_some(&peer.raft);
    let link = Arc::new(Mutex::new(link));
    queue.inspect(|queue| queue.opened(Arc::downgrade(&link)));
    let mut connection =
        ControlConnection { shared, peer, link, queue, side, quiet: 0, handed_at_last_tick: None, writing: 0 };
    let why = match connection.run(guard).await {
        Ok(why) => why.to_string(),
        Err(broken) => broken.to_string(),
    };
    Ended { why, silent: connection.is_quiet() }
}

struct ControlConnection<'a> {
    shared: &'a NetworkState,
    peer: &'a Peer,
    /// Other threads also write to the link, through [`Queue::write_now`].
    link: Arc<Mutex<Link>>,
    queue: Option<&'a Queue>,
    side: Side,
    /// Ticks since anything was received.
    quiet: u32,
    /// The link's count of written bytes at the previous tick, including any keep-alive that was queued then.
    handed_at_last_tick: Option<u64>,
    /// Bytes that were taken from the queue but are not written yet.
    writing: usize,
}

impl ControlConnection<'_> {
    async fn run(&mut self, mut guard: ConnectionGuard) -> Result<&'static str, LinkError> {
        let mut tick = interval(self.shared.limits.keep_alive);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // Frames may have arrived directly after the handshake.
        self.take_frames()?;
        loop {
            let idle = locked(&self.link).unsent() == 0;
            tokio::select! {
                biased;
                why = guard.ended() => return Ok(why),
                _ = tick.tick() => {
                    if self.is_silent() {
                        return Ok("nothing was received from the peer for too long");
                    }
                }
                () = filled(self.queue), if idle => self.put_all(),
                turn = poll_fn(|cx| locked(&self.link).poll(cx, true)) => {
                    if turn? == LinkEvent::Read {
                        self.on_read()?;
                    }
                    self.free();
                }
            }
        }
    }

    /// Puts all queued frames into one write.
    fn put_all(&mut self) {
        self.free();
        let frames = self.queue.map(Queue::take).unwrap_or_default();
        self.shared.counters.raft_sent.fetch_add(frames.len() as u64, Relaxed);
        for frame in frames {
            self.writing += frame.len();
            locked(&self.link).put(&Frame::new(Kind::Raft, 0, frame));
        }
    }

    fn free(&mut self) {
        if self.writing > 0 && locked(&self.link).unsent() == 0 {
            self.queue.inspect(|queue| queue.written(self.writing));
            self.writing = 0;
        }
    }

    fn on_read(&mut self) -> Result<(), LinkError> {
        self.quiet = 0;
        self.peer.record_activity();
        self.take_frames()
    }

    fn take_frames(&mut self) -> Result<(), LinkError> {
        let next = || locked(&self.link).next();
        while let Some(frame) = next()? {
            // Other kinds, which a later release may send, are ignored.
            if frame.kind == Kind::Raft {
                count(&self.shared.counters.raft_received);
                self.shared.inbound.raft(self.peer.node, frame.body);
            }
        }
        Ok(())
    }

    fn is_quiet(&self) -> bool {
        let limits = &self.shared.limits;
        self.quiet > limits.silence.div_duration_f64(limits.keep_alive) as u32
    }

    /// Checks for silence and sends a keep-alive if one is due. It counts ticks instead of time, so that a process that
    /// was paused reads what arrived in the meantime before it gives up.
    fn is_silent(&mut self) -> bool {
        self.quiet += 1;
        if self.is_quiet() {
            count(&self.shared.counters.silent);
            self.peer.lifecycle.silent(self.side);
            return true;
        }
        let mut link = locked(&self.link);
        self.handed_at_last_tick = Some(match self.handed_at_last_tick == Some(link.handed()) && link.unsent() == 0 {
            true => link.put(&Frame::new(Kind::KeepAlive, 0, Bytes::new())),
            false => link.handed(),
        });
        false
    }
}

async fn filled(queue: Option<&Queue>) {
    match queue {
        Some(queue) => queue.filled().await,
        None => std::future::pending().await,
    }
}
