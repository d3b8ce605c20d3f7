//! The storage of an entity: single rows and ordered tables, which services declare as statics.

use crate::index::Sorts;
use crate::runtime::{broken_row, cursor, keys, value, value::Value};
use crate::{Bytes, Index, Result};
use serde::{Serialize, de::DeserializeOwned};
use std::any::Any;
use std::marker::PhantomData;
use wire::codec;

/// A type that can be stored in a row. Every serde type is one.
pub trait Stored: Serialize + DeserializeOwned + 'static {}

impl<T: Serialize + DeserializeOwned + 'static> Stored for T {}

/// How a table's values are stored, and how those of older versions are read.
pub struct Layout<V: 'static> {
    raw: RawLayout,
    older: [Option<ReadOlder<V>>; 4],
}

/// The part of a [`Layout`] that does not depend on the type of the values. Code that needs only this part is compiled
/// once, and not once for each table.
pub struct RawLayout {
    pub(crate) name: &'static str,
    pub(crate) version: u8,
    pub(crate) expiring: bool,
    /// Whether rows expire by the [retention time](crate::runtime::grace).
    pub(crate) has_grace: bool,
    /// Whether each entity has a single value.
    pub(crate) single: bool,
    large: bool,
    /// The version that each function of `Layout::older` reads.
    older_versions: [Option<u8>; 4],
    indexes: [Option<&'static dyn Sorts>; 4],
}

/// Decodes a value of an older version.
type ReadOlder<V> = fn(&[u8]) -> Result<V, codec::CodecError>;

/// Appends an encoded value to a row's header.
type WritePayload<'a> = &'a dyn Fn(&mut Vec<u8>) -> Result<(), codec::CodecError>;

impl<V: Stored> Layout<V> {
    const fn new(name: &'static str, single: bool) -> Self {
        let raw = RawLayout {
            name,
            version: 1,
            expiring: false,
            has_grace: false,
            single,
            large: false,
            older_versions: [None; 4],
            indexes: [None; 4],
        };
        Layout { raw, older: [None; 4] }
    }

    pub(crate) fn encode(&self, value: &V, due_ns: i64) -> Result<bytes::Bytes> {
        // A type's size in memory is a rough guide to the size of its strings and lists.
        self.encode_with(4 * size_of::<V>(), due_ns, &|stored| codec::encode_into(value, stored))
    }

    pub(crate) fn decode(&self, stored: &Value) -> Result<V> {
        self.decode_payload(stored.version, &stored.payload)
    }

    pub(crate) fn decode_payload(&self, version: u8, payload: &[u8]) -> Result<V> {
        let decoded = if version == self.version {
            codec::decode(payload)
        } else {
            let read = self.older[self.older_slot(version)?].expect("each older version has a function");
            read(payload)
        };
        decoded.map_err(|e| broken_row(self.name, e))
    }

