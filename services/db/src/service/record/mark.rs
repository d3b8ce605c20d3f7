//! The mark that a large cascade leaves on a record that it is going to delete.

use sdk::prelude::*;

/// The last pass that has reached a record, by the ids of the cascade and the record. It lies in the table's section.
pub static MARKS: Table<(String, String), Pass> = Table::new("cascade_marks");

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub enum Pass {
    #[default]
    Mark,
    Check,
    Remove,
}
