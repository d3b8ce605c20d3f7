//! The Raft connections, which carry consensus frames and keep-alives on a dedicated thread.
//!
//! A node keeps one such connection open to every known node, directly or through relays. Consensus frames flow only
//! from the side that dialled. Both sides send keep-alives, so that they notice a half-open connection, and reports on
//! their links. A small frame is written directly by the thread that sends it, if the connection can take it at once.

use super::backoff::Backoff;
use super::connection_guard::{ConnectionGuard, Side};
use super::counters::{count, count_bytes};
use super::frame::{Frame, Kind, PADDING};
use super::hello::ConnectionClass;
use super::link::{Link, LinkError, LinkEvent};
use super::peer::{Peer, Report};
use super::queue::{Dropped, Queue};
use super::reachability;
use super::shared::NetworkState;
use super::tcp_stats::TcpId;
use super::{dial, locked, relay};
use bytes::Bytes;
use std::future::poll_fn;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::time::{MissedTickBehavior, interval, timeout};
use wire::ids::NodeId;
use wire::{Format, codec};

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
        () = reachability::monitor(&shared, &peer) => {}
    }
    Arc::make_mut(&mut locked(&shared.report)).remove(&peer.node);
    drop_waiting(&shared, &peer);
}

fn drop_waiting(shared: &NetworkState, peer: &Peer) {
    let dropped = peer.raft.closed();
    shared.counters.raft_dropped_unreachable.fetch_add(dropped as u64, Relaxed);
}

async fn dial_on(shared: &NetworkState, peer: &Peer) {
    let mut direct =
        DirectDialler { shared, peer, backoff: Backoff::default(), started: Instant::now(), logged: false };
    let (mut failure, mut was_brief) = (None, false);
    let mut detour: Option<Vec<NodeId>> = None;
    loop {
        let around = match detour.take() {
            Some(relays) => dial::open(shared, peer, ConnectionClass::Raft, &relays).await.ok().zip(Some(relays)),
            None => None,
        };
        let is_broken = around.is_none();
        let ((mut link, guard), relays) = match around {
            Some(relayed) => relayed,
            // The search for relays runs beside the direct dials, so that it never delays the report of a dead peer.
            None => tokio::select! {
                biased;
                opened = direct.connect(failure.take()) => (opened, Vec::new()),
                relayed = relay::connect(shared, peer) => relayed,
            },
        };
        locked(&peer.quality).connected(TcpId::of(link.stream()).filter(|_| relays.is_empty()));
        count(&shared.counters.opened);
        peer.relays.send_if_modified(|known| std::mem::replace(known, relays.clone()) != relays);
        peer.set_last_error(None);
        peer.opened.fetch_add(1, Relaxed);
        peer.record_activity();
        peer.raft.dialling();
        shared.update_link(peer.node, |link| (link.relays, link.fault) = (Some(relays.clone()), None));
        match relays.first() {
            None => tracing::info!(node = %peer.node, "connected to a peer"),
            Some(relay) => tracing::warn!(node = %peer.node, %relay, "connected to a peer through another node"),
        }
        let since = Instant::now();
        let ended = tokio::select! {
            biased;
            ended = run(shared, peer, link, guard, Side::Dialled) => ended,
            found = relay::find_detour(shared, peer), if relays.is_empty() => {
                detour = Some(found);
                was_brief = false;
                Ended { why: "the direct link is unreliable".into(), silent: false }
            }
            () = relay::until_repaired(shared, peer, is_broken), if !relays.is_empty() => {
                Ended { why: "the direct link works again".into(), silent: false }
            }
        };
        shared.update_link(peer.node, |link| (link.relays, link.fault) = (None, None));
        let is_brief = since.elapsed() < STEADY;
        let is_flapping = std::mem::replace(&mut was_brief, is_brief) && is_brief;
        if !is_flapping {
            direct.backoff.reset();
        }
        if is_flapping || ended.silent {
            failure = Some(ended.why);
        } else {
            // Perhaps only this connection broke. Record no error until the next dial fails, because an error would
            // also affect the peer's other connections.
            drop_waiting(shared, peer);
            tracing::info!(node = %peer.node, reason = ended.why, "the connection to a peer ended; reconnecting");
        }
    }
}

