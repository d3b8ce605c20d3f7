//! Encodes requests straight from their JSON text, with one record parsed at a time.
//!
//! Only the plain form of a request is understood here. One with a `null`, another spelling, an unknown field or any
//! mistake gives `None`, and is left to the general conversion, which also words every error.

use super::bodies::{Batch, Create, ObjectText, Transact, Update, Write};
use crate::api::{Op, ReadRequest, WRITES_MAX};
use crate::service::record::{outline, stored};
use sdk::JsonObject;
use serde::de::DeserializeOwned;
use serde_json::Value;
use wire::codec::encode;
use wire::exact;

/// Reads a struct from the text of an object. Each field is listed with the function that reads its value, and with its
/// name in JSON if that differs.
macro_rules! read_struct {
    ($text:expr, $type:ty { $($field:ident $(or $name:literal)?: $read:expr),+ $(,)? }) => {{
        let mut value = <$type>::default();
        for (name, text) in outline::fields($text)? {
            match name {
                $(_ if name == [$($name,)? stringify!($field)][0] => value.$field = $read(text)?,)+
                _ => return None,
            }
        }
        value
    }};
}

pub fn read(text: &str) -> Option<Vec<u8>> {
    let request = read_struct!(text, ReadRequest {
        table: not_empty, id: not_empty, query: plain, offset: plain, limit: plain, order_by or "orderBy": plain,
        order: plain, cursor: plain, fields: plain, params: object, expand: plain, links: plain, total: plain,
    });
    encode(&request).ok()
}

pub fn create(text: &str) -> Option<Vec<u8>> {
    let request =
        read_struct!(text, Create { table: not_empty, record: printed, id: not_empty, on_behalf_of: not_empty });
    encode(&request).ok()
}

pub fn update(text: &str) -> Option<Vec<u8>> {
    let request = read_struct!(
        text,
        Update {
            table: not_empty,
            id: not_empty,
            record: printed,
            unset: plain,
            upsert: plain,
            if_version: version,
            on_behalf_of: not_empty,
        }
    );
    encode(&request).ok()
}

pub fn batch(text: &str) -> Option<Vec<u8>> {
    let request = read_struct!(text, Batch { table: not_empty, writes: writes, on_behalf_of: not_empty });
    encode(&request).ok()
}

pub fn transact(text: &str) -> Option<Vec<u8>> {
    let request =
        read_struct!(text, Transact { database: not_empty, writes: writes, migration: plain, on_behalf_of: not_empty });
    encode(&request).ok()
}

fn writes(text: &str) -> Option<Vec<Write>> {
    outline::items(text).filter(|items| items.len() <= WRITES_MAX)?.into_iter().map(write).collect()
}

fn write(text: &str) -> Option<Write> {
    Some(read_struct!(
        text,
        Write {
            op: operation,
            table: not_empty,
            id: not_empty,
            record: printed,
            unset: plain,
            if_version: version,
            increment: object,
            add: object,
            remove: object
        }
    ))
}

fn plain<T: DeserializeOwned>(text: &str) -> Option<T> {
    serde_json::from_str(text).ok()
}

/// The general conversion refuses an empty id or table.
fn not_empty(text: &str) -> Option<String> {
    plain(text).filter(|name: &String| !name.is_empty())
}

/// Callers send a version back as they received it, which is as a string.
fn version(text: &str) -> Option<i64> {
    outline::plain_string(text).map_or_else(|| plain(text), |digits| digits.parse().ok())
}

fn operation(text: &str) -> Option<Op> {
    outline::plain_string(text).and_then(|_| plain(text))
}

fn object(text: &str) -> Option<JsonObject> {
    match exact::parse(text).ok().filter(|value| exact::digits(value).is_none())? {
        Value::Object(fields) => Some(JsonObject(fields)),
        _ => None,
    }
}

/// A record is printed anew, so that a retry has the same bytes however its JSON is laid out.
fn printed(text: &str) -> Option<ObjectText> {
    Some(ObjectText(stored::printed(&object(text)?.0)))
}
