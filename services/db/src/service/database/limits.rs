//! How much one transaction may read and write, and the error for exceeding that.

use crate::api::*;
use crate::service::access::hide_table;
use crate::service::query::budget::Budget;
use crate::service::record::stored::Record;
use sdk::prelude::*;

/// The most records that a transaction changes, including those changed by `cascade` and `unset` references.
pub const RECORDS_MAX: usize = 500;
/// The most bytes of records that a transaction writes.
pub const BYTES_MAX: usize = 1 << 20;
/// The most bytes of records in a reply, which is stored for retries.
pub const RETURNED_BYTES_MAX: usize = 512 << 10;
/// A single deletion goes on in steps if the index entries of its cascade are larger than this.
pub const ENTRIES_BYTES_MAX: usize = 2 << 20;
/// A larger record is parsed again when its turn comes, so that a transaction holds only one such record in parsed form.
pub const KEPT_BYTES_MAX: usize = 2048;
/// What a transaction may read for its checks, rules and references.
pub const READ_BUDGET: Budget = Budget { rows: 2000, bytes: 4 << 20 };

/// Returns the error for the limit `records`, `bytes`, `reply`, `undelete` or `reads`.
pub fn too_large(limit: &str) -> Error {
    TRANSACTION_TOO_LARGE.because(match limit {
        "records" => {
            format!("a transaction changes at most {RECORDS_MAX} records, counting cascades: Delete has no such limit")
        }
        "undelete" => format!("the deletion has changed over {RECORDS_MAX} records, which is more than can be undone"),
        "bytes" => format!("a transaction writes at most {BYTES_MAX} bytes of records"),
        "reply" => format!("returning: a reply has at most {RETURNED_BYTES_MAX} bytes of records"),
        _ => format!(
            "a transaction reads at most {} rows or {} bytes: add an index, or wait until it is built",
            READ_BUDGET.rows, READ_BUDGET.bytes
        ),
    })
}

/// Returns whether the error says that a deletion does not fit into its transaction.
pub fn is_too_large(error: &Error) -> bool {
    error.is(&TRANSACTION_TOO_LARGE) || error.is(&NEEDS_INDEX)
}

/// Charges the budget for a record that was read by its id.
pub fn charge(budget: &mut Budget, record: &Record) -> Result<()> {
    budget.spend(0, record.json.len())
}

/// Converts an error to the form that the caller receives.
pub fn explained(error: Error, is_end_user: bool) -> Error {
    match error {
        error if error.is(&NEEDS_INDEX) => too_large("reads"),
        error if is_end_user => hide_table(error),
        error => error,
    }
}
