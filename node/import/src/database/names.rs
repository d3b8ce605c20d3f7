//! Applies `--map`, and gives tables and columns names that `db` accepts.

use super::model::Table;
use std::collections::BTreeSet;

/// The limit of `DATABASE/TABLE`.
const TABLE_NAME_BYTES_MAX: usize = 64;
const FIELD_NAME_BYTES_MAX: usize = 200;
const RESERVED_FIELDS: [&str; 5] = ["id", "_id", "_expand", "_renamed", "_record"];

/// Renames or removes the tables and columns that `--map` names as `TABLE` or `TABLE.COLUMN`.
pub fn map(tables: &mut Vec<Table>, map: &[(String, String)]) -> Result<(), String> {
    for (from, to) in map {
        match tables.iter().position(|table| table.source.eq_ignore_ascii_case(from)) {
            Some(at) if to.is_empty() => drop(tables.remove(at)),
            Some(at) => tables[at].name.clone_from(to),
            None => map_column(tables, from, to)?,
        }
    }
    Ok(())
}

fn map_column(tables: &mut [Table], from: &str, to: &str) -> Result<(), String> {
    for table in tables {
        let mut names = table.columns.iter().map(|column| format!("{}.{}", table.source, column.source));
        let Some(at) = names.position(|name| name.eq_ignore_ascii_case(from)) else { continue };
        let source = table.columns[at].source.clone();
        let is_needed = table.columns.len() == 1 || table.key.iter().any(|key| key.eq_ignore_ascii_case(&source));
        match to {
            "" if is_needed => return Err(format!("--map cannot leave out {from}, because the ids are made from it")),
            "" => table.remove(&source),
            "id" => table.key = vec![source],
            _ => {
                table.columns[at].name = to.into();
                table.columns[at].is_mapped = true;
            }
        }
        return Ok(());
    }
    Err(format!("--map names {from:?}, but there is no such TABLE or TABLE.COLUMN"))
}

pub fn assign(tables: &mut [Table], database: &str) {
    let room = TABLE_NAME_BYTES_MAX.saturating_sub(database.len() + 1);
    let wanted: Vec<String> = tables.iter().map(|table| chosen(&table.name, &table.source).to_lowercase()).collect();
    let names = distinct(&wanted, room, |name| {
        let is_foreign = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
        if name.chars().all(is_foreign) { "unnamed".into() } else { name.replace(is_foreign, "_") }
    });
    for (table, name) in tables.iter_mut().zip(names) {
        if !name.eq_ignore_ascii_case(&table.source) {
            table.remarks.push(format!("this is the table {}", table.source));
        }
        table.name = name;
        let wanted: Vec<String> = table.columns.iter().map(|it| chosen(&it.name, &it.source).into()).collect();
        for (column, name) in table.columns.iter_mut().zip(distinct(&wanted, FIELD_NAME_BYTES_MAX, field_name)) {
            column.name = name;
        }
    }
}

fn chosen<'a>(mapped: &'a str, source: &'a str) -> &'a str {
    if mapped.is_empty() { source } else { mapped }
}

fn field_name(name: &str) -> String {
    match name {
        "" => "unnamed".into(),
        _ if RESERVED_FIELDS.contains(&name.to_lowercase().as_str()) => format!("original_{name}"),
        _ => name.replace(|letter: char| ".,`\"$".contains(letter) || letter.is_control(), "_"),
    }
}

/// Makes names valid, and numbers those that would then be equal. A name that is valid already has the first choice.
fn distinct(wanted: &[String], bytes_max: usize, valid: fn(&str) -> String) -> Vec<String> {
    let mut names: Vec<String> = wanted.iter().map(|name| valid(name)).collect();
    let mut order: Vec<usize> = (0..names.len()).collect();
    order.sort_by_key(|at| names[*at] != wanted[*at]);
    let mut taken = BTreeSet::new();
    for at in order {
        let stem = names[at].clone();
        for number in 1.. {
            let suffix = if number == 1 { String::new() } else { format!("_{number}") };
            let end = stem.floor_char_boundary(bytes_max.saturating_sub(suffix.len()));
            names[at] = format!("{}{suffix}", &stem[..end]);
            if taken.insert(names[at].to_ascii_lowercase()) {
                break;
            }
        }
    }
    names
}
