//! Replays dead letters to the trigger that has replaced their own.

use super::Trigger;
use crate::api::*;
use crate::service::groups::{GroupTx, NOBODY, Open};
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

/// Moves as many of the dead letters `seqs` as fit into one command.
pub fn replay(tx: &mut Tx, topic: &str, from: &str, to: &String, seqs: Vec<u64>) -> Result<DeadLetterCounts> {
    let trigger = need_consumer(tx, to)?;
    let Some(mut source) = GroupTx::on(tx, topic, from)?.filter(|_| names::is_trigger(from)) else {
        return Err(NO_TRIGGER.because("group: with `to`, it must be the group of a trigger of this topic"));
    };
    let (mut letters, mut budget) = (vec![], Budget::default());
    for seq in seqs {
        let origin = origin_of(source.tx, from, seq)?;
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
    let mut counts = DeadLetterCounts::default().events(letters.len() as i32).remaining(source.queue.dead as i64);
    source.end()?;

    let mut target = GroupTx::on_any(tx, topic, to)?;
    for Letter { open, event, origin, protection } in letters {
        let seq = open.seq;
        let is_open = target.find("", seq)?.is_some() || target.find(NOBODY, seq)?.is_some();
        let is_new = origin == *to || trigger.skipped.iter().any(|(from, to)| (*from..*to).contains(&seq));
        if let Some(own) = target.take_dead_letter(seq)? {
            target.deliver_again(own)?;
        } else if is_new && !is_open {
            target.store_copy(seq, &event)?;
            target.tx.put_at(&ORIGINS, &(to.clone(), seq), &origin)?;
            target.deliver_again(open)?;
            protection.map(|protection| target.store_protection(seq, protection)).transpose()?;
        } else {
            counts.duplicates += 1;
        }
    }
    target.end().map(|_| counts)
}
