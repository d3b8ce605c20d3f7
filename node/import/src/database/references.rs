//! Turns foreign keys into references. The columns of one that `db` cannot enforce become indexed fields.

use super::cells::{Converter, shown};
use super::model::{ForeignKey, Index, OnDelete, Reading, Table};
use super::reader::Reader;
use service_support_sql::file::Cell;
use std::collections::{BTreeSet, HashMap};

/// Each reference needs one of its table's 16 indexes, and so do integer ids.
pub const INDEXES_MAX: usize = 15;

/// A reference is spelt like the key in the file. A key that was rewritten as a time would no longer equal it in a join.
pub fn keep_spelling_of_keys(tables: &mut [Table]) {
    let keys = tables.iter().flat_map(|table| &table.foreign_keys);
    let targets: BTreeSet<String> = keys.map(|key| key.target.to_ascii_lowercase()).collect();
    for table in tables.iter_mut().filter(|table| targets.contains(&table.source.to_ascii_lowercase())) {
        if let [key] = &table.key[..]
            && let Some(at) = table.position(key).filter(|at| table.columns[*at].holds_times())
        {
            table.columns[at].readings.clear();
        }
    }
}

pub fn resolve(reader: &Reader, converter: &Converter, tables: &mut [Table]) -> Result<(), String> {
    for at in 0..tables.len() {
        for key in std::mem::take(&mut tables[at].foreign_keys) {
            let (position, target) = match target_of(tables, &tables[at], &key) {
                Ok(found) => found,
                Err(why) => {
                    omit(&mut tables[at], &key, why);
                    continue;
                }
            };
            let Parents { spelt_otherwise, dangling } = parents(reader, converter, &tables[at], position, target)?;
            if let Some(remark) = dangling {
                tables[at].remarks.push(remark);
                omit(&mut tables[at], &key, "some rows refer to rows that do not exist");
                continue;
            }
            let target = target.name.clone();
            let Table { columns, remarks, .. } = &mut tables[at];
            let column = &mut columns[position];
            if let Some((value, id)) = spelt_otherwise.iter().min() {
                remarks
                    .push(format!("{}: {value:.40} becomes the id {id:.40}, and other values likewise", column.name));
            }
            column.parents = spelt_otherwise;
            // SQLite, too, refuses a deletion that would put null into a required column.
            let is_refused = key.on_delete == OnDelete::Unset && column.is_required;
            column.reference = Some((target, if is_refused { OnDelete::Restrict } else { key.on_delete }));
            column.readings = vec![Reading::Id];
        }
    }
    unblock_deletions_of_users(tables);
    Ok(())
}

fn omit(table: &mut Table, key: &ForeignKey, why: &str) {
    let columns = key.columns.join(", ");
    table.omissions.push(format!("the foreign key from {columns} to {}, because {why}. Its values stay", key.target));
    table.indexes.push(Index::of(&key.columns));
}

/// Returns the position of the key's column and the table that it refers to, or why it cannot be a reference.
fn target_of<'a>(tables: &'a [Table], table: &Table, key: &ForeignKey) -> Result<(usize, &'a Table), &'static str> {
    let target = tables.iter().find(|target| target.source.eq_ignore_ascii_case(&key.target));
    let target = target.ok_or("that table is not imported")?;
    let [column] = &key.columns[..] else { return Err("it has several columns") };
    if !matches!((&key.target_columns[..], &target.key[..]), ([named], [own]) if named.eq_ignore_ascii_case(own)) {
        return Err("it does not refer to that table's id");
    }
    if table.columns.iter().filter(|column| column.reference.is_some()).count() == INDEXES_MAX {
        return Err("the table has too many references");
    }
    let position = table.position(column).filter(|at| table.columns[*at].reference.is_none());
    Ok((position.ok_or("the column has another foreign key")?, target))
}

/// What the values of a foreign key refer to.
struct Parents {
    /// The ids that differ from the values that refer to them.
    spelt_otherwise: HashMap<String, String>,
    /// A description of the values that refer to no single row, if there are any.
    dangling: Option<String>,
}

fn parents(
    reader: &Reader,
    converter: &Converter,
    table: &Table,
    position: usize,
    target: &Table,
) -> Result<Parents, String> {
    let column = &table.columns[position];
    let (mut spelt_otherwise, mut count, mut first) = (HashMap::new(), 0u64, None);
    let is_id = |id: &String| target.rows.contains_key(id) && !target.repeated_keys.contains(id);
    reader.parents((table, column), target, |cell: &Cell, key: &Cell| {
        match converter.id(cell).ok().zip(converter.id(key).ok().filter(is_id)) {
            _ if converter.is_null(column, cell) => {}
            Some((value, id)) => spelt_otherwise.extend((value != id).then_some((value, id))),
            None => {
                count += 1;
                first.get_or_insert_with(|| shown(cell));
            }
        }
        Ok(())
    })?;
    let describe = |first| format!("{}: {} lacks {count} of the values, such as {first}", column.name, target.name);
    Ok(Parents { spelt_otherwise, dangling: first.map(describe) })
}

/// `db` lets no reference block the deletion of a user. A cascade would delete records that the old system kept, so
/// such a reference is unset instead.
fn unblock_deletions_of_users(tables: &mut [Table]) {
    let mut waiting: Vec<String> = tables.iter().filter(|it| it.holds_users).map(|it| it.name.clone()).collect();
    let mut reached: BTreeSet<String> = waiting.iter().cloned().collect();
    while let Some(deleted) = waiting.pop() {
        for table in tables.iter_mut() {
            for column in &mut table.columns {
                let Some((_, action)) = column.reference.as_mut().filter(|(to, _)| *to == deleted) else { continue };
                if *action == OnDelete::Cascade && reached.insert(table.name.clone()) {
                    waiting.push(table.name.clone());
                } else if *action == OnDelete::Restrict {
                    *action = OnDelete::Unset;
                    column.is_required = false;
                    table
                        .omissions
                        .push(format!("that {} is required, because deleting a user unsets it", column.name));
                }
            }
        }
    }
}
