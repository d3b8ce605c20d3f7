//! Compares this node's clock with those of its peers at regular intervals. A node whose clock is off leads no group
//! (P13). The same requests renew the node's lease (P29).

use super::{Member, MemberState, now_ns};
use crate::exclusions::Exclusion;
use crate::meta::request::{MetaRequest, MetaResponse};
use crate::skew::{Exchange, RefusedJump, Skew, SkewStatus};
use bytes::Bytes;
use futures::stream::{FuturesUnordered, StreamExt};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::time::{MissedTickBehavior, timeout};
use wire::ids::NodeId;

/// How often the peers' clocks are read.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often the peers' clocks are read until the first peer has answered.
const FIRST_POLL_INTERVAL: Duration = Duration::from_millis(25);
/// How often the peers' clocks are read while this node has no lease. The same requests renew the lease.
const NO_LEASE_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A clock reading whose response takes longer than this is too imprecise to use.
const WITHIN: Duration = Duration::from_millis(900);
/// If the wall clock and the monotonic clock diverge by more than this between two polls, the wall clock has jumped.
const JUMP_MS: i64 = 100;

/// What this node knows about its clock. Clones of a member share it.
pub(super) struct ClockMonitor(Mutex<ClockState>);

struct ClockState {
    skew: Skew,
    standing: SkewStatus,
    /// When this node started, according to the first wall clock reading that was accurate enough for serving requests.
    started_ms: Option<i64>,
    /// When this node started according to its peers' clocks, if they have rejected its own.
    estimated_start_ms: Option<i64>,
    /// The jump that this node refuses.
    own_jump: Option<RefusedJump>,
    /// The latest jump that a peer has reported as refused.
    heard_jump: Option<RefusedJump>,
}

impl Default for ClockMonitor {
    fn default() -> ClockMonitor {
        let (skew, standing) = (Skew::default(), SkewStatus::Unknown);
        ClockMonitor(Mutex::new(ClockState {
            skew,
            standing,
            started_ms: None,
            estimated_start_ms: None,
            own_jump: None,
            heard_jump: None,
        }))
    }
}

impl ClockMonitor {
    /// Returns the response to a peer that asks for this node's wall clock.
    pub(super) fn response(&self, wall_ns: i64) -> MetaResponse {
        match self.lock().own_jump {
            Some(refused) => MetaResponse::JumpedClock { wall_ns, refused },
            None => MetaResponse::Clock { received: wall_ns, answered: wall_ns },
        }
    }

    fn lock(&self) -> MutexGuard<'_, ClockState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Member {
    /// Returns how this node's clock compares with its peers'.
    pub fn clock(&self) -> SkewStatus {
        self.inner.clock.lock().standing
    }

    /// Returns the current time in nanoseconds: the first wall clock reading that the peers agreed with, plus the
    /// monotonic time that has passed since.
    pub fn clock_agreed(&self) -> Option<i64> {
        self.inner.clock.lock().started_ms.map(|started_ms| self.inner.time_ns(started_ms, Instant::now()))
    }

    /// Returns the peers' time in nanoseconds, if they have rejected this node's wall clock.
    #[doc(hidden)]
    pub fn clock_estimate(&self) -> Option<i64> {
        self.inner.clock.lock().estimated_start_ms.map(|started_ms| self.inner.time_ns(started_ms, Instant::now()))
    }

    /// Sets the jump that this node reports with its wall clock, so that a peer that starts refuses it too.
    pub fn set_refused_jump(&self, jump: Option<RefusedJump>) {
        self.inner.clock.lock().own_jump = jump;
    }

    /// Returns the latest jump that this node or a peer has refused. It may have ended since.
    pub fn refused_jump(&self) -> Option<RefusedJump> {
        let known = self.inner.clock.lock();
        known.own_jump.max(known.heard_jump)
    }

    /// Returns how far another node's clock is ahead of this node's, in milliseconds.
    pub fn clock_offset_ms(&self, node: NodeId) -> Option<i64> {
        if node == self.inner.me() {
            return Some(0);
        }
        self.inner.clock.lock().skew.offset_ms(node, self.inner.started.elapsed())
    }
}

