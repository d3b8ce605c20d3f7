//! Converts and checks all rows, and keeps their records in a temporary file, so that what is written is what was
//! checked.

use super::cells::Converter;
use super::graph;
use super::model::Table;
use super::reader::Reader;
use super::rehearsal::Rehearsal;
use crate::batches::{BATCH_BYTES_MAX, BATCH_ROWS_MAX};
use crate::cycles::targets;
use crate::file::Record;
use serde_json::Value;
use service_support_sql::file::Cell;
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

const RECORD_BYTES_MAX: usize = 256 << 10;

/// The rows of all tables. A table comes after those that it refers to, unless they form a cycle.
pub struct Spool {
    file: File,
    rows: Vec<Row>,
    references: Vec<Reference>,
    /// The number of each table's first row.
    starts: Vec<usize>,
}

struct Row {
    table: usize,
    offset: u64,
    bytes: usize,
    links: Vec<Link>,
}

/// The value of a cyclic reference in one row.
struct Link {
    reference: usize,
    row: usize,
}

struct Reference {
    table: usize,
    field: String,
    target: usize,
    /// Whether references lead back from the target's table.
    is_cyclic: bool,
}

pub struct Order {
    /// The rows in the order of their creation. Those of one group refer to each other, and need one transaction.
    pub groups: Vec<Vec<usize>>,
    /// The table and the field of each reference whose cycles are too large for a transaction.
    pub deferred: Vec<(String, String)>,
}

impl Spool {
    /// Rows that cannot be imported are added to the rehearsal's problems.
    pub fn fill(
        reader: &Reader,
        converter: &Converter,
        tables: &[Table],
        definitions: &Record,
        rehearsal: &mut Rehearsal,
    ) -> Result<Spool, String> {
        let mut references = vec![];
        for (at, table) in tables.iter().enumerate() {
            for (field, target) in targets(&definitions[&table.name]) {
                let Some(target) = tables.iter().position(|other| other.name == target) else { continue };
                references.push(Reference { table: at, field: field.clone(), target, is_cyclic: false });
            }
        }
        let targets = |at| references.iter().filter(move |it| it.table == at).map(|it| it.target);
        let cycles = graph::components(tables.len(), targets);
        for reference in &mut references {
            reference.is_cyclic =
                cycles.iter().any(|it| it.contains(&reference.table) && it.contains(&reference.target));
        }
        let (mut starts, mut count) = (vec![0; tables.len()], 0);
        for at in cycles.concat() {
            starts[at] = count;
            count += tables[at].rows.len();
        }
        let mut spool = Spool { file: tempfile::tempfile().map_err(unusable)?, rows: vec![], references, starts };
        for at in cycles.concat() {
            spool.add_table(reader, converter, tables, at, rehearsal)?;
        }
        Ok(spool)
    }

    fn add_table(
        &mut self,
        reader: &Reader,
        converter: &Converter,
        tables: &[Table],
        at: usize,
        rehearsal: &mut Rehearsal,
    ) -> Result<(), String> {
        let table = &tables[at];
        let mut ids: Vec<(&String, &usize)> = table.rows.iter().collect();
        ids.sort_unstable_by_key(|(_, position)| **position);
        let mut ids = ids.into_iter().map(|(id, _)| id);
        let mut untried = vec![];
        reader.rows(table, |cells| {
            let id = ids.next().ok_or("it has changed while it was read")?;
            match record(table, id, cells, converter).and_then(|record| self.add_row(tables, at, record)) {
                Ok(record) => untried.push(record),
                Err(why) => rehearsal.problems.add(&table.name, id, &why),
            }
            if untried.len() == BATCH_ROWS_MAX {
                rehearsal.try_records(&table.name, &std::mem::take(&mut untried))?;
            }
            Ok(())
        })?;
        rehearsal.try_records(&table.name, &untried)
    }

    fn add_row(&mut self, tables: &[Table], table: usize, record: Value) -> Result<Value, String> {
        let json = wire::exact::print(record.to_string());
        if json.len() > RECORD_BYTES_MAX {
            let largest = tables[table].columns.iter().max_by_key(|column| record[&column.name].to_string().len());
            let column = format!("{}.{}", tables[table].source, largest.map_or("", |column| &column.source));
            let advice = "store its values as files, and leave it out with --map TABLE.COLUMN=";
            return Err(format!("the record is larger than 256 KiB because of {column}: {advice}"));
        }
        let mut links = vec![];
        for (number, reference) in self.references.iter().enumerate().filter(|(_, it)| it.table == table) {
            let Some(id) = record[&reference.field].as_str() else { continue };
            let target = &tables[reference.target];
            let missing = || format!("{}: the file has no row of {} with the id {id}", reference.field, target.name);
            let row = self.starts[reference.target] + target.rows.get(id).ok_or_else(missing)?;
            links.extend(reference.is_cyclic.then_some(Link { reference: number, row }));
        }
        let offset = self.rows.last().map_or(0, |last| last.offset + last.bytes as u64);
        self.file.write_all_at(json.as_bytes(), offset).map_err(unusable)?;
        self.rows.push(Row { table, offset, bytes: json.len(), links });
        Ok(record)
    }

    /// Orders the rows. It needs all of them, so no row may have had a problem.
    pub fn order(&self, tables: &[Table]) -> Order {
        let mut deferred = BTreeSet::new();
        loop {
            let links = |row: usize| self.rows[row].links.iter().filter(|link| !deferred.contains(&link.reference));
            let groups = graph::components(self.rows.len(), |row| links(row).map(|link| link.row));
            let Some(large) = groups.iter().find(|group| !fits(group.len(), self.bytes(group))) else {
                let named = |at: &usize| {
                    let Reference { table, field, .. } = &self.references[*at];
                    (tables[*table].name.clone(), field.clone())
                };
                return Order { groups, deferred: deferred.iter().map(named).collect() };
            };
            let inner = large.iter().flat_map(|row| links(*row)).find(|link| large.binary_search(&link.row).is_ok());
            deferred.insert(inner.expect("a single row fits, and several form a cycle").reference);
        }
    }

    pub fn bytes(&self, rows: &[usize]) -> usize {
        rows.iter().map(|row| self.rows[*row].bytes).sum()
    }

    /// Returns the position of a row's table, and its record.
    pub fn read(&self, row: usize) -> Result<(usize, Value), String> {
        let Row { table, offset, bytes, .. } = self.rows[row];
        let mut json = vec![0; bytes];
        self.file.read_exact_at(&mut json, offset).map_err(unusable)?;
        let record = wire::exact::parse(&String::from_utf8_lossy(&json));
        Ok((table, record.map_err(|why| unusable(why.into()))?))
    }
}

/// Returns whether rows fit into one transaction.
pub fn fits(rows: usize, bytes: usize) -> bool {
    rows <= BATCH_ROWS_MAX && bytes <= BATCH_BYTES_MAX
}

fn record(table: &Table, id: &str, cells: &[Cell], converter: &Converter) -> Result<Value, String> {
    let mut record = Record::from_iter([("id".into(), id.into())]);
    for (column, cell) in table.columns.iter().zip(cells).filter(|(column, _)| column.name != "id") {
        let value = match &column.files {
            Some(files) => files.value(table.rows[id]),
            None => converter.value(column, cell).map_err(|why| format!("{}: {why}", column.name))?,
        };
        record.insert(column.name.clone(), value);
    }
    Ok(record.into())
}

fn unusable(why: io::Error) -> String {
    format!("cannot use a temporary file: {why}")
}
