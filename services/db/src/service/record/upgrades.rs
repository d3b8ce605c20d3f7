//! Upgrades: changes of a field that apply to all records of a table at once, without writing any of them.
//!
//! A record that was written before an upgrade is upgraded whenever it is loaded, so no other code sees its earlier
//! form. A background pass then stores the records as they are loaded. Neither changes a record's version.

use sdk::prelude::*;
use serde_json::{Map, Value};

/// The recent and the unfinished upgrades of a database's table, oldest first. Written since format 6.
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

#[derive(Serialize, Deserialize)]
pub enum FieldChange {
    /// The field `to` gets the value of the first of `sources` that a record has. Any other value under one of these
    /// names or of `strays` moves to `NAME_before_rename`.
    Rename {
        to: String,
        sources: Vec<String>,
        strays: Vec<String>,
    },
    /// A record gets those of these fields that it lacks.
    Fill(JsonObject),
    Drop(String),
}

impl FieldChange {
    pub fn apply(&self, data: &mut Map<String, Value>) {
        match self {
            FieldChange::Rename { to, sources, strays } => {
                let source = sources.iter().find(|name| data.contains_key(*name));
                for other in sources.iter().chain(strays).filter(|name| Some(*name) != source) {
                    let Some(value) = data.shift_remove(other) else { continue };
                    if source.is_none_or(|source| data[source] != value) {
                        let mut aside = format!("{other}_before_rename");
                        while data.contains_key(&aside) {
                            aside.push('_');
                        }
                        data.insert(aside, value);
                    }
                }
                let renamed = |(name, value)| (if Some(&name) == source { to.clone() } else { name }, value);
                *data = std::mem::take(data).into_iter().map(renamed).collect();
            }
            FieldChange::Fill(fields) => {
                for (name, value) in &fields.0 {
                    data.entry(name).or_insert_with(|| value.clone());
                }
            }
            FieldChange::Drop(name) => _ = data.shift_remove(name),
        }
    }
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
