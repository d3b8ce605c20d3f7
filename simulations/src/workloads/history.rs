//! Checks that each entity has one history (P1 to P5). Every reply holds the history's length and hash. All replies
//! agree in real-time order, and every acknowledged item is in the history exactly once.

use super::{lock, must_succeed, violation};
use crate::oracle::EntityHistory;
use crate::probe::{AppendRequest, LookRequest, PeekRequest, REFUSED, RefuseRequest, Seen};
use crate::run::{Client, Run};
use futures::future::try_join_all;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

const CLIENTS: usize = 3;
const ENTITY: &str = "e";

#[derive(Default)]
struct History {
    checker: Mutex<EntityHistory>,
    /// The positions that replies gave for the added items.
    added: Mutex<BTreeMap<u64, u64>>,
    refused: Mutex<BTreeSet<u64>>,
    calls: AtomicU64,
}

pub async fn run(run: Run) -> Result<(), String> {
    let history = History::default();
    try_join_all((0..CLIENTS).map(|_| work(&run, &history))).await?;
    let client = run.client(run.account());
    let seen = must_succeed("Look", client.call(LookRequest { entity: ENTITY.into() }).await)?;
    check_history(&history, &seen)
}

async fn work(run: &Run, history: &History) -> Result<(), String> {
    let client: Client = run.client(run.account());
    let entity = || ENTITY.to_string();
    while run.goes_on() {
        let (floor, token) = (lock(&history.checker).floor(), history.calls.fetch_add(1, Ordering::Relaxed) + 1);
        match run.between(0, 5) {
            0 => {
                let Err(error) = client.call(RefuseRequest { entity: entity(), token }).await else {
                    return violation("a call to Refuse succeeded, but it must always fail".into());
                };
                if !error.is(&REFUSED) {
                    return violation(format!("Refuse returned an unexpected error: {error}"));
                }
                lock(&history.refused).insert(token);
            }
            1 => {
                let seen = must_succeed("Peek", client.call(PeekRequest { entity: entity() }).await)?;
                lock(&history.checker).whole(floor, &seen)?;
            }
            2 => {
                let seen = must_succeed("Look", client.call(LookRequest { entity: entity() }).await)?;
                lock(&history.checker).whole(floor, &seen)?;
            }
            _ => {
                let added = must_succeed("Append", client.call(AppendRequest { entity: entity(), token }).await)?;
                lock(&history.checker).told(added.len, added.hash, floor + 1)?;
                lock(&history.added).insert(added.len, token);
            }
        }
        run.pause(60).await;
    }
    Ok(())
}

/// Checks an entity's whole history against all earlier replies about it.
fn check_history(history: &History, seen: &Seen) -> Result<(), String> {
    let mut checker = lock(&history.checker);
    let floor = checker.floor();
    checker.whole(floor, seen)?;
    if let Some(token) = lock(&history.refused).iter().find(|token| checker.has(**token)) {
        return violation(format!("call {token} was refused, but its item is in the history"));
    }
    match lock(&history.added).iter().find(|(len, token)| checker.item(**len) != Some(**token)) {
        Some((len, token)) => violation(format!("call {token} is not at position {len}, which its reply gave")),
        None => Ok(()),
    }
}
