//! Helpers that the reading and the writing handlers share.

use crate::api::NO_TABLE;
use crate::api::inner::{FindRequest, OpenRequest, PinRequest};
use crate::service::record::field;
use sdk::{Cx, Format, Result};
use service_support_common::inner::call;
use wire::error::reasons::UPGRADE_PENDING;

/// Returns the id of a table for a read.
pub async fn find(cx: &Cx, table: String) -> Result<String> {
    Ok(call(cx, FindRequest { table }).await?.table)
}

/// Returns the id of a table for a write.
pub async fn pin(cx: &Cx, table: String) -> Result<String> {
    Ok(call(cx, PinRequest { table }).await?.table)
}

/// Returns the id of a table, which is created if it does not exist.
pub async fn open(cx: &Cx, table: String) -> Result<String> {
    Ok(call(cx, OpenRequest { table }).await?.table)
}

/// Turns the error for a table that does not exist into `None`.
pub fn if_there<T>(answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(error) if error.is(&NO_TABLE) => Ok(None),
        answer => answer.map(Some),
    }
}

/// Rejects a canonical field that older nodes would misinterpret, as long as the cluster may still contain such nodes.
pub fn check_supported(cx: &Cx, field: &str) -> Result<()> {
    if field::needs_format_4(field) { need_format_4(cx, &format!("field {field}")) } else { Ok(()) }
}

pub fn need_format_4(cx: &Cx, what: &str) -> Result<()> {
    if cx.is_active(Format::V4) {
        return Ok(());
    }
    Err(UPGRADE_PENDING.refuse(format!("{what} needs format 4, which becomes active once every node is upgraded")))
}
