//! How a service reads a data set: by key or by range.

use crate::DataSet;
use crate::pack::{Records, unpack};
use crate::store::{DataInfo, ReadDataRequest, ReadDataResponse};
use sdk::{Bytes, Cx, Error, Reason, Result, Time};
use serde::de::DeserializeOwned;
use wire::error::reasons;

/// The endpoint needs a data set that the operator has not added. The detail names it.
pub const NO_DATA: Reason = Reason::unavailable("no_data_set");
/// A stored data set cannot be read.
pub const DATA_DAMAGED: Reason = Reason::internal("data_set_damaged");

/// What was read from a data set.
#[derive(Clone, Debug, PartialEq)]
pub struct Found<T> {
    pub value: T,
    /// The name of the file from which the data set was made.
    pub source: String,
    /// When the data set was added.
    pub updated: Time,
}

impl<T> Found<T> {
    pub(crate) fn new(value: T, info: DataInfo) -> Found<T> {
        Found { value, source: info.file, updated: info.added }
    }

    /// Converts the value and keeps its source.
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Found<U> {
        Found { value: convert(self.value), source: self.source, updated: self.updated }
    }
}

impl<T> From<sdk::provider::Reply<T>> for Found<T> {
    fn from(reply: sdk::provider::Reply<T>) -> Found<T> {
        Found { value: reply.value, source: reply.source.into(), updated: reply.updated }
    }
}

impl DataSet {
    /// Returns the error that asks the operator for this data set.
    pub fn missing(&self) -> Error {
        let name = self.name;
        NO_DATA.refuse(format!(
            "the data set {name} is missing: an operator can add it with `commons data add {name} FILE`"
        ))
    }

    /// Returns the error for a record that cannot be read.
    pub fn damaged(&self) -> Error {
        DATA_DAMAGED.refuse(format!("the data set {} cannot be read: an operator must add it again", self.name))
    }

    /// Parses the JSON value of a record.
    pub fn parse<T: DeserializeOwned>(&self, value: &Bytes) -> Result<T> {
        serde_json::from_slice(&value.0).map_err(|_| self.damaged())
    }

    /// Returns `None` if the data set is not loaded, and otherwise the record with this key if there is one.
    pub async fn get<T: DeserializeOwned>(&self, cx: &Cx, key: &str) -> Result<Option<Found<Option<T>>>> {
        let found = self.range(cx, key, &format!("{key}\0"), 1).await?;
        Ok(found.map(|found| found.map(|mut values| values.pop())))
    }

    /// Returns at most `limit` records with keys in `from..to`, or `None` if the data set is not loaded.
    pub async fn range<T: DeserializeOwned>(
        &self,
        cx: &Cx,
        from: &str,
        to: &str,
        limit: usize,
    ) -> Result<Option<Found<Vec<T>>>> {
        let Some((records, info)) = self.records(cx, from, to, limit).await? else { return Ok(None) };
        let values = records.iter().map(|(_, value)| self.parse(value)).collect::<Result<_>>()?;
        Ok(Some(Found::new(values, info)))
    }

    async fn records(&self, cx: &Cx, from: &str, to: &str, limit: usize) -> Result<Option<(Records, DataInfo)>> {
        let is_wanted = |key: &str| key >= from && key < to;
        let (mut records, mut position, mut version) = (Records::new(), from.to_string(), None);
        loop {
            let reply = self.read(cx, &position, 1).await?;
            let Some(info) = reply.info else { return Ok(None) };
            if version.replace(info.version).is_some_and(|earlier| earlier != info.version) {
                // The data set was replaced between two reads.
                (records, position, version) = (vec![], from.to_string(), None);
                continue;
            }
            for block in &reply.blocks {
                records
                    .extend(unpack(block).ok_or_else(|| self.damaged())?.into_iter().filter(|(key, _)| is_wanted(key)));
            }
            match reply.next.filter(|next| records.len() < limit && is_wanted(next)) {
                Some(next) => position = next,
                None => {
                    records.truncate(limit);
                    return Ok(Some((records, info)));
                }
            }
        }
    }

    pub(crate) async fn read(&self, cx: &Cx, from: &str, blocks: u32) -> Result<ReadDataResponse> {
        match cx.call(ReadDataRequest { name: self.name.into(), from: from.into(), blocks }).await {
            // The `account` service stores the data sets, so a runtime without that service has none.
            Err(error) if error.is(&reasons::NO_SUCH_SERVICE) || error.is(&reasons::NO_SUCH_ENDPOINT) => {
                Ok(ReadDataResponse::default())
            }
            reply => reply,
        }
    }
}
