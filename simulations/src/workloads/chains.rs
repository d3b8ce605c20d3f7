//! Clients send numbers along branching chains of messages. Every number must arrive once, in order, and before its
//! sender gets the reply. This holds whether the messages are delivered locally or through the outbox (P7, P9).

use super::{must_succeed, violation};
use crate::cluster::{Plan, Report, Services, run_with};
use crate::consensus::Trace;
use crate::run::Run;
use crate::workload::Workload;
use futures::future::try_join_all;
use schemars::JsonSchema;
use sdk::prelude::*;
use std::sync::Arc;

endpoints! { chain:
    settles Command Issue(IssueRequest)    -> Progress, key entity;
    internal Command Spread(SpreadRequest) -> Progress, key entity;
    internal Command Arrive(ArriveRequest) -> Progress, key entity;
    Query Look(LookRequest)                -> Progress, key entity;
}

/// Sends the next `count` numbers along the chain, in one message.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct IssueRequest {
    entity: String,
    count: u64,
}

/// Passes each number on in a message of its own.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct SpreadRequest {
    entity: String,
    numbers: Vec<u64>,
}

/// Receives a number, which counts only if it is the next one.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct ArriveRequest {
    entity: String,
    number: u64,
}

/// Reads an entity's progress.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct LookRequest {
    entity: String,
}

/// An entity's position in the sequence of numbers.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct Progress {
    next: u64,
    /// How many numbers arrived out of order.
    misplaced: u64,
}

static PROGRESS: Row<Progress> = Row::new("progress");

fn service() -> Service {
    Service::new("chain", "Sends numbers along chains of messages")
        .row(&PROGRESS)
        .command(|tx, IssueRequest { count, .. }: IssueRequest| {
            let mut progress: Progress = tx.get_or_default(&PROGRESS)?;
            let numbers = (progress.next..progress.next + count).collect();
            tx.send(SpreadRequest { entity: "middle".into(), numbers })?.or_parked();
            progress.next += count;
            tx.put(&PROGRESS, &progress)?;
            Ok(progress)
        })
        .command(|tx, SpreadRequest { numbers, .. }: SpreadRequest| {
            for number in numbers {
                tx.send(ArriveRequest { entity: "end".into(), number })?.or_parked();
            }
            Ok(Progress::default())
        })
        .command(|tx, ArriveRequest { number, .. }: ArriveRequest| {
            let mut progress: Progress = tx.get_or_default(&PROGRESS)?;
            progress.misplaced += u64::from(number != progress.next);
            progress.next += 1;
            tx.put(&PROGRESS, &progress)?;
            Ok(progress)
        })
        .query(|view, _: LookRequest| view.get_or_default(&PROGRESS))
}

async fn issue(run: &Run) -> std::result::Result<(), String> {
    let client = run.client(run.account());
    while run.goes_on() {
        // Some chains have more messages than a shard delivers locally, so the rest goes through the outbox.
        let request = IssueRequest { entity: "start".into(), count: run.between(1, 12) };
        let issued = must_succeed("a chain", client.call(request).await)?;
        let arrived = must_succeed("a read", client.call(LookRequest { entity: "end".into() }).await)?;
        if arrived.misplaced > 0 || arrived.next < issued.next {
            return violation(format!("{} numbers were confirmed, but the last entity has {arrived:?}", issued.next));
        }
        run.pause(100).await;
    }
    Ok(())
}

pub fn run(plan: Plan) -> std::result::Result<Report, String> {
    let services: Services = Arc::new(|| vec![service()]);
    let clients = |run: Run| async move { try_join_all((0..4).map(|_| issue(&run))).await.map(drop) };
    run_with(plan, Trace::default(), &services, &[Workload::new("chains", clients)])
}
