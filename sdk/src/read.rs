//! Read access to the rows of one entity.

use crate::memory::ContentCache;
use crate::public::{Links, Site};
use crate::runtime::keys::RowKey;
use crate::runtime::seal::{derive, frame};
use crate::runtime::{Flow, OnRow, Order, Rows, grace, in_portions, value::Value};
use crate::scan::Scan;
use crate::section;
use crate::table::{RawLayout, Stored, key_bytes};
use crate::tx::Scope;
use crate::{Format, Index, Limit, Owner, Reason, Resources, Result, Row, Table, TableKey, Time};
use bytes::Bytes;
use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

/// The methods that commands ([`Tx`](crate::Tx)) and queries ([`View`]) share. An expired row is treated as absent.
pub trait Read {
    #[doc(hidden)]
    fn scope(&self) -> &Scope;
    #[doc(hidden)]
    fn raw_get(&self, key: &RowKey) -> Result<Option<Bytes>>;
    #[doc(hidden)]
    fn raw_scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>>;
    /// See [`Rows::visit`].
    #[doc(hidden)]
    fn raw_visit(&self, from: &[u8], to: &[u8], order: Order, portion: usize, row: OnRow) -> Flow {
        in_portions(&|from, to, limit| self.raw_scan(from, to, order, limit), from, to, order, portion, row)
    }

    #[doc(hidden)]
    fn active_format(&self) -> Format {
        wire::Formats::KNOWN.newest
    }

    /// Reports that rows under `prefix` are about to be read. See [`View::with_dependencies`].
    #[doc(hidden)]
    fn record_read(&self, _prefix: &RowKey, _in_section: bool) {}

    /// Announces that about `count` more rows will be read, so that a long query moves to another thread before it does
    /// that work. The caller must return the error.
    #[doc(hidden)]
    fn expect_rows(&self, _count: usize) -> Result<()> {
        Ok(())
    }

    /// Returns the node's cache. A command has none, because it sees rows that may never be committed.
    #[doc(hidden)]
    fn cache(&self) -> Option<ContentCache> {
        None
    }

    /// Returns the name of the current [section](crate::Tx::section), which is empty outside all sections.
    fn section_name(&self) -> &str {
        ""
    }

    /// Returns a view of the [section](crate::Tx::section) `name` of this entity. In a command, the view includes the
    /// command's own writes.
    fn read_section(&self, name: &str) -> View<'_>
    where
        Self: Sized,
    {
        View::of(self, name)
    }

    /// Returns whether `format` is active, so that its rows and messages may be written.
    ///
    /// Nodes learn of a new format at slightly different times, so this can be false on a new leader although rows of
    /// that format exist. Use it only to decide what to write, and always read both forms.
    fn is_active(&self, format: Format) -> bool {
        self.active_format() >= format
    }

    /// Returns the id of the entity that this call operates on.
    fn key(&self) -> &str {
        &self.scope().entity
    }

    /// Returns the calling account. A shared entity can store it in a row to record its owner.
    fn caller(&self) -> Owner {
        let scope = self.scope();
        Owner::of(&scope.key, &scope.caller)
    }

    /// Returns a builder of public URLs for the calling account. Store paths and not URLs, because the public URL may
    /// change.
    fn links(&self) -> Links {
        let scope = self.scope();
        Site::new(scope.key, scope.public_url.clone()).links(scope.caller.clone())
    }

    /// Returns a digest of `bytes` that only this cluster can compute, and that is the same for all accounts and
    /// entities of the service. Use it for an unpredictable choice that all nodes must agree on. Do not store it,
    /// because rows may be exported to another cluster.
    fn cluster_digest(&self, bytes: &[u8]) -> [u8; 32] {
        let scope = self.scope();
        derive(&scope.key, &frame(&[b"cluster digest", scope.service.as_bytes(), bytes]))
    }

    /// Returns the time on the group's clock, which never goes back.
    fn now(&self) -> Time {
        self.scope().now
    }

    /// Returns the [retention time](grace). Use it instead of [`Read::now`] to decide whether unfinished work is old
    /// enough to be deleted.
    #[doc(hidden)]
    fn retention_time(&self) -> Result<Time> {
        Ok(grace::subtract(self.now(), self.raw_get(&RowKey::raw(grace::SKIPPED_ROW))?))
    }

    /// Returns a number that identifies the entity's current history of changes. It is 0 until the data is restored,
    /// rebuilt or imported, which can lose changes that callers have seen. After such an event, the number is the time
    /// of the event in microseconds since 1970.
    ///
    /// A counter whose values reach callers, such as a version or a position in a feed, must continue above this
    /// number. The counter then never repeats a lost value, even if one backup is restored twice, and still fits a
    /// JavaScript number.
    fn history(&self) -> Result<i64> {
        crate::runtime::history::read(self)
    }

