//! Keeps a function in the consumer group of its topic, and counts the events that wait for it.

use super::invoke::label;
use super::rows::{FUNCTION, Record};
use crate::api::*;
use guest::deployments::Deployed;
use guest::directory::normal;
use guest::settings::USUAL_TIME;
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};
use service_event::trigger::{
    LagRequest, RENEWAL, RENEWED_EVERY, SubscribeRequest, TriggerSettings, UnsubscribeRequest,
};
use service_support_common::inner;

impl Func {
    pub(super) fn trigger_settings(&self) -> TriggerSettings {
        let settings = TriggerSettings::default().group(self.group.clone()).max_attempts(self.max_attempts);
        settings.backoff_ms(self.backoff_ms).max_backoff_ms(self.max_backoff_ms).concurrency(self.concurrency)
    }

    pub(super) fn set_trigger_settings(&mut self, new: TriggerSettings) {
        (self.group, self.max_attempts) = (new.group, new.max_attempts);
        (self.backoff_ms, self.max_backoff_ms) = (new.backoff_ms, new.max_backoff_ms);
        self.concurrency = new.concurrency;
    }

    /// A function whose first version did not compile names its topic, but does not read it.
    pub fn reads_topic(&self) -> bool {
        self.version > 0 && !self.topic.is_empty()
    }
}

pub fn request(Record { shown, position, .. }: &Record) -> SubscribeRequest {
    let request = SubscribeRequest::default().topic(shown.topic.clone()).consumer(label(&shown.name));
    let request = request.settings(shown.trigger_settings()).after(*position).version(shown.version.unsigned_abs());
    request.is_slow(u64::from(shown.timeout.unsigned_abs()) > USUAL_TIME.as_secs())
}

/// Tells the function's topic of its present version and settings.
pub fn renew(tx: &mut Tx, record: &Record) -> Result<()> {
    if !record.shown.reads_topic() {
        return Ok(());
    }
    tx.send(request(record))?.or_parked();
    tx.set_timer(RENEWAL, tx.now().plus(RENEWED_EVERY), RenewRequest { name: tx.key().into() })
}

pub fn renew_on_timer(tx: &mut Tx, _: RenewRequest) -> Result<Done> {
    renew(tx, &tx.get_or_default(&FUNCTION)?).map(|()| Done {})
}

/// Renews the subscription, unless its timer is due. That timer may be paused, and the events must then wait too.
pub fn renew_after_loss(tx: &mut Tx, record: &Record) -> Result<()> {
    if tx.timer(RENEWAL)?.is_some_and(|due| due <= tx.now()) { Ok(()) } else { renew(tx, record) }
}

pub fn end(tx: &mut Tx, record: &mut Record) -> Result<()> {
    if std::mem::take(&mut record.shown.consumer_group).is_empty() {
        return Ok(());
    }
    tx.send(UnsubscribeRequest { topic: record.shown.topic.clone(), consumer: label(tx.key()) })?.or_parked();
    tx.cancel_timer(RENEWAL)
}

/// Returns the query that counts the events which wait for a function, if it reads a topic.
fn lag(Record { shown, position, .. }: Record) -> Option<LagRequest> {
    shown.reads_topic().then(|| LagRequest { consumer: label(&shown.name), topic: shown.topic, after: position })
}

/// Counts the events that wait for the function, for the node's metrics.
pub fn backlog(view: &View) -> Result<Option<Observation>> {
    let Some(lag) = view.get(&FUNCTION)?.and_then(lag) else { return Ok(None) };
    Measure::TriggerBacklog.queried(format!("the function {:?}", view.key()), &lag).map(Some)
}

pub fn read_position(view: &View, _: ReadPositionRequest) -> Result<LagRequest> {
    Ok(lag(Record::read(view)?).unwrap_or_default())
}

pub async fn read_backlog(cx: Cx, req: BacklogRequest) -> Result<BacklogResponse> {
    let lag = inner::call(&cx, ReadPositionRequest { name: normal(&req.name) }).await?;
    if lag.topic.is_empty() {
        return Ok(BacklogResponse::default());
    }
    let lag = inner::call(&cx, lag).await?;
    Ok(BacklogResponse { events: lag.count as i64, oldest: (lag.count > 0).then_some(lag.time) })
}
