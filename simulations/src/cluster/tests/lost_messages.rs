//! Checks that messages between groups flow again after a group was rebuilt without its last writes (P29).

use super::directed::{cut_off, until};
use super::lost_nodes::{Operator, kill, plan, quorum_of, run_for_ms};
use crate::cluster::{RecoveryMutant, Services, World};
use crate::consensus::Trace;
use crate::run::Run;
use crate::workload::Workload;
use cluster::meta::Meta;
use services::wallet::{BalanceRequest, CreateRequest, CreditRequest, TransferRequest};
use std::sync::Arc;
use std::time::Duration;
use wire::ids::GroupId;

/// Transfers money between wallets of all groups, and afterwards between new ones. No later transfer may go missing.
async fn transfers(run: Run) -> Result<(), String> {
    const WALLETS: u64 = 8;
    let client = run.client(run.account());
    for round in ["before", "after"] {
        let name = |wallet: u64| format!("{round}{wallet}");
        for id in (0..WALLETS).map(name) {
            client.call(CreateRequest { id: id.clone(), ..Default::default() }).await.map_err(|it| it.to_string())?;
            let credit = CreditRequest { id, amount: 1_000_000, reference: "seed".into(), ..Default::default() };
            client.call(credit).await.map_err(|it| it.to_string())?;
        }
        let transfer = |n: u64| {
            let (from_id, to_id) = (name(n % WALLETS), name((n + 1 + n / WALLETS % (WALLETS - 1)) % WALLETS));
            TransferRequest { from_id, to_id, amount: 1, ..Default::default() }
        };
        if round == "before" {
            for n in (0..).take_while(|_| run.goes_on()) {
                // These may fail or be lost.
                let _ = client.try_once(&n.to_string(), Duration::from_millis(200), transfer(n)).await;
                run.pause(10).await;
            }
            continue;
        }
        for n in 0..WALLETS * (WALLETS - 1) {
            client.call(transfer(n)).await.map_err(|it| it.to_string())?;
        }
        for id in (0..WALLETS).map(name) {
            let balance = client.call(BalanceRequest { id }).await.map_err(|it| it.to_string())?.balance;
            assert_eq!(balance, 1_000_000);
        }
    }
    Ok(())
}

#[test]
fn messages_flow_again_after_a_group_has_lost_its_last_writes() {
    let scenario = |mutant: Option<RecoveryMutant>| {
        let mut world = World::new(plan(6).roomy(), Trace::default());
        mutant.into_iter().for_each(|mutant| world.remove_rule(mutant));
        let services: Services = Arc::new(|| vec![services::wallet::service()]);
        world.populate(services, &[Workload::new("transfers", transfers)]);
        world.start();
        until(&mut world, |world| world.counts.joins == 4 && world.newest_meta().is_some_and(is_placed_evenly));
        run_for_ms(&mut world, 4_000)?;
        // The survivor misses the last two seconds, in which its group sends and receives messages.
        let (lost, survivor) = quorum_of(&world, GroupId(1));
        cut_off(&mut world, survivor, 2_000);
        run_for_ms(&mut world, 2_000)?;
        kill(&mut world, lost);
        let operator = Operator { lost };
        operator.finish(&mut world)?;
        lost.into_iter().for_each(|machine| world.machines[machine].removed = true);
        world.heal()
    };
    scenario(None).expect("every later transfer arrives");
    let violation = scenario(Some(RecoveryMutant::ReuseMessageNumbers)).expect_err("the mutant must lose a transfer");
    assert!(violation.contains("transfers"), "{violation}");
}

fn is_placed_evenly(meta: &Meta) -> bool {
    meta.nodes.len() == 5 && meta.topology.placed.len() == 15
}
