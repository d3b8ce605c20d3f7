//! The sending side of a snapshot transfer.

use super::{OutgoingSnapshot, QUIET_TICKS_MAX, SnapshotData, URGENT};
use crate::transport::CallError;
use crate::transport::connection_guard::ConnectionGuard;
use crate::transport::counters::count;
use crate::transport::dial;
use crate::transport::frame::{BODY_BYTES_MAX, Frame, Kind};
use crate::transport::hello::ConnectionClass;
use crate::transport::link::{Link, LinkEvent};
use crate::transport::peer::Peer;
use crate::transport::shared::NetworkState;
use crate::transport::wait_queue;
use bytes::Bytes;
use std::future::pending;
use std::time::Instant;
use tokio::sync::mpsc::Receiver;
use tokio::sync::oneshot;
use tokio::time::{Interval, MissedTickBehavior, interval, sleep_until};
use wire::error::{Outcome, Reason};

/// The receiver rejected the snapshot.
pub const NOT_TAKEN: Reason = Reason::unavailable("snapshot_not_taken");

/// Chunks are sent in rounds of this many. The throttle measures and pauses once per round.
const ROUND: u64 = 4;

/// Sends a snapshot and waits for the result.
pub async fn send(
    shared: &NetworkState,
    peer: &Peer,
    snapshot: OutgoingSnapshot,
    urgent: bool,
) -> Result<(), CallError> {
    let OutgoingSnapshot { on_admitted, data, mut on_progress } = snapshot;
    let mut tick = interval(shared.limits.snapshot_silence / QUIET_TICKS_MAX);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let _turn = tokio::select! {
        biased;
        () = peer.lifecycle.left() => return Err(CallError::NotSent("the peer left, or this node is stopping".into())),
        turn = wait_for_permit(peer, urgent, &mut tick, &mut on_progress) => turn,
    };
    if let Some(why) = peer.last_error() {
        return Err(CallError::NotSent(why));
    }
    let (link, guard) = dial::to_peer(shared, peer, ConnectionClass::Snapshot).await.map_err(CallError::NotSent)?;
    let mut sender = SnapshotSender {
        shared,
        link,
        stage: SendStage::Requesting(on_admitted, data),
        offered: false,
        on_progress,
        quiet: 0,
        loading: 0,
        round: Round::new(Instant::now()),
    };
    sender.link.put(&Frame { what: u8::from(urgent) * URGENT, ..Frame::new(Kind::Offer, 0, Bytes::new()) });
    match sender.run(tick, guard).await {
        Ok(Ok(())) => {
            count(&shared.counters.snapshots_sent);
            Ok(())
        }
        Ok(Err(why)) => Err(CallError::Refused(NOT_TAKEN.refuse(why).with_outcome(Outcome::Ran))),
        Err(why) if sender.offered => Err(CallError::Lost(why)),
        Err(why) => Err(CallError::NotSent(why)),
    }
}

/// Waits for a permit, which limits the number of concurrent snapshots to one peer.
async fn wait_for_permit(
    peer: &Peer,
    urgent: bool,
    tick: &mut Interval,
    on_progress: &mut (dyn FnMut() + Send),
) -> wait_queue::Permit {
    let mut turn = std::pin::pin!(peer.snapshots.wait(urgent));
    loop {
        tokio::select! {
            biased;
            turn = turn.as_mut() => return turn,
            _ = tick.tick() => on_progress(),
        }
    }
}

type Chunks = Box<dyn FnOnce(u64) -> Receiver<Bytes> + Send>;

enum SendStage {
    /// The receiver is not ready yet.
    Requesting(Box<dyn FnOnce() + Send>, oneshot::Receiver<SnapshotData>),
    /// The receiver is ready, and the snapshot is being built.
    Loading(oneshot::Receiver<SnapshotData>),
    /// The header is sent, and the receiver has yet to name the first chunk that it needs.
    Offered(Chunks),
    Going(Receiver<Bytes>),
    /// All chunks are sent.
    Ended,
}

enum Step {
    Loaded(Option<SnapshotData>),
    Chunk(Option<Bytes>),
}

struct SnapshotSender<'a> {
    shared: &'a NetworkState,
    link: Link,
    stage: SendStage,
    offered: bool,
    on_progress: Box<dyn FnMut() + Send>,
    /// Ticks since anything arrived from the receiver.
    quiet: u32,
    /// Ticks spent waiting for the snapshot to be built.
    loading: u32,
    round: Round,
}

/// The chunks that were sent together.
struct Round {
    /// The earliest time at which the throttle allows the round's first chunk to be sent.
    from: Instant,
    sent: u64,
    bytes: usize,
    /// The number of the next chunk to be sent.
    next: u64,
}

impl Round {
    fn new(from: Instant) -> Round {
        Round { from, sent: 0, bytes: 0, next: 0 }
    }
}

