//! The receiving side of a snapshot transfer.

use super::{QUIET_TICKS_MAX, URGENT};
use crate::transport::connection_guard::ConnectionGuard;
use crate::transport::counters::count;
use crate::transport::frame::{Frame, Kind};
use crate::transport::link::{Link, LinkEvent};
use crate::transport::shared::NetworkState;
use crate::transport::wait_queue;
use bytes::Bytes;
use futures::FutureExt;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::sync::watch;
use tokio::time::{Interval, MissedTickBehavior, interval, timeout};
use wire::ids::NodeId;

/// The number of chunks read ahead of the handler.
const CHUNKS_AHEAD: usize = 2;
/// How long the handler gets to save its progress after an interruption.
const PUT_AWAY_WITHIN: Duration = Duration::from_secs(30);
/// How long the sender gets to read the result and close.
const PART_WITHIN: Duration = Duration::from_secs(5);

type Have = watch::Sender<Option<u64>>;
type Taking = Pin<Box<dyn Future<Output = Result<(), String>> + Send>>;

/// Receives one snapshot, and returns a description of how it ended.
pub async fn serve(shared: &Arc<NetworkState>, from: NodeId, link: Link, mut guard: ConnectionGuard) -> String {
    let mut tick = interval(shared.limits.snapshot_silence / QUIET_TICKS_MAX);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut receiver = SnapshotReceiver { shared, link, tick, quiet: 0, chunks: None, stuck: None };
    let coming = tokio::select! {
        biased;
        why = guard.ended() => return why.to_string(),
        coming = receiver.wait_for_head() => coming,
    };
    let (head, turn) = match coming {
        Ok(coming) => coming,
        Err(why) => return why,
    };
    let (chunks, stream) = channel(CHUNKS_AHEAD);
    receiver.chunks = Some(chunks);
    let (have_sender, mut have) = watch::channel(None);
    let mut taking = take(shared, from, head, stream, have_sender);
    let ended = tokio::select! {
        biased;
        why = guard.ended() => Err(why.to_string()),
        ended = receiver.wait_for_result(&mut taking, &mut have) => ended,
    };
    let verdict = match ended {
        Ok(verdict) => verdict,
        Err(why) => {
            // Dropping the channel tells the handler that no more chunks will come.
            drop(receiver);
            let _ = timeout(PUT_AWAY_WITHIN, taking).await;
            return why;
        }
    };
    drop(turn);
    let (frame, told) = match verdict {
        Ok(()) => {
            count(&shared.counters.snapshots_received);
            (Frame::new(Kind::Done, 0, Bytes::new()), "taken".to_string())
        }
        Err(why) => (Frame::new(Kind::Failed, 0, why.clone()), why),
    };
    receiver.link.put(&frame);
    let _ = timeout(PART_WITHIN, receiver.link.part()).await;
    told
}

/// Runs the snapshot handler on a task of the node's runtime.
fn take(shared: &NetworkState, from: NodeId, head: Bytes, stream: Receiver<Bytes>, have: Have) -> Taking {
    let inbound = shared.inbound.clone();
    let task = shared.runtime.spawn(async move {
        match AssertUnwindSafe(inbound.snapshot(from, head, stream, have)).catch_unwind().await {
            Ok(verdict) => verdict,
            Err(_) => Err("the receiver failed while handling the snapshot".into()),
        }
    });
    Box::pin(async move { task.await.unwrap_or_else(|_| Err("the receiver stops".into())) })
}

struct SnapshotReceiver<'a> {
    shared: &'a NetworkState,
    link: Link,
    tick: Interval,
    /// Ticks since anything arrived from the sender.
    quiet: u32,
    /// `None` once the chunks have ended.
    chunks: Option<Sender<Bytes>>,
    /// A chunk that the handler has not taken yet. Nothing is read meanwhile, which applies backpressure to the sender.
    stuck: Option<Bytes>,
}

