//! The interface through which `commons db import` reads a SQLite file.

use std::path::Path;

/// Opens a file for reading. All queries see the state that it had then.
pub type Open = fn(&Path) -> Result<Box<dyn SqliteFile>, String>;

/// Receives a row of a result. An error ends the query.
pub type Visit<'a> = dyn FnMut(&[Cell]) -> Result<(), String> + 'a;

pub trait SqliteFile {
    /// Runs a query, and calls `visit` with each row.
    fn each(&self, sql: &str, params: &[&str], visit: &mut Visit) -> Result<(), String>;
}

/// A value as SQLite stores it.
#[derive(Clone, Debug, PartialEq)]
pub enum Cell {
    Null,
    Integer(i64),
    Real(f64),
    /// SQLite does not check that a text is valid UTF-8.
    Text(Vec<u8>),
    Blob(Vec<u8>),
}
