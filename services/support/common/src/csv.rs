//! Splits CSV text into rows and cells. Every crate of Commons does that here, so a file reads the same everywhere.
//!
//! The `csv` crate does not serve, because it accepts a quote that is never closed, which then swallows the rest of the
//! file. Nor does it say whether a cell was quoted, which distinguishes empty text from a missing value.

use std::fmt;
use std::io::{self, BufRead};

pub const DELIMITERS: [u8; 4] = *b",;\t|";
/// A row has at most one cell more than this, which then holds the text of all further ones.
pub const COLUMNS_MAX: usize = 1000;
/// A row is refused at this size, so that a quote that is never closed cannot fill the memory.
pub const ROW_BYTES_MAX: usize = 4 << 20;
/// The apostrophe is in the list too, so that an import can tell a guard from an apostrophe in the text.
const GUARDED: [char; 11] = ['=', '+', '-', '@', '＝', '＋', '－', '＠', '\t', '\r', '\''];

/// Returns whether an export must put an apostrophe before a text, because a spreadsheet would run it as a formula.
pub fn needs_guard(text: &str) -> bool {
    text.starts_with(GUARDED) || text.trim_start().starts_with(GUARDED)
}

/// Returns the text after the apostrophe, if an export has guarded it.
pub fn unguarded(text: &str) -> Option<&str> {
    text.strip_prefix('\'').filter(|rest| needs_guard(rest))
}

#[derive(Debug)]
pub struct Error {
    pub line: u64,
    pub problem: Problem,
}

#[derive(Debug)]
pub enum Problem {
    NeverClosed,
    TooLong,
    Unreadable(io::Error),
}

impl fmt::Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        write!(out, "line {}: ", self.line)?;
        match &self.problem {
            Problem::NeverClosed => write!(out, "a quote is never closed"),
            Problem::TooLong => write!(out, "the row is longer than {} MiB", ROW_BYTES_MAX >> 20),
            Problem::Unreadable(why) => write!(out, "{why}"),
        }
    }
}

/// A row, which has at least one cell. A cell that was not quoted keeps the spaces around it.
#[derive(Default)]
pub struct Row {
    /// The line on which the row starts.
    pub line: u64,
    text: String,
    /// Where each cell ends in `text`, and whether it began with a quote.
    ends: Vec<(usize, bool)>,
}

impl Row {
    pub fn width(&self) -> usize {
        self.ends.len()
    }

    /// Returns the text of a cell, which is empty if the row has no such cell.
    pub fn cell(&self, column: usize) -> &str {
        let Some((end, _)) = self.ends.get(column) else { return "" };
        &self.text[self.ends[..column].last().map_or(0, |(start, _)| *start)..*end]
    }

    pub fn is_quoted(&self, column: usize) -> bool {
        self.ends.get(column).is_some_and(|(_, is_quoted)| *is_quoted)
    }

    pub fn cells(&self) -> impl Iterator<Item = &str> {
        (0..self.width()).map(|column| self.cell(column))
    }
}

/// Returns the rows of UTF-8 text that are not blank. Lines may end with LF, CRLF or CR.
pub struct Reader<R> {
    source: R,
    delimiter: u8,
    row_bytes_max: usize,
    /// The line of the next byte.
    line: u64,
    follows_cr: bool,
    /// The text of the current row so far.
    text: Vec<u8>,
}

impl<R: BufRead> Iterator for Reader<R> {
    type Item = Result<Row, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        self.filled_row().transpose()
    }
}

impl<'a> Reader<&'a [u8]> {
    /// Reads a text that is in memory already, and whose rows therefore need no limit.
    pub fn of_text(text: &'a str, delimiter: u8) -> Self {
        Reader { row_bytes_max: usize::MAX, ..Reader::new(text.as_bytes(), delimiter) }
    }
}

impl<R: BufRead> Reader<R> {
    pub fn new(source: R, delimiter: u8) -> Reader<R> {
        Reader { source, delimiter, row_bytes_max: ROW_BYTES_MAX, line: 1, follows_cr: false, text: vec![] }
    }

