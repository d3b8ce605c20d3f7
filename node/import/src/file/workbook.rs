//! Gives the rows of a workbook's sheet the form of those of a CSV file. An import reads its file several times, so they
//! are kept in a temporary file.

use super::csv::{Cell, Row};
use super::fields::Kind;
use node_command::linked;
use serde_json::Value;
use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter, Seek, Write};
use std::ops::Range;
use std::path::Path;

pub struct Workbook {
    /// Each line has the number and the cells of a row, as JSON.
    spool: File,
    /// The columns from the first to the last that has a value.
    columns: Range<usize>,
}

impl Workbook {
    pub fn open(path: &Path, sheet: &str) -> Result<Workbook, String> {
        let reader =
            linked::workbook_reader().ok_or("reading it needs the whole binary, which is still being built")?;
        let mut file = BufReader::new(File::open(path).map_err(|why| why.to_string())?);
        let mut spool = BufWriter::new(tempfile::tempfile().map_err(unusable)?);
        let (mut start, mut end) = (usize::MAX, 0);
        (reader.each_row)(&mut file, sheet, &mut |number, cells| {
            start = start.min(cells.iter().take_while(|cell| cell.is_null()).count());
            end = end.max(cells.len());
            serde_json::to_writer(&mut spool, &(number, cells)).map_err(unusable)?;
            writeln!(spool).map_err(unusable)
        })?;
        Ok(Workbook { spool: spool.into_inner().map_err(unusable)?, columns: start..end })
    }

    pub fn rows(&self) -> Result<impl Iterator<Item = Result<Row, String>>, String> {
        (&self.spool).rewind().map_err(unusable)?;
        Ok(BufReader::new(&self.spool).lines().map(|line| {
            let (line, cells): (u64, Vec<Value>) = serde_json::from_str(&line.map_err(unusable)?).map_err(unusable)?;
            Ok(Row {
                line,
                cells: self.columns.clone().map(|at| cell(cells.get(at).unwrap_or(&Value::Null))).collect(),
            })
        }))
    }
}

fn cell(value: &Value) -> Cell {
    let (text, kind) = match value {
        Value::String(text) => (text.clone(), Kind::Text),
        Value::Number(number) => (number.as_f64().unwrap_or_default().to_string(), Kind::Number),
        Value::Bool(value) => (value.to_string(), Kind::Boolean),
        _ => (String::new(), Kind::Text),
    };
    Cell { text, kind: Some(kind), problem: value["problem"].as_str().map(String::from), ..Cell::default() }
}

fn unusable(why: impl std::fmt::Display) -> String {
    format!("cannot use a temporary file: {why}")
}
