//! Compares the groups one after another in the background, on the node that leads the meta group.

use super::Comparer;
use actors::env::{Env, SystemEnv};
use cluster::group::Group;
use cluster::runtime::GroupHandle;
use std::time::Duration;
use wire::ids::GroupId;

const MIB_PER_SECOND: u32 = 8;
/// The shortest time from one comparison to the next.
const TURN_MIN: Duration = Duration::from_millis(200);
/// How often a group is tried before it has to wait for the next round, and the longest wait in between.
const ATTEMPTS: usize = 3;
const RETRY_WAIT: Duration = Duration::from_secs(60);

impl Comparer {
    /// Compares each group once in every `interval`, or less often if the rate of reading does not allow that.
    ///
    /// The interval is divided into one turn for each group. A new meta leader takes the first group from the wall
    /// clock, so that restarts do not keep the last groups from ever being compared.
    pub(crate) async fn run(self, meta_group: GroupHandle, interval: Duration) {
        let groups = u32::from(self.meta().topology.groups) + 1;
        let (turn, mut previous) = (TURN_MIN.max(interval / groups), None::<u64>);
        let turn_ns = u64::try_from(turn.as_nanos()).unwrap_or(u64::MAX);
        loop {
            let now_ns = SystemEnv.wall_ns().unsigned_abs();
            // tidy: sleep because comparisons are spread evenly over the interval
            tokio::time::sleep(Duration::from_nanos(turn_ns - now_ns % turn_ns)).await;
            let meta = self.meta();
            let is_due = meta_group.leading().is_some() && meta.is_migrated() && meta.is_replicated();
            previous = is_due.then(|| (previous.unwrap_or(now_ns / turn_ns) + 1) % u64::from(groups));
            let Some(group) = previous.map(GroupId) else { continue };
            for attempt in 1..=ATTEMPTS {
                match self.compare_slowly(group).await {
                    Ok(()) => break,
                    Err(why) if attempt == ATTEMPTS => tracing::warn!(%group, why, "could not compare the replicas"),
                    // tidy: sleep because restarts and moves need time, and no event reports their end
                    Err(_) => tokio::time::sleep(turn.min(RETRY_WAIT)).await,
                }
            }
        }
    }

    async fn compare_slowly(&self, group: GroupId) -> Result<(), String> {
        let id = rand::random();
        self.begin(group, id, MIB_PER_SECOND).await?;
        while self.poll(group, id).await?.is_none() {}
        Ok(())
    }
}