    /// Returns the row, if it exists.
    fn get<V: Stored>(&self, row: &Row<V>) -> Result<Option<V>>
    where
        Self: Sized,
    {
        row.layout.decode_found(find(self, &row.layout, &[]))
    }

    /// Returns the row, or an error with the reason `absent` if it does not exist.
    fn need<V: Stored>(&self, row: &Row<V>, absent: Reason, detail: &str) -> Result<V>
    where
        Self: Sized,
    {
        self.get(row)?.ok_or_else(|| absent.because(detail))
    }

    /// Returns the row, or the default of its type if it does not exist.
    fn get_or_default<V: Stored + Default>(&self, row: &Row<V>) -> Result<V>
    where
        Self: Sized,
    {
        Ok(self.get(row)?.unwrap_or_default())
    }

    /// Returns when the row expires, or `None` if it never does or does not exist.
    fn due<V: Stored>(&self, row: &Row<V>) -> Result<Option<Time>>
    where
        Self: Sized,
    {
        Ok(find(self, &row.layout, &[])?.filter(|v| v.due_ns != 0).map(|v| wire::Rfc3339(v.due_ns)))
    }

    /// Returns the table's row under `key`, if it exists.
    fn get_at<K: TableKey, V: Stored>(&self, table: &Table<K, V>, key: &K) -> Result<Option<V>>
    where
        Self: Sized,
    {
        self.get_encoded(table, &key_bytes(key))
    }

    /// Works like [`Read::get_at`], for a key that is already encoded.
    #[doc(hidden)]
    fn get_encoded<K: TableKey, V: Stored>(&self, table: &Table<K, V>, key: &[u8]) -> Result<Option<V>>
    where
        Self: Sized,
    {
        table.layout.decode_found(find(self, &table.layout, key))
    }

    /// Returns when the table's row under `key` expires. See [`Read::due`].
    fn due_at<K: TableKey, V: Stored>(&self, table: &Table<K, V>, key: &K) -> Result<Option<Time>>
    where
        Self: Sized,
    {
        Ok(find(self, &table.layout, &key_bytes(key))?.filter(|v| v.due_ns != 0).map(|v| wire::Rfc3339(v.due_ns)))
    }

    /// Decrypts what [`Tx::seal`](crate::Tx::seal) encrypted for this entity under `label`. A value that was moved or
    /// damaged is a 500 error.
    fn open(&self, label: &str, sealed: &wire::Bytes) -> Result<Vec<u8>> {
        crate::seal::open(self.scope(), &crate::runtime::account_key::AccountKey::of(self)?, label, sealed)
    }

    /// Starts a scan of a table in key order.
    fn scan<'a, K: TableKey, V: Stored>(&'a self, table: &'a Table<K, V>) -> Scan<'a, K, V>
    where
        Self: Sized,
    {
        Scan::of(self, table)
    }

    /// Starts a scan of a table in the order of one of its indexes.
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

    /// Returns when the entity's timer `name` is due, or `None` if it does not exist.
    fn timer(&self, name: &str) -> Result<Option<Time>> {
        crate::timer::due_of(self, name)
    }

    #[doc(hidden)]
    fn live(&self, table: &'static str, row_key: &[u8]) -> Result<Option<Value>> {
        unexpired(self, table, &section::row_key(self, table).row(row_key))
    }
}

/// Returns a row of the entity, unless it is missing or has expired.
fn find(read: &dyn Read, layout: &RawLayout, row_key: &[u8]) -> Result<Option<Value>> {
    if !layout.has_grace {
        return read.live(layout.name, row_key);
    }
    let Some(bytes) = read.raw_get(&section::row_key(read, layout.name).row(row_key))? else { return Ok(None) };
    let stored = Value::decode(layout.name, bytes)?;
    Ok((!has_expired(read, layout, &stored)?).then_some(stored))
}

pub(crate) fn has_expired(read: &dyn Read, layout: &RawLayout, stored: &Value) -> Result<bool> {
    Ok(stored.is_due(read.now().0) && (!layout.has_grace || stored.is_due(read.retention_time()?.0)))
}

fn unexpired(read: &(impl Read + ?Sized), table: &str, key: &RowKey) -> Result<Option<Value>> {
    let stored = read.raw_get(key)?.map(|bytes| Value::decode(table, bytes)).transpose()?;
    Ok(stored.filter(|value| !value.is_due(read.scope().now.0)))
}

/// Returns the page size for a request's `limit`. A limit of 0 or less means the default.
pub(crate) fn page_limit(sizes: Limit, limit: i64) -> Result<usize> {
    if limit > i64::from(sizes.max) {
        return Err(wire::error::reasons::BAD_BODY.refuse(format!("limit: {limit} is over {}", sizes.max)));
    }
    Ok(if limit <= 0 { sizes.default as usize } else { limit as usize })
}

