//! The log of a topic. Events have consecutive sequence numbers and strictly increasing times.
//!
//! A new topic's first sequence number is the time in microseconds since 1970, not 1. A position in a deleted topic of
//! the same name therefore lies before the new events, not among them.

use super::positions::JUMPS;
use super::{erasures, upgrades};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::numbered::{first_not, moment, read_id, show_id};
use service_support_common::test_limits::Limit;
use std::time::Duration;

/// The retention period. An event is deleted within an hour after its retention ends.
pub const KEPT_FOR: Duration = Duration::from_secs(7 * 86_400);
pub const TRIMMED_EVERY: Duration = Duration::from_secs(3600);
/// The size limit of a topic. A topic that exceeds it has its oldest events deleted until it is at seven eighths of the
/// limit. Tests use a smaller limit.
pub const BYTES_MAX: Limit<u64> = Limit { normal: 1 << 30, in_tests: 1 << 20 };
/// The bytes counted for an event in addition to its message and key.
pub const EVENT_BYTES: u64 = 100;
/// The most bytes of events in one reply.
pub const REPLY_BYTES: usize = 1 << 20;

/// The variant bits in the id of a [change](changes). No other id has both, and no publisher chooses an id.
pub(super) const CHANGE_MARK: u128 = 3 << 62;
/// What any reader of the topic sees of a change, because the scope `event` must not reveal records.
const PUBLIC_KEYS: [&str; 4] = ["database", "table", "op", "version"];

/// The name of the timer that deletes old events.
const TRIM: &str = "trim";
/// The name of the timer that a topic has as long as it has delayed events.
pub const DELAYED_TIMER: &str = "delayed";

pub static TOPIC: Row<Log> = Row::new("topic");
pub static EVENTS: Table<u64, Event> = Table::new("events").large();
/// The sequence numbers of the events that were delayed, by id. A search by the time in the id would miss these events,
/// because they were appended after that time.
pub static PLACES: Table<u128, u64> = Table::new("places").expiring_with_grace();

/// The extent of a topic: the events `first..next` are stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Log {
    pub first: u64,
    pub next: u64,
    /// When the last event was published.
    pub last: Time,
    /// The total size of all events ever published.
    pub bytes: u64,
    /// The total size of the deleted events.
    pub gone_bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Event {
    /// A version 7 UUID (RFC 9562), which starts with the time at which the event was due.
    pub id: u128,
    pub at: Time,
    pub key: String,
    pub message: JsonObject,
    /// The total size of all events up to and including this one.
    pub bytes: u64,
}

pub fn empty_log(now: Time) -> Log {
    let start = u64::try_from(now.0 / 1000).unwrap_or(0).max(1);
    Log { first: start, next: start, ..Log::default() }
}

/// Creates the topic without events if it does not exist, so that it can be listed.
pub fn create(tx: &mut Tx) -> Result<()> {
    if tx.get(&TOPIC)?.is_some() {
        return Ok(());
    }
    tx.put(&TOPIC, &empty_log(tx.now()))?;
    trim_at(tx, tx.now())
}

/// Returns the size with which an event counts towards the topic's limit.
pub fn event_bytes(message: &JsonObject, key: &str) -> u64 {
    serde_json::to_string(&message.0).map_or(0, |text| text.len() as u64) + key.len() as u64 + EVENT_BYTES
}

impl Event {
    /// Returns whether `db` has published the event for declared triggers.
    pub(super) fn is_change(&self) -> bool {
        self.id & CHANGE_MARK == CHANGE_MARK
    }

    /// Returns the event as every reader but a declared trigger may see it.
    pub(super) fn public(mut self) -> Event {
        if self.is_change() {
            self.message.0.retain(|key, _| PUBLIC_KEYS.contains(&key.as_str()));
        }
        self
    }

    /// Returns the time at which this event was appended, encoded like the time bits of an id (see [`moment`]). This
    /// value never decreases along the log, unlike the time in a delayed event's own id.
    fn moment(&self) -> u128 {
        let ns = u128::try_from(self.at.0).unwrap_or(0);
        (ns / 1_000_000) << 16 | 7 << 12 | ((ns % 1_000_000) * 4096 / 1_000_000)
    }
}

pub fn id_of(id: &str) -> Result<u128> {
    read_id(id).ok_or_else(|| BAD_ID.because("not a valid event id: event ids are UUIDs"))
}

/// Returns the sequence number and the event with this id.
fn find(rows: &impl Read, log: &Log, id: &str) -> Result<Option<(u64, Event)>> {
    let id = id_of(id)?;
    if let Some(seq) = rows.get_at(&PLACES, &id)? {
        return Ok(rows.get_at(&EVENTS, &seq)?.map(|event| (seq, event)));
    }
    for seq in first_not_before(rows, log, |event| event.moment() < moment(id))?..log.next {
        match rows.get_at(&EVENTS, &seq)? {
            Some(event) if event.id == id => return Ok(Some((seq, event))),
            Some(event) if event.moment() == moment(id) => {}
            _ => break,
        }
    }
    Ok(None)
}

/// Returns the sequence number of the first event for which `before` is false.
pub fn first_not_before(rows: &impl Read, log: &Log, before: impl Fn(&Event) -> bool) -> Result<u64> {
    first_not(log.first, log.next, |seq| Ok(rows.get_at(&EVENTS, &seq)?.is_none_or(|event| before(&event))))
}

