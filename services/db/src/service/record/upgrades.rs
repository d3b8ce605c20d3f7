//! Upgrades: changes of a field that apply to all records of a table at once, without writing any of them.
//!
//! A record that was written before an upgrade is upgraded whenever it is loaded, so no other code sees its earlier
//! form. A background pass then stores the records as they are loaded. Neither changes a record's version.

use sdk::prelude::*;
use service_event::fields::FieldChange;

/// The recent and the unfinished upgrades of a database's table, oldest first.
pub static UPGRADES: Row<Vec<Upgrade>> = Row::new("upgrades").large();

#[derive(Serialize, Deserialize)]
pub struct Upgrade {
    pub change: FieldChange,
    /// The table's version at the time of the upgrade. Later writes have the new form.
    pub version: i64,
    pub at: Time,
    /// The records up to this `created` version have been stored in the new form.
    pub rewritten: i64,
}

impl Upgrade {
    pub fn is_finished(&self) -> bool {
        self.rewritten >= self.version
    }
}

/// Returns the upgrades of the table in this section. A standalone table has none.
pub fn of(rows: &impl Read) -> Result<Vec<Upgrade>> {
    if rows.section_name().is_empty() { Ok(vec![]) } else { rows.get_or_default(&UPGRADES) }
}
