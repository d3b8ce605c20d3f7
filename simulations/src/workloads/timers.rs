//! Checks that the timers of acknowledged calls fire once and never early, and that no other timer fires.

use super::{must_succeed, violation};
use crate::probe::{AlarmRequest, RungRequest};
use crate::run::Run;
use std::time::Duration;

const AHEAD_MS: u64 = 2_000;
const ENTITY: &str = "e";
/// The number of polls, at five a second, within which the last timer must have fired.
const TRIES: usize = 40;

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let mut set = 0;
    while run.goes_on() {
        set += 1;
        let ms = run.between(0, AHEAD_MS);
        must_succeed("a timer", client.call(AlarmRequest { entity: ENTITY.into(), token: set, ms }).await)?;
        run.pause(300).await;
    }
    let (mut fired, mut items) = (0, 0);
    for _ in 0..TRIES {
        let alarms = must_succeed("a read", client.call(RungRequest { entity: ENTITY.into() }).await)?;
        if let Some(wrong) = alarms.rung.iter().find(|(_, times, early)| *times != 1 || *early) {
            return violation(format!("a timer fired early or more than once (token, times, early): {wrong:?}"));
        }
        if alarms.rung.len() as u64 == set {
            return Ok(());
        }
        // tidy: sleep because the last timer is not due yet
        tokio::time::sleep(Duration::from_millis(200)).await;
        (fired, items) = (alarms.rung.len(), alarms.items.len());
    }
    violation(format!("{set} timers were set, but {fired} fired; the entity has {items} items"))
}
