//! A topic as a log: events under dense numbers, their moments strictly later one than the other.
//!
//! A new topic does not begin with 1 but with the microseconds since 1970: whoever still holds a place in one that was deleted
//! stands before the events of the new one, not among them.

use super::api::*;
use sdk::prelude::*;
use service_support_common::numbered::{first_not, moment, new_id, read_id, show_id};
use std::time::Duration;

/// How long events are kept at least; they go within an hour behind that.
const KEPT_FOR: Duration = Duration::from_secs(7 * 86_400);
const TRIMMED_EVERY: Duration = Duration::from_secs(3600);
/// A topic that holds more bytes loses its oldest events, down to seven eighths of that. Tests fill a smaller one.
pub const BYTES_MAX: u64 = if cfg!(test) { 1 << 20 } else { 1 << 30 };
/// What an event takes beside its message and key.
pub const EVENT_BYTES: u64 = 100;
/// What one answer holds of events.
pub const ANSWER_BYTES: usize = 1 << 20;

/// The timer that trims.
const TRIM: &str = "trim";

pub static TOPIC: Row<Log> = Row::new("topic");
pub static EVENTS: Table<u64, Event> = Table::new("events").large();

/// The events `first..next` are kept.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Log {
    pub first: u64,
    pub next: u64,
    /// When the last one was published.
    pub last: Time,
    /// Of all events there ever were.
    pub bytes: u64,
    /// Of those that are gone.
    pub gone_bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Event {
    /// A UUID of version 7 (RFC 9562): it begins with its milliseconds.
    pub id: u128,
    pub at: Time,
    pub key: String,
    pub message: JsonObject,
    /// Of all events there ever were, up to this one and with it.
    pub bytes: u64,
}

pub fn publish(tx: &mut Tx, req: PublishRequest) -> Result<PublishResponse> {
    let ids = append(tx, vec![News { message: req.message, key: req.key }])?;
    Ok(PublishResponse { id: ids.concat() })
}

pub fn publish_batch(tx: &mut Tx, req: PublishBatchRequest) -> Result<PublishBatchResponse> {
    Ok(PublishBatchResponse { ids: append(tx, req.events)? })
}

fn append(tx: &mut Tx, events: Vec<News>) -> Result<Vec<String>> {
    let start = || u64::try_from(tx.now().0 / 1000).unwrap_or(0).max(1);
    let mut log = match tx.get(&TOPIC)? {
        Some(log) => log,
        None => Log { first: start(), next: start(), ..Log::default() },
    };
    if log.first == log.next {
        trim_at(tx, tx.now())?;
    }
    let mut ids = vec![];
    for News { message, key } in events {
        let at = tx.now().max(Time(log.last.0 + 1));
        let id = new_id(tx, at);
        log.bytes += message_bytes(&message) + key.len() as u64 + EVENT_BYTES;
        tx.put_at(&EVENTS, &log.next, &Event { id, at, key, message, bytes: log.bytes })?;
        log.next += 1;
        log.last = at;
        ids.push(show_id(id));
    }
    if log.bytes - log.gone_bytes > BYTES_MAX {
        let keep = log.bytes - BYTES_MAX / 8 * 7;
        cut(tx, &mut log, |event| event.bytes < keep)?;
    }
    tx.put(&TOPIC, &log)?;
    Ok(ids)
}

fn message_bytes(message: &JsonObject) -> u64 {
    serde_json::to_string(&message.0).map_or(0, |text| text.len() as u64)
}

pub fn id_of(id: &str) -> Result<u128> {
    read_id(id).ok_or_else(|| BAD_ID.because("it is no id of an event: those are UUIDs"))
}

/// The event of this id, and its number.
fn find(rows: &impl Read, log: &Log, id: &str) -> Result<Option<(u64, Event)>> {
    let id = id_of(id)?;
    for seq in first_behind(rows, log, |event| moment(event.id) < moment(id))?..log.next {
        match rows.get_at(&EVENTS, &seq)? {
            Some(event) if event.id == id => return Ok(Some((seq, event))),
            Some(event) if moment(event.id) == moment(id) => {}
            _ => break,
        }
    }
    Ok(None)
}

/// The first event that `before` does not hold for.
fn first_behind(rows: &impl Read, log: &Log, before: impl Fn(&Event) -> bool) -> Result<u64> {
    first_not(log.first, log.next, |seq| Ok(rows.get_at(&EVENTS, &seq)?.is_none_or(|event| before(&event))))
}

