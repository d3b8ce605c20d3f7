//! What handlers make of the answers of tables.

use super::api::NO_TABLE;
use sdk::Result;

/// `None`: there is no such table, or no longer.
pub fn if_there<T>(answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(error) if error.is(&NO_TABLE) => Ok(None),
        answer => answer.map(Some),
    }
}
