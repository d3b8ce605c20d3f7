//! A row that has been read, and the warnings about values that are not stored as the file has them.

use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// Once there are this many warnings, further fields are counted together.
const WARNINGS_MAX: usize = 200;

pub type Record = Map<String, Value>;
/// A row, or the reason why it cannot be read.
pub type Item = Result<Parsed, String>;

/// A row's record. The id of a row without one is a hash of its record, so a row also lists the other values that an
/// earlier import of the same text may have stored.
#[derive(Default)]
pub struct Parsed {
    pub record: Record,
    /// The fields that release 0.1.2, which has neither `--null` nor `--literal`, reads differently. `None` means that
    /// it leaves the field out.
    pub released: Vec<(String, Option<Value>)>,
    /// The fields that have another value if their column has another type, as `1.50` has as text and as a number.
    pub retyped: Vec<(String, Value)>,
    /// The name of a field, and what the user should know about its value.
    pub warnings: Vec<(String, &'static str)>,
}

impl Parsed {
    pub fn warn(&mut self, field: &str, message: &'static str) {
        if !self.warnings.iter().any(|(name, known)| name == field && *known == message) {
            self.warnings.push((field.into(), message));
        }
    }
}

/// The warnings of a whole file. Each field and message has the first line and the number of rows.
#[derive(Default)]
pub struct Warnings(BTreeMap<(String, &'static str), (u64, u64)>);

impl Warnings {
    pub fn add(&mut self, line: u64, field: &str, message: &'static str) {
        let mut key = (field.to_string(), message);
        if self.0.len() >= WARNINGS_MAX && !self.0.contains_key(&key) {
            key.0 = "other fields".into();
        }
        self.0.entry(key).or_insert((line, 0)).1 += 1;
    }

    pub fn lines(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|((field, message), (line, rows))| match rows - 1 {
            0 => format!("warning: {field}, line {line}: {message}"),
            more => format!("warning: {field}, line {line} and {more} more: {message}"),
        })
    }
}
