//! The internal requests with which the directory and the parts of a standalone table find each other after a loss.

use super::*;

const PART_NUMBER: Bound = Bound::range(0, 255);

api_types! {
    /// Stores a copy of a table's name in its head.
    pub struct LabelRequest {
        /// The id of the table.
        #[schemars(transform = TABLE_ID.on())]
        pub table: String,
        /// Its name in the directory.
        #[schemars(transform = TABLE.on())]
        pub name: String,
    }

    /// Tells the directory that a table exists, or that it was dropped.
    pub struct RelistRequest {
        /// The id of the table.
        #[schemars(transform = TABLE_ID.on())]
        pub table: String,
        /// Its name, or empty if its head does not know it.
        #[schemars(transform = TABLE.on())]
        pub name: String,
        /// Whether it was dropped.
        pub is_dropped: bool,
    }

    /// Tells a table's head about another of its parts.
    pub struct RejoinRequest {
        /// The id of the table.
        #[schemars(transform = TABLE_ID.on())]
        pub table: String,
        /// The number of the part.
        #[schemars(transform = PART_NUMBER.on())]
        pub part: i64,
        /// The number of records in the part.
        #[schemars(transform = VERSION.on())]
        pub count: i64,
        /// Whether the numbers of the head's messages show that one of the two has lost writes.
        pub has_gap: bool,
    }
}
