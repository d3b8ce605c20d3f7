//! Gives each row of a table its id. The ids must never change, because files are imported again with later releases.
//!
//! The id is the row's key, with `:` between the parts of a composite one. If the key is missing, too long or taken, the
//! id is a hash of the row. The rowid would not do, because `VACUUM` can change it.

use super::cells::Converter;
use super::model::Table;
use crate::ids;
use crate::stored::ID_BYTES_MAX;
use serde_json::Value;
use service_support_sql::file::Cell;
use std::collections::{BTreeSet, HashMap};

pub struct Ids {
    /// The position of each row, by its id.
    pub rows: HashMap<String, usize>,
    pub repeated_keys: BTreeSet<String>,
    /// The number of rows with each hash.
    hashes: HashMap<u128, u32>,
    pub are_integers: bool,
}

impl Ids {
    pub fn new() -> Ids {
        Ids { rows: HashMap::new(), repeated_keys: BTreeSet::new(), hashes: HashMap::new(), are_integers: true }
    }

    pub fn has_hashes(&self) -> bool {
        !self.hashes.is_empty()
    }

    pub fn add(&mut self, table: &Table, cells: &[Cell], converter: &Converter) {
        let key: Vec<&Cell> = table.key.iter().filter_map(|name| table.position(name)).map(|at| &cells[at]).collect();
        let mut own = of_key(&key, converter).filter(|id| (1..=ID_BYTES_MAX).contains(&id.len()));
        self.repeated_keys.extend(own.take_if(|id| self.rows.contains_key(id)));
        self.are_integers &= own.is_some() && matches!(key[..], [Cell::Integer(_)]);
        let id = own.unwrap_or_else(|| self.of_content(table, cells));
        self.rows.insert(id, self.rows.len());
    }

    fn of_content(&mut self, table: &Table, cells: &[Cell]) -> String {
        let fields = table.columns.iter().zip(cells).filter_map(|(column, cell)| {
            let content = match cell {
                Cell::Null => return None,
                Cell::Integer(number) => format!("integer {number}"),
                Cell::Real(number) => format!("real {}", number.to_bits()),
                Cell::Text(bytes) => format!("text {}", sdk::hex(bytes)),
                Cell::Blob(bytes) => format!("blob {}", sdk::hex(bytes)),
            };
            Some((format!("column {}", column.source), Value::from(content)))
        });
        let hash = ids::key(&table.source, &fields.collect());
        let earlier = self.hashes.entry(hash).or_default();
        loop {
            let id = ids::uuid(hash, *earlier);
            *earlier += 1;
            if !self.rows.contains_key(&id) {
                return id;
            }
        }
    }
}

fn of_key(key: &[&Cell], converter: &Converter) -> Option<String> {
    if let [only] = key {
        return converter.id(only).ok();
    }
    let part = |cell: &&Cell| {
        let text = converter.id(cell).ok().filter(|_| **cell != Cell::Null)?;
        Some(text.replace('%', "%25").replace(':', "%3A"))
    };
    Some(key.iter().map(part).collect::<Option<Vec<_>>>()?.join(":"))
}
