//! Delivers dead letters again, and reports those whose writes may be repeated.

use super::dead::{DEAD, select, stored_name, take_each};
use super::triggers::transfer;
use super::{names, protection};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::numbered::show_id;
use std::collections::BTreeMap;

pub fn replay(tx: &mut Tx, req: ReplayDeadLettersRequest) -> Result<DeadLetterCounts> {
    let group = stored_name(tx, req.group, req.trigger)?;
    let seqs = select(tx, &group, &req.ids, req.all)?;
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
