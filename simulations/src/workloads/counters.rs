//! Many clients increment the same counters. Every reply is a different number, no number is skipped, and no client
//! sees a counter decrease.

use super::{lock, must_succeed};
use crate::oracle::Counter;
use crate::run::{Client, Run};
use futures::future::try_join_all;
use services::cache::{GetRequest, IncrementRequest};
use std::sync::Mutex;

const CLIENTS: usize = 3;
const KEYS: u64 = 2;

pub async fn run(run: Run) -> Result<(), String> {
    let counters: Vec<Mutex<Counter>> = (0..KEYS).map(|_| Mutex::default()).collect();
    let clients: Vec<Client> = (0..CLIENTS).map(|_| run.client(run.account())).collect();
    try_join_all(clients.iter().map(|client| count(&run, client, &counters))).await?;
    for (key, counter) in counters.iter().enumerate() {
        increment(&clients[0], key, 0, counter).await?;
        lock(counter).at_rest().map_err(|why| format!("k{key}: {why}"))?;
    }
    Ok(())
}

async fn count(run: &Run, client: &Client, counters: &[Mutex<Counter>]) -> Result<(), String> {
    while run.goes_on() {
        let key = run.between(0, KEYS - 1) as usize;
        let by = if run.between(0, 2) == 0 { 0 } else { run.between(1, 9) as i64 };
        increment(client, key, by, &counters[key]).await?;
        run.pause(80).await;
    }
    Ok(())
}

/// Increments a counter by `by`. An increment of 0 is a read.
async fn increment(client: &Client, key: usize, by: i64, counter: &Mutex<Counter>) -> Result<(), String> {
    let floor = lock(counter).floor();
    let value = match by {
        0 => read(client, key).await?,
        _ => {
            must_succeed(
                "an increment",
                client.call(IncrementRequest { key: format!("k{key}"), value: by, ..Default::default() }).await,
            )?
            .value
        }
    };
    lock(counter).told(value, by, floor).map_err(|why| format!("k{key}: {why}"))
}

async fn read(client: &Client, key: usize) -> Result<i64, String> {
    let value = must_succeed("a read", client.call(GetRequest { key: format!("k{key}") }).await)?.value;
    if value.is_empty() { Ok(0) } else { value.parse().map_err(|_| format!("k{key} is {value:?}")) }
}
