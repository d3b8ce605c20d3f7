//! Measures in virtual time how long calls wait after a leader's process is killed, through the production routers
//! (P37).

use super::directed::until;
use crate::cluster::world::MS;
use crate::cluster::{Plan, Services, World};
use crate::consensus::Trace;
use crate::run::Run;
use crate::workload::Workload;
use futures::future::try_join_all;
use services::cache::SetRequest;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use wire::ids::GroupId;

/// The cluster has formed by this time.
const FORMED: Duration = Duration::from_secs(4);
const WAIT_MAX: Duration = Duration::from_millis(300);

/// Writes to one key, and fails if a write takes too long. Like the Rust client, it retries a lost call at once.
async fn write_steadily(run: &Run, key: u64) -> Result<(), String> {
    let (client, started) = (run.client(run.account()), Instant::now());
    for n in (0..u64::MAX).take_while(|_| run.goes_on()) {
        let request = SetRequest { key: key.to_string(), value: n.to_string(), ..Default::default() };
        let (id, began) = (format!("{key}-{n}"), Instant::now());
        while client.try_once(&id, Duration::from_secs(5), request.clone()).await.is_err() {
            run.pause(10).await;
        }
        if began > started + FORMED && began.elapsed() > WAIT_MAX {
            return Err(format!("a write took too long: {:?}", began.elapsed()));
        }
        run.pause(100).await;
    }
    Ok(())
}

async fn writers(run: Run) -> Result<(), String> {
    try_join_all((0..12).map(|key| write_steadily(&run, key))).await.map(drop)
}

#[test]
fn writes_resume_soon_after_a_leader_is_killed() {
    for seed in 0..4 {
        let plan = Plan { groups: 3, clients: 1, think_us: (200_000, 400_000), ..Plan::calm(seed, 3) };
        let mut world = World::new(plan.roomy(), Trace::default());
        let services: Services = Arc::new(|| vec![services::cache::service()]);
        world.populate(services, &[Workload::new("writers", writers)]);
        world.start();
        world.run_until(FORMED.as_micros() as u64 + 500 * MS, |_| false).expect("the cluster forms");
        until(&mut world, |world| world.unrest().is_none());
        let (leader, _) = world.leader(GroupId(1)).expect("the group has a leader");
        world.crash(leader, 2_000 * MS);
        world.run_until(world.now + 2_000 * MS, |_| false).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        world.heal().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}
