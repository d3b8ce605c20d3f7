//! An account's rows apart from any cluster: what an export holds, and how it becomes rows again.
//!
//! Nothing of it names a group, an account or a cluster. What follows from a row (its place among those that are due, in orders
//! of entities) is left out, and made anew.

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

/// Longer JSON is left out: a page must fit into a frame.
const JSON_BYTES_MAX: usize = 3 << 20;

/// One row of an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Portable {
    /// its table
    pub table: String,
    /// the entity it belongs to
    pub entity: String,
    /// its key within the entity's table
    pub key: Bytes,
    /// the entity's name is the whole cluster's, like that of a short link
    pub shared: bool,
    /// the version of its type
    pub version: u8,
    /// when it expires, or fires if it is a timer, in nanoseconds since 1970; 0 = never
    pub due_ns: i64,
    /// its value as it is stored; of a piece of a blob, the plain content
    pub content: Bytes,
    /// it is a piece of a blob: the last four bytes of `key` are its number
    pub piece: bool,
    /// the key as JSON, for people; may be empty, and an import ignores it
    pub key_json: String,
    /// the same of the value
    pub value_json: String,
}

/// What one account holds in one service.
#[derive(Clone)]
pub struct Holding {
    service: Arc<Service>,
    account: String,
    owner: Owner,
}

/// A row as it would lie in this cluster.
pub struct Placed {
    key: RowKey,
    shared: bool,
    /// The row itself, and all that follows from it.
    rows: Vec<(bytes::Bytes, bytes::Bytes)>,
}

impl Holding {
    /// `key`: the cluster's own.
    pub fn new(service: Arc<Service>, account: &str, key: &[u8; 32]) -> Holding {
        Holding { service, account: account.into(), owner: Owner::of(key, account) }
    }

    /// Prefixes of the shared tables in which some rows may be the account's.
    pub fn shared(service: &Service) -> impl Iterator<Item = RowKey> {
        let owned = service.types.iter().filter(|table| table.hand_over.is_some());
        owned.map(|table| RowKey::table("", service.name(), table.values.name()))
    }

    /// A row of the account or of [`Holding::shared`], to take along; `None`: it is another's, or over at `now_ns`.
    pub fn export(&self, key: &[u8], stored: bytes::Bytes, now_ns: i64) -> Result<Option<Portable>> {
        let at = keys::parse(key).ok_or_else(|| broken_row("of an export", "its key makes no sense"))?;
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
            key_json: typed.and_then(|typed| (typed.key)(&at.row)).map(|key| key.to_string()).unwrap_or_default(),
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

    /// Where and how `row` would lie; 400 unless this program can read it.
    pub fn place(&self, row: &Portable) -> Result<Placed> {
        self.placed(row).map_err(|error| {
            let (service, Portable { table, entity, .. }) = (self.service.name(), row);
            reasons::BAD_BODY.refuse(format!("rows: {service}, table {table:?}, entity {entity:?}: {}", error.detail))
        })
    }

    fn placed(&self, row: &Portable) -> Result<Placed> {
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
        let due: Vec<_> = rows.iter().filter_map(|(key, stored)| due_place(service, key, stored)).collect();
        rows.extend(due.into_iter().map(|key| (key, bytes::Bytes::new())));
        Ok(Placed { key, shared: row.shared, rows })
    }

    fn check(&self, row: &Portable) -> Result<()> {
        if row.content.0.len() > LARGE_ROW_BYTES_MAX {
            return Err(bad("it is larger than any row"));
        }
        if row.piece != self.service.type_of(&row.table).is_some_and(|typed| typed.pieces) {
            return Err(bad("pieces of blobs lie in tables of blobs, and nothing else does"));
        }
        match row.table.as_str() {
            // A timer runs past the doors: it may name only what the service itself could have set.
            TIMERS => match self.service.run(&wire::endpoint::decode::<Timer>(&row.content.0)?.endpoint) {
                Some((endpoint, Run::Command(_))) if endpoint.internal && !endpoint.shared => Ok(()),
                _ => Err(bad("a timer runs an internal command of its own entity")),
            },
            JOBS => Ok(()),
            table if self.service.tables().iter().any(|declared| declared.name == table) => Ok(()),
            _ => Err(bad("this program has no such table")),
        }
    }

    /// Does another account hold the place?
    pub fn is_taken(&self, rows: &impl Read, placed: &Placed) -> Result<bool> {
        let there = if placed.shared { rows.raw_get(&placed.key)? } else { None };
        let Some(stored) = there else { return Ok(false) };
        let is_live = !Value::decode("that is shared", stored.clone())?.is_due(rows.now().0);
        Ok(is_live && !self.owns(placed.key.as_bytes(), stored)?)
    }

    /// Is this row of [`Holding::shared`] the account's?
    pub fn owns(&self, key: &[u8], stored: bytes::Bytes) -> Result<bool> {
        Ok(self.export(key, stored, i64::MIN)?.is_some())
    }

    /// Deletes a row of [`Holding::shared`] and what follows from it, if it is still the account's.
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

impl Placed {
    /// Over whatever was there.
    pub fn write(&self, tx: &mut Tx) {
        self.rows.iter().cloned().for_each(|(key, value)| tx.stage(Op::Put { key, value }));
    }
}

/// The key that stands for a row among those that expire, or for a timer among timers.
pub fn due_place(service: &str, key: &[u8], stored: &bytes::Bytes) -> Option<bytes::Bytes> {
    let due_ns = Value::decode("", stored.clone()).ok().filter(|value| value.due_ns != 0)?.due_ns;
    let place = if keys::parse_row(service, TIMERS, key).is_some() { keys::timer } else { keys::due };
    Some(place(service, due_ns, key))
}

fn bad(why: &str) -> Error {
    reasons::BAD_BODY.refuse(why)
}
