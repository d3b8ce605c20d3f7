//! The type-erased operations on a table that export and import need.

use crate::runtime::value::Value;
use crate::table::{Layout, RawLayout, SortKeys, whole_key};
use crate::{Owner, Result, Row, Service, Stored, Table, TableKey};
use std::sync::Arc;

/// A declared row or table.
#[derive(Clone)]
pub(crate) struct TableType {
    pub(super) values: &'static dyn Values,
    /// Converts a row's key to readable JSON.
    key: fn(&[u8]) -> Option<serde_json::Value>,
    /// Whether the table's rows are pieces of blobs.
    pub(crate) pieces: bool,
    pub(super) hand_over: Option<Arc<HandOver>>,
}

/// A function that returns the current owner of a shared row, and a copy of the row with the given new owner.
type HandOver = dyn Fn(&Value, Owner) -> Result<(Owner, Value)> + Send + Sync;

pub(super) trait Values: Sync {
    fn name(&self) -> &'static str;
    /// Returns the row as JSON, or `None` if it does not decode or JSON cannot represent it.
    fn json(&self, stored: &Value) -> Option<String>;
    /// Returns the name of each entity index that contains the row, with the row's sort key. Fails if the row does not
    /// decode.
    fn orders(&self, stored: &Value) -> Result<Vec<(&'static str, Vec<u8>)>>;
    /// Returns what follows the sort key in `entry`, if `index` is an entity index of this row.
    fn skip_sort_key<'a>(&self, index: &[u8], entry: &'a [u8]) -> Option<&'a [u8]>;
}

impl<V: Stored> Values for Layout<V> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn json(&self, stored: &Value) -> Option<String> {
        serde_json::to_string(&self.decode(stored).ok()?).ok()
    }

    fn orders(&self, stored: &Value) -> Result<Vec<(&'static str, Vec<u8>)>> {
        entity_orders(self, self.stored_sort_keys(stored))
    }

    fn skip_sort_key<'a>(&self, index: &[u8], entry: &'a [u8]) -> Option<&'a [u8]> {
        skip_sort_key(self, index, entry)
    }
}

fn entity_orders(layout: &RawLayout, keys: Result<SortKeys>) -> Result<Vec<(&'static str, Vec<u8>)>> {
    let indexes = layout.indexes().zip(keys?).filter(|_| layout.single);
    Ok(indexes.filter_map(|(index, sort)| Some((index.name(), sort?))).collect())
}

fn skip_sort_key<'a>(layout: &RawLayout, index: &[u8], entry: &'a [u8]) -> Option<&'a [u8]> {
    layout.indexes().find(|known| layout.single && known.name().as_bytes() == index)?.skip_key(entry)
}

impl TableType {
    pub(crate) fn row<V: Stored>(row: &'static Row<V>) -> TableType {
        TableType { values: &row.layout, key: |_| None, pieces: false, hand_over: None }
    }

    pub(crate) fn table<K: TableKey, V: Stored>(table: &'static Table<K, V>) -> TableType {
        let key = |bytes: &[u8]| Some(whole_key::<K>(bytes)?.json());
        TableType { values: &table.layout, key, pieces: false, hand_over: None }
    }

    /// Returns a row's key as readable JSON, with its section if it has one.
    pub(super) fn key_json(&self, row: &[u8]) -> Option<serde_json::Value> {
        (self.key)(row).or_else(|| {
            let (section, key) = crate::section::split(row)?;
            Some(serde_json::json!({"section": section, "key": (self.key)(key)}))
        })
    }
}

impl Service {
    /// Declares which field of a `shared` entity's row names the account that owns it. The row is then exported,
    /// imported and erased with that account, and must hold nothing encrypted. Other shared rows belong to the cluster,
    /// and are never exported or erased with an account.
    pub fn owned<V: Stored>(mut self, row: &'static Row<V>, owner: fn(&mut V) -> &mut Owner) -> Service {
        self.type_mut(row.name()).hand_over = Some(Arc::new(move |stored, to| {
            let mut value = row.layout.decode(stored)?;
            let from = std::mem::replace(owner(&mut value), to);
            Ok((from, Value::decode(row.name(), row.layout.encode(&value, stored.due_ns)?)?))
        }));
        self
    }

    pub(crate) fn type_mut(&mut self, table: &str) -> &mut TableType {
        let found = self.types.iter_mut().find(|known| known.values.name() == table);
        found.unwrap_or_else(|| panic!("table {table} is not declared yet: call .row() or .table() first"))
    }

    pub(super) fn type_of(&self, table: &str) -> Option<&TableType> {
        self.types.iter().find(|known| known.values.name() == table)
    }
}
