//! Reads a SQLite file for `commons db import`. This runs in the command line, and never in a node.

use rusqlite::types::ValueRef;
use rusqlite::{Connection, OpenFlags, params_from_iter};
use service_support_sql::file::{Cell, SqliteFile, Visit};
use std::path::Path;

struct File(Connection);

/// Opens a file for reading, with the commits that are still in its write-ahead log.
pub fn open(path: &Path) -> Result<Box<dyn SqliteFile>, String> {
    // SQLite would take a relative path that begins with `file:` for a URI.
    let path = std::path::absolute(path).map_err(describe)?;
    let connection = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY).map_err(describe)?;
    // Generated columns can call mathematical functions.
    crate::functions::register(&connection).map_err(describe)?;
    // Without the collations of the file's own application, SQLite cannot even scan a table that one of them orders.
    connection.collation_needed(|db, name| db.create_collation(name, str::cmp)).map_err(describe)?;
    connection.execute_batch("PRAGMA cell_size_check = ON; BEGIN").map_err(describe)?;
    // A transaction takes its snapshot at its first read.
    connection.query_row("SELECT count(*) FROM sqlite_schema", [], |_| Ok(())).map_err(describe)?;
    Ok(Box::new(File(connection)))
}

impl SqliteFile for File {
    fn each(&self, sql: &str, params: &[&str], visit: &mut Visit) -> Result<(), String> {
        let mut statement = self.0.prepare(sql).map_err(describe)?;
        let width = statement.column_count();
        let mut rows = statement.query(params_from_iter(params)).map_err(describe)?;
        while let Some(row) = rows.next().map_err(describe)? {
            let cells: Result<Vec<Cell>, _> = (0..width).map(|at| row.get_ref(at).map(cell)).collect();
            visit(&cells.map_err(describe)?)?;
        }
        Ok(())
    }
}

fn cell(value: ValueRef) -> Cell {
    match value {
        ValueRef::Null => Cell::Null,
        ValueRef::Integer(number) => Cell::Integer(number),
        ValueRef::Real(number) => Cell::Real(number),
        ValueRef::Text(bytes) => Cell::Text(bytes.into()),
        ValueRef::Blob(bytes) => Cell::Blob(bytes.into()),
    }
}

fn describe(error: impl std::error::Error) -> String {
    error.to_string()
}
