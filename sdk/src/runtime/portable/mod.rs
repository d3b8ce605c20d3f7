//! Export and import of an account's rows, in a form that does not depend on a cluster.
//!
//! An exported row names no group, account or cluster. Its entries in the expiry, timer and entity indexes are left
//! out, and are rebuilt on import.

mod types;

pub(crate) use types::TableType;

use super::account_key::KEY;
use super::keys::{self, RowKey};
use super::value::{LARGE_ROW_BYTES_MAX, Value};
use super::{Op, Run, TIMERS, Timer, broken_row};
use crate::blob::Piece;
use crate::job::JOBS;
use crate::{Bytes, Error, Owner, Read, Result, Service, Tx};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use wire::error::reasons;

/// The limit on the readable JSON copy of a row. A longer copy is omitted from the export, because a page of rows must
/// fit into one network frame.
const JSON_BYTES_MAX: usize = 3 << 20;

/// One exported row of an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Portable {
    /// The row's table.
    pub table: String,
    /// The entity that the row belongs to.
    pub entity: String,
    /// The row's key within the entity's table.
    pub key: Bytes,
    /// Whether the entity is shared by the whole cluster, like a short link.
    pub shared: bool,
    /// The version of the row's type.
    pub version: u8,
    /// When the row expires or the timer fires, in nanoseconds since 1970. 0 means never.
    pub due_ns: i64,
    /// The stored value or, for a piece of a blob, its plain content.
    pub content: Bytes,
    /// Whether the row is a piece of a blob. The last four bytes of `key` are then its number.
    pub piece: bool,
    /// The key as JSON, for people. It may be empty, and an import ignores it.
    pub key_json: String,
    /// The value as JSON, for people. It may be empty, and an import ignores it.
    pub value_json: String,
}

/// Exports, imports and erases the data of one account in one service.
#[derive(Clone)]
pub struct AccountData {
    service: Arc<Service>,
    account: String,
    owner: Owner,
}

/// An imported row with its index entries, ready to be written to this cluster.
pub struct ImportedRow {
    key: RowKey,
    shared: bool,
    /// The keys and values of the row and of its index entries.
    rows: Vec<(bytes::Bytes, bytes::Bytes)>,
}

impl AccountData {
    /// Creates the handle to the data of `account` in `service`. `key` is the cluster's data key.
    pub fn new(service: Arc<Service>, account: &str, key: &[u8; 32]) -> AccountData {
        AccountData { service, account: account.into(), owner: Owner::of(key, account) }
    }

    /// Returns the prefixes of the shared tables whose rows can belong to an account.
    pub fn shared(service: &Service) -> impl Iterator<Item = RowKey> {
        let owned = service.types.iter().filter(|table| table.hand_over.is_some());
        owned.map(|table| RowKey::table("", service.name(), table.values.name()))
    }

    /// Exports a row of the account or of [`AccountData::shared`]. Returns `None` if it belongs to another account, has
    /// expired at `now_ns`, or holds an imported key.
    pub fn export(&self, key: &[u8], stored: bytes::Bytes, now_ns: i64) -> Result<Option<Portable>> {
        let at = keys::parse(key).ok_or_else(|| broken_row("of an export", "its key is malformed"))?;
        let (mut value, typed) = (Value::decode(&at.table, stored)?, self.service.type_of(&at.table));
        if at.table == KEY || (at.table != TIMERS && value.is_due(now_ns)) {
            return Ok(None);
        }
        let shared = at.account.is_empty();
        if shared {
            match self.hand_over(&at.table, &value, Owner::NOBODY)? {
                (owner, unowned) if owner == self.owner => value = unowned,
                _ => return Ok(None),
            }
        }
        let piece = typed.is_some_and(|typed| typed.pieces);
        let value_json = typed.filter(|_| !piece).and_then(|typed| typed.values.json(&value));
        Ok(Some(Portable {
            content: if piece { Piece::unpack(&at.table, &value.payload)? } else { Bytes(value.payload.to_vec()) },
            key_json: typed.and_then(|typed| typed.key_json(&at.row)).map(|key| key.to_string()).unwrap_or_default(),
            value_json: value_json.filter(|json| json.len() <= JSON_BYTES_MAX).unwrap_or_default(),
            table: at.table,
            entity: at.entity,
            key: Bytes(at.row),
            version: value.version,
            due_ns: value.due_ns,
            shared,
            piece,
        }))
    }

    /// Prepares `row` for import. A row that this binary cannot read is a 400 error.
    pub fn prepare(&self, row: &Portable) -> Result<ImportedRow> {
        self.placed(row).map_err(|error| {
            let (service, Portable { table, entity, .. }) = (self.service.name(), row);
            reasons::BAD_BODY.refuse(format!("rows: {service}, table {table:?}, entity {entity:?}: {}", error.detail))
        })
    }