/// Compares clocks periodically until the future is dropped.
pub(super) async fn keep(inner: Arc<MemberState>) {
    let mut ticker = tokio::time::interval(POLL_INTERVAL);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let Ok(body) = wire::codec::encode(&MetaRequest::Clock).map(Bytes::from) else { return };
    let mut apart = None;
    loop {
        ticker.tick().await;
        let steady = i64::try_from(inner.started.elapsed().as_nanos()).unwrap_or(i64::MAX);
        // A round reads the wall clock once. If it were corrected between two readings, the peers would agree with the
        // second one, and a starting node would adopt the first.
        let started_ms = now_ns().saturating_sub(steady) / 1_000_000;
        let moved = started_ms - apart.replace(started_ms).unwrap_or(started_ms);
        if moved.abs() > JUMP_MS {
            tracing::warn!(by_ms = moved, "the system clock jumped while the node was running");
            inner.clock.lock().skew.jumped();
        }
        let others = inner.others(&inner.current_meta());
        let is_new = || inner.clock.lock().started_ms.is_none();
        let alone = is_new() && inner.group_views().await.iter().any(|view| view.conf.voters == [view.replica]);
        let mut answers: FuturesUnordered<_> =
            others.iter().map(|node| inner.compare(*node, &body, started_ms)).collect();
        let mut has_lease = inner.renew_lease();
        while answers.next().await.is_some() {
            has_lease = has_lease || inner.renew_lease();
            // Requests are waiting for the result of the clock check, so do not wait for a node that is down.
            let has_match = inner.clock.lock().skew.has_match(inner.started.elapsed());
            if has_match && is_new() {
                inner.update_skew_status(&others, false, started_ms);
            }
        }
        if inner.update_skew_status(&others, alone, started_ms) == SkewStatus::Unknown {
            ticker.reset_after(FIRST_POLL_INTERVAL);
        } else if !has_lease {
            ticker.reset_after(NO_LEASE_POLL_INTERVAL);
        }
    }
}

impl MemberState {
    /// Returns the time at the instant `at`, according to a clock by which this node started at `started_ms`.
    fn time_ns(&self, started_ms: i64, at: Instant) -> i64 {
        started_ms * 1_000_000 + at.duration_since(self.started).as_nanos() as i64
    }

    async fn compare(&self, node: NodeId, body: &Bytes, started_ms: i64) {
        let since = Instant::now();
        let asked = self.time_ns(started_ms, since);
        let answer = timeout(WITHIN, self.call(node, body)).await;
        let away = since.elapsed();
        let (received, answered, refused) = match answer {
            Ok(Ok(MetaResponse::Clock { received, answered })) => (received, answered, None),
            Ok(Ok(MetaResponse::JumpedClock { wall_ns, refused })) => (wall_ns, wall_ns, Some(refused)),
            _ => return,
        };
        self.lock_lease().answered(node, since.duration_since(self.started));
        let mut known = self.clock.lock();
        known.heard_jump = known.heard_jump.max(refused);
        known.skew.heard(node, Exchange { asked, received, answered, away }, self.started.elapsed());
    }

    fn update_skew_status(&self, others: &[NodeId], alone: bool, started_ms: i64) -> SkewStatus {
        let mut known = self.clock.lock();
        let before = known.standing;
        let standing = known.skew.status(others, alone, self.started.elapsed());
        known.standing = standing;
        known.started_ms = known.started_ms.or(standing.serves().then_some(started_ms));
        // An offset of 0 means that no peer has answered.
        if let SkewStatus::Off(ahead_ms) = standing
            && ahead_ms != 0
            && known.skew.is_outvoted()
        {
            known.estimated_start_ms = Some(started_ms - ahead_ms);
        }
        drop(known);
        self.exclusions.set(Exclusion::Clock, matches!(standing, SkewStatus::Off(_)));
        if std::mem::discriminant(&before) != std::mem::discriminant(&standing) {
            match standing.describe() {
                Some(why) => tracing::warn!("{why}"),
                None if [before, standing].contains(&SkewStatus::Unknown) => {}
                None => tracing::info!("this node's clock agrees with its peers again"),
            }
        }
        standing
    }
}
