//! Replays dead letters to the trigger that has replaced their own.

use super::Trigger;
use crate::api::*;
use crate::service::dead::DEAD;
use crate::service::groups::{FREE, GroupTx, Open, WAITING};
use crate::service::log::Event;
use crate::service::names;
use crate::service::protection::Protection;
use crate::service::retry::{ORIGINS, origin_of, read_event};
use crate::service::unhandled::Budget;
use sdk::prelude::*;

/// A dead letter that has left its group.
struct Letter {
    open: Open,
    event: Event,
    origin: String,
    protection: Option<Protection>,
}

/// Refuses a replay to a trigger's group that nothing would read.
pub fn need_consumer(tx: &Tx, group: &String) -> Result<Trigger> {
    let trigger = Trigger::read(tx, group)?;
    if trigger.active().is_none() {
        return Err(NO_TRIGGER.because(format!(
            "no function or workflow reads the group {:?} of this topic: set `to` to the group of one that does, as \
             in function:NAME",
            names::shown(group)
        )));
    }
    Ok(trigger)
}

/// Returns whether a group has read an event, but has not finished it.
fn is_unfinished(rows: &impl Read, group: &str, seq: u64) -> Result<bool> {
    let key = (group.to_string(), seq);
    Ok(rows.get_at(&FREE, &key)?.is_some()
        || rows.get_at(&WAITING, &key)?.is_some()
        || rows.get_at(&DEAD, &key)?.is_some())
}

/// Moves as many of the dead letters `seqs` as fit into one command. Those whose event `to` has received itself stay,
/// because it may do other work than `from`.
pub fn replay(tx: &mut Tx, topic: &str, from: &str, to: &String, seqs: Vec<u64>) -> Result<DeadLetterCounts> {
    let trigger = need_consumer(tx, to)?;
    let Some(mut source) = GroupTx::on(tx, topic, from)?.filter(|_| names::is_trigger(from)) else {
        return Err(NO_TRIGGER.because("group: with `to`, it must be the group of a trigger of this topic"));
    };
    let (mut letters, mut budget) = (vec![], Budget::default());
    let mut duplicates = 0;
    for seq in seqs {
        let origin = origin_of(source.tx, from, seq)?;
        let is_new = origin == *to || trigger.skipped.iter().any(|(from, to)| (*from..*to).contains(&seq));
        if !is_new || is_unfinished(source.tx, to, seq)? {
            duplicates += 1;
            continue;
        }
        let Some(open) = source.take_dead_letter(seq)? else { continue };
        match read_event(source.tx, from, seq)? {
            Some(event) => {
                budget.spend(&event);
                letters.push(Letter { open, event, origin, protection: source.take_protection(seq)? });
            }
            None => source.count_lost(1)?,
        }
        source.drop_copy(seq)?;
        if budget.is_spent() {
            break;
        }
    }
    let counts = DeadLetterCounts::default().events(letters.len() as i32).remaining(source.queue.dead as i64);
    source.end()?;

    let mut target = GroupTx::on_any(tx, topic, to)?;
    for Letter { open, event, origin, protection } in letters {
        let seq = open.seq;
        target.store_copy(seq, &event)?;
        target.tx.put_at(&ORIGINS, &(to.clone(), seq), &origin)?;
        target.deliver_again(open)?;
        protection.map(|protection| target.store_protection(seq, protection)).transpose()?;
    }
    target.end().map(|_| counts.duplicates(duplicates))
}
