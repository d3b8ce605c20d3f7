//! A *document* is a struct that is written back exactly as it was read.
//!
//! A derived struct would not do for a project's entries. Digests and diffs depend on the order of keys and on whether
//! a key was given. A newer node may return keys that this binary does not know. And a value of the wrong type must
//! reach its service, which either accepts that spelling, as in `timeout = "30"`, or explains the mistake.

use crate::error::Result;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use std::ops::Deref;

pub type Object = serde_json::Map<String, Value>;
/// A map that keeps the order of its keys.
pub type Map<T> = indexmap::IndexMap<String, T>;

/// A key of a document. It dereferences to its value, which is the type's default if it is absent or mistyped.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Field<T> {
    value: T,
    presence: Presence,
}

#[derive(Clone, Debug, Default, PartialEq)]
enum Presence {
    #[default]
    Absent,
    Typed,
    Mistyped(Box<Value>),
}

impl<T: Default> Field<T> {
    /// Returns the value, if it is given with the right type.
    pub fn typed(&self) -> Option<&T> {
        (self.presence == Presence::Typed).then_some(&self.value)
    }

    pub fn typed_mut(&mut self) -> Option<&mut T> {
        (self.presence == Presence::Typed).then_some(&mut self.value)
    }

    pub fn mistyped(&self) -> Option<&Value> {
        if let Presence::Mistyped(value) = &self.presence { Some(value) } else { None }
    }

    pub fn is_absent(&self) -> bool {
        self.presence == Presence::Absent
    }

    /// Returns whether the key has a value of any type.
    pub fn is_given(&self) -> bool {
        !self.is_absent()
    }

    /// Returns the value for a change, and adds the key if it is absent.
    pub fn edit(&mut self) -> &mut T {
        self.presence = Presence::Typed;
        &mut self.value
    }

    pub fn set(&mut self, value: T) {
        *self.edit() = value;
    }

    /// Removes the key, and returns what it had.
    pub fn unset(&mut self) -> Field<T> {
        std::mem::take(self)
    }

    /// Gives an absent key a value.
    pub fn or_set(&mut self, value: T) {
        if self.is_absent() {
            self.set(value);
        }
    }
}

impl<T: Default + Clone + PartialEq> Field<T> {
    pub fn cloned(&self) -> T {
        self.value.clone()
    }

    /// Returns the value, unless it is empty, zero or false.
    pub fn nonzero(&self) -> Option<&T> {
        Some(&self.value).filter(|value| **value != T::default())
    }

    /// Removes the key if its value is empty, zero or false.
    pub fn omit_zero(&mut self) {
        if self.typed() == Some(&T::default()) {
            self.unset();
        }
    }
}

impl<T> From<T> for Field<T> {
    fn from(value: T) -> Field<T> {
        Field { value, presence: Presence::Typed }
    }
}

impl<T> Deref for Field<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T: Default + DeserializeOwned> Field<T> {
    pub(crate) fn parse(value: Value) -> Field<T> {
        match T::deserialize(&value) {
            Ok(typed) => typed.into(),
            Err(_) => Field { value: T::default(), presence: Presence::Mistyped(value.into()) },
        }
    }
}

impl<'de, T: Default + DeserializeOwned> Deserialize<'de> for Field<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Value::deserialize(from).map(Field::parse)
    }
}

/// Outside a document, an absent value is null, which a request treats as missing.
impl<T: Serialize> Serialize for Field<T> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match &self.presence {
            Presence::Absent => to.serialize_none(),
            Presence::Typed => self.value.serialize(to),
            Presence::Mistyped(value) => value.serialize(to),
        }
    }
}

/// What a document has besides its fields.
#[derive(Clone, Debug, Default)]
pub struct Rest {
    order: Vec<String>,
    unknown: Object,
    /// What was given in place of a table.
    mistyped: Option<Box<Value>>,
}

impl PartialEq for Rest {
    fn eq(&self, other: &Rest) -> bool {
        self.unknown == other.unknown && self.mistyped == other.mistyped
    }
}

impl Rest {
    pub fn is_table(&self) -> bool {
        self.mistyped.is_none()
    }

    pub(crate) fn new(value: Value) -> Rest {
        match value {
            Value::Object(all) => Rest { order: all.keys().cloned().collect(), unknown: all, mistyped: None },
            other => Rest { mistyped: Some(other.into()), ..Rest::default() },
        }
    }

