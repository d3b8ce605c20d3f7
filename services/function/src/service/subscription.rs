//! Keeps a function in the consumer group of its topic. [`service_event::trigger`] describes the protocol.
//!
//! A function that was stored before format 7 has its own position and its own count of failures, and its
//! `consumer_group` is empty. It hands both to its group at the first opportunity.

use super::invoke::label;
use super::rows::Record;
use crate::api::*;
use guest::triggers::{EVENTS, is_running};
use sdk::prelude::*;
use service_event::trigger::{SubscribeRequest, TriggerSettings, UnsubscribeRequest};

impl Func {
    pub(super) fn trigger_settings(&self) -> TriggerSettings {
        let settings = TriggerSettings::default().group(self.group.clone()).max_attempts(self.max_attempts);
        settings.backoff_ms(self.backoff_ms).max_backoff_ms(self.max_backoff_ms)
    }

    pub(super) fn set_trigger_settings(&mut self, new: TriggerSettings) {
        (self.group, self.max_attempts) = (new.group, new.max_attempts);
        (self.backoff_ms, self.max_backoff_ms) = (new.backoff_ms, new.max_backoff_ms);
    }

    pub(super) fn is_in_group(&self) -> bool {
        !self.consumer_group.is_empty()
    }
}

/// Moves the function's own position to its group, if it has one. Returns whether the record has changed.
pub fn convert(tx: &mut Tx, record: &mut Record) -> Result<bool> {
    let shown = &record.shown;
    if shown.topic.is_empty() || shown.version == 0 || shown.is_in_group() {
        return Ok(false);
    }
    // The group delivers the events of an unfinished batch again, under the same request ids.
    tx.cancel_job(EVENTS)?;
    record.shown.consumer_group = label(tx.key());
    let request = request(tx, record)?.is_conversion(true).failures(std::mem::take(&mut record.failures));
    tx.send(request)?.or_parked();
    Ok(true)
}

pub fn renew(tx: &mut Tx, record: &Record) -> Result<()> {
    let request = request(tx, record)?;
    tx.send(request).map(|sent| sent.or_parked())
}

pub fn end(tx: &mut Tx, record: &mut Record) -> Result<()> {
    convert(tx, record)?;
    if !std::mem::take(&mut record.shown.consumer_group).is_empty() {
        let request = UnsubscribeRequest::default().topic(record.shown.topic.clone()).consumer(label(tx.key()));
        tx.send(request)?.or_parked();
    }
    Ok(())
}

fn request(tx: &Tx, record: &Record) -> Result<SubscribeRequest> {
    let request = SubscribeRequest::default().topic(record.shown.topic.clone()).consumer(label(tx.key()));
    let request = request.version(record.shown.version.unsigned_abs());
    Ok(request.settings(record.shown.trigger_settings()).after(record.position).is_busy(is_running(tx, EVENTS)?))
}
