//! Decides when the next restore point is due. Replicas hold unarchived entries within a budget of bytes, and only
//! stored points free them. A point is therefore due after an interval, or sooner if any node has used a quarter of its
//! budget. That leaves time to store it before the node slows down writes, which it does from half of the budget on.

use super::{Agent, PeerRequest};
use futures::future::join_all;
use std::time::Duration;
use tokio::time::Instant;
use wire::Format;

const EARLY_PERCENT: u8 = 25;
/// How often this node's budget is checked.
const CHECK_EVERY: Duration = Duration::from_millis(250);
/// The other nodes are asked at every such number of checks.
const CHECKS_PER_POLL: u32 = 4;

impl Agent {
    /// Returns how much of this node's budget for held entries is used for the archive.
    pub(super) async fn unarchived_percent(&self) -> u8 {
        for group in self.parts.groups.keys() {
            if let Some(slice) = self.read_log(*group, 0..=0).await {
                return slice.unarchived_percent;
            }
        }
        0
    }

    /// Returns the largest [`Agent::unarchived_percent`] of the other nodes. They may hold other groups than this one,
    /// or have less memory.
    async fn unarchived_percent_of_peers(&self) -> u8 {
        // Gate: early restore points for other nodes.
        if self.meta().active < Format::V7 {
            return 0;
        }
        let until = Instant::now() + CHECK_EVERY;
        let peers = self.nodes().into_iter().filter(|node| *node != self.parts.me);
        let asked: Vec<_> = peers.map(|node| self.ask::<u8>(node, PeerRequest::Unarchived, until)).collect();
        join_all(asked).await.into_iter().flatten().max().unwrap_or(0)
    }

    /// Returns at `due`, or earlier if some node holds too much and `take_early` agrees to take a point now.
    pub(super) async fn wait_for_point(&self, due: Instant, take_early: impl Fn() -> bool) {
        for check in 1_u32.. {
            // tidy: sleep because restore points are taken at fixed intervals
            tokio::time::sleep_until(due.min(Instant::now() + CHECK_EVERY)).await;
            if Instant::now() >= due {
                return;
            }
            let is_urgent = self.unarchived_percent().await >= EARLY_PERCENT
                || check.is_multiple_of(CHECKS_PER_POLL) && self.unarchived_percent_of_peers().await >= EARLY_PERCENT;
            if is_urgent && take_early() {
                return;
            }
        }
    }
}
