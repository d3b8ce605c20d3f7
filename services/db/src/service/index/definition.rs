//! The definition of an index. An index's name is the canonical text of its [keys](crate::service::record::keys).
//!
//! A *compound* index has several keys, or a key of `items()`. It indexes a record by the concatenated values of its
//! keys, once for each item. That is not possible if the path of an ordinary key passes through an array, or if the
//! items would need too many entries. Such a record goes into a [separate list](super::arrays) instead.
//!
//! The name of a [partial](super::condition) index goes on with ` where ` and its condition.

use super::condition::Condition;
use crate::api::BAD_PATH;
use crate::service::record::document::Object;
use crate::service::record::field;
use crate::service::record::keys::{self, KEYS_MAX, Key};
use sdk::Result;
use serde_json::Value;
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::is_scalar;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The longest name of an index. It equals the limit on a field name in the messages between the parts of a table.
const NAME_BYTES_MAX: usize = 256;
/// The entries of one record in one index take at most this many bytes, so that a command can always write them.
const RECORD_ENTRIES_BYTES: usize = 64 << 10;
/// An estimate of the size of an entry without its value and id.
const ENTRY_BYTES: usize = 100;
/// The maximum total size of one record's entries in an index of one field.
const FIELD_ENTRIES_BYTES: usize = 1400;
const LAYOUTS_CACHED: usize = 256;
const WHERE: &str = " where ";

/// Validates the fields of an index, and returns its name.
pub fn name(fields: &[String], unique: bool) -> Result<String> {
    let lists = fields.iter().map(|field| keys::parse(field)).collect::<Result<Vec<_>>>()?;
    let mut list = lists.concat();
    // An index can be read in both directions, so one whose keys are all descending is stored as ascending.
    if list.iter().all(|key| key.is_descending) {
        keys::end_ascending(&mut list);
    }
    let (name, arrays) = (keys::text(&list), list.iter().filter(|key| key.has_items).count());
    let distinct: BTreeSet<_> = list.iter().map(|key| &key.field).collect();
    let why = if !(1..=KEYS_MAX).contains(&list.len()) {
        format!("an index has 1 to {KEYS_MAX} fields")
    } else if distinct.len() < list.len() {
        "a field appears twice".into()
    } else if arrays > 1 {
        "only one field can be items()".into()
    } else if arrays > 0 && unique {
        "an index of items() cannot be unique".into()
    } else if name.len() > NAME_BYTES_MAX && (keys::is_compound(&list) || field::lower_path(&name).is_some()) {
        format!("the fields together are over {NAME_BYTES_MAX} bytes")
    } else {
        return Ok(name);
    };
    Err(BAD_PATH.because(format!("index {name} is invalid: {why}")))
}

/// Reverses [`name`].
pub fn fields(name: &str) -> Vec<String> {
    keys::of(name).iter().map(Key::text).collect()
}

/// Returns the name of the index of these keys that has only the records which match a condition.
pub fn partial(keys: &str, condition: &str) -> String {
    format!("{keys}{WHERE}{condition}")
}

/// Splits the name of an index into its keys and its condition.
pub fn split(name: &str) -> (&str, Option<&str>) {
    let is_outside_names = |at: &usize| name[..*at].matches('`').count().is_multiple_of(2) && !field::is_search(name);
    match name.match_indices(WHERE).map(|(at, _)| at).find(is_outside_names) {
        Some(at) => (&name[..at], Some(&name[at + WHERE.len()..])),
        None => (name, None),
    }
}

pub fn is_partial(name: &str) -> bool {
    split(name).1.is_some()
}

/// Whether a record belongs in an index.
pub fn covers(name: &str, document: Object) -> Result<bool> {
    split(name).1.map_or(Ok(true), |text| Ok(Condition::parse(text)?.matches(document)))
}

