//! Helpers that the reading and the writing handlers share.

use super::api::NO_TABLE;
use super::field;
use sdk::{Cx, Format, Result};
use wire::error::reasons::UPGRADE_PENDING;

/// Turns the error for a table that does not exist into `None`.
pub fn if_there<T>(answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(error) if error.is(&NO_TABLE) => Ok(None),
        answer => answer.map(Some),
    }
}

/// Refuses a canonical field that older nodes would misread, for as long as the cluster may have such nodes.
pub fn check_supported(cx: &Cx, field: &str) -> Result<()> {
    if field::needs_format_4(field) { need_format_4(cx, &format!("field {field}")) } else { Ok(()) }
}

pub fn need_format_4(cx: &Cx, what: &str) -> Result<()> {
    if cx.is_active(Format::V4) {
        return Ok(());
    }
    Err(UPGRADE_PENDING.refuse(format!("{what} needs format 4, which becomes active once every node is upgraded")))
}
