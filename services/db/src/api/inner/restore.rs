//! The internal requests with which `commons restore --table` replaces a table with its restored copy.

use super::*;

api_types! {
    /// Raises the version of a restored copy above every version that the table it replaces may have used.
    pub struct AdvanceRequest {
        /// The id of the table.
        #[schemars(transform = TABLE_ID.on())]
        pub table: String,
    }

    /// Renames a table, and drops the table that has the new name in the same commit.
    pub struct SwapRequest {
        /// The current name of the table.
        #[schemars(transform = NAMED.on())]
        pub from: String,
        /// The new name.
        #[schemars(transform = NAMED.on())]
        pub to: String,
    }
}
