//! The `files`, `numbers` and `history` of a table's definition, and the object form of its references.

use super::kind::normal;
use crate::document::documents;
use serde_json::Value;
use service_support_query::field_types::referenced_table;
use std::time::Duration;

/// What `db` takes for a missing `max_bytes`.
const DEFAULT_BYTES_MAX: u64 = 20_000_000;
/// What `db` takes for the unit `y` of `keep`.
const YEAR: Duration = Duration::from_hours(366 * 24);

documents! {
    pub struct FileField {
        /// The field is a list if this is given.
        max: u64,
        max_bytes: u64,
        types: Vec<String>,
    }

    pub struct Numbering {
        format: String,
        per: Vec<String>,
    }

    pub struct TableHistory {
        keep: String,
        read: String,
    }
}

/// Returns the normalised name of the table that an entry of `references` names, in either of its forms.
pub fn target(reference: &Value) -> String {
    normal(referenced_table(reference).unwrap_or_default())
}

/// Returns the fields in which both records of a reference must be equal. Each table resolves these names by itself.
pub(crate) fn same(reference: &Value) -> Vec<String> {
    reference["same"].as_array().into_iter().flatten().filter_map(Value::as_str).map(String::from).collect()
}

impl FileField {
    pub fn is_list(&self) -> bool {
        self.max.is_given()
    }

    /// Makes the field take the files that `other` takes too. It stays a list or a single file.
    pub(crate) fn widen(&mut self, other: &FileField) {
        if self.is_list() && *other.max > *self.max {
            self.max = other.max.clone();
        }
        let bytes_max = |field: &FileField| field.max_bytes.typed().copied().unwrap_or(DEFAULT_BYTES_MAX);
        if bytes_max(other) > bytes_max(self) {
            self.max_bytes = other.max_bytes.clone();
        }
        if other.types.is_empty() && !self.types.is_empty() {
            self.types.unset();
        }
        for pattern in other.types.iter() {
            if !self.types.is_empty() && !self.types.contains(pattern) {
                self.types.edit().push(pattern.clone());
            }
        }
    }
}

impl Numbering {
    /// Returns the entries of `per` that are not periods.
    pub(crate) fn fields(&self) -> impl Iterator<Item = &str> {
        self.per.iter().map(String::as_str).filter(|name| !["year", "month"].contains(name))
    }

    /// Returns the format without the counter's width. No two numbers of a table may share it.
    pub(crate) fn pattern(&self) -> String {
        let format = self.format.typed().map_or("{n}", String::as_str);
        match format.split_once("{n:") {
            Some((start, rest)) => format!("{start}{{n{}", rest.trim_start_matches(|c: char| c.is_ascii_digit())),
            None => format.into(),
        }
    }
}

impl TableHistory {
    /// Returns `None` if the table has no history.
    pub(crate) fn period(&self) -> Option<Duration> {
        match self.keep.strip_suffix('y') {
            Some(years) => YEAR.checked_mul(years.trim().parse().ok()?),
            None => sdk::settings::parse_duration(&self.keep),
        }
    }

    /// Returns whether both histories exist, and this one deletes entries that `other` keeps.
    pub(crate) fn is_shorter_than(&self, other: &TableHistory) -> bool {
        self.period().is_some_and(|period| Some(period) < other.period())
    }
}
