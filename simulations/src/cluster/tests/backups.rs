//! Backups under transfers and faults (P24). Each backup that reported success is restored into a new world, where its
//! messages are delivered. All the money must then be there, and so must every transfer that had been acknowledged.

use crate::cluster::backups::{Mode, SECRET};
use crate::cluster::world::MS;
use crate::cluster::{Plan, Services, World};
use crate::consensus::Trace;
use crate::run::{Client, Run};
use crate::workload::Workload;
use backup::read::Unlocked;
use backup::store::Memory;
use bytes::Bytes;
use futures::TryStreamExt;
use futures::future::{Either, join_all, select, try_join_all};
use services::wallet::{CreateRequest, CreditRequest, TransactionsRequest, TransferRequest, reconcile};
use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use storage::replica::keys;
use storage::state::{Batch, Op};
use wire::ids::GroupId;

const WALLETS: u64 = 6;
const INITIAL_BALANCE: i64 = 100_000;
pub(super) const TELLERS: usize = 2;
const ACCOUNT: &str = "bank";
/// The virtual time in which a restored cluster must have delivered its messages.
const DELIVERY_LIMIT_MS: u64 = 20_000;

/// What the clients have observed during a run.
#[derive(Default)]
pub(super) struct Record {
    store: Memory,
    /// The number of acknowledged transfers of each teller. A teller is a client that makes transfers in sequence.
    pub acknowledged: Mutex<[usize; TELLERS]>,
    /// Ends the transfers early.
    pub is_closed: AtomicBool,
    /// Each backup that succeeded, with the values of `acknowledged` at the time when it started.
    backups: Mutex<Vec<(Unlocked, [usize; TELLERS])>>,
}

struct Operator(Client);

impl backup::api::Cluster for Operator {
    fn active_format(&self) -> wire::Format {
        wire::Formats::KNOWN.newest
    }

    async fn call<R: wire::Request>(&self, request: R) -> Result<R::Response, wire::Error> {
        self.0.call(request).await
    }
}

pub(super) fn services() -> Services {
    Arc::new(|| vec![::services::wallet::service()])
}

fn wallet(number: u64) -> String {
    format!("w{number}")
}

pub(super) async fn open_wallets(run: &Run) -> Result<(), String> {
    let client = run.client(ACCOUNT);
    let open = async |id: String| {
        client.call(CreateRequest { id: id.clone(), ..Default::default() }).await?;
        client.call(CreditRequest { id, amount: INITIAL_BALANCE, reference: "seed".into(), ..Default::default() }).await
    };
    join_all((0..WALLETS).map(wallet).map(open)).await.into_iter().try_for_each(|opened| opened.map(drop)).map_err(text)
}

async fn bank(run: Run, record: Arc<Record>) -> Result<(), String> {
    open_wallets(&run).await?;
    let tellers = try_join_all((0..TELLERS).map(|teller| transfer(&run, teller, &record)));
    futures::future::try_join(tellers, back_up(&run, &record)).await.map(drop)
}

pub(super) fn text(error: impl ToString) -> String {
    error.to_string()
}

/// A teller begins a transfer only after the one before it was acknowledged.
pub(super) async fn transfer(run: &Run, teller: usize, record: &Record) -> Result<(), String> {
    let client = run.client(ACCOUNT);
    for number in (0..).take_while(|_| run.goes_on() && !record.is_closed.load(Ordering::Relaxed)) {
        let from = run.between(0, WALLETS - 1);
        let (from_id, to_id) = (wallet(from), wallet((from + run.between(1, WALLETS - 1)) % WALLETS));
        let (amount, reference) = (run.between(1, 40) as i64, format!("{teller}/{number}"));
        client.call(TransferRequest { from_id, to_id, amount, reference, ..Default::default() }).await.map_err(text)?;
        record.acknowledged.lock().unwrap()[teller] = number + 1;
        run.pause(200).await;
    }
    Ok(())
}

