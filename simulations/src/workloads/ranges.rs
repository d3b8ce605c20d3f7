//! Checks that a deleted range of rows stays deleted, and that an old request id keeps its reply (P3, P5). Both are at
//! risk when rows move to another group.

use super::{must_succeed, violation};
use crate::probe::{AppendRequest, FillRequest, LookRequest, Position};
use crate::run::{Client, Run};
use futures::future::try_join_all;
use std::time::Duration;

const ENTITIES: usize = 4;
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);

pub async fn run(run: Run) -> Result<(), String> {
    try_join_all((0..ENTITIES).map(|number| work(&run, format!("e{number}")))).await.map(drop)
}

async fn work(run: &Run, entity: String) -> Result<(), String> {
    let client = run.client(run.account());
    let first = append_once(run, &client, &entity).await;
    for token in (1..).take_while(|_| run.goes_on()) {
        let rows = run.between(1, 12) as u32;
        must_succeed("Fill", client.call(FillRequest { entity: entity.clone(), token, rows, bytes: 20 }).await)?;
        run.pause(400).await;
        let seen = must_succeed("Look", client.call(LookRequest { entity: entity.clone() }).await)?;
        if (seen.filled, &seen.filling[..]) != (rows.into(), &[token][..]) {
            return violation(format!(
                "{entity} has {} rows of {:?}, not {rows} of {token}",
                seen.filled, seen.filling
            ));
        }
    }
    match append_once(run, &client, &entity).await {
        again if again == first || run.leapt() => Ok(()),
        again => violation(format!("a retry on {entity} got {again:?} instead of {first:?}")),
    }
}

/// Makes the same call under the same request id, until it has a reply.
async fn append_once(run: &Run, client: &Client, entity: &str) -> Position {
    loop {
        match client.try_once(entity, ATTEMPT_TIMEOUT, AppendRequest { entity: entity.into(), token: 0 }).await {
            Ok(position) => return position,
            Err(_) => run.pause(200).await,
        }
    }
}
