//! Offers: a new event is assigned to an idle consumer when it is published, which saves the commit in which the
//! consumer would ask for it.
//!
//! A consumer with manual acknowledgement registers as a *recipient*. If a recipient holds nothing and its group has
//! nothing else to deliver, the command that publishes an event also gives the event to that recipient. That is an
//! *offer*, and the consumer reads it with a query. An offered event is held like any other.
//!
//! The recipient may have died or disconnected before the offer. The offer is therefore *unconfirmed* until the
//! consumer's next call, and an unconfirmed offer that passes its deadline is freed without counting as a failed
//! attempt.

use super::groups::{GROUPS, GroupTx, HELD, Open};
use super::log::{EVENTS, TOPIC, to_response};
use crate::api::*;
use sdk::prelude::*;
use std::collections::BTreeSet;

/// The most consumers of a topic that can register for offers, which bounds the work of publishing. Further consumers
/// fetch their events with `Next`.
pub const RECIPIENTS_MAX: usize = 16;

/// The consumers that have registered for offers. The one that has gone longest without an offer comes first.
pub static RECIPIENTS: Row<Vec<Recipient>> = Row::new("recipients");

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Recipient {
    group: String,
    member: String,
    ack_wait: u32,
    /// The sequence number of the event that was last offered. It is cleared by the consumer's next call.
    unconfirmed: Option<u64>,
}

fn position(recipients: &[Recipient], group: &str, member: &str) -> Option<usize> {
    recipients.iter().position(|recipient| recipient.group == group && recipient.member == member)
}

/// Registers a consumer for offers if the topic has room for it. If it is registered already, this confirms that its
/// last offer arrived.
pub fn register(tx: &mut Tx, group: &str, member: &str, ack_wait: u32) -> Result<()> {
    let mut recipients = tx.get_or_default(&RECIPIENTS)?;
    match position(&recipients, group, member) {
        Some(place) if recipients[place].unconfirmed.is_some() => recipients[place].unconfirmed = None,
        None if recipients.len() < RECIPIENTS_MAX => {
            recipients.push(Recipient { group: group.into(), member: member.into(), ack_wait, unconfirmed: None });
        }
        _ => return Ok(()),
    }
    tx.put(&RECIPIENTS, &recipients)
}

/// Stops the offers to a consumer, and returns the sequence number of its unconfirmed offer.
pub fn unregister(tx: &mut Tx, group: &str, member: &str) -> Result<Option<u64>> {
    let mut recipients = tx.get_or_default(&RECIPIENTS)?;
    let Some(place) = position(&recipients, group, member) else { return Ok(None) };
    let Recipient { unconfirmed, .. } = recipients.remove(place);
    match recipients.is_empty() {
        true => tx.delete(&RECIPIENTS)?,
        false => tx.put(&RECIPIENTS, &recipients)?,
    }
    Ok(unconfirmed)
}

/// Offers the topic's newest event to one idle recipient in each group that has no earlier event to deliver.
pub fn offer(tx: &mut Tx, newest: &Open) -> Result<()> {
    let Some(mut recipients) = tx.get(&RECIPIENTS)? else { return Ok(()) };
    let (topic, mut is_offered) = (tx.key().to_string(), false);
    let groups: BTreeSet<String> = recipients.iter().map(|recipient| recipient.group.clone()).collect();
    for group in groups {
        let Some(mut work) = GroupTx::on(tx, &topic, &group)? else { continue };
        let Some(place) = work.choose_recipient(&recipients, newest)? else { continue };
        let recipient = recipients.remove(place);
        work.progress.next += 1;
        work.give(&recipient.member, recipient.ack_wait, newest.clone())?;
        work.end()?;
        recipients.push(Recipient { unconfirmed: Some(newest.seq), ..recipient });
        is_offered = true;
    }
    if is_offered { tx.put(&RECIPIENTS, &recipients) } else { Ok(()) }
}

impl GroupTx<'_, '_> {
    /// Returns the index of the group's first idle consumer in `recipients`. Returns `None` if the event must wait for
    /// an earlier event or for its key, or if the next delivery must report deleted events.
    fn choose_recipient(&mut self, recipients: &[Recipient], event: &Open) -> Result<Option<usize>> {
        if self.progress.next != event.seq || self.progress.free > 0 || self.progress.gap {
            return Ok(None);
        }
        for (place, Recipient { group, member, ack_wait, .. }) in recipients.iter().enumerate() {
            if *group == self.group && self.held(member)?.open.is_empty() {
                return Ok((!self.is_key_blocked(member, &event.key, *ack_wait)?).then_some(place));
            }
        }
        Ok(None)
    }
}

/// Returns a consumer's new offer. If there is none, the reply says whether the consumer should ask for events.
pub fn read(view: &View, req: OfferRequest) -> Result<OfferResponse> {
    let recipients = view.get_or_default(&RECIPIENTS)?;
    let offered = position(&recipients, &req.group, &req.member).and_then(|place| recipients[place].unconfirmed);
    if let Some(seq) = offered.filter(|seq| *seq > req.after) {
        // An `Ack`, a `Nack` or a reset may have taken the event from the consumer.
        let held = view.get_at(&HELD, &(req.group.clone(), req.member))?.unwrap_or_default();
        if held.open.iter().any(|open| open.seq == seq) {
            let event =
                view.get_at(&EVENTS, &seq)?.map(|event| to_response(view, &req.topic, event, false)).transpose()?;
            return Ok(OfferResponse { event, seq, should_ask: false });
        }
    }
    let next = view.get_or_default(&TOPIC)?.next;
    let should_ask = view
        .get_at(&GROUPS, &req.group)?
        .is_none_or(|progress| progress.freed != req.freed || (next != req.next && progress.next < next));
    Ok(OfferResponse { should_ask, ..OfferResponse::default() })
}
