//! The tables that hold journals as encrypted pieces.

use schemars::JsonSchema;
use sdk::{Bytes, Table, Time};
use serde::{Deserialize, Serialize};

pub static JOURNAL: Table<u64, Piece> = Table::new("journal").expiring_with_grace();
/// The journals and responses of visitors and end users. The runtime leaves this table out of the account's size.
pub static VISITOR_JOURNAL: Table<u64, Piece> = Table::new("visitor_journal").expiring_with_grace();
pub const PIECE_BYTES: usize = 32 << 10;
pub const SEAL_LABEL: &str = "journal";

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Piece {
    pub generation: u32,
    pub due: Time,
    pub sealed: Bytes,
}

pub fn table(is_visitor: bool) -> &'static Table<u64, Piece> {
    if is_visitor { &VISITOR_JOURNAL } else { &JOURNAL }
}
