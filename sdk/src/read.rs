//! Reading the rows of one entity.

use crate::public::{Links, Site};
use crate::runtime::keys::RowKey;
use crate::runtime::seal::{derive, frame};
use crate::runtime::{Order, Rows, value::Value};
use crate::scan::Scan;
use crate::table::{Stored, key_bytes};
use crate::tx::Scope;
use crate::{Format, Index, Limit, Owner, Reason, Result, Row, Table, TableKey, Time};
use bytes::Bytes;

/// What commands and queries have in common. A row at or behind its due moment is not there.
pub trait Read {
    #[doc(hidden)]
    fn scope(&self) -> &Scope;
    #[doc(hidden)]
    fn raw_get(&self, key: &RowKey) -> Result<Option<Bytes>>;
    #[doc(hidden)]
    fn raw_scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>>;

    #[doc(hidden)]
    fn active_format(&self) -> Format {
        Format::V3
    }

    /// Returns whether `format` is active, so that its rows and messages may be written.
    ///
    /// Nodes learn of a new format a moment apart, so this can be false on a new leader although rows of that format
    /// exist. Use it only to decide what to write, and always read both forms.
    fn is_active(&self, format: Format) -> bool {
        self.active_format() >= format
    }

    /// The key this call is about.
    fn key(&self) -> &str {
        &self.scope().entity
    }

    /// Whoever calls. For entities that all accounts share: whose one is, is a field of its row.
    fn caller(&self) -> Owner {
        let scope = self.scope();
        Owner::of(&scope.key, &scope.caller)
    }

    /// Makes public addresses for whoever calls. Keep paths in rows, not addresses: the public URL may change.
    fn links(&self) -> Links {
        let scope = self.scope();
        Site::new(scope.key, scope.public_url.clone()).links(scope.caller.clone())
    }

    /// A digest of `bytes` that only this cluster can make, the same for all accounts and entities of the service: for a lot
    /// that all nodes draw alike and nobody foresees. Not for rows, which may be exported to another cluster.
    fn cluster_digest(&self, bytes: &[u8]) -> [u8; 32] {
        let scope = self.scope();
        derive(&scope.key, &frame(&[b"cluster digest", scope.service.as_bytes(), bytes]))
    }

    /// Now, on the group's clock, which never goes back.
    fn now(&self) -> Time {
        self.scope().now
    }

    /// The row, if it is there.
    fn get<V: Stored>(&self, row: &Row<V>) -> Result<Option<V>>
    where
        Self: Sized,
    {
        self.live(row.name(), &[])?.map(|stored| row.layout.decode(&stored)).transpose()
    }

    /// The row, or the service's word for its absence.
    fn need<V: Stored>(&self, row: &Row<V>, absent: Reason, detail: &str) -> Result<V>
    where
        Self: Sized,
    {
        self.get(row)?.ok_or_else(|| absent.because(detail))
    }

    /// The row, or the default of its type.
    fn get_or_default<V: Stored + Default>(&self, row: &Row<V>) -> Result<V>
    where
        Self: Sized,
    {
        Ok(self.get(row)?.unwrap_or_default())
    }

    /// When the row will be gone; `None` = never, or it is not there.
    fn due<V: Stored>(&self, row: &Row<V>) -> Result<Option<Time>>
    where
        Self: Sized,
    {
        Ok(self.live(row.name(), &[])?.filter(|v| v.due_ns != 0).map(|v| wire::Rfc3339(v.due_ns)))
    }

    /// The table's row under `key`, if it is there.
    fn get_at<K: TableKey, V: Stored>(&self, table: &Table<K, V>, key: &K) -> Result<Option<V>>
    where
        Self: Sized,
    {
        self.live(table.name(), &key_bytes(key))?.map(|stored| table.layout.decode(&stored)).transpose()
    }

    /// As [`Read::due`], in a table.
    fn due_at<K: TableKey, V: Stored>(&self, table: &Table<K, V>, key: &K) -> Result<Option<Time>>
    where
        Self: Sized,
    {
        Ok(self.live(table.name(), &key_bytes(key))?.filter(|v| v.due_ns != 0).map(|v| wire::Rfc3339(v.due_ns)))
    }

    /// What [`Tx::seal`](crate::Tx::seal) sealed for this entity under this `label`; 500 when it was moved or damaged.
    fn open(&self, label: &str, sealed: &wire::Bytes) -> Result<Vec<u8>> {
        crate::seal::open(self.scope(), &crate::runtime::account_key::AccountKey::of(self)?, label, sealed)
    }

    /// The rows of a table in key order, or a part of them.
    fn scan<'a, K: TableKey, V: Stored>(&'a self, table: &'a Table<K, V>) -> Scan<'a, K, V>
    where
        Self: Sized,
    {
        Scan::of(self, table)
    }

    /// The rows of a table in the order of one of its indexes.
    fn scan_by<'a, K: TableKey, V: Stored, I: TableKey>(
        &'a self,
        table: &'a Table<K, V>,
        index: &'static Index<V, I>,
    ) -> Scan<'a, K, V, I>
    where
        Self: Sized,
    {
        Scan::by(self, table, index)
    }

    /// When the entity's timer of this name is due; `None` = there is none.
    fn timer(&self, name: &str) -> Result<Option<Time>> {
        crate::timer::due_of(self, name)
    }

    #[doc(hidden)]
    fn live(&self, table: &'static str, row_key: &[u8]) -> Result<Option<Value>> {
        let key = self.scope().row_key(table).row(row_key);
        let stored = self.raw_get(&key)?.map(|bytes| Value::decode(table, bytes)).transpose()?;
        Ok(stored.filter(|value| !value.is_due(self.scope().now.0)))
    }
}

/// The page size that a request asks for; ≤ 0 = the default.
pub(crate) fn page_limit(sizes: Limit, limit: i64) -> Result<usize> {
    if limit > i64::from(sizes.max) {
        return Err(wire::error::reasons::BAD_BODY.refuse(format!("limit: {limit} is over {}", sizes.max)));
    }
    Ok(if limit <= 0 { sizes.default as usize } else { limit as usize })
}

/// What a query reads from: committed rows of one moment, nothing staged (P4). It has no way to write.
pub struct View<'a> {
    scope: Scope,
    rows: &'a dyn Rows,
    format: Format,
}

impl<'a> View<'a> {
    #[doc(hidden)]
    pub fn new(scope: Scope, rows: &'a dyn Rows) -> View<'a> {
        View { scope, rows, format: Format::V3 }
    }

    /// Sets the cluster's active format, which is format 3 otherwise.
    #[doc(hidden)]
    pub fn with_format(self, format: Format) -> View<'a> {
        View { format, ..self }
    }
}

impl Read for View<'_> {
    fn scope(&self) -> &Scope {
        &self.scope
    }
    fn active_format(&self) -> Format {
        self.format
    }
    fn raw_get(&self, key: &RowKey) -> Result<Option<Bytes>> {
        self.rows.get(key.as_bytes())
    }
    fn raw_scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>> {
        self.rows.scan(from, to, order, limit)
    }
}
