//! The former names of renamed public items, which are kept so that existing programs compile.
//!
//! Aliases for renamed types and functions that a module exported are defined in that module.

use crate::public::{PublicRequest, Served};
use crate::runtime::portable::{AccountData, ImportedRow, Portable};
use crate::runtime::{BusChannels, BusReceiver, BusSender, PageRequest};
use crate::{Cx, NodeContext, Result, Sandbox, Stored, Table, TableKey};

#[deprecated(note = "renamed to `NodeContext`")]
pub type Here = NodeContext;

impl Cx {
    #[deprecated(note = "renamed to `node_context`")]
    pub fn here(&self) -> &NodeContext {
        self.node_context()
    }
}

impl Sandbox {
    #[deprecated(note = "renamed to `public_get`")]
    pub fn visit(&self, url: &str) -> Result<Served> {
        self.public_get(url)
    }

    #[deprecated(note = "renamed to `public_request`")]
    pub fn visit_with(&self, url: &str, change: impl FnOnce(&mut PublicRequest)) -> Result<Served> {
        self.public_request(url, change)
    }
}

impl<K: TableKey, V: Stored> Table<K, V> {
    #[deprecated(note = "renamed to `parse_cursor`")]
    pub fn behind(&self, cursor: &str) -> Result<Option<K>> {
        self.parse_cursor(cursor)
    }
}

impl PageRequest {
    #[deprecated(note = "renamed to `after`")]
    pub fn behind(&self) -> Result<Option<Vec<u8>>> {
        self.after()
    }
}

impl BusChannels {
    #[deprecated(note = "renamed to `channel`")]
    pub fn line(&self) -> (BusSender, BusReceiver) {
        self.channel()
    }
}

impl BusSender {
    #[deprecated(note = "renamed to `send`")]
    pub fn tell(&self, message: bytes::Bytes) -> bool {
        self.send(message)
    }
}

impl AccountData {
    #[deprecated(note = "renamed to `prepare`")]
    pub fn place(&self, row: &Portable) -> Result<ImportedRow> {
        self.prepare(row)
    }
}