async fn back_up(run: &Run, record: &Record) -> Result<(), String> {
    let operator = Operator(run.client(ACCOUNT));
    for number in (0..).take_while(|_| run.goes_on()) {
        let options = backup::create::Options { name: format!("{number:04}"), ..Default::default() };
        let before = *record.acknowledged.lock().unwrap();
        // With `Mode::adversarial`, a backup may never get a consistent snapshot while the world recovers, because the
        // world's clients then write all the time.
        let run_ends = async {
            while run.goes_on() {
                run.pause(400).await;
            }
        };
        let made = backup::create::create(&operator, &record.store, &options, &|_, _| ());
        if let Either::Left((Ok(made), _)) = select(pin!(made), pin!(run_ends)).await {
            let backup = Unlocked::new(made.manifest, std::slice::from_ref(&SECRET)).map_err(text)?;
            record.backups.lock().unwrap().push((backup, before));
        }
        run.pause(600).await;
    }
    Ok(())
}

/// Runs in the restored cluster. It ends when no transfer is in flight any more.
async fn audit(run: Run, acknowledged: [usize; TELLERS]) -> Result<(), String> {
    let client = run.client(ACCOUNT);
    loop {
        let mut wallets = Vec::new();
        for id in (0..WALLETS).map(wallet) {
            let request =
                TransactionsRequest { id: id.clone(), limit: 1000, include_hidden: true, ..Default::default() };
            wallets.push((id, client.call(request).await.map_err(text)?.transactions));
        }
        let sums = reconcile(wallets.iter().map(|(id, entries)| (id.as_str(), entries.as_slice()))).map_err(text)?;
        if sums.in_flight > 0 {
            run.pause(200).await;
            continue;
        }
        if !sums.at_rest() || sums.balances != i128::from(WALLETS as i64 * INITIAL_BALANCE) {
            return Err(format!("the money does not add up: {sums:?}"));
        }
        let references: BTreeSet<_> = wallets.iter().flat_map(|(_, all)| all).map(|entry| &entry.reference).collect();
        for (teller, acknowledged) in acknowledged.into_iter().enumerate() {
            let held = references.iter().filter(|reference| reference.starts_with(&format!("{teller}/"))).count();
            // A consistent backup holds a prefix of each teller's transfers.
            if let Some(number) = (0..held.max(acknowledged)).find(|n| !references.contains(&format!("{teller}/{n}"))) {
                return Err(format!("transfer {teller}/{number} is missing; {acknowledged} had been acknowledged"));
            }
        }
        return Ok(());
    }
}

pub(super) fn rows_of(store: &Memory, backup: &Unlocked, group: u64) -> Result<Vec<(Bytes, Bytes)>, String> {
    let chunks: Vec<_> = futures::executor::block_on(backup.rows(store, group).try_collect()).map_err(text)?;
    Ok(chunks.into_iter().flat_map(|(rows, _)| rows).collect())
}

/// Starts a new cluster of one node on these rows of the groups other than meta, and audits it.
pub(super) fn audit_rows(
    plan: &Plan,
    groups: Vec<Vec<(Bytes, Bytes)>>,
    acknowledged: [usize; TELLERS],
) -> Result<(), String> {
    let mut world = World::new(Plan { groups: plan.groups, clients: 0, ..Plan::calm(plan.seed, 1) }, Trace::default());
    world.populate(services(), &[Workload::new("audit", move |run| audit(run, acknowledged))]);
    world.start();
    world.run_until(MS, |world| world.machines[0].life.is_some())?;
    for (group, rows) in (1..).zip(groups) {
        let replica = world.process_mut(0).slots[&GroupId(group)].get().expect("the founder has every group");
        let prefix = keys::rows_prefix(replica.replica(), replica.state().generation);
        let ops = rows.into_iter().map(|(key, value)| Op::Put { key: keys::row(&prefix, &key), value }).collect();
        replica.engine().write(Batch { ops }).map_err(text)?;
    }
    let is_done = |world: &World| world.runner.as_ref().is_some_and(|runner| runner.is_finished());
    world.run_until(DELIVERY_LIMIT_MS * MS, is_done)?;
    if is_done(&world) { Ok(()) } else { Err("a transfer stays in flight for ever".into()) }
}

