//! [`Tx`], the transaction in which a command reads and writes its entity's rows.

use crate::index::Change;
use crate::job::JOBS;
use crate::read::Read;
use crate::runtime::keys::{self, RowKey};
use crate::runtime::seal::{derive, frame};
use crate::runtime::{Delta, Flow, Layered, OnRow, Op, Order, Rows, value::Value};
use crate::section;
use crate::send::{Envelope, Outgoing};
use crate::table::{Layout, Stored, key_bytes};
use crate::timer::TIMERS;
use crate::{Format, Result, Row, Table, TableKey, Time};
use bytes::Bytes;
use rand::{RngCore, SeedableRng, rngs::StdRng};
use std::cell::OnceCell;
use std::sync::Arc;

/// The account, entity and time with which a command or query runs.
#[derive(Clone)]
pub struct Scope {
    /// The account that owns the rows. It is empty for a shared entity ([`wire::Request::SHARED`]).
    pub account: Arc<str>,
    /// The calling account.
    pub caller: Arc<str>,
    pub service: &'static str,
    pub entity: Arc<str>,
    pub now: Time,
    /// The cluster's public URL.
    pub public_url: Arc<str>,
    /// The cluster's data key. It must never appear in rows, replies or logs.
    pub key: [u8; 32],
    /// The tables the service declares.
    pub tables: Arc<[Declared]>,
}

/// A row or table that a service has declared.
#[derive(Clone, Copy)]
pub struct Declared {
    pub name: &'static str,
    /// The row, if it also has entries in an entity index.
    indexed: Option<&'static dyn Erase>,
}

/// A [`Row`] with the type of its value erased.
trait Erase: Sync {
    fn erase(&self, tx: &mut Tx) -> Result<()>;
}

impl<V: Stored> Erase for Row<V> {
    fn erase(&self, tx: &mut Tx) -> Result<()> {
        tx.delete(self)
    }
}

impl Declared {
    pub(crate) fn row<V: Stored>(row: &'static Row<V>) -> Declared {
        Declared { name: row.name(), indexed: row.layout.is_indexed().then_some(row as &dyn Erase) }
    }
}

impl From<&'static str> for Declared {
    fn from(name: &'static str) -> Declared {
        Declared { name, indexed: None }
    }
}

impl Scope {
    /// Returns the account that owns the entities of a call, like [`wire::Endpoint::space`] but without copying the
    /// name.
    pub fn space(endpoint: &wire::Endpoint, caller: &Arc<str>) -> Arc<str> {
        if endpoint.shared { endpoint.space(caller).into() } else { caller.clone() }
    }

    pub(crate) fn is_shared(&self) -> bool {
        self.account.is_empty()
    }
}

/// The context of a command. It sees the writes of all earlier commands and its own. Its effects are applied atomically
/// if the command returns `Ok`, and discarded otherwise.
pub struct Tx<'a> {
    scope: Scope,
    base: &'a dyn Rows,
    delta: Delta,
    random: StdRng,
    reply_until: Option<Time>,
    pub(crate) format: Format,
    /// The name of the current section, which is empty outside all sections.
    pub(crate) section: String,
    pub(crate) outgoing: Vec<Outgoing>,
    pub(crate) fired: Option<Time>,
    pub(crate) launches: Vec<Envelope>,
    /// An error that makes the command fail, regardless of what its function returns.
    pub(crate) failed: OnceCell<crate::Error>,
}

/// The effects of a command, apart from its reply.
pub struct Effects {
    pub delta: Delta,
    /// The messages, in the order in which they were sent.
    pub outgoing: Vec<Outgoing>,
    /// Async calls to start on some node after the commit. They are lost if that node dies.
    pub launches: Vec<Envelope>,
    /// The time that was passed to [`Tx::keep_reply_until`].
    pub reply_until: Option<Time>,
}

impl<'a> Tx<'a> {
    #[doc(hidden)]
    pub fn new(scope: Scope, base: &'a dyn Rows, seed: [u8; 32]) -> Tx<'a> {
        let (delta, random) = (Delta::default(), StdRng::from_seed(seed));
        Tx {
            scope,
            base,
            delta,
            random,
            reply_until: None,
            format: wire::Formats::KNOWN.newest,
            section: String::new(),
            outgoing: vec![],
            fired: None,
            launches: vec![],
            failed: OnceCell::new(),
        }
    }

    /// Sets the cluster's active format. The default is the newest.
    #[doc(hidden)]
    pub fn with_format(self, format: Format) -> Tx<'a> {
        Tx { format, ..self }
    }

    /// Lets this command use a table that its service no longer declares.
    pub(crate) fn admit_table(&mut self, name: &'static str) {
        if self.scope.tables.iter().all(|declared| declared.name != name) {
            self.scope.tables = self.scope.tables.iter().copied().chain([Declared { name, indexed: None }]).collect();
        }
    }

