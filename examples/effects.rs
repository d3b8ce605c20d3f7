//! A node with a custom service that has a durable job and timers. A black-box test kills it while both are running.

use sdk::prelude::*;
use sdk::{Fetch, Retry};
use std::time::Duration;

endpoints! { effects:
    Command Release(ReleaseRequest) -> Done, key id;
    Command Remind(RemindRequest)   -> Done, key id;
    Query   Count(CountRequest)     -> Counts, key id;
    internal Handler Roll(RollRequest) -> Done;
    internal Command Ring(RingRequest) -> Done, key id;
}

macro_rules! types {
    ($(#[$doc:meta] $name:ident { $($field:ident: $type:ty),* })*) => {$(
        #[$doc]
        #[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
        #[serde(default)]
        struct $name { $($field: $type),* }
    )*};
}

types! {
    /// Deploys to each stage in order, once, with `POST SERVER/deploy/STAGE`, and checks `GET SERVER/health/STAGE`.
    ReleaseRequest { id: String, server: String, stages: Vec<String> }
    /// The durable job that carries out a release.
    RollRequest { server: String, stages: Vec<String> }
    /// Sets `timers` timers, one millisecond apart, starting at `first`.
    RemindRequest { id: String, first: Time, timers: u16 }
    /// The command that runs when one of the timers fires.
    RingRequest { id: String, number: u16, due: Time }
    /// Returns the counts of the timers that have fired.
    CountRequest { id: String }
    /// How many timers have fired, how many of them fired early, and the sum of their numbers.
    Counts { rang: u32, early: u32, sum: u32 }
    /// The empty reply of a command that has committed.
    Done { }
}

static COUNTS: Row<Counts> = Row::new("counts");

fn release(tx: &mut Tx, ReleaseRequest { server, stages, .. }: ReleaseRequest) -> Result<Done> {
    tx.start("roll", RollRequest { server, stages }, Retry::after(&[Duration::from_secs(1); 5]))?;
    Ok(Done {})
}

/// If the node that runs this job dies, another node runs it from the start and skips the steps that the job's journal
/// records as completed.
async fn roll(job: Job, RollRequest { server, stages }: RollRequest) -> Result<()> {
    for stage in stages {
        job.run(&stage, async { job.fetch(Fetch::post(format!("{server}/deploy/{stage}"), "")).await.map(drop) })
            .await?;
        // The health check is harmless to repeat, so it need not be recorded as a step with `job.run`.
        job.fetch(Fetch::get(format!("{server}/health/{stage}"))).await?;
    }
    Ok(())
}

fn remind(tx: &mut Tx, req: RemindRequest) -> Result<Done> {
    for number in 0..req.timers {
        let due = req.first.plus(Duration::from_millis(number.into()));
        tx.set_timer(&number.to_string(), due, RingRequest { id: req.id.clone(), number, due })?;
    }
    Ok(Done {})
}

fn ring(tx: &mut Tx, req: RingRequest) -> Result<Done> {
    let mut counts = tx.get_or_default(&COUNTS)?;
    counts.rang += 1;
    counts.early += u32::from(tx.now() < req.due);
    counts.sum += u32::from(req.number);
    tx.put(&COUNTS, &counts)?;
    Ok(Done {})
}

fn main() -> std::process::ExitCode {
    let service = Service::new("effects", "A durable job, and timers").row(&COUNTS);
    let service = service.command(release).job(roll).command(remind).command(ring);
    node::cli::main_with(vec![service.query(|view, _: CountRequest| view.get_or_default(&COUNTS))])
}
