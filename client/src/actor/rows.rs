//! An actor's ordered map, with the writes that are not committed yet laid over the stored rows.

use super::Failure;
use crate::Error;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;

/// The largest page of `actor.Rows`.
const PAGE_MAX: usize = 1000;

pub(super) type Reading = Pin<Box<dyn Future<Output = Result<Value, Error>> + Send>>;
/// Calls `actor.Rows`.
pub(super) type Reader = Arc<dyn Fn(Value) -> Reading + Send + Sync>;

/// The rows of an actor, for data that is too large for its state. Reads see the method's own writes.
pub struct Rows {
    reader: Reader,
    class: &'static str,
    pub(super) key: String,
    /// The writes of the current message. Null is a deleted row.
    pub(super) written: BTreeMap<String, Value>,
    /// The writes of earlier messages that will be committed together with the current one.
    pub(super) earlier: BTreeMap<String, Value>,
    /// The error of a failed read. The message did not cause it, so the message is handled again later.
    pub(super) interruption: Option<Error>,
    /// Whether the current message has cleared the actor.
    pub(super) is_cleared: bool,
}

/// The rows that [`Rows::list`] returns. The default is the first 100.
#[derive(Clone, Debug)]
pub struct RowRange {
    prefix: String,
    after: String,
    reverse: bool,
    limit: usize,
}

impl Default for RowRange {
    fn default() -> RowRange {
        RowRange { prefix: String::new(), after: String::new(), reverse: false, limit: 100 }
    }
}

impl RowRange {
    /// Selects the rows whose keys start with `prefix`.
    pub fn prefix(self, prefix: impl Into<String>) -> RowRange {
        RowRange { prefix: prefix.into(), ..self }
    }

    /// Continues after the row with this key.
    pub fn after(self, key: impl Into<String>) -> RowRange {
        RowRange { after: key.into(), ..self }
    }

    /// Reads in descending order.
    pub fn reverse(self) -> RowRange {
        RowRange { reverse: true, ..self }
    }

    /// Sets the most rows to return.
    pub fn limit(self, limit: usize) -> RowRange {
        RowRange { limit, ..self }
    }

    fn contains(&self, key: &str) -> bool {
        let follows = if self.reverse { key < self.after.as_str() } else { key > self.after.as_str() };
        key.starts_with(&self.prefix) && (self.after.is_empty() || follows)
    }
}

impl Rows {
    pub(super) fn new(reader: Reader, class: &'static str, key: String) -> Rows {
        Rows {
            reader,
            class,
            key,
            written: BTreeMap::new(),
            earlier: BTreeMap::new(),
            interruption: None,
            is_cleared: false,
        }
    }

    /// Returns the value of a row, or `None` if there is none.
    pub async fn get<T: DeserializeOwned>(&mut self, key: &str) -> Result<Option<T>, Failure> {
        let value = match self.uncommitted(key) {
            Some(value) => value.clone(),
            None => self.read(json!({"prefix": key, "exact": true})).await?["rows"][0]["value"].clone(),
        };
        Ok(serde_json::from_value(value)?)
    }

    /// Writes a row. A value that is null in JSON deletes it.
    pub fn put(&mut self, key: impl Into<String>, value: impl Serialize) -> Result<(), Failure> {
        let value = serde_json::to_value(value)?;
        if self.is_cleared && !value.is_null() {
            return Err(Failure::exception("a row is written after clear(), which would delete it"));
        }
        self.written.insert(key.into(), value);
        Ok(())
    }

    /// Deletes a row.
    pub fn delete(&mut self, key: impl Into<String>) {
        self.written.insert(key.into(), Value::Null);
    }

    /// Returns keys and values in the order of the keys.
    pub async fn list<T: DeserializeOwned>(&mut self, range: RowRange) -> Result<Vec<(String, T)>, Failure> {
        let (mut found, mut after, mut more) = (BTreeMap::new(), range.after.clone(), true);
        while more && found.len() < range.limit {
            let limit = range.limit.min(PAGE_MAX);
            let request = json!({"prefix": range.prefix, "after": after, "reverse": range.reverse, "limit": limit});
            let page = self.read(request).await?;
            for row in page["rows"].as_array().into_iter().flatten() {
                after = row["key"].as_str().unwrap_or_default().into();
                if self.uncommitted(&after).is_none() {
                    found.insert(after.clone(), row["value"].clone());
                }
            }
            more = page["more"] == true;
        }
        let uncommitted = self.earlier.iter().chain(&self.written).filter(|(key, _)| range.contains(key));
        found.extend(uncommitted.map(|(key, value)| (key.clone(), value.clone())));
        let mut rows: Vec<_> = found.into_iter().filter(|(_, value)| !value.is_null()).collect();
        if range.reverse {
            rows.reverse();
        }
        rows.into_iter().take(range.limit).map(|(key, value)| Ok((key, serde_json::from_value(value)?))).collect()
    }

    fn uncommitted(&self, key: &str) -> Option<&Value> {
        self.written.get(key).or_else(|| self.earlier.get(key))
    }

    async fn read(&mut self, mut request: Value) -> Result<Value, Failure> {
        (request["class"], request["key"]) = (self.class.into(), self.key.as_str().into());
        (self.reader)(request).await.map_err(|error| {
            let failure = Failure::exception(&error);
            if error.answer().is_none_or(|answer| answer.code != 400) {
                self.interruption = Some(error);
            }
            failure
        })
    }
}
