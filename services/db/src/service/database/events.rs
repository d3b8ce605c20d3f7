//! Change events, which are sent to a table's topic and to its [declared triggers](super::schema::triggers) in the commit that
//! makes the change.

use super::schema::{Schema, Setter, TableSchema, catalog};
use crate::api::BAD_RECORD;
use crate::service::record::stored::Record;
use crate::service::table::head::TableState;
use crate::service::table::history;
use sdk::prelude::*;
use serde_json::{Map, Value, json};
use service_event::changes::{self, PublishChangesRequest};
use service_event::fields::Alteration;
use service_event::{EraseEventsRequest, ErasedRecord, News, PublishBatchRequest, UpgradeEventsRequest};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// An event omits the old and the new record if together they are larger than this.
const EVENT_BYTES_MAX: usize = 128 << 10;
/// An event also omits its records if the records in all events of its commit would exceed this size.
const COMMIT_BYTES_MAX: usize = 512 << 10;
/// The most events in one batch. This keeps the batch within the size limit of a request.
const EVENTS_AT_ONCE: usize = 100;

/// The events of one commit.
pub struct Events {
    /// The id of the end user who made the changes, or empty.
    pub user: String,
    /// The id of the user on whose behalf a server or an endpoint made them, or empty.
    pub on_behalf_of: String,
    /// Whether the deletions are erasures, whose records only triggers get.
    pub erases: bool,
    by_topic: BTreeMap<String, Vec<News>>,
    bytes: usize,
    /// The changes for declared triggers, by topic.
    changes: BTreeMap<String, Vec<Batch>>,
    /// The erased records, by a topic that may have their events and by the full name of their table.
    erased: BTreeMap<(String, String), Vec<ErasedRecord>>,
}

/// The changes of one message.
struct Batch {
    changes: Vec<JsonObject>,
    bytes: usize,
}

impl Events {
    pub fn new(user: &str) -> Events {
        let (by_topic, changes, erased) = Default::default();
        Events { user: user.into(), on_behalf_of: String::new(), erases: false, by_topic, bytes: 0, changes, erased }
    }

    /// Hides what an id has held in these versions, from watchers and in the events of the table's topics.
    pub fn erase(
        &mut self,
        tx: &mut Tx,
        schema: &Schema,
        (table, id): (&str, &str),
        versions: RangeInclusive<i64>,
    ) -> Result<()> {
        let (created, version) = versions.into_inner();
        for topic in topics(tx, schema, table) {
            let record = ErasedRecord::default().id(id.into()).created(created).version(version);
            self.erased.entry((topic, format!("{}{table}", tx.key()))).or_default().push(record);
        }
        history::erase(&mut tx.section(table), id, version)
    }

    pub fn add(
        &mut self,
        rows: &impl Read,
        table: &TableSchema,
        op: &str,
        version: i64,
        old: Option<&Record>,
        new: Option<&Record>,
    ) -> Result<()> {
        let may_wake = table.has_trigger_for(op);
        if table.topic.is_empty() && !may_wake {
            return Ok(());
        }
        let id = new.or(old).map_or("", |record| &record.id);
        let texts = [("database", catalog::name(rows)), ("table", &table.name), ("op", op), ("id", id)];
        let mut message: Map<String, Value> = texts.into_iter().map(|(key, text)| (key.into(), text.into())).collect();
        message.insert("version".into(), version.into());
        message.insert("user".into(), self.user.as_str().into());
        if !self.on_behalf_of.is_empty() {
            message.insert("on_behalf_of".into(), self.on_behalf_of.as_str().into());
        }
        if may_wake {
            self.add_change(changes::topic_of(catalog::name(rows), &table.name), table, message.clone(), old, new)?;
        }
        if table.topic.is_empty() {
            return Ok(());
        }
        let size = |record: &Record| match table.declared.renamed.is_empty() {
            true => Ok(record.json.len()),
            false => record.document().map(|document| table.declared.shown(document, &[]).to_string().len()),
        };
        let bytes = new.into_iter().chain(old).map(size).sum::<Result<usize>>()?;
        if self.erases && new.is_none() {
            message.extend([("truncated".into(), true.into()), ("erased".into(), true.into())]);
        } else if bytes > EVENT_BYTES_MAX || self.bytes + bytes > COMMIT_BYTES_MAX {
            message.insert("truncated".into(), true.into());
        } else {
            self.bytes += bytes;
            for (key, record) in [("record", new), ("old", old)] {
                if let Some(record) = record {
                    message.insert(key.into(), table.declared.shown(record.document()?, &[]));
                }
            }
        }
        let news = News { message: JsonObject(message), key: id.into() };
        self.by_topic.entry(table.topic.clone()).or_default().push(news);
        Ok(())
    }