    #[doc(hidden)]
    pub fn into_effects(self) -> Effects {
        Effects { delta: self.delta, outgoing: self.outgoing, launches: self.launches, reply_until: self.reply_until }
    }

    pub(crate) fn service(&self) -> &'static str {
        self.scope.service
    }

    /// Writes the row without an expiry, replacing any existing value.
    pub fn put<V: Stored>(&mut self, row: &Row<V>, value: &V) -> Result<()> {
        self.write(&row.layout, &[], value, 0)
    }

    /// Writes the row, which expires for every reader exactly at `due`. With `None` it never expires, so
    /// `put_until(row, value, tx.due(row)?)` keeps the row's current expiry.
    pub fn put_until<V: Stored>(&mut self, row: &Row<V>, value: &V, due: impl Into<Option<Time>>) -> Result<()> {
        assert!(row.layout.expiring, "row {} is not declared .expiring()", row.name());
        self.write(&row.layout, &[], value, due_ns(due.into()))
    }

    /// Deletes the row, if it exists.
    pub fn delete<V: Stored>(&mut self, row: &Row<V>) -> Result<()> {
        self.erase(&row.layout, &[])
    }

    /// Writes a row of a table. See [`Tx::put`].
    pub fn put_at<K: TableKey, V: Stored>(&mut self, table: &Table<K, V>, key: &K, value: &V) -> Result<()> {
        self.write(&table.layout, &key_bytes(key), value, 0)
    }

    /// Writes an expiring row of a table. See [`Tx::put_until`].
    pub fn put_at_until<K: TableKey, V: Stored>(
        &mut self,
        table: &Table<K, V>,
        key: &K,
        value: &V,
        due: impl Into<Option<Time>>,
    ) -> Result<()> {
        assert!(table.layout.expiring, "table {} is not declared .expiring()", table.name());
        self.write(&table.layout, &key_bytes(key), value, due_ns(due.into()))
    }

    /// Works like [`Tx::put_at_until`] for a key that is new, and so does not read the old row. If there is one, its
    /// entry in the expiry index stays until it is due. The table must have no indexes.
    #[doc(hidden)]
    pub fn insert_at_until<K: TableKey, V: Stored>(
        &mut self,
        table: &Table<K, V>,
        key: &K,
        value: &V,
        due: Time,
    ) -> Result<()> {
        let (layout, due_ns) = (&table.layout, due_ns(Some(due)));
        assert!(layout.expiring && !layout.is_indexed(), "table {} must expire and have no indexes", table.name());
        let key = section::row_key(self, layout.name).row(&key_bytes(key));
        self.place(key, layout.encode(value, due_ns)?, due_ns, false)
    }

    /// Deletes a row of a table, if it exists.
    pub fn delete_at<K: TableKey, V: Stored>(&mut self, table: &Table<K, V>, key: &K) -> Result<()> {
        self.erase(&table.layout, &key_bytes(key))
    }

    /// Deletes every row of the table with `from ≤ key < to` in a single write. Their entries in the expiry index stay
    /// until they are due, because finding them would mean reading every row. The table must have no indexes; use
    /// [`Tx::delete_table`] or delete such rows one by one.
    pub fn delete_range<K: TableKey, V: Stored>(&mut self, table: &Table<K, V>, from: &K, to: &K) {
        assert!(!table.layout.is_indexed(), "table {} has indexes: delete its rows one by one", table.name());
        let prefix = section::row_key(self, table.name());
        let bound = |key: &K| prefix.clone().row(&key_bytes(key)).into_bytes();
        self.delta.stage(0, Op::DeleteRange { from: bound(from), to: bound(to) });
    }

    /// Deletes all of this entity's rows in the table.
    pub fn delete_table<K: TableKey, V: Stored>(&mut self, table: &Table<K, V>) {
        self.erase_all(section::row_key(self, table.name()));
        table.layout.indexes().for_each(|index| self.erase_all(section::row_key(self, index.name())));
    }

    /// Deletes all of this entity's rows in every table of the service, and its timers and jobs, including those of
    /// its sections. In a section, this deletes only that section.
    pub fn delete_all(&mut self) -> Result<()> {
        for table in self.scope.tables.clone().iter() {
            table.indexed.filter(|_| self.section.is_empty()).map_or(Ok(()), |row| row.erase(self))?;
            self.erase_all(section::row_key(self, table.name));
        }
        for table in [TIMERS, JOBS] {
            self.erase_all(section::prefix(self, table));
        }
        Ok(())
    }

    /// Returns a random number. This is safe because a command runs once, on the leader, and only its effects are
    /// replicated.
    pub fn random(&mut self) -> u64 {
        self.random.next_u64()
    }

    /// Returns a new unique id, which is a random (version 4) UUID.
    pub fn new_id(&mut self) -> String {
        let mut bytes = [0; 16];
        self.random.fill_bytes(&mut bytes);
        uuid(bytes)
    }

    /// Fills `out` with cryptographically secure random bytes.
    pub fn fill(&mut self, out: &mut [u8]) {
        self.random.fill_bytes(out);
    }

    /// Returns a digest of `bytes` that cannot be computed without the account's key, and differs for each entity.
    /// Store it in place of a secret that is so short that a plain hash could be brute-forced.
    pub fn keyed_digest(&self, bytes: &[u8]) -> [u8; 32] {
        derive(&self.account_key().key, &frame(&[b"digest", self.scope.entity.as_bytes(), bytes]))
    }

    /// Deletes the call's idempotency record at `due` at the latest. Use it when the reply contains something that
    /// expires.
    pub fn keep_reply_until(&mut self, due: Time) {
        self.reply_until = Some(due);
    }

    /// Stages a raw write. This is for the runtime's own rows.
    #[doc(hidden)]
    pub fn stage(&mut self, op: Op) {
        self.delta.stage(0, op);
    }

    fn erase_all(&mut self, prefix: RowKey) {
        self.delta.stage(0, Op::DeleteRange { to: prefix.end().into(), from: prefix.into_bytes() });
    }

    fn write<V: Stored>(&mut self, layout: &Layout<V>, row_key: &[u8], value: &V, due_ns: i64) -> Result<()> {
        let old_keys = &|old: &Value| layout.stored_sort_keys(old);
        self.write_encoded(
            &Change { layout, row_key, old_keys, new: Some(value), due_ns },
            layout.encode(value, due_ns),
        )
    }

    fn write_encoded(&mut self, change: &Change, stored: Result<Bytes>) -> Result<()> {
        let key = section::row_key(self, change.layout.name).row(change.row_key);
        let stored = stored?;
        self.reindex(&key, change)?;
        self.place(key, stored, change.due_ns, change.layout.expiring)
    }

    fn erase<V: Stored>(&mut self, layout: &Layout<V>, row_key: &[u8]) -> Result<()> {
        let old_keys = &|old: &Value| layout.stored_sort_keys(old);
        self.erase_row(&Change { layout, row_key, old_keys, new: None, due_ns: 0 })
    }

    fn erase_row(&mut self, change: &Change) -> Result<()> {
        let key = section::row_key(self, change.layout.name).row(change.row_key);
        self.reindex(&key, change)?;
        self.displace(key, change.layout.expiring)
    }

    /// Writes a row and its entry in the expiry index.
    pub(crate) fn place(&mut self, key: RowKey, stored: Bytes, due_ns: i64, expiring: bool) -> Result<()> {
        self.forget_due(&key, expiring)?;
        if due_ns != 0 {
            self.delta
                .stage(0, Op::Put { key: keys::due(self.scope.service, due_ns, key.as_bytes()), value: Bytes::new() });
        }
        self.delta.stage(0, Op::Put { key: key.into_bytes(), value: stored });
        Ok(())
    }

    /// Deletes a row and its entry in the expiry index.
    pub(crate) fn displace(&mut self, key: RowKey, expiring: bool) -> Result<()> {
        self.forget_due(&key, expiring)?;
        self.delta.stage(0, Op::Delete { key: key.into_bytes() });
        Ok(())
    }

    fn forget_due(&mut self, key: &RowKey, expiring: bool) -> Result<()> {
        if !expiring {
            return Ok(());
        }
        if let Some(old) = self.raw_get(key)? {
            let due_ns = Value::decode("that expires", old)?.due_ns;
            if due_ns != 0 {
                self.delta.stage(0, Op::Delete { key: keys::due(self.scope.service, due_ns, key.as_bytes()) });
            }
        }
        Ok(())
    }

    fn layered(&self) -> Layered<'_> {
        Layered { base: self.base, delta: &self.delta }
    }
}

impl Read for Tx<'_> {
    fn scope(&self) -> &Scope {
        &self.scope
    }
    fn active_format(&self) -> Format {
        self.format
    }
    fn section_name(&self) -> &str {
        &self.section
    }
    fn raw_get(&self, key: &RowKey) -> Result<Option<Bytes>> {
        self.layered().get(key.as_bytes())
    }
    fn raw_scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>> {
        self.layered().scan(from, to, order, limit)
    }
    fn raw_visit(&self, from: &[u8], to: &[u8], order: Order, portion: usize, row: OnRow) -> Flow {
        self.layered().visit(from, to, order, portion, row)
    }
}

/// Converts an expiry time for a row's header. There 0 means "never", so a time of exactly 0 is stored as -1.
pub(crate) fn due_ns(due: Option<Time>) -> i64 {
    due.map_or(0, |due| if due.0 == 0 { -1 } else { due.0 })
}

/// Formats sixteen random bytes as a version 4 UUID (RFC 9562).
pub fn uuid(bytes: [u8; 16]) -> String {
    uuid::Builder::from_random_bytes(bytes).into_uuid().to_string()
}