/// Returns the sequence number of the last event before a consumer's starting position.
pub fn start(rows: &impl Read, offset: Time, after: &str) -> Result<u64> {
    if offset != Time::default() && !after.is_empty() {
        return Err(TWO_STARTS.because("offset and after: give only one of them"));
    }
    let log = rows.get_or_default(&TOPIC)?;
    let first = if !after.is_empty() {
        if let Some((seq, _)) = find(rows, &log, after)? {
            return Ok(seq);
        }
        // The event has been deleted, so start with the first later one.
        let id = id_of(after)?;
        match first_not_before(rows, &log, |event| event.moment() < moment(id))? {
            // Later events may have been deleted too. Return an earlier position, so that the consumer is notified of a
            // gap.
            first if first == log.first => first.saturating_sub(1),
            first => first,
        }
    } else if offset != Time::default() {
        first_not_before(rows, &log, |event| event.at < offset)?
    } else {
        log.next
    };
    Ok(first.saturating_sub(1))
}

pub fn place(view: &View, req: PlaceRequest) -> Result<PlaceResponse> {
    Ok(PlaceResponse { after: view.get_or_default(&JUMPS)?.position(start(view, req.offset, &req.after)?) })
}

/// Returns the events after a position. The reply ends where a restore made the positions jump, so that the positions
/// of its events are consecutive.
pub fn after(view: &View, req: AfterRequest) -> Result<AfterResponse> {
    let jumps = view.get_or_default(&JUMPS)?;
    let (mut last, mut before) = (0, jumps.seq(req.after));
    let found = view.scan(&EVENTS).after(&before).within(REPLY_BYTES).take(256)?;
    let end = found.first().map_or(0, |(first, _)| jumps.next_after(*first));
    let mut events = vec![];
    let mut upgraded_bytes = 0;
    for (seq, event) in found.into_iter().take_while(|(seq, _)| *seq < end) {
        let is_upgraded = upgrades::is_due(view, event.at, &event.message)?;
        let event = to_response(view, &req.topic, event, before > 0 && before + 1 < seq)?;
        upgraded_bytes += if is_upgraded { event_bytes(&event.message, "") } else { 0 };
        events.push(event);
        (last, before) = (jumps.position(seq), seq);
        // The scan has counted these events in their smaller, stored form.
        if upgraded_bytes >= REPLY_BYTES as u64 {
            break;
        }
    }
    Ok(AfterResponse { events, last })
}

/// Returns an event as a consumer gets it.
pub fn to_response(rows: &impl Read, topic: &str, event: Event, gap: bool) -> Result<TopicEvent> {
    let Event { id, at, key, message, .. } = event.public();
    let message = upgrades::current(rows, at, message)?;
    Ok(TopicEvent { topic: topic.into(), id: show_id(id), timestamp: at, message, key, gap })
}

pub fn read(view: &View, req: ReadRequest) -> Result<ReadResponse> {
    let log = view.get_or_default(&TOPIC)?;
    let limit = if req.limit <= 0 { 25 } else { req.limit as usize };
    let from = log.first.saturating_add(u64::try_from(req.offset).unwrap_or(0));
    let found = view.scan(&EVENTS).from(&from).within(4 * REPLY_BYTES).take(limit)?;
    let ev = |(_, event): (u64, Event)| {
        let Event { id, at, message, .. } = event.public();
        Ok(Ev { id: show_id(id), timestamp: at, message: erasures::hide(view, at, message)? })
    };
    Ok(ReadResponse { events: found.into_iter().map(ev).collect::<Result<_>>()? })
}

/// Lists the topics that have events, or all of them.
pub fn topics() -> Listing<TopicsRequest, Log> {
    Listing::of(&TOPIC, |name, log, req: &TopicsRequest| {
        Some(to_topic(name, log)).filter(|topic| topic.events > 0 || req.include_empty)
    })
}

fn to_topic(name: &str, log: Log) -> Topic {
    let Log { first, next, last, bytes, gone_bytes } = log;
    Topic { name: name.into(), events: (next - first) as i64, bytes: (bytes - gone_bytes) as i64, last }
}

/// Deletes the events before `first`.
pub fn cut(tx: &mut Tx, log: &mut Log, first: u64) -> Result<()> {
    if first > log.first {
        log.gone_bytes = tx.get_at(&EVENTS, &(first - 1))?.map_or(log.bytes, |last| last.bytes);
        tx.delete_range(&EVENTS, &0, &first);
        log.first = first;
    }
    Ok(())
}

pub fn trim_at(tx: &mut Tx, oldest: Time) -> Result<()> {
    let topic = tx.key().to_string();
    let due = oldest.plus(KEPT_FOR + TRIMMED_EVERY);
    let due = after_grace(tx)?.map_or(due, |end| end.max(due));
    tx.set_timer(TRIM, due, TrimRequest { topic })
}

/// If deletions are postponed because the clock has stepped forward, returns when to try again.
pub fn after_grace(tx: &Tx) -> Result<Option<Time>> {
    Ok((tx.retention_time()? < tx.now()).then(|| tx.now().plus(Duration::from_secs(600))))
}

pub fn trim_now(tx: &mut Tx) -> Result<()> {
    if tx.timer(TRIM)?.is_some_and(|due| due <= tx.now()) {
        return Ok(());
    }
    let topic = tx.key().to_string();
    tx.set_timer(TRIM, tx.now(), TrimRequest { topic })
}