    /// Completes the message with its records, if the change wakes a trigger.
    fn add_change(
        &mut self,
        topic: String,
        table: &TableSchema,
        mut message: Map<String, Value>,
        old: Option<&Record>,
        new: Option<&Record>,
    ) -> Result<()> {
        let old = old.map(Record::document).transpose()?;
        let new = new.map(Record::document).transpose()?;
        let op = message["op"].as_str().unwrap_or_default();
        let is_stamp = |field: &str| matches!(table.fields.get(field), Some(Setter::UpdatedAt));
        let update = old.as_ref().zip(new.as_ref());
        let woken = table.triggers.iter().filter(|(_, trigger)| {
            trigger.has_op(op) && update.is_none_or(|(old, new)| trigger.sees_change(&old.data, &new.data, is_stamp))
        });
        let woken = Vec::from_iter(woken.map(|(name, _)| name.as_str()));
        if woken.is_empty() {
            return Ok(());
        }
        message.insert(changes::TRIGGERS_KEY.into(), woken.into());
        if !table.declared.renamed.is_empty() {
            message.insert(changes::RENAMED_KEY.into(), json!(table.declared.renamed));
        }
        message.extend(new.map(|document| ("record".into(), document.shown(&[]))));
        message.extend(old.map(|document| ("old".into(), document.shown(&[]))));
        let bytes = serde_json::to_vec(&message).map_or(usize::MAX, |json| json.len());
        if bytes > changes::BYTES_MAX {
            let detail = format!("record: its change would have over {} bytes for a trigger", changes::BYTES_MAX);
            return Err(BAD_RECORD.because(detail));
        }
        let batches = self.changes.entry(topic).or_default();
        match batches.last_mut() {
            Some(batch) if batch.changes.len() < EVENTS_AT_ONCE && batch.bytes + bytes <= COMMIT_BYTES_MAX => {
                batch.changes.push(JsonObject(message));
                batch.bytes += bytes;
            }
            _ => batches.push(Batch { changes: vec![JsonObject(message)], bytes }),
        }
        Ok(())
    }

    pub fn publish(self, tx: &mut Tx) -> Result<()> {
        for (topic, batches) in self.changes {
            for batch in batches {
                tx.send(PublishChangesRequest::default().topic(topic.clone()).changes(batch.changes))?.or_parked();
            }
        }
        for (topic, events) in self.by_topic {
            for events in events.chunks(EVENTS_AT_ONCE) {
                tx.send(PublishBatchRequest::default().topic(topic.clone()).events(events.to_vec()))?.or_parked();
            }
        }
        for ((topic, table), records) in self.erased {
            tx.send(EraseEventsRequest::default().topic(topic).table(table).records(records))?.or_parked();
        }
        Ok(())
    }
}

/// Hides the records in all events that a table has published so far.
pub fn erase_all(tx: &mut Tx, schema: &Schema, table: &str) -> Result<()> {
    let all = ErasedRecord::default().version(TableState::load(&tx.read_section(table))?.head.version);
    let request = EraseEventsRequest::default().table(format!("{}{table}", tx.key())).records(vec![all]);
    for topic in topics(tx, schema, table) {
        tx.send(request.clone().topic(topic))?.or_parked();
    }
    Ok(())
}

/// Returns the topics that may have events of a table.
pub fn topics(rows: &impl Read, schema: &Schema, table: &str) -> BTreeSet<String> {
    let own = schema.tables.get(table).map(|table| table.topic.clone()).filter(|topic| !topic.is_empty());
    let of_triggers = schema.source.triggered.contains(table).then(|| changes::topic_of(catalog::name(rows), table));
    own.into_iter().chain(of_triggers).collect()
}

/// Has the table's topic apply an alteration to the events that it holds. `SetSchema` waits for these messages, so
/// code that is deployed after it gets no event in the old form.
pub fn upgrade(tx: &mut Tx, old: &Schema, table: &TableSchema, alteration: &Alteration) -> Result<()> {
    let request = UpgradeEventsRequest::default().table(format!("{}{}", tx.key(), table.name));
    let request = request.alteration(serde_json::json!(alteration).to_string());
    let mut topics = topics(tx, old, &table.name);
    topics.extend((!table.topic.is_empty()).then(|| table.topic.clone()));
    for topic in topics {
        tx.send(request.clone().topic(topic))?.or_parked();
    }
    Ok(())
}
