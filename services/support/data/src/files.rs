//! The input files of an importer, and CSV and JSON readers that accept the common encodings and dialects.

use charset::Reader;
use serde::de::DeserializeOwned;
use service_support_common::csv;
use std::io::{BufRead, BufReader, Cursor, Read};

/// Reads one file, given its path and content.
pub type Visit<'a> = &'a mut dyn FnMut(&str, &mut dyn Read) -> Result<(), String>;

/// The files that the operator has named, including the contents of directories and archives.
pub trait Files {
    /// Calls `visit` for each file whose path passes `is_wanted`, and adds the path to any error that `visit` returns.
    /// This method may be called more than once.
    fn each(&mut self, is_wanted: &dyn Fn(&str) -> bool, visit: Visit) -> Result<(), String>;
}

/// Files in memory, for tests.
pub struct MemoryFiles<'a>(pub &'a [(&'a str, &'a [u8])]);

impl Files for MemoryFiles<'_> {
    fn each(&mut self, is_wanted: &dyn Fn(&str) -> bool, visit: Visit) -> Result<(), String> {
        let mut wanted = self.0.iter().filter(|(path, _)| is_wanted(path));
        wanted.try_for_each(|&(path, mut content)| visit(path, &mut content).map_err(|why| format!("{path}: {why}")))
    }
}

/// Returns whether a path ends with one of these extensions, in any case.
pub fn has_extension(path: &str, extensions: &[&str]) -> bool {
    path.rsplit_once('.').is_some_and(|(_, last)| extensions.iter().any(|one| one.eq_ignore_ascii_case(last)))
}

/// Parses a JSON file.
pub fn json<T: DeserializeOwned>(file: &mut dyn Read) -> Result<T, String> {
    serde_json::from_reader(Reader::new(file, None)).map_err(|why| why.to_string())
}

/// The rows of a CSV file. Its delimiter is the one that its header has most often.
pub struct Rows<'a> {
    reader: csv::Reader<Box<dyn BufRead + 'a>>,
    row: csv::Row,
}

impl<'a> Rows<'a> {
    /// Opens a file. Call [`Rows::advance`] to read its first row.
    pub fn new(file: &'a mut dyn Read) -> Result<Rows<'a>, String> {
        let (mut file, mut first, mut skipped) = (Reader::new(file, None), vec![], 0);
        // Spreadsheets may write a line such as `sep=;` first.
        while file.by_ref().take(1 << 20).read_until(b'\n', &mut first).map_err(|why| why.to_string())? > 0
            && (first.trim_ascii().is_empty() || first.starts_with(b"sep="))
        {
            first.clear();
            skipped += 1;
        }
        let count = |delimiter: &u8| first.iter().filter(|byte| *byte == delimiter).count();
        let delimiter = csv::DELIMITERS.into_iter().rev().max_by_key(count).unwrap_or(b',');
        let empty_lines = BufReader::new(std::io::repeat(b'\n').take(skipped));
        let content: Box<dyn BufRead> = Box::new(empty_lines.chain(Cursor::new(first)).chain(file));
        Ok(Rows { reader: csv::Reader::new(content, delimiter), row: csv::Row::default() })
    }

    /// Moves to the next row that is not blank, and returns whether there is one.
    pub fn advance(&mut self) -> Result<bool, String> {
        let Some(row) = self.reader.next() else { return Ok(false) };
        self.row = row.map_err(|why| why.to_string())?;
        Ok(true)
    }

    /// Returns the current row as column names, in lower case and with only their letters and digits.
    pub fn names(&self) -> Vec<String> {
        let name =
            |column| self.cell(Some(column)).to_lowercase().chars().filter(char::is_ascii_alphanumeric).collect();
        (0..self.row.width()).map(name).collect()
    }

    /// Returns the trimmed text of a cell, which is empty if there is no such column.
    pub fn cell(&self, column: Option<usize>) -> &str {
        column.map_or("", |column| self.row.cell(column)).trim()
    }

    /// Returns the current row's cells.
    pub(crate) fn cells(&self) -> impl Iterator<Item = &str> {
        self.row.cells()
    }

    /// Returns the position of the current row, such as `line 3`.
    pub fn line(&self) -> String {
        format!("line {}", self.row.line.max(1))
    }

    /// Returns an error message that names the current line.
    pub fn fault(&self, what: impl std::fmt::Display) -> String {
        format!("{}: {what}", self.line())
    }
}