    /// Decodes a row that may be absent.
    pub(crate) fn decode_found(&self, found: Result<Option<Value>>) -> Result<Option<V>> {
        match found {
            Ok(Some(ref stored)) => self.decode(stored).map(Some),
            Ok(None) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Decodes a row and returns its sort keys.
    pub(crate) fn stored_sort_keys(&self, stored: &Value) -> Result<SortKeys> {
        match self.decode(stored) {
            Ok(ref value) => Ok(self.sort_keys(value)),
            Err(error) => Err(error),
        }
    }
}

impl<V> std::ops::Deref for Layout<V> {
    type Target = RawLayout;

    fn deref(&self) -> &RawLayout {
        &self.raw
    }
}

/// A row's sort key in each index of its table, or `None` where the index leaves the row out.
pub(crate) type SortKeys = [Option<Vec<u8>>; 4];

impl RawLayout {
    pub(crate) fn sort_keys(&self, value: &dyn Any) -> SortKeys {
        self.indexes.map(|index| index?.key(value))
    }

    pub(crate) fn indexes(&self) -> impl Iterator<Item = &'static dyn Sorts> + use<> {
        self.indexes.into_iter().flatten()
    }

    pub(crate) fn is_indexed(&self) -> bool {
        self.indexes[0].is_some()
    }

    /// Returns how many rows are read in one batch, which is fewer for tables with large rows.
    pub(crate) fn portion(&self) -> usize {
        if self.large { value::LARGE_PORTION } else { value::PORTION }
    }

    fn encode_with(&self, capacity: usize, due_ns: i64, write: WritePayload) -> Result<bytes::Bytes> {
        let mut stored = Value::header(self.version, due_ns, capacity.clamp(16, 512));
        write(&mut stored).map_err(|e| broken_row(self.name, e))?;
        let bytes = stored.len() - value::HEADER_BYTES;
        if bytes > if self.large { value::LARGE_ROW_BYTES_MAX } else { value::ROW_BYTES_MAX } {
            return Err(wire::error::reasons::TOO_LARGE
                .refuse(format!("a row of table {} would take {bytes} bytes", self.name)));
        }
        Ok(stored.into())
    }

    /// Returns the position of the function that reads rows of the version `found`.
    fn older_slot(&self, found: u8) -> Result<usize> {
        self.older_versions.iter().position(|version| *version == Some(found)).ok_or_else(|| {
            let ours = self.version;
            let why = if found > ours { "upgrade it" } else { "declare how it is read with .from()" };
            broken_row(self.name, format!("it has version {found}, this program reads {ours}: {why}"))
        })
    }
}

macro_rules! versions {
    () => {
        /// Sets the version of the value's type. Raise it with every change, and declare with `from` how older versions
        /// are read.
        pub const fn version(mut self, version: u8) -> Self {
            self.layout.raw.version = version;
            self
        }

        /// Declares that rows of an older `version` hold an `Old`, which is converted with `From`.
        pub const fn from<Old: DeserializeOwned>(mut self, version: u8) -> Self
        where
            V: From<Old>,
        {
            let mut slot = 0;
            while self.layout.older[slot].is_some() {
                slot += 1;
            }
            self.layout.raw.older_versions[slot] = Some(version);
            self.layout.older[slot] = Some(|bytes| codec::decode::<Old>(bytes).map(V::from));
            self
        }

        /// Allows rows to expire, which `put_until` needs. Every write then reads the old row first.
        pub const fn expiring(mut self) -> Self {
            self.layout.raw.expiring = true;
            self
        }

        /// Works like `expiring`, for rows that protect unfinished work. They expire by the
        /// [retention time](crate::runtime::grace), except in indexes, listings of entities and exports.
        #[doc(hidden)]
        pub const fn expiring_with_grace(mut self) -> Self {
            self.layout.raw.has_grace = true;
            self.expiring()
        }

        /// Allows rows of up to 1 MiB instead of 64 KiB. Scans then read fewer rows in each batch.
        pub const fn large(mut self) -> Self {
            self.layout.raw.large = true;
            self
        }

        /// Adds a secondary index.
        pub const fn index<I: TableKey>(mut self, index: &'static Index<V, I>) -> Self {
            let mut slot = 0;
            while self.layout.raw.indexes[slot].is_some() {
                slot += 1;
            }
            self.layout.raw.indexes[slot] = Some(index);
            self
        }

        /// Returns the name that is part of every stored key.
        pub fn name(&self) -> &'static str {
            self.layout.name
        }
    };
}

/// A single value for each entity.
pub struct Row<V: 'static> {
    pub(crate) layout: Layout<V>,
}

impl<V: Stored> Row<V> {
    /// Declares a row. `name` is part of every stored key, so it must be unique within the service and never change.
    pub const fn new(name: &'static str) -> Row<V> {
        Row { layout: Layout::new(name, true) }
    }

    versions!();
}

/// Many values for each entity, ordered by key.
pub struct Table<K, V: 'static> {
    pub(crate) layout: Layout<V>,
    key: PhantomData<fn() -> K>,
}

