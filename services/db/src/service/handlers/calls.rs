//! Helpers that the reading and the writing handlers share.

use crate::api::inner::{FindRequest, OpenRequest, PinRequest, normalized};
use crate::api::{BAD_TABLE, NO_TABLE};
use crate::service::database::schema::is_name;
use crate::service::record::{field, keys};
use sdk::{Cx, Format, Result};
use service_support_common::inner::call;
use wire::error::reasons::UPGRADE_PENDING;

/// Returns the id of the table if its name has the form `database/table`. Such a table is not in the directory. Until
/// format 5 is active this returns `None`, and the directory then refuses the name.
pub fn in_database(cx: &Cx, table: &str) -> Result<Option<String>> {
    match table.split_once('/').filter(|_| cx.is_active(Format::V5)) {
        Some((database, name)) if is_name(database) && is_name(name) => Ok(Some(normalized(table))),
        Some(_) => Err(BAD_TABLE.because(format!("table name {table} is invalid"))),
        None => Ok(None),
    }
}

/// Returns the id of a table for a read.
pub async fn find(cx: &Cx, table: String) -> Result<String> {
    match in_database(cx, &table)? {
        Some(id) => Ok(id),
        None => Ok(call(cx, FindRequest { table }).await?.table),
    }
}

/// Returns the id of a table for a write.
pub async fn pin(cx: &Cx, table: String) -> Result<String> {
    match in_database(cx, &table)? {
        Some(id) => Ok(id),
        None => Ok(call(cx, PinRequest { table }).await?.table),
    }
}

/// Returns the id of a table, which is created if it does not exist.
pub async fn open(cx: &Cx, table: String) -> Result<String> {
    match in_database(cx, &table)? {
        Some(id) => Ok(id),
        None => Ok(call(cx, OpenRequest { table }).await?.table),
    }
}

/// Turns the error for a standalone table that does not exist into `None`. The same error for a table of a database,
/// recognised by the slash in the name, stays an error, because such a table is not created on first use.
pub fn if_there<T>(answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(error) if error.is(&NO_TABLE) && !error.detail.contains('/') => Ok(None),
        answer => answer.map(Some),
    }
}

/// Rejects a canonical field or list of keys that older nodes would misinterpret, as long as the cluster may still contain such nodes.
pub fn check_supported(cx: &Cx, field: &str) -> Result<()> {
    if keys::needs_format_5(field) {
        return need_format_5(cx, &format!("field {field}"));
    }
    if field::needs_format_4(field) { need_format_4(cx, &format!("field {field}")) } else { Ok(()) }
}

pub fn need_format_4(cx: &Cx, what: &str) -> Result<()> {
    if cx.is_active(Format::V4) { Ok(()) } else { Err(pending(what, 4)) }
}

pub fn need_format_5(cx: &Cx, what: &str) -> Result<()> {
    if cx.is_active(Format::V5) { Ok(()) } else { Err(pending(what, 5)) }
}

fn pending(what: &str, format: u8) -> sdk::Error {
    UPGRADE_PENDING.refuse(format!("{what} needs format {format}, which becomes active once every node is upgraded"))
}
