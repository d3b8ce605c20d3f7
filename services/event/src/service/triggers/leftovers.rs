//! The delayed events that were waiting when a trigger was removed. They become its dead letters when they are due.

use super::TRIGGERS;
use super::members::TriggerTx;
use crate::service::delays::DELAYS;
use sdk::prelude::*;

/// Returns the groups whose last consumer has left delayed events.
pub fn groups(tx: &Tx) -> Result<Vec<String>> {
    let triggers = tx.scan(&TRIGGERS).take(usize::MAX)?.into_iter();
    Ok(triggers.filter(|(_, trigger)| trigger.delayed_before > 0).map(|(group, _)| group).collect())
}

/// Takes the serial numbers of the delayed events that have just been appended, and saves those that a group has left.
pub fn save(tx: &mut Tx, topic: &str, group: &String, serials: &[u64]) -> Result<()> {
    let has_more = tx.get(&DELAYS)?.is_some();
    let mut change = TriggerTx::on(tx, topic, group)?;
    if !change.trigger.is_collecting() && change.trigger.successor.is_none() {
        let first = change.work.log.next - serials.len() as u64;
        for (seq, serial) in (first..).zip(serials) {
            if *serial < change.trigger.delayed_before {
                change.work.save_delayed(seq)?;
            }
        }
    }
    // The serial numbers begin again once no delayed event is left.
    if !has_more {
        change.trigger.delayed_before = 0;
    }
    change.end().map(drop)
}
