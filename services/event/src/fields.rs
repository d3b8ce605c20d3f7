//! The changes of a table's fields. `db` applies them to its records, and a topic to the copies in its events.

use sdk::prelude::*;
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use wire::exact;

/// The field of a returned record that has a digest of each renamed field's value.
pub const DIGESTS: &str = "_renamed";

/// What one new schema has done to the fields of a table.
#[derive(Serialize, Deserialize)]
pub struct Alteration {
    pub changes: Vec<FieldChange>,
    /// The current name for each old name that the schema declares.
    pub renamed: BTreeMap<String, String>,
    /// When the database was last restored. An earlier event may have had these changes before the restore undid them.
    pub restored: Option<Time>,
}

#[derive(Clone, Serialize, Deserialize)]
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
    /// Works like `Fill` on the nested object that these names lead to.
    FillWithin(Vec<String>, JsonObject),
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
            FieldChange::Fill(fields) => fill(data, &[], fields),
            FieldChange::FillWithin(path, fields) => fill(data, path, fields),
            FieldChange::Drop(name) => _ = data.shift_remove(name),
        }
    }
}

fn fill(data: &mut Map<String, Value>, path: &[String], fields: &JsonObject) {
    let Some((first, rest)) = path.split_first() else {
        for (name, value) in &fields.0 {
            data.entry(name).or_insert_with(|| value.clone());
        }
        return;
    };
    if let Some(Value::Object(inner)) = data.get_mut(first).filter(|inner| exact::digits(inner).is_none()) {
        fill(inner, rest, fields);
    }
}

/// Returns the entry of [`DIGESTS`] for a value.
pub fn digest(value: &Value) -> String {
    sdk::hex(&Sha256::digest(normalized(value).to_string())[..8])
}

/// Removes the differences that a client's parser can introduce: the order of keys, and the form of numbers.
fn normalized(value: &Value) -> Value {
    match (exact::as_f64(value), value) {
        // Adding zero turns -0 into 0.
        (Some(number), _) => (number + 0.0).into(),
        (_, Value::Array(items)) => items.iter().map(normalized).collect(),
        (_, Value::Object(fields)) => {
            BTreeMap::from_iter(fields).into_iter().map(|(name, value)| (name.clone(), normalized(value))).collect()
        }
        _ => value.clone(),
    }
}
