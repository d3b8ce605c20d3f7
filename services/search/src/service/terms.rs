//! Terms: the keys by which a record is found.
//!
//! A term consists of a field, a kind, and a word or a whole value. The index has one row, called a posting, for each
//! term of each record.

use super::analyzer::{Analyzer, Kind};
use crate::api::BAD_DATA;
use jiff::Timestamp;
use sdk::{JsonObject, Result};
use serde_json::Value;
use service_support_query::sort_key::SortKey;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use wire::exact;

const LEAVES_MAX: usize = 1000;
const DEPTH_MAX: usize = 20;

/// A digest of a field's path, which keeps keys short however long the path is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FieldId(pub u64);

impl FieldId {
    /// The id of the record's top-level object, from which the ids of its fields are derived.
    pub const ROOT: FieldId = FieldId(0);

    pub fn of(path: &str) -> FieldId {
        FieldId::ROOT.child(path)
    }

    /// Returns the id of a nested field. Dots separate names, so `{"a.b": 1}` and `{"a": {"b": 1}}` have the same
    /// field.
    fn child(self, path: &str) -> FieldId {
        path.split('.').fold(self, |parent, name| {
            let digest = Sha256::new().chain_update(parent.0.to_be_bytes()).chain_update(name).finalize();
            FieldId(u64::from_be_bytes(*digest.first_chunk().expect("SHA-256 has 32 bytes")))
        })
    }

    /// Returns the key prefix that matches every word of this field that begins with `start`.
    pub fn words(self, kind: Kind, start: &str) -> SortKey {
        SortKey([&self.0.to_be_bytes()[..], &[kind as u8], start.as_bytes()].concat())
    }

    /// Returns the term of a word. It ends with a zero byte, which no word contains.
    pub fn word(self, kind: Kind, word: &str) -> SortKey {
        self.words(kind, word).then(&SortKey(vec![0]))
    }

    /// Returns whether a term is that of a word, and not of a value or an object.
    pub fn is_word(term: &SortKey) -> bool {
        !matches!(term.0[size_of::<u64>()], b'v' | b'o')
    }

    /// Extracts the word from a term that [`FieldId::word`] returned.
    pub fn word_in(term: &[u8]) -> String {
        String::from_utf8_lossy(&term[size_of::<u64>() + 1..term.len() - 1]).into()
    }

    /// Returns the key prefix that matches every whole value and date of this field.
    pub fn values(self) -> SortKey {
        SortKey([&self.0.to_be_bytes()[..], b"v"].concat())
    }

    pub fn value(self, value: &Value) -> SortKey {
        self.values().then(&SortKey::of(Some(value)))
    }

    /// Returns the term that marks the records in which this field is an object.
    pub fn object(self) -> SortKey {
        SortKey([&self.0.to_be_bytes()[..], b"o"].concat())
    }
}

/// Returns the strings, numbers, booleans and objects of a record, each with its field. The items of an array all
/// belong to the array's field.
pub fn flatten(data: &JsonObject) -> Result<Vec<(FieldId, &Value)>> {
    // Each part of a dotted name counts as a level of nesting, because it costs one digest whenever the record is
    // processed.
    let levels = |name: &str| name.split('.').count();
    let mut waiting: Vec<_> =
        data.0.iter().rev().map(|(name, value)| (FieldId::of(name), value, levels(name))).collect();
    let (mut all, mut leaves) = (vec![], 0);
    while let Some((field, value, depth)) = waiting.pop() {
        match value {
            _ if depth + usize::from(value.is_array() || is_object(value)) > DEPTH_MAX => {
                return Err(BAD_DATA.because(format!("data: nested deeper than {DEPTH_MAX}")));
            }
            Value::Array(items) if !items.is_empty() => {
                waiting.extend(items.iter().rev().map(|item| (field, item, depth + 1)))
            }
            Value::Object(inner) if !inner.is_empty() && is_object(value) => {
                waiting
                    .extend(inner.iter().rev().map(|(name, value)| (field.child(name), value, depth + levels(name))));
            }
            _ if leaves == LEAVES_MAX => return Err(BAD_DATA.because(format!("data: more than {LEAVES_MAX} values"))),
            _ => leaves += 1,
        }
        if !value.is_array() && !value.is_null() {
            all.push((field, value));
        }
    }
    Ok(all)
}

/// Returns whether `value` is an object. A big integer is represented as an object, but counts as a number.
pub fn is_object(value: &Value) -> bool {
    value.is_object() && exact::digits(value).is_none()
}

/// Returns the sort key of an RFC 3339 timestamp, or of a `YYYY-MM-DD` date, which stands for midnight UTC.
pub fn moment(text: &str) -> Option<SortKey> {
    let moment = match (text.len(), text.as_bytes().get(4)) {
        (10, Some(b'-')) => format!("{text}T00:00:00Z").parse::<Timestamp>().ok()?,
        (20..=40, Some(b'-')) => text.parse::<Timestamp>().ok()?,
        _ => return None,
    };
    Some(SortKey::moment(moment.as_nanosecond()))
}

/// All terms of a record.
#[derive(Default)]
pub struct Terms {
    /// Each term with its field and, if the term is a word, its positions in that field.
    pub all: BTreeMap<SortKey, (FieldId, Vec<u32>)>,
    /// How many words each field has.
    pub lengths: BTreeMap<u64, u32>,
}

impl Terms {
    pub fn of(values: &[(FieldId, &Value)], analyzer: Analyzer) -> Terms {
        let mut terms = Terms::default();
        terms.add(FieldId::ROOT, FieldId::ROOT.object());
        let mut start = 0;
        for &(field, value) in values {
            terms.add(field, if is_object(value) { field.object() } else { field.value(value) });
            let Some(text) = value.as_str() else { continue };
            if let Some(moment) = moment(text) {
                terms.add(field, field.values().then(&moment));
            }
            let mut end = start;
            for analyzed in analyzer.analyze(text) {
                let position = start + analyzed.position;
                terms.add(field, field.word(analyzed.word.0, &analyzed.word.1)).push(position);
                if let Some(stem) = &analyzed.stem {
                    terms.add(field, field.word(Kind::Stem, stem)).push(position);
                }
                for (_, variant) in &analyzed.variants {
                    terms.add(field, field.word(Kind::Word, variant)).push(position);
                }
                *terms.lengths.entry(field.0).or_default() += 1;
                end = position + 1;
            }
            // Leave a gap in the positions, so that a phrase cannot match across two items of an array.
            start = end + 1;
        }
        terms
    }

    fn add(&mut self, field: FieldId, term: SortKey) -> &mut Vec<u32> {
        &mut self.all.entry(term).or_insert((field, vec![])).1
    }
}
