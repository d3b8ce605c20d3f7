//! Counts the commits of calls to actors that a worker runs (P42).

use crate::bank_class::{CLASS, run_turn};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use crate::consensus::Trace;
use crate::run::Run;
use crate::workload::Workload;
use futures::future::try_join;
use service_actor::{CallRequest, CommitRequest, DeployRequest, TakeRequest};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use wire::ids::GroupId;

const CALLS: u64 = 20;
/// When the worker starts. The cluster has formed by then.
const START_MS: u64 = 8_000;
const INTERVAL_MS: u64 = 200;

/// Makes calls that one worker handles. Each request of either goes to a random node.
async fn call_a_worker(run: Run) -> Result<(), wire::Error> {
    let (client, began) = (run.client(run.account()), Instant::now());
    // tidy: sleep because the test counts the commits between two virtual times
    let wait_for_call = |n: u64| sleep_until(began + Duration::from_millis(START_MS + n * INTERVAL_MS));
    client.call(DeployRequest::default().runtime("worker".into()).class(CLASS.into())).await?;
    wait_for_call(0).await;
    let worker = async {
        for _ in 0..CALLS {
            let turn = client.call(TakeRequest::default().class(CLASS.into()).wait(3)).await?.turns.remove(0);
            let (state, outcomes) = run_turn(&turn, 0, 0);
            let commit = CommitRequest::default().class(turn.class).key(turn.key).revision(turn.revision);
            client.call(commit.state(state).outcomes(outcomes)).await?;
        }
        Ok::<_, wire::Error>(())
    };
    let caller = async {
        for n in 1..=CALLS {
            wait_for_call(n).await;
            let call = CallRequest::default().class(CLASS.into()).key(format!("k{}", n % 4));
            client.call(call.method("confirm".into())).await?;
        }
        Ok::<_, wire::Error>(())
    };
    try_join(worker, caller).await.map(drop)
}

#[test]
fn p42_a_call_takes_two_commits_whichever_nodes_the_caller_and_the_worker_use() {
    let plan = Plan { groups: 2, clients: 0, chunk_bytes: 64 << 10, ..Plan::calm(0, 3) };
    let mut world = World::new(plan, Trace::default());
    let calls = Workload::new("calls", |run| async { call_a_worker(run).await.map_err(|error| error.to_string()) });
    world.populate(crate::workloads::actors().0, &[calls]);
    world.start();
    let [before, after] = [START_MS, START_MS + (CALLS + 1) * INTERVAL_MS].map(|ms| {
        world.run_until(ms * MS, |_| false).expect("no checker fails");
        (1..=2).map(|group| world.leader(GroupId(group)).expect("the group has a leader").1.commit.0).sum::<u64>()
    });
    assert!(world.runner.as_ref().is_some_and(|runner| runner.is_finished()), "every call must have been answered");
    // The groups may write an entry of their own, but one call through the stored queue would add at least three.
    assert!((2 * CALLS..2 * CALLS + 3).contains(&(after - before)), "{} commits", after - before);
}
