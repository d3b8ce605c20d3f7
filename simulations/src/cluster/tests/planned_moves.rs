//! Checks that leaders move without failing a call, also if the call has no request id (P9).

use super::directed::until;
use crate::cluster::world::MS;
use crate::cluster::{Plan, Services, World};
use crate::consensus::Trace;
use crate::run::Run;
use crate::workload::Workload;
use cluster::meta::{DesiredState, controller, desired_state};
use services::wallet::{BalanceRequest, CreateRequest, CreditRequest, TransferRequest};
use std::sync::Arc;
use std::time::Duration;
use wire::ids::NodeId;
use wire::rpc::RequestId;

/// By this time every node is up, so that a call to any of them is answered.
const JOINED_MS: u64 = 1_500;

/// Pays from one wallet to several others. Each transfer is sent once, and must succeed.
async fn transfers(run: Run) -> Result<(), String> {
    const START: i64 = 1_000_000;
    let client = run.client(run.account());
    let name = |wallet: i64| format!("w{wallet}");
    for id in (0..5).map(name) {
        client.call(CreateRequest { id, ..Default::default() }).await.map_err(|it| it.to_string())?;
    }
    let credit = CreditRequest { id: name(0), amount: START, reference: "seed".into(), ..Default::default() };
    client.call(credit).await.map_err(|it| it.to_string())?;
    run.pause(JOINED_MS).await;
    let mut paid = 0;
    while run.goes_on() {
        let transfer = TransferRequest { from_id: name(0), to_id: name(1 + paid % 4), amount: 1, ..Default::default() };
        client.attempt(RequestId::None, Duration::from_secs(5), transfer).await.map_err(|it| it.to_string())?;
        paid += 1;
    }
    let balance = client.call(BalanceRequest { id: name(0) }).await.map_err(|it| it.to_string())?.balance;
    assert!(paid > 0 && balance == START - paid, "{paid} of {START} was paid, but the balance is {balance}");
    Ok(())
}

#[test]
fn transfers_without_a_request_id_succeed_while_nodes_join_and_are_drained() {
    let plan =
        Plan { groups: 3, clients: 1, think_us: (200_000, 400_000), delay_us: (2_000, 8_000), ..Plan::calm(1, 4) };
    let mut world = World::new(plan.roomy(), Trace::default());
    let services: Services = Arc::new(|| vec![services::wallet::service()]);
    world.populate(services, &[Workload::new("transfers", transfers)]);
    world.start();
    world.run_until(4_000 * MS, |_| false).expect("no call fails during the joins");
    // The founder still leads every group that it holds.
    assert!(world.script(|meta| {
        desired_state::set(meta, NodeId(1), Some(DesiredState::Drain), false)?;
        controller::plan(meta)
    }));
    let is_drained = |world: &World| world.counts.drained == 1;
    until(&mut world, is_drained);
    world.heal().expect("every transfer was made once");
}
