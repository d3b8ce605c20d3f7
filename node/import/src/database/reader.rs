//! Runs queries on a SQLite file.

use super::model::{Column, Reading, Table};
use node_command::linked;
use serde_json::Value;
use service_support_sql::file::{Cell, SqliteFile};
use std::path::{Path, PathBuf};
use std::{fs, io};
use tempfile::TempDir;

pub struct Reader {
    file: Box<dyn SqliteFile>,
    /// The folder of the copy that is read instead of the file.
    _copy: Option<TempDir>,
}

impl Reader {
    pub fn open(path: &Path) -> Result<Reader, String> {
        let open = linked::open_sqlite().ok_or("reading it needs the whole binary, which is still being built")?;
        let why = match open(path) {
            Ok(file) => return Ok(Reader { file, _copy: None }),
            Err(why) => format!("SQLite cannot read it: {why}"),
        };
        // SQLite reads a file in WAL mode only if it can create other files beside it.
        let path = path.canonicalize().map_err(|why| why.to_string())?;
        if path.parent().is_some_and(|folder| tempfile::tempfile_in(folder).is_ok()) {
            return Err(why);
        }
        let (folder, copy) = copy(&path).map_err(|_| why.clone())?;
        Ok(Reader { file: open(&copy).map_err(|_| why)?, _copy: Some(folder) })
    }

    /// Returns each row as an object with the `columns`, which are separated by spaces. This is for the file's
    /// descriptions of itself, which hold only text, integers and null.
    pub fn select(&self, columns: &str, from: &str, params: &[&str]) -> Result<Vec<Value>, String> {
        let names: Vec<String> = columns.split(' ').map(quoted).collect();
        let mut rows = vec![];
        self.file.each(&format!("SELECT {} FROM {from}", names.join(", ")), params, &mut |cells| {
            let values = cells.iter().map(|cell| match cell {
                Cell::Text(bytes) | Cell::Blob(bytes) => Value::from(String::from_utf8_lossy(bytes)),
                Cell::Integer(number) => Value::from(*number),
                Cell::Real(_) | Cell::Null => Value::Null,
            });
            rows.push(columns.split(' ').zip(values).collect());
            Ok(())
        })?;
        Ok(rows)
    }

    /// Calls `visit` with the cells of each row, which come in the same order every time. SQLite's binary JSON
    /// becomes text.
    pub fn rows(&self, table: &Table, visit: impl FnMut(&[Cell]) -> Result<(), String>) -> Result<(), String> {
        let decoded = |column: &Column| match (quoted(&column.source), column.reading()) {
            (name, Reading::Json | Reading::List) => {
                format!("CASE WHEN typeof({name}) = 'blob' AND json_valid({name}, 8) THEN json({name}) ELSE {name} END")
            }
            (name, _) => name,
        };
        self.scan(table, decoded, visit)
    }

    /// Works like [`Reader::rows`], but decodes nothing.
    pub fn stored_rows(&self, table: &Table, visit: impl FnMut(&[Cell]) -> Result<(), String>) -> Result<(), String> {
        self.scan(table, |column| quoted(&column.source), visit)
    }

    fn scan(
        &self,
        table: &Table,
        expression: impl Fn(&Column) -> String,
        mut visit: impl FnMut(&[Cell]) -> Result<(), String>,
    ) -> Result<(), String> {
        let columns: Vec<String> = table.columns.iter().map(expression).collect();
        let sql = format!("SELECT {} FROM {} NOT INDEXED", columns.join(", "), quoted(&table.source));
        self.file.each(&sql, &[], &mut visit).map_err(|why| format!("table {}: {why}", table.source))
    }

    /// Calls `visit` with each value of a column, and with the key of its parent in `target` or null. As for a foreign
    /// key, the parent's affinity and collation apply. The keys are copied, because their own index may have an order
    /// that only the file's application knows.
    pub fn parents(
        &self,
        (table, column): (&Table, &Column),
        target: &Table,
        mut visit: impl FnMut(&Cell, &Cell) -> Result<(), String>,
    ) -> Result<(), String> {
        let [children, value, parents, key] =
            [&table.source, &column.source, &target.source, &target.key[0]].map(|name| quoted(name));
        let sql = format!(
            "WITH parent (key) AS MATERIALIZED (SELECT {key} FROM main.{parents} NOT INDEXED) \
             SELECT child.{value}, parent.key FROM main.{children} AS child NOT INDEXED \
             LEFT JOIN parent ON parent.key = +child.{value}"
        );
        let each = self.file.each(&sql, &[], &mut |cells| visit(&cells[0], &cells[1]));
        each.map_err(|why| format!("table {}: {why}", table.source))
    }
}

/// Returns a column of a row as text, which is empty for null.
pub fn text(row: &Value, column: &str) -> String {
    row[column].as_str().unwrap_or_default().into()
}

/// Quotes a name for SQLite or for `db`. SQLite would take an unknown name in double quotes for a string.
pub fn quoted(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

fn copy(path: &Path) -> io::Result<(TempDir, PathBuf)> {
    let folder = tempfile::tempdir()?;
    for suffix in ["", "-wal", "-journal"] {
        let mut from = path.as_os_str().to_owned();
        from.push(suffix);
        if fs::exists(&from)? {
            fs::copy(from, folder.path().join(format!("copy{suffix}")))?;
        }
    }
    let copy = folder.path().join("copy");
    Ok((folder, copy))
}
