//! Finds the records that break the `same` of a reference, as part of a [survey](super::survey).
//!
//! The two ends of a reference arrive in any order, so they are compared at the end. Only hashes of values are kept.

use crate::document::Map;
use crate::model::database::Table;
use crate::model::features::{same, target};
use serde_json::Value;
use service_support_query::sort_key::SortKey;
use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

/// A reference that has a `same`.
pub struct Check {
    pub table: String,
    /// The current name of the referring field.
    pub field: String,
    pub target: String,
    /// The current names of the compared fields, in the referring and in the other table.
    names: Vec<(String, String)>,
    /// The values of each record of the other table, by its id.
    targets: HashMap<u64, Vec<u64>>,
    /// The id of each referring record, the id that it refers to, and its values.
    referrers: Vec<(String, u64, Vec<u64>)>,
}

/// Returns the checks of the references that begin or end in a chosen table.
pub fn checks(tables: &Map<Table>, is_chosen: impl Fn(&str) -> bool) -> Vec<Check> {
    let mut checks = vec![];
    for (name, table) in tables {
        for (field, reference) in table.references.iter() {
            let target = target(reference);
            let Some(other) = tables.get(&target) else { continue };
            let in_both = |name: &String| (table.current(name).into(), other.current(name).into());
            let names = Vec::from_iter(same(reference).iter().map(in_both));
            if !names.is_empty() && (is_chosen(name) || is_chosen(&target)) {
                let (field, targets) = (table.current(field).into(), HashMap::new());
                checks.push(Check { table: name.clone(), field, target, names, targets, referrers: vec![] });
            }
        }
    }
    checks
}

impl Check {
    pub fn involves(&self, table: &str) -> bool {
        self.table == table || self.target == table
    }

    /// Takes a record of any table, in the form that it will have.
    pub fn add(&mut self, table: &str, id: &str, record: &Value) {
        if table == self.target {
            self.targets.insert(hash(id), self.names.iter().map(|(_, name)| digest(&record[name])).collect());
        }
        if let Some(to) = record[&self.field].as_str().filter(|_| table == self.table) {
            let values = self.names.iter().map(|(name, _)| digest(&record[name])).collect();
            self.referrers.push((id.into(), hash(to), values));
        }
    }

    /// Returns the id of each record that differs from its target, with the first field in which it does.
    pub fn broken(&self) -> impl Iterator<Item = (&str, &str)> {
        // A record without the field belongs to no tenant.
        let missing = digest(&Value::Null);
        self.referrers.iter().filter_map(move |(id, to, values)| {
            let at =
                values.iter().zip(self.targets.get(to)?).position(|(own, other)| own != other || *own == missing)?;
            Some((id.as_str(), self.names[at].0.as_str()))
        })
    }
}

pub fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

/// As in `db`, 1 equals 1.0, and the order of an object's keys does not matter.
fn digest(value: &Value) -> u64 {
    if let Value::Number(number) = value {
        return hash(SortKey::number(number).0);
    }
    let mut value = value.clone();
    value.sort_all_objects();
    hash(value.to_string())
}