/// The number of the event in front of the place at which a consumer starts.
pub fn start(rows: &impl Read, offset: Time, after: &str) -> Result<u64> {
    if offset != Time::default() && !after.is_empty() {
        return Err(TWO_STARTS.because("offset and after: give one of them"));
    }
    let log = rows.get_or_default(&TOPIC)?;
    let first = if !after.is_empty() {
        if let Some((seq, _)) = find(rows, &log, after)? {
            return Ok(seq);
        }
        // It is no longer kept: all that came later.
        let id = id_of(after)?;
        match first_behind(rows, &log, |event| moment(event.id) < moment(id))? {
            // Nor are others that came behind it, for all we know: a place further in front says so.
            first if first == log.first => first.saturating_sub(1),
            first => first,
        }
    } else if offset != Time::default() {
        first_behind(rows, &log, |event| event.at < offset)?
    } else {
        log.next
    };
    Ok(first.saturating_sub(1))
}

pub fn place(view: &View, req: PlaceRequest) -> Result<PlaceResponse> {
    Ok(PlaceResponse { after: start(view, req.offset, &req.after)? })
}

pub fn after(view: &View, req: AfterRequest) -> Result<AfterResponse> {
    let found = view.scan(&EVENTS).after(&req.after).within(ANSWER_BYTES).take(256)?;
    let mut events = vec![];
    let (mut last, mut before) = (0, req.after);
    for (seq, event) in found {
        events.push(shown(&req.topic, event, before > 0 && before + 1 < seq));
        (last, before) = (seq, seq);
    }
    Ok(AfterResponse { events, last })
}

pub fn shown(topic: &str, event: Event, gap: bool) -> ConsumeResponse {
    let Event { id, at, key, message, .. } = event;
    ConsumeResponse { topic: topic.into(), id: show_id(id), timestamp: at, message, key, gap }
}

pub fn read(view: &View, req: ReadRequest) -> Result<ReadResponse> {
    let log = view.get_or_default(&TOPIC)?;
    let limit = if req.limit <= 0 { 25 } else { req.limit as usize };
    let from = log.first.saturating_add(u64::try_from(req.offset).unwrap_or(0));
    let found = view.scan(&EVENTS).from(&from).within(4 * ANSWER_BYTES).take(limit)?;
    let ev = |(_, event): (u64, Event)| Ev { id: show_id(event.id), timestamp: event.at, message: event.message };
    Ok(ReadResponse { events: found.into_iter().map(ev).collect() })
}

/// Every topic that holds events.
pub fn topics() -> Listing<TopicsRequest, Log> {
    Listing::of(&TOPIC, |name, log, _| {
        let Log { first, next, last, bytes, gone_bytes } = log;
        let (events, bytes) = ((next - first) as i64, (bytes - gone_bytes) as i64);
        (events > 0).then(|| Topic { name: name.into(), events, bytes, last })
    })
}

/// Takes away the events at the front for which this holds.
fn cut(tx: &mut Tx, log: &mut Log, goes: impl Fn(&Event) -> bool) -> Result<()> {
    let first = first_behind(tx, log, goes)?;
    if first > log.first {
        log.gone_bytes = tx.get_at(&EVENTS, &(first - 1))?.map_or(log.bytes, |last| last.bytes);
        tx.delete_range(&EVENTS, &0, &first);
        log.first = first;
    }
    Ok(())
}

fn trim_at(tx: &mut Tx, oldest: Time) -> Result<()> {
    let topic = tx.key().to_string();
    tx.set_timer(TRIM, oldest.plus(KEPT_FOR + TRIMMED_EVERY), TrimRequest { topic })
}

/// The oldest event is old enough.
pub fn trim(tx: &mut Tx, _: TrimRequest) -> Result<LeaveResponse> {
    let Some(mut log) = tx.get(&TOPIC)? else { return Ok(LeaveResponse {}) };
    let now = tx.now();
    cut(tx, &mut log, |event| event.at.plus(KEPT_FOR) <= now)?;
    match tx.get_at(&EVENTS, &log.first)? {
        Some(oldest) => trim_at(tx, oldest.at)?,
        // A topic without events goes, and so do groups that nobody is in: nothing waits for them.
        None if super::share::drop_idle(tx)? => return tx.delete(&TOPIC).map(|()| LeaveResponse {}),
        None => {}
    }
    tx.put(&TOPIC, &log)?;
    Ok(LeaveResponse {})
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    tx.delete_all()?;
    Ok(DeleteResponse {})
}
