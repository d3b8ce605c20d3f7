//! Counts the commits and row operations of a wallet's transfer, within one shard and between two.

use actors::messaging::{Ack, IncomingBatch};
use actors::shard::{Command, Now, ReplyTo, Shard, Step};
use bytes::Bytes;
use cluster::group::Settled;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use sdk::runtime::{Delta, Layered, Op, Order, Rows, Run};
use sdk::{Error, Request};
use services::wallet::{CreateRequest, CreditRequest, TransferRequest, service};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use storage::state;
use wire::ids::{GroupId, Term};
use wire::rpc::RequestId;

struct NoRows;

impl Rows for NoRows {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, Error> {
        Ok(None)
    }

    fn scan(&self, _: &[u8], _: &[u8], _: Order, _: usize) -> Result<Vec<(Bytes, Bytes)>, Error> {
        Ok(vec![])
    }
}

/// Two shards of the wallet service with their rows. Every proposal is committed at once.
struct Wallets {
    shards: Vec<(Shard, Delta)>,
    now: Now,
    random: StdRng,
    calls: u64,
    /// The number of row operations in each entry since the last call.
    entries: Vec<usize>,
}

fn shard_of(wallet: &str) -> usize {
    wire::slot::owner(2, "alice", "wallet", wallet).0 as usize - 1
}

impl Wallets {
    fn new() -> Wallets {
        let now = Now { time: wire::Rfc3339(1 << 60), instant: tokio::time::Instant::now().into_std() };
        let open = |group| {
            let mut shard =
                Shard::new(Arc::new(service()), GroupId(group), cluster::layout::Layout::of(2), [3; 32], "".into());
            shard.open(Term(1), 1, now);
            shard.settled(1, 0, Settled::Applied, Some(&NoRows)).unwrap();
            (shard, Delta::default())
        };
        Wallets { shards: vec![open(1), open(2)], now, random: StdRng::seed_from_u64(1), calls: 0, entries: vec![] }
    }

    /// Runs a call of one client's session to its end, and returns the number of row operations in each of its entries.
    fn call<R: Request>(&mut self, wallet: &str, request: &R) -> Vec<usize> {
        let Some((_, Run::Command(run))) = service().run(R::ENDPOINT).cloned() else {
            panic!("the endpoint must be a command")
        };
        let (reply, mut answer) = tokio::sync::oneshot::channel();
        self.calls += 1;
        let command = Command {
            account: "alice".into(),
            entity: wallet.into(),
            endpoint: wire::Endpoint::of::<R>(),
            run,
            request_id: RequestId::Session { client: 9, n: self.calls, low: self.calls },
            body: wire::endpoint::encode(request).unwrap().into(),
            deadline: self.now.instant + Duration::from_secs(1),
            disk_full: None,
            reply: ReplyTo::new(reply),
        };
        self.run(shard_of(wallet), VecDeque::from([command]), vec![]);
        answer.try_recv().unwrap().unwrap();
        std::mem::take(&mut self.entries)
    }

    fn run(&mut self, at: usize, commands: VecDeque<Command>, batches: Vec<IncomingBatch>) {
        let ((shard, rows), random) = (&mut self.shards[at], &mut self.random);
        let committed = Layered { base: &NoRows, delta: rows };
        for step in shard.run(commands, batches, &committed, self.now, &mut || random.random()) {
            let Step::Propose { entry, replies, .. } = step else { panic!("every step must propose an entry") };
            self.entries.push(entry.ops.len());
            for op in entry.ops {
                let op = match op {
                    state::Op::Put { key, value } => Op::Put { key, value },
                    state::Op::Delete { key } => Op::Delete { key },
                    state::Op::DeleteRange { from, to } => Op::DeleteRange { from, to },
                };
                rows.stage(0, op);
            }
            replies.finish(Settled::Applied);
            shard.settled(1, entry.fence.n, Settled::Applied, None).unwrap();
        }
        for (batch, _) in shard.take_batches(&Layered { base: &NoRows, delta: rows }).unwrap() {
            let ack = Ack { received_up_to: batch.first + batch.messages.len() as u64 - 1, blocked_by: None };
            self.shards[at].0.on_ack(&batch.to, Some(&ack));
            let to = batch.to.group.0 as usize - 1;
            self.run(to, VecDeque::new(), vec![IncomingBatch { batch, disk_full: None, reply: Box::new(|_| {}) }]);
        }
    }
}

/// Returns the number of row operations in each entry of a second transfer, which also removes the rows that the first
/// one left.
fn entries_of_transfer(is_local: bool) -> Vec<usize> {
    let to_id = (0..).map(|n| format!("b{n}")).find(|to| (shard_of(to) == shard_of("a")) == is_local).unwrap();
    let mut wallets = Wallets::new();
    for id in ["a", to_id.as_str()] {
        wallets.call(id, &CreateRequest { id: id.into(), ..Default::default() });
    }
    wallets.call("a", &CreditRequest { id: "a".into(), amount: 100, reference: "seed".into(), ..Default::default() });
    let transfer = TransferRequest { from_id: "a".into(), to_id, amount: 1, ..Default::default() };
    wallets.call("a", &transfer);
    wallets.call("a", &transfer)
}

#[test]
fn a_transfer_within_a_shard_is_one_commit() {
    // The transfer writes two wallets, two statement lines and its idempotency record, which replaces the previous one.
    // It deletes the row of the transfer in flight and the saga's row.
    assert_eq!(entries_of_transfer(true), [7]);
}

#[test]
fn a_transfer_between_shards_is_three_commits_and_two_messages() {
    assert_eq!(entries_of_transfer(false), [7, 6, 7]);
}