/// Runs one plan, and returns the number of backups that succeeded and were restored.
fn run(plan: Plan, mode: Mode) -> Result<usize, String> {
    let (nodes, chunk_bytes) = (plan.nodes.max(3), 64 * plan.chunk_bytes);
    let plan = Plan { nodes, groups: 3, clients: 1, faulty_ms: 10_000, chunk_bytes, ..plan };
    let record = Arc::new(Record::default());
    let shared = record.clone();
    let workload = Workload::new("bank", move |run| bank(run, shared.clone())).within_ms(30_000);
    // The world's own clients write slowly during the faults, because with `Mode::adversarial` a consistent snapshot
    // needs a short period without writes.
    let mut world = World::new(Plan { think_us: (200_000, 600_000), ..plan.clone() }, Trace::default());
    world.backups = Some(mode);
    world.populate(services(), &[workload]);
    world.start();
    world.run_until(plan.faulty_ms * MS, |_| false)?;
    world.plan.think_us = plan.think_us;
    world.heal()?;
    let backups = record.backups.lock().unwrap();
    for (backup, acknowledged) in &*backups {
        let failed = |why| format!("restored backup {}: {why}", backup.manifest.name);
        let groups: Result<_, _> =
            (1..=plan.groups).map(|group| rows_of(&record.store, backup, group.into())).collect();
        groups.and_then(|groups| audit_rows(&plan, groups, *acknowledged)).map_err(failed)?;
    }
    Ok(backups.len())
}

/// Checks that the backups of a few seeds can be restored. `BACKUP_SEEDS=100` runs more seeds.
fn assert_backups_restore(adversarial: bool) {
    let usual = if cfg!(feature = "long-tests") { 40 } else { 2 };
    let seeds = std::env::var("BACKUP_SEEDS").map_or(usual, |seeds| seeds.parse().expect("invalid seed count"));
    let run = |seed| {
        run(Plan::of(seed), Mode { adversarial, mutant: None }).unwrap_or_else(|why| panic!("seed {seed}: {why}"))
    };
    let restored: usize = (0..seeds).map(run).sum();
    println!("{restored} backups of {seeds} seeds were restored");
    assert!(restored as u64 >= seeds, "only {restored} backups succeeded");
}

#[test]
fn every_successful_backup_can_be_restored() {
    assert_backups_restore(false);
}

#[test]
fn a_backup_is_consistent_without_pausing_writes_and_when_taken_on_followers() {
    assert_backups_restore(true);
}

#[cfg(feature = "long-tests")]
mod mutants {
    use super::{Mode, Plan, run};
    use crate::hunt;
    use backup::cut::Mutant;

    /// Searches for a seed that detects the mutant. The only fault is late messages, so that followers lag. The seed
    /// must pass without the mutant.
    fn assert_detected(mutant: Mutant) {
        let run = |seed, mutant| {
            let plan = Plan { late_pm: [300, 0][seed as usize % 2], late_us_max: 200_000, ..Plan::calm(seed, 3) };
            run(plan, Mode { adversarial: true, mutant })
        };
        let seed = hunt::find_failing_seed(mutant, 100, |seed| {
            run(seed, Some(mutant)).err().filter(|why| why.starts_with("restored backup"))
        });
        run(seed, None).expect("the seed passes without the mutant");
    }

    #[test]
    fn detects_a_backup_snapshot_that_is_accepted_although_a_group_advanced_meanwhile() {
        assert_detected(Mutant::IgnoreMoves);
    }

    #[test]
    fn detects_a_snapshot_that_is_confirmed_without_a_linearizable_read() {
        assert_detected(Mutant::ConfirmLocally);
    }

    #[test]
    fn detects_a_snapshot_that_is_confirmed_before_all_groups_are_pinned() {
        assert_detected(Mutant::ConfirmEarly);
    }
}
