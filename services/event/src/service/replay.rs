//! Delivers dead letters again, and reports those whose writes may be repeated.

use super::dead::{DEAD, select, stored_name, take_each};
use super::retry::read_event;
use super::triggers::transfer;
use super::{erasures, names, protection};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::numbered::show_id;
use std::collections::BTreeMap;

pub fn replay(tx: &mut Tx, req: ReplayDeadLettersRequest) -> Result<DeadLetterCounts> {
    let group = stored_name(tx, req.group, req.trigger)?;
    let (mut seqs, mut erased) = (vec![], vec![]);
    for seq in select(tx, &group, &req.ids, req.all)? {
        if is_erased_change(tx, &group, seq)? { erased.push(seq) } else { seqs.push(seq) }
    }
    if !erased.is_empty() {
        take_each(tx, &req.topic, &group, erased, |work, open| work.drop_copy(open.seq))?;
    }
    let mut lapsed = BTreeMap::new();
    for seq in &seqs {
        if let Some(dead) = tx.get_at(&DEAD, &(group.clone(), *seq))?
            && protection::has_lapsed(tx, &group, &dead.open, dead.failed_at)?
        {
            lapsed.insert(*seq, dead.open.id);
        }
    }
    let mut counts = deliver(tx, &req.topic, &group, &req.to, seqs)?;
    for (seq, id) in lapsed {
        // A replay to another trigger may leave some of the letters for the next call.
        counts.unprotected_ids.extend(tx.get_at(&DEAD, &(group.clone(), seq))?.is_none().then(|| show_id(id)));
    }
    Ok(counts)
}

/// Whether a dead letter would give a declared trigger a record that has been erased, other than to delete it.
fn is_erased_change(tx: &Tx, group: &str, seq: u64) -> Result<bool> {
    if !changes::is_topic(tx.key()) || tx.scan(&erasures::ERASED).first()?.is_none() {
        return Ok(false);
    }
    match read_event(tx, group, seq)?.filter(|event| event.message.0.get("op").is_some_and(|op| op != "delete")) {
        Some(event) => erasures::applies(tx, event.at, &event.message),
        None => Ok(false),
    }
}

fn deliver(tx: &mut Tx, topic: &str, group: &String, to: &str, seqs: Vec<u64>) -> Result<DeadLetterCounts> {
    if !to.is_empty() && names::of_trigger(to) != *group {
        return transfer::replay(tx, topic, group, &names::of_trigger(to), seqs);
    }
    if names::is_trigger(group) && !seqs.is_empty() {
        transfer::need_consumer(tx, group)?;
    }
    take_each(tx, topic, group, seqs, |work, open| {
        // A group that was reset to an earlier position is going to read the event anyway.
        if open.seq >= work.progress.next.max(work.log.first) {
            return Ok(());
        }
        work.deliver_again(open)
    })
}
