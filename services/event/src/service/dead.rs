//! Dead letters: the events that a group has given up on.
//!
//! A dead letter is stored with its topic, so that giving up and replaying are each one commit. Its message is also
//! published to `TOPIC.dead`, where consumers and functions can react to it.

use super::groups::{GROUPS, GroupTx, Open};
use super::log::{Event, REPLY_BYTES, after_grace, event_bytes, id_of};
use super::names;
use super::retry::{DEAD_KEPT_FOR, Failure, dead_topic_of, read_event};
use super::unhandled::{Cause, LOST, UNHANDLED};
use super::upgrades;
use crate::api::*;
use sdk::prelude::*;
use service_support_common::numbered::show_id;

/// The dead letters, by group and sequence number.
pub static DEAD: Table<(String, u64), Dead> = Table::new("dead");
/// The sequence numbers of the dead letters, by group and event id.
pub static DEAD_IDS: Table<(String, u128), u64> = Table::new("dead_ids");

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Dead {
    pub open: Open,
    reason: FailureReason,
    detail: String,
    pub failed_at: Time,
}

impl GroupTx<'_, '_> {
    /// Turns an event that `member` holds into a dead letter.
    pub fn give_up(&mut self, member: &str, open: Open, failure: &Failure) -> Result<()> {
        self.release(member, &open)?;
        let Some(event) = read_event(self.tx, &self.group, open.seq)? else {
            // The event expired from the topic during its only attempt, so no copy of it exists.
            self.progress.gap = true;
            return Ok(());
        };
        self.publish_as_dead(event)?;
        self.store_dead_letter(open, failure.reason, failure.detail)
    }

    pub fn store_dead_letter(&mut self, open: Open, reason: FailureReason, detail: &str) -> Result<()> {
        let (topic, group, seq, failed_at) = (self.topic.clone(), self.group.clone(), open.seq, self.tx.now());
        let detail = detail[..detail.floor_char_boundary(DETAIL_BYTES_MAX)].to_string();
        self.queue.dead += 1;
        self.tx.put_at(&DEAD_IDS, &(group.clone(), open.id), &seq)?;
        self.tx.put_at(&DEAD, &(group.clone(), seq), &Dead { open, reason, detail, failed_at })?;
        self.tx.set_timer(
            &expiry_timer(&group, seq),
            failed_at.plus(DEAD_KEPT_FOR),
            ExpireRequest { topic, group, seq },
        )
    }

    pub fn publish_as_dead(&mut self, event: Event) -> Result<()> {
        if let Some(topic) = dead_topic_of(&self.topic) {
            let event = event.public();
            let message = upgrades::current(self.tx, event.at, event.message)?;
            self.tx.send(PublishRequest { topic, message, key: event.key, ..Default::default() })?.or_parked();
        }
        Ok(())
    }

    /// Removes a dead letter, if it exists, and returns its event.
    pub fn take_dead_letter(&mut self, seq: u64) -> Result<Option<Open>> {
        if self.queue.dead == 0 {
            return Ok(None);
        }
        let key = (self.group.clone(), seq);
        let Some(dead) = self.tx.get_at(&DEAD, &key)? else { return Ok(None) };
        self.queue.dead -= 1;
        self.tx.delete_at(&DEAD, &key)?;
        self.tx.delete_at(&DEAD_IDS, &(self.group.clone(), dead.open.id))?;
        self.tx.cancel_timer(&expiry_timer(&self.group, seq))?;
        self.forget_unhandled(seq)?;
        Ok(Some(dead.open))
    }

    /// Returns the event of a dead letter to the group.
    pub fn deliver_again(&mut self, open: Open) -> Result<()> {
        self.keep_copy(open.seq)?;
        self.renew_protection(open.seq)?;
        self.progress.freed += 1;
        self.store_free(Open { tries: 0, taken: false, ..open })
    }
}

/// Returns the stored name of the group that a request means. A program that passes on the `group` of a listed dead
/// letter reaches a trigger's group too, unless an ordinary one has that name.
pub fn stored_name(rows: &impl Read, group: String, is_trigger: bool) -> Result<String> {
    let of_trigger = names::of_trigger(&group);
    let is_only_match = rows.get_at(&GROUPS, &group)?.is_none() && rows.get_at(&GROUPS, &of_trigger)?.is_some();
    Ok(if (is_trigger && !group.is_empty()) || is_only_match { of_trigger } else { group })
}

