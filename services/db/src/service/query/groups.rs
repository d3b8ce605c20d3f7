//! The totals of `Aggregate` for each combination of the values of some fields.
//!
//! A step that computes totals groups the records by the `fields` of its request. It returns each group as a hit, whose
//! key is the sort key of the group's values. Without such fields, one group carries the first and the last text.

use crate::api::{inner::*, *};
use crate::service::record::{decimal, field};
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
    pub numbers: Numbers,
    pub texts: Texts,
    /// Whether the texts are results of `instant()`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_instants: bool,
}

/// The first and the last of some texts.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Texts(pub Option<(String, String)>);

impl Texts {
    pub fn add(&mut self, text: &str) {
        let text = &text[..text.floor_char_boundary(TEXT_BYTES_MAX)];
        let (min, max) = self.0.get_or_insert_with(|| (text.into(), text.into()));
        if text < min.as_str() {
            *min = text.into();
        } else if text > max.as_str() {
            *max = text.into();
        }
    }

    /// Returns the first and the last text as callers see them.
    pub fn shown(self, are_instants: bool) -> Option<(String, String)> {
        let (min, max) = self.0?;
        if are_instants { field::time_of_instant(&min).zip(field::time_of_instant(&max)) } else { Some((min, max)) }
    }

    pub fn merge(&mut self, more: &Texts) {
        more.0.iter().flat_map(|(min, max)| [min, max]).for_each(|text| self.add(text));
    }
}

impl Groups {
    /// Adds a record that has these values in the fields to group by.
    pub fn add_record(&mut self, values: Vec<Value>, numbers: Numbers, texts: Texts) -> Result<()> {
        let key = SortKey(values.iter().flat_map(|value| SortKey::of(Some(value)).0).collect());
        self.add(key, Totals { values, records: 1, numbers, texts, has_instants: false })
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
                known.get_mut().texts.merge(&more.texts);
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

    /// Sorts null after all other values of its field.
    pub fn with_nulls_last(self) -> Groups {
        let moved = |(mut key, totals): (SortKey, Totals)| {
            let mut at = 0;
            while let Some(bytes) = SortKey::first_value_bytes(&key.0[at..]) {
                let (null, last) = SortKey::nothing_around(key.0[at]);
                if key.0[at] == null {
                    key.0[at] = last;
                }
                at += bytes;
            }
            (key, totals)
        };
        Groups { by_key: self.by_key.into_iter().map(moved).collect(), ..self }
    }

    /// Returns the groups, sorted by their values.
    pub fn into_totals(self) -> impl Iterator<Item = Totals> {
        self.by_key.into_values()
    }
}

pub fn check_sum(totals: &Numbers) -> Result<()> {
    if totals.sum.is_finite() {
        Ok(())
    } else {
        Err(OVERFLOW.because("field: the sum is too large for a 64-bit float"))
    }
}

/// Adds `more` to `totals`.
pub fn add(totals: &mut Numbers, more: &Numbers) {
    if totals.count == 0 {
        *totals = more.clone();
    } else if more.count > 0 {
        let (count, sum) = (totals.count.saturating_add(more.count), decimal::add(totals.sum, more.sum));
        let (min, max) = (totals.min.min(more.min), totals.max.max(more.max));
        *totals = Numbers { count, sum, avg: sum / f64::from(count), min, max };
    }
}