    fn filled_row(&mut self) -> Result<Option<Row>, Error> {
        while self.peek()?.is_some() {
            let row = self.row()?;
            if !row.text.trim().is_empty() || row.width() > COLUMNS_MAX {
                return Ok(Some(row));
            }
        }
        Ok(None)
    }

    fn row(&mut self) -> Result<Row, Error> {
        let (line, mut ends) = (self.line, vec![]);
        self.text.clear();
        loop {
            let (is_quoted, end) = self.cell()?;
            ends.truncate(COLUMNS_MAX);
            ends.push((self.text.len(), is_quoted));
            if end != Some(self.delimiter) {
                break;
            }
        }
        let invalid = |why| Error { line, problem: Problem::Unreadable(io::Error::other(why)) };
        Ok(Row { line, text: str::from_utf8(&self.text).map_err(invalid)?.into(), ends })
    }

    /// Reads a cell. Returns whether it begins with a quote, and the byte that ends it.
    fn cell(&mut self) -> Result<(bool, Option<u8>), Error> {
        let (line, start, delimiter) = (self.line, self.text.len(), self.delimiter);
        let is_end = |byte| byte == delimiter || byte == b'\n' || byte == b'\r';
        if self.copy_until(|byte| byte != b' ')? != Some(b'"') {
            self.copy_until(is_end)?;
            return Ok((false, self.take()?));
        }
        self.text.truncate(start);
        let never_closed = Error { line, problem: Problem::NeverClosed };
        match self.quoted_text() {
            Ok(true) => {}
            Ok(false) | Err(Error { problem: Problem::TooLong, .. }) => return Err(never_closed),
            Err(unreadable) => return Err(unreadable),
        }
        let closed_at = self.text.len();
        self.copy_until(is_end)?;
        let after = self.text.split_off(closed_at);
        if !String::from_utf8_lossy(&after).trim().is_empty() {
            if self.line > line {
                return Err(never_closed);
            }
            // A cell such as `"Bud" Smith` starts with a quote, but its quotes are part of its text.
            let inside = String::from_utf8_lossy(&self.text.split_off(start)).replace('"', "\"\"");
            self.text.extend([b"\"", inside.as_bytes(), b"\"", after.trim_ascii_end()].concat());
        }
        Ok((true, self.take()?))
    }

    /// Reads from an opening quote to its closing quote, and returns whether there is one.
    fn quoted_text(&mut self) -> Result<bool, Error> {
        self.take()?;
        loop {
            self.copy_until(|byte| matches!(byte, b'"' | b'\n' | b'\r'))?;
            let Some(byte) = self.take()? else { return Ok(false) };
            if byte == b'"' {
                if self.peek()? != Some(b'"') {
                    return Ok(true);
                }
                self.take()?;
            }
            self.text.push(byte);
        }
    }

    /// Adds the bytes before the next end to the row, and returns that end. Every line break must be an end.
    fn copy_until(&mut self, is_end: impl Fn(u8) -> bool) -> Result<Option<u8>, Error> {
        loop {
            let line = self.line;
            let ahead = self.source.fill_buf().map_err(|why| Error { line, problem: Problem::Unreadable(why) })?;
            let length = ahead.iter().position(|byte| is_end(*byte)).unwrap_or(ahead.len());
            if self.text.len() + length > self.row_bytes_max {
                return Err(Error { line, problem: Problem::TooLong });
            }
            let (end, is_over) = (ahead.get(length).copied(), ahead.is_empty());
            self.text.extend_from_slice(&ahead[..length]);
            self.source.consume(length);
            self.follows_cr &= length == 0;
            if end.is_some() || is_over {
                return Ok(end);
            }
        }
    }

    fn peek(&mut self) -> Result<Option<u8>, Error> {
        self.copy_until(|_| true)
    }

    /// Returns the next byte, and moves past it.
    fn take(&mut self) -> Result<Option<u8>, Error> {
        let Some(byte) = self.peek()? else { return Ok(None) };
        self.source.consume(1);
        self.line += u64::from(byte == b'\r' || (byte == b'\n' && !self.follows_cr));
        self.follows_cr = byte == b'\r';
        Ok(Some(byte))
    }
}
