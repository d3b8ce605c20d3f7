//! A call races with a request for its outcome (P6). Once the request id is fenced, the answer is final: a `done` call
//! took effect once, and a `not_seen` call never runs, however late a copy arrives.

use super::{must_succeed, violation};
use crate::probe::{AppendRequest, LookRequest};
use crate::run::{Client, Run};
use actors::system::outcome::OutcomeRequest;
use futures::future::join;
use std::time::Duration;
use wire::Outcome;

const ENTITY: &str = "e";
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(500);

pub async fn run(run: Run) -> Result<(), String> {
    let (client, mut done) = (run.client(run.account()), Vec::new());
    for token in (1..u64::MAX).take_while(|_| run.goes_on()) {
        if race(&run, &client, token).await? {
            done.push(token);
        }
        run.pause(600).await;
    }
    let items = must_succeed("Look", client.call(LookRequest { entity: ENTITY.into() }).await)?.items;
    if items == done { Ok(()) } else { violation(format!("{done:?} were reported as done, but {items:?} ran")) }
}

/// Runs one race, and returns whether the call was reported as done.
async fn race(run: &Run, client: &Client, token: u64) -> Result<bool, String> {
    let id = token.to_string();
    let append = || async {
        run.pause(20).await;
        let answer = client.try_once(&id, ATTEMPT_TIMEOUT, AppendRequest { entity: ENTITY.into(), token }).await;
        answer.map(drop).map_err(|error| error.outcome)
    };
    let fence = async {
        run.pause(20).await;
        client.call(OutcomeRequest { id: id.clone(), fence: true, service: "probe".into() }).await
    };
    let (first, outcome) = join(append(), fence).await;
    let (outcome, late) = (must_succeed("an outcome", outcome)?, append().await);
    match outcome.state.as_str() {
        "done" if first != Err(Outcome::NotRun) => Ok(true),
        "not_seen" if first.is_err() && late.is_err() => Ok(false),
        state => violation(format!("call {token} is {state}, but it got {first:?} and a late duplicate {late:?}")),
    }
}
