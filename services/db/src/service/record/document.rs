//! A parsed record, and the values that a [field](super::field) names in it.
//!
//! A path that meets an array before its last name continues in each item, so it can name many values. Queries and
//! totals look at all of them. Sort orders and index entries need one value per record, and treat such a field as
//! missing.

use super::field::{self, split_first};
use super::selection::Selection;
use serde_json::{Map, Value};
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::is_scalar;
use std::borrow::Cow;

pub struct Document {
    pub id: Value,
    pub data: Map<String, Value>,
}

/// The object in which a condition looks up its fields. It is a record, or one item of an array inside `any(…)`.
#[derive(Clone, Copy)]
pub struct Object<'a> {
    /// The id, if the object is a record.
    id: Option<&'a Value>,
    data: Fields<'a>,
}

#[derive(Clone, Copy)]
enum Fields<'a> {
    All(&'a Map<String, Value>),
    Selected(&'a Selection),
}

impl Document {
    pub fn object(&self) -> Object<'_> {
        Object::of_record(&self.id, &self.data)
    }

    /// The key under which the record is sorted and indexed by `field`.
    pub fn key(&self, field: &str) -> SortKey {
        self.object().key(field)
    }

    /// The value of `field`, unless its path passes through an array.
    pub fn value(&self, field: &str) -> Option<Cow<'_, Value>> {
        self.object().value(field)
    }

    pub fn passes_through_array(&self, field: &str) -> bool {
        self.object().passes_through_array(field)
    }

    /// All values that `field` names.
    pub fn values(&self, field: &str) -> Vec<Cow<'_, Value>> {
        self.object().values(field)
    }

    /// The record as callers see it: the given `fields`, or all if there are none, and its id.
    pub fn shown(self, fields: &[String]) -> Value {
        let mut data = Value::Object(self.data);
        if !fields.is_empty() {
            let mut selected = Value::Object(Map::new());
            for field in fields {
                if field == "id" {
                    selected["id"] = self.id.clone();
                } else {
                    copy(&data, field, &mut selected);
                }
            }
            data = selected;
        }
        let name = if data.get("id").is_some_and(|own| *own != self.id) { "_id" } else { "id" };
        data[name] = self.id;
        data
    }
}

impl<'a> Object<'a> {
    pub fn of_record(id: &'a Value, data: &'a Map<String, Value>) -> Object<'a> {
        Object { id: Some(id), data: Fields::All(data) }
    }

    /// Returns a record in which all fields other than the selected ones are missing.
    pub fn of_selection(selection: &'a Selection) -> Object<'a> {
        Object { id: Some(selection.id()), data: Fields::Selected(selection) }
    }

    /// Returns an item of an array as an object, or `None` if the item is not an object.
    pub fn of_item(item: &'a Value) -> Option<Object<'a>> {
        item.as_object().filter(|_| !is_scalar(item)).map(|data| Object { id: None, data: Fields::All(data) })
    }

    /// The key under which the record is sorted and indexed by `field`.
    pub fn key(self, field: &str) -> SortKey {
        SortKey::of(self.value(field).as_deref())
    }

    pub fn passes_through_array(self, field: &str) -> bool {
        matches!(self.follow(field), Some((_, Some(_))))
    }

    /// The value of `field`, unless its path passes through an array.
    pub fn value(self, field: &str) -> Option<Cow<'a, Value>> {
        let (value, _) = self.follow(field).filter(|(_, rest)| rest.is_none())?;
        // An order by `unaccent()` has always sorted lists as they are stored.
        if value.is_array() && field::function(field) == Some(field::Function::Unaccent) {
            return Some(Cow::Borrowed(value));
        }
        field::convert(field, value)
    }

    /// Returns the only one of [`Object::values`], or null if there is none. Returns `None` if the path passes through
    /// an array, so that there may be several.
    pub fn only_value(self, field: &str) -> Option<Cow<'a, Value>> {
        let converted = match self.follow(field) {
            Some((_, Some(_))) => return None,
            found => found.and_then(|(value, _)| field::convert(field, value)),
        };
        Some(converted.unwrap_or(Cow::Owned(Value::Null)))
    }

    /// All values that `field` names.
    pub fn values(self, field: &str) -> Vec<Cow<'a, Value>> {
        let mut found = vec![];
        if let Some((value, rest)) = self.follow(field) {
            collect(value, rest, &mut found);
        }
        found.into_iter().filter_map(|value| field::convert(field, value)).collect()
    }

    /// Follows `field` through objects. Returns its value, or the first array on the way with the rest of the path.
    /// The field `id` of a record is its id, whatever its data holds under that name.
    fn follow<'f>(self, field: &'f str) -> Option<(&'a Value, Option<&'f str>)> {
        let path = field::path_of(field);
        if let Some(id) = self.id.filter(|_| path == "id") {
            return Some((id, None));
        }
        let (name, mut rest) = split_first(path);
        let mut value = match self.data {
            Fields::All(all) => all.get(&*name),
            Fields::Selected(selection) => selection.get(&name),
        }?;
        while let Some(path) = rest.filter(|_| !value.is_array()) {
            let (name, next) = split_first(path);
            (value, rest) = (value.get(&*name)?, next);
        }
        Some((value, rest))
    }
}

fn collect<'a>(value: &'a Value, path: Option<&str>, found: &mut Vec<&'a Value>) {
    match (value, path) {
        (_, None) => found.push(value),
        (Value::Array(items), _) => items.iter().for_each(|item| collect(item, path, found)),
        (_, Some(path)) => {
            let (name, rest) = split_first(path);
            if let Some(inner) = value.get(&*name) {
                collect(inner, rest, found);
            }
        }
    }
}

/// Copies what `path` names in `from` to the same place in `to`, which is null or an earlier partial copy of `from`.
/// An array keeps its length, with null for the items that have none of the selected fields.
fn copy(from: &Value, path: &str, to: &mut Value) {
    if let Value::Array(items) = from {
        let mut copies = to.as_array_mut().map(std::mem::take).unwrap_or_else(|| vec![Value::Null; items.len()]);
        items.iter().zip(&mut copies).for_each(|(item, to)| copy(item, path, to));
        if copies.iter().any(|item| !item.is_null()) {
            *to = copies.into();
        }
        return;
    }
    let (name, rest) = split_first(path);
    let Some(inner) = from.get(&*name).filter(|_| !is_scalar(from)) else { return };
    let Some(rest) = rest else {
        to[&*name] = inner.clone();
        return;
    };
    match to.get_mut(&*name) {
        // The whole value may have been copied already, in which case this changes nothing.
        Some(earlier) => copy(inner, rest, earlier),
        None => {
            let mut selected = Value::Null;
            copy(inner, rest, &mut selected);
            if !selected.is_null() {
                to[&*name] = selected;
            }
        }
    }
}