impl<K: TableKey, V: Stored> Table<K, V> {
    /// Declares a table. `name` is part of every stored key, so it must be unique within the service and never change.
    pub const fn new(name: &'static str) -> Table<K, V> {
        Table { layout: Layout::new(name, false), key: PhantomData }
    }

    /// Returns the cursor of the page after the key `last`, for a function that builds its own pages.
    pub fn cursor(&self, last: &K) -> String {
        cursor::write(&key_bytes(last))
    }

    /// Returns the key after which the page of `cursor` begins, or `None` for an empty cursor.
    pub fn parse_cursor(&self, cursor: &str) -> Result<Option<K>> {
        if cursor.is_empty() {
            return Ok(None);
        }
        whole_key(&cursor::read(cursor)?).map(Some).ok_or_else(cursor::foreign)
    }

    versions!();
}

/// A key type whose encoded bytes sort in the same order as its values.
pub trait TableKey: Sized {
    /// Appends the encoded key to `out`.
    fn write(&self, out: &mut Vec<u8>);
    /// Decodes the key at the front of `bytes`, and returns it with the remaining bytes.
    fn read(bytes: &[u8]) -> Option<(Self, &[u8])>;
    /// Returns the key as an export shows it to people.
    fn json(&self) -> serde_json::Value {
        crate::hex(&key_bytes(self)).into()
    }
}

impl TableKey for String {
    fn json(&self) -> serde_json::Value {
        self.as_str().into()
    }
    fn write(&self, out: &mut Vec<u8>) {
        keys::escape(self.as_bytes(), out);
    }
    fn read(bytes: &[u8]) -> Option<(String, &[u8])> {
        let (part, rest) = keys::unescape(bytes)?;
        Some((String::from_utf8(part).ok()?, rest))
    }
}

impl TableKey for Bytes {
    fn write(&self, out: &mut Vec<u8>) {
        keys::escape(&self.0, out);
    }
    fn read(bytes: &[u8]) -> Option<(Bytes, &[u8])> {
        let (part, rest) = keys::unescape(bytes)?;
        Some((Bytes(part), rest))
    }
}

macro_rules! unsigned {
    ($($t:ty),*) => {$(
        impl TableKey for $t {
            fn json(&self) -> serde_json::Value {
                serde_json::to_value(self).unwrap_or_else(|_| self.to_string().into())
            }
            fn write(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_be_bytes());
            }
            fn read(bytes: &[u8]) -> Option<($t, &[u8])> {
                let (head, rest) = bytes.split_first_chunk()?;
                Some((<$t>::from_be_bytes(*head), rest))
            }
        }
    )*};
}
unsigned!(u8, u16, u32, u64, u128);

impl TableKey for i64 {
    fn json(&self) -> serde_json::Value {
        (*self).into()
    }
    /// The sign bit is flipped, so that negative keys come first.
    fn write(&self, out: &mut Vec<u8>) {
        ((*self as u64) ^ (1 << 63)).write(out);
    }
    fn read(bytes: &[u8]) -> Option<(i64, &[u8])> {
        let (key, rest) = u64::read(bytes)?;
        Some(((key ^ (1 << 63)) as i64, rest))
    }
}

impl<A: TableKey, B: TableKey> TableKey for (A, B) {
    fn json(&self) -> serde_json::Value {
        vec![self.0.json(), self.1.json()].into()
    }
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
        self.1.write(out);
    }
    fn read(bytes: &[u8]) -> Option<((A, B), &[u8])> {
        let (a, rest) = A::read(bytes)?;
        let (b, rest) = B::read(rest)?;
        Some(((a, b), rest))
    }
}

/// Decodes a key that takes up all of `bytes`. Returns `None` if any bytes are left over.
pub(crate) fn whole_key<K: TableKey>(bytes: &[u8]) -> Option<K> {
    K::read(bytes).filter(|(_, rest)| rest.is_empty()).map(|(key, _)| key)
}