pub fn list(view: &View, mut req: DeadLettersRequest) -> Result<DeadLettersResponse> {
    req.group = stored_name(view, req.group, req.trigger)?;
    let limit = if req.limit <= 0 { 100 } else { req.limit as usize };
    let mut scan = if req.group.is_empty() { view.scan(&DEAD) } else { view.scan(&DEAD).only(&req.group) };
    // Ignore a cursor from a group that sorts before the requested group, because it would widen the scan.
    if let Some(last) = DEAD.parse_cursor(&req.cursor)?.filter(|(group, _)| *group >= req.group) {
        scan = scan.after(&last);
    }
    let (mut page, mut bytes, mut last) = (DeadLettersResponse::default(), 0, None);
    for (count, (key, dead)) in scan.take(limit + 1)?.into_iter().enumerate() {
        if let Some(last) = last.filter(|_| count == limit || bytes >= 2 * REPLY_BYTES as u64) {
            page.cursor = DEAD.cursor(&last);
            break;
        }
        let Dead { open, reason, detail, failed_at } = dead;
        let (timestamp, message) = read_event(view, &key.0, open.seq)?
            .map(|event| (event.at, listed_message(&key.0, event)))
            .unwrap_or_default();
        let message = upgrades::current(view, timestamp, message)?;
        bytes += event_bytes(&message, &detail);
        let cause = view.get_at(&UNHANDLED, &key)?.map(|letter| letter.cause);
        page.dead_letters.push(DeadLetter {
            topic: req.topic.clone(),
            group: names::shown(&key.0),
            id: show_id(open.id),
            position: open.seq,
            timestamp,
            key: open.key,
            message,
            attempts: open.tries as i32,
            reason,
            detail,
            failed_at,
            trigger: names::is_trigger(&key.0),
            expired: cause == Some(Cause::Expired),
            abandoned: cause == Some(Cause::Abandoned),
        });
        last = Some(key);
    }
    Ok(page)
}

/// The dead letter of a declared trigger names its record, so that the owner can find the cause.
fn listed_message(group: &str, event: Event) -> JsonObject {
    let id = event.message.0.get("id").filter(|_| event.is_change() && names::is_trigger(group)).cloned();
    let mut message = event.public().message;
    message.0.extend(id.map(|id| ("id".to_string(), id)));
    message
}

pub fn delete(tx: &mut Tx, req: DeleteDeadLettersRequest) -> Result<DeadLetterCounts> {
    let group = stored_name(tx, req.group, req.trigger)?;
    let seqs = select(tx, &group, &req.ids, req.all)?;
    if req.all && tx.get_at(&LOST, &group)?.is_some() {
        tx.delete_at(&LOST, &group)?;
    }
    take_each(tx, &req.topic, &group, seqs, |work, open| work.drop_copy(open.seq))
}

pub fn expire(tx: &mut Tx, req: ExpireRequest) -> Result<LeaveResponse> {
    if let Some(due) = after_grace(tx)? {
        return tx.set_timer(&expiry_timer(&req.group, req.seq), due, req).map(|()| LeaveResponse {});
    }
    take_each(tx, &req.topic, &req.group, vec![req.seq], |work, open| work.drop_copy(open.seq))?;
    Ok(LeaveResponse {})
}

/// Returns the sequence numbers of the dead letters that a request names.
pub fn select(tx: &Tx, group: &String, ids: &[String], all: bool) -> Result<Vec<u64>> {
    match (ids, all) {
        ([], true) => {
            Ok(tx.scan(&DEAD).only(group).take(DEAD_LETTER_BATCH_MAX)?.into_iter().map(|((_, seq), _)| seq).collect())
        }
        ([_, ..], false) => {
            let seq_of = |id: &String| tx.get_at(&DEAD_IDS, &(group.clone(), id_of(id)?));
            ids.iter().filter_map(|id| seq_of(id).transpose()).collect()
        }
        _ => Err(BAD_SELECTION.because("ids and all: give exactly one of them")),
    }
}

/// Removes the dead letters with these sequence numbers, and calls `then` with the event of each.
pub fn take_each(
    tx: &mut Tx,
    topic: &str,
    group: &str,
    seqs: Vec<u64>,
    then: fn(&mut GroupTx, Open) -> Result<()>,
) -> Result<DeadLetterCounts> {
    let Some(mut work) = GroupTx::on(tx, topic, group)? else { return Ok(DeadLetterCounts::default()) };
    let mut events = 0;
    for seq in seqs {
        if let Some(open) = work.take_dead_letter(seq)? {
            then(&mut work, open)?;
            events += 1;
        }
    }
    let remaining = work.queue.dead as i64;
    work.end()?;
    Ok(DeadLetterCounts { events, remaining, ..DeadLetterCounts::default() })
}

fn expiry_timer(group: &str, seq: u64) -> String {
    format!("dead/{seq}/{group}")
}