    fn placed(&self, row: &Portable) -> Result<ImportedRow> {
        self.check(row)?;
        let payload = if row.piece { Piece::pack(&row.content.0)? } else { row.content.0.clone() };
        let mut value = Value { version: row.version, due_ns: row.due_ns, payload: payload.into() };
        if row.shared {
            (_, value) = self.hand_over(&row.table, &value, self.owner)?;
        }
        let (service, space) = (self.service.name(), if row.shared { "" } else { &self.account });
        let key = RowKey::entity(space, service, &row.table, &row.entity).row(&row.key.0);
        let mut rows = vec![(key.clone().into_bytes(), Value::encode(value.version, value.due_ns, &value.payload))];
        let orders = self.service.type_of(&row.table).map(|typed| typed.values.orders(&value)).transpose()?;
        for (index, sort) in orders.unwrap_or_default() {
            let place = RowKey::ordered(space, service, index).row(&sort).entity_at_end(&row.entity);
            rows.push((place.into_bytes(), Value::encode(1, value.due_ns, &[])));
        }
        let due: Vec<_> = rows.iter().filter_map(|(key, stored)| due_key(service, key, stored)).collect();
        rows.extend(due.into_iter().map(|key| (key, bytes::Bytes::new())));
        Ok(ImportedRow { key, shared: row.shared, rows })
    }

    fn check(&self, row: &Portable) -> Result<()> {
        if row.content.0.len() > LARGE_ROW_BYTES_MAX {
            return Err(bad("it exceeds the maximum row size"));
        }
        if row.piece != self.service.type_of(&row.table).is_some_and(|typed| typed.pieces) {
            return Err(bad("`piece` must be true in tables of blobs and false in all other tables"));
        }
        match row.table.as_str() {
            // A timer's command bypasses the checks on incoming calls, so an imported timer may name only a command
            // that the service itself could have scheduled.
            TIMERS => {
                let timer: Timer = wire::endpoint::decode(&row.content.0)?;
                match self.service.run(self.service.current_name(&timer.endpoint)) {
                    Some((endpoint, Run::Command(_))) if endpoint.internal && !endpoint.shared => Ok(()),
                    _ => Err(bad("a timer must run an internal command of its own entity")),
                }
            }
            JOBS => Ok(()),
            table if self.service.tables().iter().any(|declared| declared.name == table) => Ok(()),
            table if self.service.migrates(table) => Ok(()),
            _ => Err(bad("this program has no such table")),
        }
    }

    /// Returns whether another account owns a live shared row with the same key.
    pub fn is_taken(&self, rows: &impl Read, placed: &ImportedRow) -> Result<bool> {
        let there = if placed.shared { rows.raw_get(&placed.key)? } else { None };
        let Some(stored) = there else { return Ok(false) };
        let is_live = !Value::decode("that is shared", stored.clone())?.is_due(rows.now().0);
        Ok(is_live && !self.owns(placed.key.as_bytes(), stored)?)
    }

    /// Returns whether this row of [`AccountData::shared`] belongs to the account.
    pub fn owns(&self, key: &[u8], stored: bytes::Bytes) -> Result<bool> {
        Ok(self.export(key, stored, i64::MIN)?.is_some())
    }

    /// Deletes a row of [`AccountData::shared`] and its index entries, if it still belongs to the account.
    pub fn erase_shared(&self, tx: &mut Tx, key: &[u8]) -> Result<()> {
        for (_, stored) in tx.raw_scan(key, &[key, &[0]].concat(), super::Order::Ascending, 1)? {
            if let Some(row) = self.export(key, stored, i64::MIN)? {
                self.placed(&row)?.rows.into_iter().for_each(|(key, _)| tx.stage(Op::Delete { key }));
            }
        }
        Ok(())
    }

    fn hand_over(&self, table: &str, value: &Value, to: Owner) -> Result<(Owner, Value)> {
        let hand_over = self.service.type_of(table).and_then(|typed| typed.hand_over.as_ref());
        hand_over.ok_or_else(|| bad("no account owns shared rows of this table"))?(value, to)
    }
}

impl ImportedRow {
    /// Writes the row and its index entries, replacing any existing row.
    pub fn write(&self, tx: &mut Tx) {
        self.rows.iter().cloned().for_each(|(key, value)| tx.stage(Op::Put { key, value }));
    }
}

/// Returns the key of a row's entry in the expiry index, or of a timer's entry in the timer index.
pub fn due_key(service: &str, key: &[u8], stored: &bytes::Bytes) -> Option<bytes::Bytes> {
    let due_ns = Value::decode("", stored.clone()).ok().filter(|value| value.due_ns != 0)?.due_ns;
    let place = if keys::parse_row(service, TIMERS, key).is_some() { keys::timer } else { keys::due };
    Some(place(service, due_ns, key))
}

/// Returns the account and the entity in the key of an entry of an entity index. Returns `None` if `key` is not such a
/// key, or `service` does not declare the index.
#[doc(hidden)]
pub fn indexed_entity(service: &Service, key: &[u8]) -> Option<(String, String)> {
    let (account, rest) = keys::unescape(key.strip_prefix(&[keys::ORDERED])?)?;
    let mut parts = rest.splitn(3, |byte| *byte == 0).skip(1);
    let (index, entry) = (parts.next()?, parts.next()?);
    let entity = service.types.iter().find_map(|table| table.values.skip_sort_key(index, entry))?;
    let (entity, []) = keys::unescape(entity)? else { return None };
    Some((String::from_utf8(account).ok()?, String::from_utf8(entity).ok()?))
}

fn bad(why: &str) -> Error {
    reasons::BAD_BODY.refuse(why)
}
