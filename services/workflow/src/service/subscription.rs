//! Keeps a workflow in the consumer group of its topic. [`service_event::trigger`] describes the protocol.
//!
//! A workflow that format 5 or 6 has stored has its own position. It hands that to its group at the first opportunity.

use crate::api::*;
use guest::triggers::{EVENTS, is_running};
use sdk::prelude::*;
use service_event::trigger::{SubscribeRequest, UnsubscribeRequest};
use service_event::{LagRequest, WORKFLOW_WATCHER};

/// Returns the name by which the `event` service knows a workflow.
pub fn consumer(name: &str) -> String {
    format!("{WORKFLOW_WATCHER}{name}")
}

/// Moves the workflow's own position to its group, if it has one. Returns whether `triggers` has changed.
pub fn convert(tx: &mut Tx, triggers: &mut Triggers) -> Result<bool> {
    if triggers.topic.is_empty() || triggers.is_in_group {
        return Ok(false);
    }
    // The group delivers the events of an unfinished batch again, whose runs then exist already.
    tx.cancel_job(EVENTS)?;
    triggers.is_in_group = true;
    let request = request(tx, triggers)?.is_conversion(true);
    tx.send(request)?.or_parked();
    Ok(true)
}

pub fn renew(tx: &mut Tx, triggers: &Triggers) -> Result<()> {
    let request = request(tx, triggers)?;
    tx.send(request).map(|sent| sent.or_parked())
}

pub fn end(tx: &mut Tx, triggers: &mut Triggers) -> Result<()> {
    if std::mem::take(&mut triggers.is_in_group) {
        let request = UnsubscribeRequest::default().topic(triggers.topic.clone()).consumer(consumer(tx.key()));
        tx.send(request)?.or_parked();
    }
    Ok(())
}

/// Returns the query that counts the events which wait for a workflow.
pub fn lag(name: &str, triggers: Triggers) -> LagRequest {
    let lag = LagRequest::default().topic(triggers.topic).after(triggers.position);
    if triggers.is_in_group { lag.consumer(consumer(name)) } else { lag }
}

fn request(tx: &Tx, triggers: &Triggers) -> Result<SubscribeRequest> {
    let request = SubscribeRequest::default().topic(triggers.topic.clone()).consumer(consumer(tx.key()));
    Ok(request.settings(triggers.settings.clone()).after(triggers.position).is_busy(is_running(tx, EVENTS)?))
}
