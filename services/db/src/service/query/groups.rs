//! The totals of `Aggregate` for each combination of the values of some fields.
//!
//! A step that computes totals groups the records by the `fields` of its request. It returns each group as a hit, whose
//! key is the sort key of the group's values.

use super::step::add;
use crate::api::{inner::*, *};
use crate::service::record::document::Document;
use sdk::prelude::*;
use serde_json::Value;
use service_support_query::sort_key::SortKey;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use wire::error::reasons::STORAGE;

/// The maximum size of the values of all groups.
const VALUES_BYTES_MAX: usize = 1 << 20;

#[derive(Default)]
pub struct Groups {
    by_key: BTreeMap<SortKey, Totals>,
    values_bytes: usize,
}

#[derive(Serialize, Deserialize)]
pub struct Totals {
    /// The value of each field that is grouped by.
    pub values: Vec<Value>,
    pub records: i32,
    pub numbers: AggregateResponse,
}

impl Groups {
    /// Adds a record and the totals of its numbers. A missing value counts as null.
    pub fn add_record(&mut self, group_by: &[String], document: &Document, numbers: &AggregateResponse) -> Result<()> {
        let value = |field: &String| document.value(field).map_or(Value::Null, |value| value.into_owned());
        let values: Vec<_> = group_by.iter().map(value).collect();
        let key = SortKey(values.iter().flat_map(|value| SortKey::of(Some(value)).0).collect());
        self.add(key, Totals { values, records: 1, numbers: numbers.clone() })
    }

    /// Adds a group that a step has returned.
    pub fn add_hit(&mut self, hit: Hit) -> Result<()> {
        let undecodable = |why| STORAGE.refuse(format!("the totals of a group cannot be decoded: {why}"));
        self.add(SortKey(hit.key.0), serde_json::from_str(&hit.json).map_err(undecodable)?)
    }

    fn add(&mut self, key: SortKey, more: Totals) -> Result<()> {
        match self.by_key.entry(key) {
            Entry::Occupied(mut known) => {
                known.get_mut().records += more.records;
                add(&mut known.get_mut().numbers, &more.numbers);
            }
            Entry::Vacant(new) => {
                self.values_bytes += more.values.iter().map(|value| value.to_string().len()).sum::<usize>();
                new.insert(more);
            }
        }
        if self.by_key.len() > GROUPS_MAX || self.values_bytes > VALUES_BYTES_MAX {
            return Err(TOO_MANY_GROUPS.because(format!(
                "group_by: there are over {GROUPS_MAX} groups, or their keys are over 1 MiB: narrow the query"
            )));
        }
        Ok(())
    }

    pub fn into_hits(self) -> Result<Vec<Hit>> {
        let hit = |(key, totals): (SortKey, Totals)| {
            // Refuse a sum that has overflowed, because JSON cannot represent infinity.
            check_sum(&totals.numbers)?;
            Ok(Hit { key: Bytes(key.0), json: serde_json::json!(totals).to_string(), ..Default::default() })
        };
        self.by_key.into_iter().map(hit).collect()
    }

    /// Returns the groups, sorted by their values.
    pub fn into_totals(self) -> impl Iterator<Item = Totals> {
        self.by_key.into_values()
    }
}

pub fn check_sum(totals: &AggregateResponse) -> Result<()> {
    if totals.sum.is_finite() {
        Ok(())
    } else {
        Err(OVERFLOW.because("field: the sum is too large for a 64-bit float"))
    }
}
