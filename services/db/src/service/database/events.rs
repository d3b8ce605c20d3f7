//! Change events, which are sent to a table's topic in the commit that makes the change.

use super::catalog;
use super::schema::TableSchema;
use crate::service::record::stored::Record;
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_event::fields::Alteration;
use service_event::{News, PublishBatchRequest, UpgradeEventsRequest};
use std::collections::{BTreeMap, BTreeSet};

/// An event omits the old and the new record if together they are larger than this.
const EVENT_BYTES_MAX: usize = 128 << 10;
/// An event also omits its records if the records in all events of its commit would exceed this size.
const COMMIT_BYTES_MAX: usize = 512 << 10;
/// The most events in one batch. This keeps the batch within the size limit of a request.
const EVENTS_AT_ONCE: usize = 100;

/// The events of one commit.
pub struct Events {
    /// The id of the end user who made the changes, or empty.
    user: String,
    by_topic: BTreeMap<String, Vec<News>>,
    bytes: usize,
}

impl Events {
    pub fn new(user: &str) -> Events {
        Events { user: user.into(), by_topic: BTreeMap::new(), bytes: 0 }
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
        if table.topic.is_empty() {
            return Ok(());
        }
        let id = new.or(old).map_or("", |record| &record.id);
        let texts = [("database", catalog::name(rows)), ("table", &table.name), ("op", op), ("id", id)];
        let mut message: Map<String, Value> = texts.into_iter().map(|(key, text)| (key.into(), text.into())).collect();
        message.insert("version".into(), version.into());
        message.insert("user".into(), self.user.as_str().into());
        let size = |record: &Record| match table.declared.renamed.is_empty() {
            true => Ok(record.json.len()),
            false => record.document().map(|document| table.declared.shown(document, &[]).to_string().len()),
        };
        let bytes = new.into_iter().chain(old).map(size).sum::<Result<usize>>()?;
        if bytes > EVENT_BYTES_MAX || self.bytes + bytes > COMMIT_BYTES_MAX {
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

    pub fn publish(self, tx: &mut Tx) -> Result<()> {
        for (topic, events) in self.by_topic {
            for events in events.chunks(EVENTS_AT_ONCE) {
                tx.send(PublishBatchRequest { topic: topic.clone(), events: events.to_vec() })?.or_parked();
            }
        }
        Ok(())
    }
}

/// Returns whether topics can apply an alteration to their events.
pub fn can_upgrade(rows: &impl Read) -> bool {
    // Gate: upgrades of waiting events.
    rows.is_active(sdk::Format::V7)
}

/// Has the table's topic apply an alteration to the events that it holds. `SetSchema` waits for these messages, so
/// code that is deployed after it gets no event in the old form.
pub fn upgrade(tx: &mut Tx, old: Option<&TableSchema>, table: &TableSchema, alteration: &Alteration) -> Result<()> {
    if !can_upgrade(tx) {
        return Ok(());
    }
    let request = UpgradeEventsRequest::default().table(format!("{}{}", tx.key(), table.name));
    let request = request.alteration(serde_json::json!(alteration).to_string());
    let topics: BTreeSet<_> = old.into_iter().chain([table]).map(|table| &table.topic).collect();
    for topic in topics.into_iter().filter(|topic| !topic.is_empty()) {
        tx.send(request.clone().topic(topic.clone()))?.or_parked();
    }
    Ok(())
}