/// Dials a peer's own address, with pauses between the attempts.
struct DirectDialler<'a> {
    shared: &'a NetworkState,
    peer: &'a Peer,
    backoff: Backoff,
    started: Instant,
    logged: bool,
}

impl DirectDialler<'_> {
    /// Dials until a connection opens. It pauses first if the previous connection ended with a `failure`.
    async fn connect(&mut self, failure: Option<String>) -> (Link, ConnectionGuard) {
        if let Some(why) = failure {
            self.pause(why).await;
        }
        loop {
            self.peer.raft.dialling();
            let dialled = tokio::select! {
                biased;
                dialled = dial::to_peer(self.shared, self.peer, ConnectionClass::Raft) => dialled,
                // The peer has just dialled us, so restart an attempt that may have begun while packets were lost.
                () = self.peer.dialled_in.notified() => continue,
            };
            match dialled {
                Ok(opened) => return opened,
                Err(why) => self.pause(why).await,
            }
        }
    }

    /// Records a failure, and waits until the next attempt is due.
    async fn pause(&mut self, why: String) {
        let peer = self.peer;
        drop_waiting(self.shared, peer);
        let changed = peer.set_last_error(Some(why.clone())).as_ref() != Some(&why);
        if peer.opened.load(Relaxed) == 0 && self.started.elapsed() < STARTUP_GRACE {
            if changed {
                tracing::debug!(node = %peer.node, reason = why, "a peer is not reachable yet");
            }
        } else if !std::mem::replace(&mut self.logged, true) || changed {
            tracing::info!(node = %peer.node, reason = why, "cannot connect to a peer; will retry");
        }
        // The wait ends early if the peer dials us, which shows that it is reachable.
        let _ = timeout(self.backoff.next(), peer.dialled_in.notified()).await;
    }
}

/// Serves a Raft connection that the peer has dialled. It is the counterpart of [`keep`].
pub async fn serve(shared: &NetworkState, peer: &Peer, link: Link, guard: ConnectionGuard) -> String {
    let _open = peer.count_inbound();
    peer.record_activity();
    peer.dialled_in.notify_one();
    let ended = run(shared, peer, link, guard, Side::Accepted).await;
    // If dropped large packets ended this connection, the one in the other direction should not find that out later.
    peer.request_large_keep_alive();
    ended.why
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
    let mut connection = ControlConnection {
        shared,
        peer,
        link,
        queue,
        side,
        quiet: 0,
        handed_at_last_tick: None,
        writing: 0,
        reported: None,
    };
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
    /// The last report on this node's links that was sent on this connection.
    reported: Option<Report>,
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
                    self.check_and_report_links();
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
            match frame.kind {
                Kind::Raft => {
                    count(&self.shared.counters.raft_received);
                    count_bytes(&self.shared.counters.raft_received_bytes, frame.body.len());
                    self.shared.inbound.raft(self.peer.node, frame.body);
                }
                Kind::Links => *locked(&self.peer.report) = Arc::new(codec::decode(&frame.body).unwrap_or_default()),
                Kind::KeepAlive if self.side == Side::Accepted && !frame.body.is_empty() => {
                    let mut link = locked(&self.link);
                    if link.unsent() < PADDING.len() {
                        link.put(&frame);
                    }
                }
                // Other kinds, which a later release may send, are ignored.
                _ => {}
            }
        }
        Ok(())
    }

    /// Sends a large keep-alive if one was requested, and this node's report if it has changed.
    fn check_and_report_links(&mut self) {
        let mut link = locked(&self.link);
        if Format(self.shared.active.load(Relaxed)) < Format::V6 || link.unsent() >= PADDING.len() {
            return;
        }
        if self.side == Side::Dialled && self.peer.take_keep_alive_request() {
            self.handed_at_last_tick = Some(link.put(&Frame::new(Kind::KeepAlive, 0, &PADDING[..])));
        }
        let report = locked(&self.shared.report).clone();
        if !self.reported.as_ref().is_some_and(|sent| Arc::ptr_eq(sent, &report))
            && let Ok(body) = codec::encode(&*report)
        {
            self.handed_at_last_tick = Some(link.put(&Frame::new(Kind::Links, 0, body)));
            self.reported = Some(report);
        }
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