/// Returns the paths of the fields in an index's keys and condition, without their functions.
pub fn paths(name: &str) -> Vec<String> {
    let tested = split(name).1.and_then(|text| Condition::parse(text).ok()).map(|condition| condition.paths());
    layout(name).iter().map(|key| field::path_of(&key.field).into()).chain(tested.unwrap_or_default()).collect()
}

/// Whether the index finds the records in which `field` has a given value.
pub fn leads_with(name: &str, field: &str) -> bool {
    let layout = layout(name);
    layout.first().is_some_and(|first| first.field == field)
        && layout.iter().all(|key| !key.has_items)
        && !is_partial(name)
}

/// Returns the keys of an index, in the directions in which they are stored. A search index has none.
pub fn layout(name: &str) -> Rc<[Key]> {
    thread_local! {
        static PARSED: RefCell<BTreeMap<String, Rc<[Key]>>> = const { RefCell::new(BTreeMap::new()) };
    }
    PARSED.with_borrow_mut(|parsed| {
        if let Some(known) = parsed.get(name) {
            return known.clone();
        }
        if parsed.len() == LAYOUTS_CACHED {
            parsed.clear();
        }
        let mut list = if field::is_search(name) { vec![] } else { keys::of(split(name).0) };
        keys::end_ascending(&mut list);
        parsed.entry(name.into()).or_insert(list.into()).clone()
    })
}

/// The additional value under which `items()` indexes a record whose field is a string. It is needed because `contains`
/// also matches substrings.
pub fn any_string() -> SortKey {
    SortKey::of(None)
}

/// Returns the values under which a record is indexed, or `None` if it goes into a compound index's separate list.
pub fn values(layout: &[Key], document: Object, id: &str) -> Option<BTreeSet<SortKey>> {
    let mut values = vec![SortKey(Vec::with_capacity(64))];
    for key in layout {
        if !key.has_items {
            let value = document.value(&key.field);
            if value.is_none() && keys::is_compound(layout) && document.passes_through_array(&key.field) {
                return None;
            }
            let own = SortKey::of(value.as_deref()).directed(key.direction());
            values.iter_mut().for_each(|start| start.0.extend_from_slice(&own.0));
            continue;
        }
        let own = values_of_key(key, document)?;
        let own: Vec<_> = own.into_iter().map(|value| value.directed(key.direction())).collect();
        values = values.iter().flat_map(|start| own.iter().map(|value| start.then(value))).collect();
    }
    let values = BTreeSet::from_iter(values);
    (entries_bytes(&values, id) <= RECORD_ENTRIES_BYTES).then_some(values)
}

/// Returns a record's values in one key, or `None` if they are too many to index.
pub fn values_of_key(key: &Key, document: Object) -> Option<BTreeSet<SortKey>> {
    let values = if key.has_items { items(document, &key.field) } else { BTreeSet::from([document.key(&key.field)]) };
    (values.len() * ENTRY_BYTES <= RECORD_ENTRIES_BYTES).then_some(values)
}

fn items(document: Object, field: &str) -> BTreeSet<SortKey> {
    let mut found = BTreeSet::new();
    for value in document.values(field) {
        let items = value.as_array().map_or(std::slice::from_ref::<Value>(&value), Vec::as_slice);
        found.extend(items.iter().filter(|item| is_scalar(item)).map(Some).map(SortKey::of));
        found.extend(value.is_string().then(any_string));
    }
    found
}

/// Estimates the size of a record's index entries. Each value has two entries, one of which contains the record's id.
pub fn entries_bytes(values: &BTreeSet<SortKey>, id: &str) -> usize {
    values.iter().map(|value| 2 * (value.0.len() + ENTRY_BYTES) + id.len()).sum()
}

/// Returns the maximum total size of one record's entries in an index.
pub fn entries_bytes_max(name: &str) -> usize {
    let layout = layout(name);
    if layout.iter().any(|key| key.has_items) {
        RECORD_ENTRIES_BYTES
    } else {
        FIELD_ENTRIES_BYTES * layout.len().max(1)
    }
}
