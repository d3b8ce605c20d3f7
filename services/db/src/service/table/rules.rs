//! The copy of its rules that a database keeps in each table's section.

use crate::api::Rules;
use sdk::prelude::*;

pub static RULES: Row<StoredRules> = Row::new("rules");

/// The stored change log of a standalone table can have this entry, which marked a new read rule. It has used up a
/// version, and is never sent to watchers.
pub const RULE_CHANGE: &str = "rules";

#[derive(Default, Serialize, Deserialize)]
pub struct StoredRules {
    pub rules: Rules,
    /// This is not used. It keeps its position in stored rows.
    pub read_since: i64,
}