impl SnapshotReceiver<'_> {
    /// Waits for a permit, and then for the snapshot's header.
    async fn wait_for_head(&mut self) -> Result<(Bytes, wait_queue::Permit), String> {
        let turn = self.wait_for_permit().await?;
        self.link.put(&Frame::new(Kind::Go, 0, Bytes::new()));
        // The sender is building the snapshot. The wait is limited, so that a stuck sender does not block others.
        let mut ticks = 0;
        loop {
            tokio::select! {
                biased;
                _ = self.tick.tick() => {
                    ticks += 1;
                    if ticks > 2 * QUIET_TICKS_MAX {
                        return Err("the sender was told to start but sent no snapshot header".into());
                    }
                    self.on_tick()?;
                }
                turned = self.link.turn(true) => {
                    if turned.map_err(|broken| broken.to_string())? == LinkEvent::Read {
                        self.quiet = 0;
                        while let Some(frame) = self.link.next().map_err(|why| why.to_string())? {
                            match frame.kind {
                                Kind::Head => return Ok((frame.body, turn)),
                                Kind::KeepAlive => {}
                                kind => return Err(format!("expected a snapshot header, got {kind:?}")),
                            }
                        }
                    }
                }
            }
        }
    }

    async fn wait_for_permit(&mut self) -> Result<wait_queue::Permit, String> {
        let silence = self.shared.limits.snapshot_silence;
        let offer = timeout(silence, self.link.receive())
            .await
            .map_err(|_| "the sender did not ask to send a snapshot".to_string())?;
        let offer = offer.map_err(|broken| broken.to_string())?;
        if offer.kind != Kind::Offer {
            return Err(format!("expected a request to send a snapshot, got {:?}", offer.kind));
        }
        let queue = self.shared.incoming.clone();
        let mut turn = std::pin::pin!(queue.wait(offer.what == URGENT));
        loop {
            tokio::select! {
                biased;
                turn = turn.as_mut() => return Ok(turn),
                _ = self.tick.tick() => self.on_tick()?,
                turn = self.link.turn(true) => {
                    if turn.map_err(|broken| broken.to_string())? == LinkEvent::Read {
                        self.quiet = 0;
                        while let Some(frame) = self.link.next().map_err(|why| why.to_string())? {
                            if frame.kind != Kind::KeepAlive {
                                return Err(format!("got {:?} before the sender was told to start", frame.kind));
                            }
                        }
                    }
                }
            }
        }
    }

    async fn wait_for_result(
        &mut self,
        taking: &mut Taking,
        have: &mut watch::Receiver<Option<u64>>,
    ) -> Result<Result<(), String>, String> {
        let mut reporting = true;
        loop {
            while self.stuck.is_none()
                && let Some(frame) = self.link.next().map_err(|why| why.to_string())?
            {
                self.take_frame(frame)?;
            }
            let stuck = self.stuck.is_some();
            tokio::select! {
                biased;
                verdict = taking.as_mut() => return Ok(verdict),
                _ = self.tick.tick() => self.on_tick()?,
                told = have.changed(), if reporting => {
                    reporting = told.is_ok();
                    if let Some(next) = *have.borrow_and_update() {
                        self.link.put(&Frame::new(Kind::Have, next, Bytes::new()));
                    }
                }
                () = pass_on(&mut self.chunks, &mut self.stuck), if stuck => {}
                turn = self.link.turn(!stuck) => {
                    if turn.map_err(|broken| broken.to_string())? == LinkEvent::Read {
                        self.quiet = 0;
                    }
                }
            }
        }
    }

    fn take_frame(&mut self, frame: Frame) -> Result<(), String> {
        match frame.kind {
            Kind::Chunk => {
                self.stuck = Some(frame.body);
                Ok(())
            }
            Kind::End => {
                self.chunks = None;
                Ok(())
            }
            Kind::KeepAlive => Ok(()),
            kind => Err(format!("expected a snapshot chunk, got {kind:?}")),
        }
    }

    fn on_tick(&mut self) -> Result<(), String> {
        // Time in which this side is not reading does not count as silence of the sender.
        self.quiet = if self.stuck.is_some() { 0 } else { self.quiet + 1 };
        if self.quiet > QUIET_TICKS_MAX {
            return Err("the sender stopped responding".into());
        }
        if self.link.unsent() == 0 {
            self.link.put(&Frame::new(Kind::KeepAlive, 0, Bytes::new()));
        }
        Ok(())
    }
}

/// Passes the chunk on when the handler has capacity. It is cancel-safe.
async fn pass_on(chunks: &mut Option<Sender<Bytes>>, stuck: &mut Option<Bytes>) {
    let permit = match chunks {
        Some(chunks) => chunks.reserve().await.ok(),
        None => None,
    };
    // If the handler has ended, the chunk is dropped and its result follows shortly.
    if let Some(chunk) = stuck.take()
        && let Some(permit) = permit
    {
        permit.send(chunk);
    }
}