pub(crate) fn key_bytes<K: TableKey>(key: &K) -> Vec<u8> {
    let mut out = Vec::with_capacity(64);
    key.write(&mut out);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sorted<K: TableKey + PartialEq + std::fmt::Debug>(keys: Vec<K>) {
        let bytes: Vec<_> = keys.iter().map(key_bytes).collect();
        assert!(bytes.is_sorted(), "{keys:?}");
        for (key, bytes) in keys.iter().zip(&bytes) {
            let (back, rest) = K::read(bytes).unwrap();
            assert_eq!((&back, rest.len()), (key, 0));
        }
    }

    #[test]
    fn keys_sort_as_their_values() {
        sorted(vec![i64::MIN, -256, -1, 0, 1, 255, 256, i64::MAX]);
        sorted(vec![0_u64, 1, 255, 256, u64::MAX]);
        sorted(["", "\0", "\0b", "a", "a\0", "aa", "b", "é"].map(String::from).to_vec());
        sorted(vec![("a".to_string(), 2_u64), ("a".to_string(), 3), ("a\0".to_string(), 0), ("b".to_string(), 1)]);
    }

    /// Rows are stored under these bytes, so a change of the encoding would make all of them unreachable.
    #[test]
    fn the_encoding_of_keys_is_frozen() {
        assert_eq!(key_bytes(&"a\0b".to_string()), *b"a\0\xffb\0\x01");
        assert_eq!(key_bytes(&Bytes(vec![0, 255])), [0, 255, 255, 0, 1]);
        assert_eq!((key_bytes(&7_u8), key_bytes(&258_u32)), (vec![7], vec![0, 0, 1, 2]));
        assert_eq!(
            (key_bytes(&-1_i64), key_bytes(&1_i64)),
            (vec![127, 255, 255, 255, 255, 255, 255, 255], vec![128, 0, 0, 0, 0, 0, 0, 1])
        );
        assert_eq!(key_bytes(&("a".to_string(), 3_u16)), *b"a\0\x01\0\x03");
    }

    #[test]
    fn a_cursor_parses_back_to_its_key() {
        let table: Table<(String, u16), ()> = Table::new("t");
        let key = ("a\0".to_string(), 7);
        assert_eq!(table.parse_cursor(&table.cursor(&key)).unwrap(), Some(key));
        assert_eq!(table.parse_cursor("").unwrap(), None);
        for foreign in ["0", "1ff", &format!("{}00", table.cursor(&("a".into(), 7)))] {
            assert_eq!(table.parse_cursor(foreign).unwrap_err().code, 400, "{foreign}");
        }
    }

    #[test]
    fn a_row_of_an_older_version_is_converted_with_from() {
        #[derive(Debug, serde::Serialize, serde::Deserialize)]
        struct V1(u32);
        #[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
        struct V2(u32, String);
        impl From<V1> for V2 {
            fn from(old: V1) -> V2 {
                V2(old.0, "new".into())
            }
        }
        static OLD: Row<V1> = Row::new("r");
        static NEW: Row<V2> = Row::new("r").version(2).from::<V1>(1);
        let stored = |bytes| Value::decode("r", bytes).unwrap();
        assert_eq!(NEW.layout.decode(&stored(OLD.layout.encode(&V1(7), 0).unwrap())).unwrap(), V2(7, "new".into()));
        let newer = stored(NEW.layout.encode(&V2(1, String::new()), 0).unwrap());
        assert!(OLD.layout.decode(&newer).unwrap_err().detail.ends_with("version 2, this program reads 1: upgrade it"));
        static FORGOT: Row<V2> = Row::new("r").version(2);
        let old = stored(OLD.layout.encode(&V1(7), 0).unwrap());
        assert!(FORGOT.layout.decode(&old).unwrap_err().detail.ends_with("declare how it is read with .from()"));
    }
}