    pub(crate) fn take<T: Default + DeserializeOwned>(&mut self, key: &str) -> Field<T> {
        self.unknown.shift_remove(key).map(Field::parse).unwrap_or_default()
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Value> {
        self.unknown.get(key)
    }

    pub(crate) fn put_first(&mut self, key: &str) {
        self.order.insert(0, key.into());
    }

    /// Writes the document. Keys that have been added come last, in the order of their declaration.
    pub(crate) fn join(&self, mut fields: Object) -> Value {
        if let Some(value) = &self.mistyped {
            return (**value).clone();
        }
        fields.extend(self.unknown.clone());
        let mut ordered: Object = self.order.iter().filter_map(|key| fields.shift_remove_entry(key)).collect();
        ordered.append(&mut fields);
        ordered.into()
    }
}

pub trait Document: Serialize + Sized + 'static {
    /// The names of the fields.
    const KEYS: &'static [&'static str];

    fn parse(value: Value) -> Self;

    fn rest(&self) -> &Rest;

    /// Returns the document without keys.
    fn empty() -> &'static Self;

    fn to_object(&self) -> Object {
        to_object(self)
    }

    /// Describes how this differs from a table that has only known keys.
    fn check_keys(&self) -> Result<(), String> {
        let known = Self::KEYS.join(", ");
        match self.rest().unknown.keys().next() {
            Some(key) => Err(format!("unknown key `{key}`, expected one of {known}")),
            None if self.rest().is_table() => Ok(()),
            None => Err(format!("must be a table; its possible keys are {known}")),
        }
    }
}

/// Declares documents. A field of the type `T` becomes a public [`Field<T>`].
macro_rules! documents {
    ($($(#[$about:meta])* pub struct $name:ident { $($(#[$doc:meta])* $field:ident: $type:ty,)* })*) => {$(
        $(#[$about])*
        #[derive(Clone, Debug, Default, PartialEq)]
        pub struct $name {
            $($(#[$doc])* pub $field: $crate::document::Field<$type>,)*
            pub rest: $crate::document::Rest,
        }

        impl $crate::document::Document for $name {
            const KEYS: &'static [&'static str] = &[$(stringify!($field)),*];

            fn parse(value: serde_json::Value) -> Self {
                let mut rest = $crate::document::Rest::new(value);
                $name { $($field: rest.take(stringify!($field)),)* rest }
            }

            fn rest(&self) -> &$crate::document::Rest {
                &self.rest
            }

            fn empty() -> &'static Self {
                static EMPTY: std::sync::LazyLock<$name> = std::sync::LazyLock::new($name::default);
                &EMPTY
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, to: S) -> std::result::Result<S::Ok, S::Error> {
                let mut fields = $crate::document::Object::new();
                $(if self.$field.is_given() {
                    fields.insert(stringify!($field).into(), $crate::document::to_value(&self.$field));
                })*
                serde::Serialize::serialize(&self.rest.join(fields), to)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> std::result::Result<Self, D::Error> {
                serde::Deserialize::deserialize(from).map($crate::document::Document::parse)
            }
        }
    )*};
}
pub(crate) use documents;

pub(crate) fn to_value(value: &impl Serialize) -> Value {
    serde_json::to_value(value).expect("the keys of all maps are texts")
}

pub(crate) fn to_object(value: &impl Serialize) -> Object {
    if let Value::Object(object) = to_value(value) { object } else { Object::new() }
}

pub(crate) fn to_json(value: &impl Serialize) -> String {
    to_value(value).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    documents! {
        pub struct Example {
            name: String,
            size: u64,
        }
    }

    #[test]
    fn a_document_is_written_as_it_was_read() {
        for text in ["{}", "7", r#"{"size":0,"new":{"b":1,"a":2},"name":""}"#, r#"{"size":"30","name":null}"#] {
            assert_eq!(to_json(&serde_json::from_str::<Example>(text).unwrap()), text);
        }
    }

    #[test]
    fn a_changed_key_keeps_its_place_and_a_new_one_comes_last() {
        let mut example: Example = serde_json::from_str(r#"{"size":1,"new":true}"#).unwrap();
        example.name.set("a".into());
        example.size.set(2);
        assert_eq!(to_json(&example), r#"{"size":2,"new":true,"name":"a"}"#);
    }
}
