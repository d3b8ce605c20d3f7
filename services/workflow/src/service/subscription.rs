//! Keeps a workflow in the consumer group of its topic, and counts the events that wait for it.

use super::rows::TRIGGERS;
use crate::api::*;
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};
use service_event::trigger::{
    Consumers, LagRequest, RENEWAL, RENEWED_EVERY, SubscribeRequest, UnsubscribeRequest, Workflows,
};

pub fn request(name: &str, triggers: &Triggers) -> SubscribeRequest {
    let request = SubscribeRequest::default().topic(triggers.topic.clone()).consumer(Workflows::consumer(name));
    request.settings(triggers.settings.clone()).after(triggers.position)
}

/// Tells the workflow's topic of its present settings.
pub fn renew(tx: &mut Tx, triggers: &Triggers) -> Result<()> {
    if triggers.topic.is_empty() {
        return Ok(());
    }
    tx.send(request(tx.key(), triggers))?.or_parked();
    tx.set_timer(RENEWAL, tx.now().plus(RENEWED_EVERY), RenewRequest { name: tx.key().into() })
}

pub fn renew_on_timer(tx: &mut Tx, _: RenewRequest) -> Result<Done> {
    renew(tx, &tx.get_or_default(&TRIGGERS)?).map(|()| Done {})
}

/// Renews the subscription, unless its timer is due. That timer may be paused, and the events must then wait too.
pub fn renew_after_loss(tx: &mut Tx) -> Result<Vec<String>> {
    if tx.timer(RENEWAL)?.is_none_or(|due| due > tx.now()) {
        renew(tx, &tx.get_or_default(&TRIGGERS)?)?;
    }
    Ok(vec![])
}

pub fn end(tx: &mut Tx, triggers: &Triggers) -> Result<()> {
    if triggers.topic.is_empty() {
        return Ok(());
    }
    tx.send(UnsubscribeRequest { topic: triggers.topic.clone(), consumer: Workflows::consumer(tx.key()) })?.or_parked();
    tx.cancel_timer(RENEWAL)
}

/// Returns the query that counts the events which wait for a workflow.
pub fn lag(name: &str, triggers: Triggers) -> LagRequest {
    LagRequest { topic: triggers.topic, after: triggers.position, consumer: Workflows::consumer(name) }
}

/// Counts the events that wait for the workflow, for the node's metrics.
pub fn backlog(view: &View) -> Result<Option<Observation>> {
    let Some(triggers) = view.get(&TRIGGERS)?.filter(|triggers| !triggers.topic.is_empty()) else { return Ok(None) };
    Measure::TriggerBacklog.queried(format!("the workflow {:?}", view.key()), &lag(view.key(), triggers)).map(Some)
}