/// The read-only context of a query: a consistent snapshot of committed rows, without uncommitted writes (P4).
pub struct View<'a> {
    scope: Cow<'a, Scope>,
    rows: Source<'a>,
    format: Format,
    resources: Option<&'a Resources>,
    section: String,
    dependencies: Option<&'a RefCell<Dependencies>>,
    /// The table of the last lookup and the prefix of its rows, because a query often reads many rows of one table.
    last_prefix: Cell<Option<(&'static str, RowKey)>>,
}

/// Where a view gets its rows.
enum Source<'a> {
    Snapshot(&'a dyn Rows),
    Reader(&'a dyn Read),
}

/// What a query has read so far.
#[derive(Default)]
struct Dependencies {
    prefixes: BTreeSet<Vec<u8>>,
    has_section: bool,
}

impl<'a> View<'a> {
    #[doc(hidden)]
    pub fn new(scope: Scope, rows: &'a dyn Rows) -> View<'a> {
        let (scope, rows) = (Cow::Owned(scope), Source::Snapshot(rows));
        View {
            scope,
            rows,
            format: wire::Formats::KNOWN.newest,
            resources: None,
            section: String::new(),
            dependencies: None,
            last_prefix: Cell::new(None),
        }
    }

    fn of(reader: &'a dyn Read, section: &str) -> View<'a> {
        let (scope, format, section) =
            (Cow::Borrowed(reader.scope()), reader.active_format(), section::checked(section));
        let rows = Source::Reader(reader);
        View { scope, rows, format, resources: None, section, dependencies: None, last_prefix: Cell::new(None) }
    }

    /// Runs `query`, and returns its result with the key prefixes of the tables that it read, so that a live query runs
    /// again only when one of them changes. If the query reads no section, the prefixes are `None`, and any change to
    /// its entity runs it again.
    #[doc(hidden)]
    pub fn with_dependencies<T>(&self, query: impl FnOnce(&View) -> T) -> (T, Option<Vec<Vec<u8>>>) {
        let dependencies = RefCell::default();
        let result = query(&View { dependencies: Some(&dependencies), ..View::of(self, &self.section) });
        let Dependencies { prefixes, has_section } = dependencies.into_inner();
        (result, has_section.then(|| prefixes.into_iter().collect()))
    }

    /// Sets the cluster's active format. The default is the newest.
    #[doc(hidden)]
    pub fn with_format(self, format: Format) -> View<'a> {
        View { format, ..self }
    }

    /// Gives the view the cache among the node's resources.
    #[doc(hidden)]
    pub fn with_cache_of(self, resources: &'a Resources) -> View<'a> {
        View { resources: Some(resources), ..self }
    }
}

impl Read for View<'_> {
    fn scope(&self) -> &Scope {
        &self.scope
    }
    fn active_format(&self) -> Format {
        self.format
    }
    fn section_name(&self) -> &str {
        &self.section
    }
    fn record_read(&self, prefix: &RowKey, in_section: bool) {
        if let Some(mut dependencies) = self.dependencies.map(RefCell::borrow_mut) {
            dependencies.has_section |= in_section;
            if !dependencies.prefixes.contains(prefix.as_bytes()) {
                dependencies.prefixes.insert(prefix.as_bytes().to_vec());
            }
        } else if let Source::Reader(reader) = self.rows {
            reader.record_read(prefix, in_section);
        }
    }
    fn live(&self, table: &'static str, row_key: &[u8]) -> Result<Option<Value>> {
        let prefix = match self.last_prefix.take() {
            Some((last, prefix)) if last == table => prefix,
            _ => section::row_key(self, table),
        };
        let (prefix_bytes, key) = (prefix.as_bytes().len(), prefix.row(row_key));
        let found = unexpired(self, table, &key);
        self.last_prefix.set(Some((table, key.truncated(prefix_bytes))));
        found
    }
    fn expect_rows(&self, count: usize) -> Result<()> {
        match self.rows {
            Source::Snapshot(rows) => rows.expect_rows(count),
            Source::Reader(reader) => reader.expect_rows(count),
        }
    }
    fn cache(&self) -> Option<ContentCache> {
        match self.rows {
            Source::Snapshot(_) => self.resources.map(ContentCache::among),
            Source::Reader(reader) => reader.cache(),
        }
    }
    fn raw_get(&self, key: &RowKey) -> Result<Option<Bytes>> {
        match self.rows {
            Source::Snapshot(rows) => rows.get(key.as_bytes()),
            Source::Reader(reader) => reader.raw_get(key),
        }
    }
    fn raw_scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>> {
        match self.rows {
            Source::Snapshot(rows) => rows.scan(from, to, order, limit),
            Source::Reader(reader) => reader.raw_scan(from, to, order, limit),
        }
    }
    fn raw_visit(&self, from: &[u8], to: &[u8], order: Order, portion: usize, row: OnRow) -> Flow {
        match self.rows {
            Source::Snapshot(rows) => rows.visit(from, to, order, portion, row),
            Source::Reader(reader) => reader.raw_visit(from, to, order, portion, row),
        }
    }
}