impl SnapshotSender<'_> {
    /// Runs until the receiver's result arrives. The outer error means that the transfer broke.
    async fn run(&mut self, mut tick: Interval, mut guard: ConnectionGuard) -> Result<Result<(), String>, String> {
        loop {
            let can_send = self.round.sent < ROUND && self.link.unsent() == 0;
            let from = self.round.from;
            tokio::select! {
                biased;
                why = guard.ended() => return Err(why.to_string()),
                _ = tick.tick() => self.on_tick()?,
                step = step(&mut self.stage, can_send, from) => match step {
                    Step::Loaded(None) => return Err("the snapshot was cancelled".into()),
                    Step::Loaded(Some(data)) => self.offer(data)?,
                    Step::Chunk(chunk) => self.put(chunk)?,
                },
                turn = self.link.turn(true) => {
                    if turn.map_err(|broken| broken.to_string())? == LinkEvent::Read
                        && let Some(verdict) = self.take_frames()?
                    {
                        return Ok(verdict);
                    }
                }
            }
        }
    }

    fn on_tick(&mut self) -> Result<(), String> {
        if self.quiet == 0 {
            (self.on_progress)();
        }
        self.quiet += 1;
        if self.quiet > QUIET_TICKS_MAX {
            return Err("the receiver stopped responding".into());
        }
        if matches!(self.stage, SendStage::Loading(_)) {
            self.loading += 1;
            if self.loading > QUIET_TICKS_MAX {
                return Err("the receiver was ready, but no snapshot was built".into());
            }
        }
        if self.link.unsent() == 0 {
            self.link.put(&Frame::new(Kind::KeepAlive, 0, Bytes::new()));
        }
        Ok(())
    }

    fn offer(&mut self, data: SnapshotData) -> Result<(), String> {
        let SnapshotData { head, chunks } = data;
        if head.len() > BODY_BYTES_MAX {
            return Err(format!("the snapshot header has {} bytes; the limit is {BODY_BYTES_MAX}", head.len()));
        }
        self.link.put(&Frame::new(Kind::Head, 0, head));
        self.offered = true;
        self.stage = SendStage::Offered(chunks);
        Ok(())
    }

    fn put(&mut self, chunk: Option<Bytes>) -> Result<(), String> {
        match chunk {
            Some(chunk) if chunk.len() > BODY_BYTES_MAX => {
                return Err(format!("a snapshot chunk has {} bytes; the limit is {BODY_BYTES_MAX}", chunk.len()));
            }
            Some(chunk) => {
                self.round.bytes += chunk.len();
                self.round.sent += 1;
                self.link.put(&Frame::new(Kind::Chunk, self.round.next, chunk));
                self.round.next += 1;
            }
            None => {
                self.stage = SendStage::Ended;
                self.link.put(&Frame::new(Kind::End, 0, Bytes::new()));
            }
        }
        Ok(())
    }

    fn take_frames(&mut self) -> Result<Option<Result<(), String>>, String> {
        self.quiet = 0;
        while let Some(frame) = self.link.next().map_err(|why| why.to_string())? {
            match frame.kind {
                Kind::Go => self.go()?,
                Kind::Have => self.have(frame.id),
                Kind::Done => return Ok(Some(Ok(()))),
                Kind::Failed => return Ok(Some(Err(String::from_utf8_lossy(&frame.body).into_owned()))),
                Kind::KeepAlive => {}
                kind => return Err(format!("{kind:?} is not a valid answer to a snapshot")),
            }
        }
        Ok(None)
    }

    fn go(&mut self) -> Result<(), String> {
        let SendStage::Requesting(on_admitted, mut data) = std::mem::replace(&mut self.stage, SendStage::Ended) else {
            return Err("Go, twice".into());
        };
        match data.try_recv() {
            Ok(data) => self.offer(data)?,
            Err(oneshot::error::TryRecvError::Closed) => return Err("the snapshot was cancelled".into()),
            Err(oneshot::error::TryRecvError::Empty) => {
                self.stage = SendStage::Loading(data);
                on_admitted();
            }
        }
        Ok(())
    }

    /// Records that the receiver has all chunks before `next`.
    fn have(&mut self, next: u64) {
        let now = Instant::now();
        match std::mem::replace(&mut self.stage, SendStage::Ended) {
            SendStage::Offered(chunks) => {
                self.stage = SendStage::Going(chunks(next));
                self.round = Round { next, ..Round::new(now) };
            }
            stage => self.stage = stage,
        }
        if self.round.sent == ROUND && next >= self.round.next {
            let Round { from, bytes, next, .. } = self.round;
            let from = self.shared.throttle.rest(bytes, now.saturating_duration_since(from), now);
            self.round = Round { next, ..Round::new(from) };
        }
    }
}

/// Waits for the built snapshot or its next chunk. It is cancel-safe.
async fn step(stage: &mut SendStage, can_send: bool, from: Instant) -> Step {
    match stage {
        SendStage::Loading(data) => Step::Loaded(data.await.ok()),
        SendStage::Going(chunks) if can_send => {
            sleep_until(from.into()).await;
            Step::Chunk(chunks.recv().await)
        }
        _ => pending().await,
    }
}
