//! Checks the commits and delays of calls to actors that a worker runs (P42).

use crate::bank_class::{CLASS, run_turn};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use crate::consensus::Trace;
use crate::run::Run;
use crate::workload::Workload;
use futures::future::{join, try_join};
use service_actor::{CallRequest, CommitRequest, DeleteRequest, DeployRequest, InspectRequest, TakeRequest};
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
    // The first command of each shard commits an opening entry (P1), which must not be counted.
    for n in 0..4 {
        client.call(DeleteRequest::default().class(CLASS.into()).key(format!("k{n}"))).await?;
    }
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

fn start(calls: Workload) -> World {
    let plan = Plan { groups: 2, clients: 0, chunk_bytes: 64 << 10, ..Plan::calm(0, 3) };
    let mut world = World::new(plan, Trace::default());
    world.populate(crate::workloads::actors().0, &[calls]);
    world.start();
    world
}

#[test]
fn p42_a_call_takes_two_commits_whichever_nodes_the_caller_and_the_worker_use() {
    let calls = Workload::new("calls", |run| async { call_a_worker(run).await.map_err(|error| error.to_string()) });
    let mut world = start(calls);
    let [before, after] = [START_MS, START_MS + (CALLS + 1) * INTERVAL_MS].map(|ms| {
        world.run_until(ms * MS, |_| false).expect("no checker fails");
        (1..=2).map(|group| world.leader(GroupId(group)).expect("the group has a leader").1.commit.0).sum::<u64>()
    });
    assert!(world.runner.as_ref().is_some_and(|runner| runner.is_finished()), "every call must have been answered");
    assert_eq!(after - before, 2 * CALLS);
}

/// Makes calls while no worker runs, and checks that each node delays at most one of them to look for a worker.
async fn call_without_a_worker(run: Run) -> Result<(), wire::Error> {
    let (client, began) = (run.client(run.account()), Instant::now());
    // tidy: sleep because the clock is virtual
    let wait_until = |ms: u64| sleep_until(began + Duration::from_millis(START_MS + ms));
    client.call(DeployRequest::default().runtime("worker".into()).class(CLASS.into())).await?;
    let mut delayed = 0;
    for n in 0..8 {
        let key = format!("k{n}");
        wait_until(n * 1100).await;
        let call = CallRequest::default().class(CLASS.into()).key(key.clone()).method("confirm".into());
        let inspect = async {
            wait_until(n * 1100 + 40).await;
            client.call(InspectRequest::default().class(CLASS.into()).key(key.clone())).await
        };
        let (_, stored) = join(client.try_once(&key, Duration::from_millis(500), call), inspect).await;
        delayed += u32::from(stored.is_err());
    }
    assert!((1..=3).contains(&delayed), "{delayed} calls were not stored within 40 ms");
    Ok(())
}

#[test]
fn p42_calls_do_not_wait_for_a_search_once_one_has_found_no_worker() {
    let mut world = start(Workload::new("calls", |run| async {
        call_without_a_worker(run).await.map_err(|error| error.to_string())
    }));
    world.run_until((START_MS + 9_000) * MS, |_| false).expect("no checker fails");
    assert!(world.runner.as_ref().is_some_and(|runner| runner.is_finished()), "every call must have been made");
}
