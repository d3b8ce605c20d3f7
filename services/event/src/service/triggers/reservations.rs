//! How a release prepares the group of a trigger for its next consumer.

use super::members::{TriggerTx, replace};
use super::{Reservation, TRIGGERS, Trigger};
use crate::api::*;
use crate::service::{log, names};
use sdk::prelude::*;

pub fn reserve(tx: &mut Tx, req: ReserveTriggerRequest) -> Result<ReserveTriggerResponse> {
    names::check_trigger(&req.group)?;
    let group = names::of_trigger(&req.group);
    if req.cancel {
        cancel(tx, &req.topic, &group, req.resume)?;
    } else if req.replaces.is_empty() {
        collect(tx, &req, &group)?;
    } else if req.replaces != req.group {
        names::check_trigger(&req.replaces)?;
        replace(tx, &req.topic, &names::of_trigger(&req.replaces), &group)?;
    }
    Ok(ReserveTriggerResponse {})
}

fn collect(tx: &mut Tx, req: &ReserveTriggerRequest, group: &String) -> Result<()> {
    log::create(tx)?;
    let mut change = TriggerTx::on(tx, &req.topic, group)?;
    if req.discard {
        change.end_reservation();
    }
    let trigger = &change.trigger;
    // The first reservation stays, so that a push which is repeated keeps the events since its first attempt.
    if trigger.active().is_some() || trigger.reservation.is_some() {
        return Ok(());
    }
    if !req.discard && (req.resume || trigger.is_rolled_back) && trigger.successor.is_none() && !change.is_unused() {
        change.trigger.reservation = Some(Reservation::Resumes);
    } else {
        change.skip_to(change.work.log.next);
        change.trigger.reservation = Some(Reservation::Skips);
    }
    change.forget_later()?;
    change.end().map(drop)
}

fn cancel(tx: &mut Tx, topic: &str, group: &String, is_rolled_back: bool) -> Result<()> {
    if Trigger::read(tx, group)?.active().is_some() && !is_rolled_back {
        return Ok(());
    }
    let staying = keep_predecessor(tx, group)?;
    let mut change = TriggerTx::on(tx, topic, group)?;
    if !change.work.exists() {
        return Ok(());
    }
    if change.is_unused() && change.work.queue.dead == 0 {
        return change.work.delete();
    }
    change.end_reservation();
    change.trigger.is_rolled_back |= is_rolled_back;
    if staying.is_some() {
        change.trigger.successor = staying;
    }
    change.end().map(drop)
}

/// If `group` was to replace one that still has its consumer, this takes that back and returns the other group.
fn keep_predecessor(tx: &mut Tx, group: &String) -> Result<Option<String>> {
    for (name, trigger) in tx.scan(&TRIGGERS).take(usize::MAX)? {
        if trigger.active().is_some() && trigger.successor.as_ref() == Some(group) {
            tx.put_at(&TRIGGERS, &name, &Trigger { successor: None, ..trigger })?;
            return Ok(Some(name));
        }
    }
    Ok(None)
}
