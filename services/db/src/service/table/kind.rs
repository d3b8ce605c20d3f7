//! The two kinds of table, and the lookup of a table's id by its name.

use crate::api::inner::{FindRequest, OpenRequest, PinRequest, normalized};
use crate::api::{BAD_TABLE, NO_TABLE};
use sdk::{Cx, Result};
use service_support_common::inner::call;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The table has entities of its own, and the directory maps its name to its id.
    Standalone,
    /// The table is a section of a database's entity, and its id is its name, `database/table`.
    Database,
}

impl Kind {
    /// Returns the kind of the table, or of the part of a table, that has this id or name.
    pub fn of(id: &str) -> Kind {
        if id.contains('/') { Kind::Database } else { Kind::Standalone }
    }

    /// Turns the error for a standalone table that does not exist into `None`. For a table of a database it stays an
    /// error, because such a table is not created on first use.
    pub fn if_there<T>(self, answer: Result<T>) -> Result<Option<T>> {
        match answer {
            Err(error) if error.is(&NO_TABLE) && self == Kind::Standalone => Ok(None),
            answer => answer.map(Some),
        }
    }
}

/// The table that a request names. A handler resolves it once, and passes it on.
#[derive(Clone)]
pub struct Target {
    pub kind: Kind,
    /// For a table of a database, the name is normalized and is also the id.
    pub name: String,
}

impl Target {
    pub fn resolve(name: String) -> Result<Target> {
        sdk::trace::note_table(if name.is_empty() { "default" } else { &name });
        match name.split_once('/') {
            Some((database, table)) if is_name(database) && is_name(table) => {
                Ok(Target { kind: Kind::Database, name: normalized(&name) })
            }
            Some(_) => Err(BAD_TABLE.because(format!("table name {name} is invalid"))),
            None => Ok(Target { kind: Kind::Standalone, name }),
        }
    }

    /// Returns the table's id for a read.
    pub async fn find(self, cx: &Cx) -> Result<String> {
        match self.kind {
            Kind::Standalone => Ok(call(cx, FindRequest { table: self.name }).await?.table),
            Kind::Database => Ok(self.name),
        }
    }

    /// Returns the table's id for a write.
    pub async fn pin(self, cx: &Cx) -> Result<String> {
        match self.kind {
            Kind::Standalone => Ok(call(cx, PinRequest { table: self.name }).await?.table),
            Kind::Database => Ok(self.name),
        }
    }

    /// Returns the table's id. A standalone table is created if it does not exist.
    pub async fn open(self, cx: &Cx) -> Result<String> {
        match self.kind {
            Kind::Standalone => Ok(call(cx, OpenRequest { table: self.name }).await?.table),
            Kind::Database => Ok(self.name),
        }
    }
}

pub fn is_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte))
}
