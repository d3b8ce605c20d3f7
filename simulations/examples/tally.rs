//! An example of a custom service and its test on a failing cluster: `cargo run --release -p simulations --example
//! tally`.
//!
//! In a service's own crate, the same code goes in a test that `cargo test` runs.

use schemars::JsonSchema;
use sdk::prelude::*;
use simulations::Simulation;
use wire::endpoints;

endpoints! { tally:
    Command Vote(VoteRequest)   -> VoteResponse,   key poll;
    Query   Count(CountRequest) -> CountResponse, key poll;
}

/// Votes for a name.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct VoteRequest {
    poll: String,
    name: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct VoteResponse {
    votes: u64,
}

/// Counts all votes.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct CountRequest {
    poll: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct CountResponse {
    total: u64,
    by_name: Vec<(String, u64)>,
}

static TOTAL: Row<u64> = Row::new("total");
static VOTES: Table<String, u64> = Table::new("votes");

fn vote(tx: &mut Tx, req: VoteRequest) -> Result<VoteResponse> {
    let votes = tx.get_at(&VOTES, &req.name)?.unwrap_or_default() + 1;
    tx.put_at(&VOTES, &req.name, &votes)?;
    let total = tx.get_or_default(&TOTAL)? + 1;
    tx.put(&TOTAL, &total)?;
    Ok(VoteResponse { votes })
}

fn count(view: &View, _: CountRequest) -> Result<CountResponse> {
    Ok(CountResponse { total: view.get_or_default(&TOTAL)?, by_name: view.scan(&VOTES).take(1000)? })
}

fn service() -> Service {
    Service::new("tally", "Counts votes").row(&TOTAL).table(&VOTES).command(vote).query(count)
}

fn main() {
    let poll = || "lunch".to_string();
    Simulation::of(|| vec![service()])
        .clients(3, move |run| async move {
            let client = run.client("acme");
            let mut mine = 0;
            while run.goes_on() {
                let name = ["soup", "rice"][run.between(0, 1) as usize].to_string();
                let voted = client.call(VoteRequest { poll: poll(), name }).await.map_err(|error| error.to_string())?;
                mine += 1;
                if voted.votes == 0 {
                    return Err(format!("vote {mine} was not counted"));
                }
                run.pause(100).await;
            }
            Ok(())
        })
        .invariant(move |run| async move {
            let counted = run.client("acme").call(CountRequest { poll: poll() }).await;
            let CountResponse { total, by_name } = counted.map_err(|error| error.to_string())?;
            let sum: u64 = by_name.iter().map(|(_, votes)| votes).sum();
            if sum == total { Ok(()) } else { Err(format!("{total} votes in all, and {sum} by name")) }
        })
        .seeds(5)
        .check();
}
