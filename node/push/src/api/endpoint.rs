//! The types of endpoints, and the messages that several services share.

use crate::document::to_object;
use crate::error::Result;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use std::marker::PhantomData;

/// An endpoint that changes nothing, with the types of its request and its reply.
pub struct Query<Q, R>(pub &'static str, PhantomData<fn(Q) -> R>);

/// An endpoint that writes.
pub struct Command<Q, R = serde::de::IgnoredAny>(pub &'static str, PhantomData<fn(Q) -> R>);

/// An endpoint that returns pages of `T`, and the field that has them.
pub struct Listing<Q, T>(pub &'static str, pub &'static str, PhantomData<fn(Q) -> T>);

pub const fn query<Q, R>(name: &'static str) -> Query<Q, R> {
    Query(name, PhantomData)
}

pub const fn command<Q, R>(name: &'static str) -> Command<Q, R> {
    Command(name, PhantomData)
}

pub const fn listing<Q, T>(name: &'static str, field: &'static str) -> Listing<Q, T> {
    Listing(name, field, PhantomData)
}

#[derive(Serialize)]
pub struct Nothing {}

/// A message with the fields of both types, such as an entry's name and its settings.
pub struct Both<A, B>(pub A, pub B);

impl<A: Serialize, B: Serialize> Serialize for Both<A, B> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_map(to_object(&self.0).into_iter().chain(to_object(&self.1)))
    }
}

impl<'de, A: DeserializeOwned, B: DeserializeOwned> Deserialize<'de> for Both<A, B> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let all = Value::deserialize(from)?;
        A::deserialize(&all).and_then(|first| Ok(Both(first, B::deserialize(all)?))).map_err(serde::de::Error::custom)
    }
}

/// Declares messages that have one text.
macro_rules! names {
    ($($type:ident { $field:ident })*) => {$(
        #[derive(Serialize, Deserialize)]
        pub struct $type {
            pub $field: String,
        }

        impl<T: Into<String>> From<T> for $type {
            fn from(name: T) -> $type {
                $type { $field: name.into() }
            }
        }
    )*};
}

names! {
    ByClass { class }
    ByDatabase { database }
    ById { id }
    ByIndex { index }
    ByKey { key }
    ByKind { kind }
    ByName { name }
    ByPrefix { prefix }
    ByRelease { release }
    ByTable { table }
    ByTopic { topic }
}

#[derive(Serialize)]
pub struct Limit {
    pub limit: u32,
}

#[derive(Default, Serialize, Deserialize)]
pub struct Cursor {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cursor: String,
}

#[derive(Deserialize)]
pub struct Warnings {
    #[serde(default)]
    pub warnings: Vec<String>,
}
