//! Turns the rows of a CSV file or a workbook into records. A first pass over the file finds the type of each column, and how the file
//! writes numbers and dates.

use super::csv::{Header, Row};
use super::dates;
use super::fields::{Field, Fields, Kind};
use super::numbers::{self, Mark};
use super::parsed::{Item, Parsed};
use super::values::{self, Notation};
use std::collections::BTreeSet;

pub trait Rows: Iterator<Item = Result<Row, String>> {}

impl<T: Iterator<Item = Result<Row, String>>> Rows for T {}

pub struct Sheet {
    header: Header,
    /// The field of each column, or `None` if the column is not imported.
    columns: Vec<Option<Field>>,
    /// The number of columns up to the last one that has a name.
    named: usize,
    last_line: u64,
}

impl Sheet {
    pub fn new(header: Header, fields: &Fields) -> Result<Sheet, String> {
        let (mut columns, line) = (Vec::<Option<Field>>::new(), header.row.line);
        for (at, cell) in header.row.cells.iter().enumerate() {
            let (heading, unnamed) = (cell.text.trim(), unnamed(at));
            let column = if heading.is_empty() { &unnamed } else { heading };
            let field = match super::field_of(fields, column) {
                Err(_) if heading.is_empty() => Some(Field::new(column, None)),
                field => field.map_err(|why| format!("line {line}: {why}"))?,
            };
            if let Some(field) = &field
                && columns.iter().flatten().any(|earlier| earlier.name == field.name)
            {
                return Err(format!("line {line}: two columns map to the field {:?}: rename one", field.name));
            }
            columns.push(field);
        }
        if fields.has_schema() && !columns.iter().flatten().any(|field| fields.find(&field.name).is_some()) {
            let advice = "start the file with a row of field names, or pass --map COLUMN=FIELD";
            return Err(format!("line {line}: no column is named like a field of the table: {advice}"));
        }
        let named = header.row.cells.iter().rposition(|cell| !cell.text.trim().is_empty()).map_or(0, |at| at + 1);
        Ok(Sheet { header, columns, named, last_line: 0 })
    }

    /// Reads the whole file to infer the unknown column types, and the decimal mark and date order if `notation` does
    /// not set them.
    pub fn survey(&mut self, rows: impl Rows, notation: &mut Notation) -> Result<(), String> {
        let allows_comma = !notation.prefers_point || notation.mark == Some(Mark::Comma);
        let mut seen = vec![(None, BTreeSet::new()); self.columns.len()];
        let (mut orders, mut last_line) = (BTreeSet::new(), 0);
        self.rows(rows, |row| {
            last_line = row.line;
            if self.problem(&row).is_some() {
                return Ok(());
            }
            for ((cell, field), (guessed, marks)) in row.cells.iter().zip(&self.columns).zip(&mut seen) {
                let text = notation.text_of(cell).filter(|text| !text.is_empty());
                let (Some(field), Some(text)) = (field, text) else { continue };
                let kind = field.kind.or(cell.kind).unwrap_or_else(|| values::guess(text, allows_comma));
                *guessed = Some(if guessed.is_none_or(|earlier| earlier == kind) { kind } else { Kind::Text });
                match kind {
                    _ if cell.kind == Some(Kind::Number) => {}
                    Kind::Integer | Kind::Number => marks.extend(numbers::evidence(cell.text.trim())),
                    Kind::Date | Kind::Instant => orders.extend(dates::evidence(cell.text.trim())),
                    _ => {}
                }
            }
            Ok(())
        })?;
        let mut marks = BTreeSet::new();
        for (field, (guessed, of_column)) in self.columns.iter_mut().zip(seen) {
            let Some(field) = field else { continue };
            (field.is_guessed, field.kind) = (field.kind.is_none(), field.kind.or(guessed));
            marks.extend(of_column.into_iter().filter(|_| field.kind != Some(Kind::Text)));
        }
        notation.prefers_point &= !marks.contains(&Mark::Comma);
        notation.mark = notation.mark.or(only(marks));
        notation.order = notation.order.or(only(orders));
        self.last_line = last_line;
        Ok(())
    }

    /// Fails if a column other than the first has values but no heading, because the header may then be a title.
    pub fn check_headings(&self, rows: impl Rows) -> Result<(), String> {
        let lacks_heading = |at: &usize| {
            let is_unmapped = self.columns[*at].as_ref().is_some_and(|field| field.name == unnamed(*at));
            is_unmapped && self.header.row.cells[*at].text.trim().is_empty()
        };
        let columns: Vec<usize> = (1..self.columns.len()).filter(lacks_heading).collect();
        self.rows(rows, |row| match columns.iter().find(|at| !row.cells[**at].text.trim().is_empty()) {
            Some(at) => Err(format!(
                "line {} has a value in a column that line {} does not name. Delete any title above the header, name the \
                 column, or leave it out with --map {}=",
                row.line,
                self.header.row.line,
                unnamed(*at)
            )),
            None => Ok(()),
        })
    }

    /// Returns notes for the user on how the file is interpreted.
    pub fn remarks(&self) -> Vec<String> {
        let above = self.header.above.iter().map(|line| format!("line {line} is above the header, and is left out"));
        let typed = self.columns.iter().flatten().filter_map(|field| Some((&field.name, field.kind?.name())));
        let columns: Vec<String> = typed.map(|(name, kind)| format!("{name} ({kind})")).collect();
        above.chain([format!("fields: {}", columns.join(", "))]).collect()
    }

    pub fn records(
        &self,
        rows: impl Rows,
        notation: &Notation,
        mut visit: impl FnMut(u64, Item) -> Result<(), String>,
    ) -> Result<(), String> {
        self.rows(rows, |row| visit(row.line, self.record(row, notation)))
    }

    fn rows(&self, rows: impl Rows, mut visit: impl FnMut(Row) -> Result<(), String>) -> Result<(), String> {
        for row in rows {
            let row = row?;
            row.check_width()?;
            if row.line > self.header.row.line {
                visit(row)?;
            }
        }
        Ok(())
    }

    /// Returns why a row is not a record.
    fn problem(&self, row: &Row) -> Option<String> {
        let (cells, width) = (row.cells.len(), self.columns.len());
        let is_total = |first: &str| {
            ["total", "totals", "grand total", "sum"].contains(&first.trim_end_matches(':').to_lowercase().as_str())
        };
        if cells < self.named || row.cells.iter().skip(width).any(|cell| !cell.text.is_empty()) {
            Some(format!("the header has {} cells, but this row has {cells}", self.named))
        } else if row.filled().map(|name| name.trim_start_matches('\u{feff}')).eq(self.header.row.filled()) {
            Some("the row repeats the header".into())
        } else {
            let has_gaps = row.line == self.last_line && row.filled().count() < self.named;
            (has_gaps && row.filled().next().is_some_and(is_total)).then(|| "the row holds totals".into())
        }
    }

    fn record(&self, row: Row, notation: &Notation) -> Item {
        self.problem(&row).map_or(Ok(()), Err)?;
        let mut parsed = Parsed::default();
        for (cell, field) in row.cells.iter().zip(&self.columns) {
            let Some(field) = field else { continue };
            if let Some(problem) = &cell.problem {
                return Err(format!("{}: the cell {problem}", field.name));
            }
            // A workbook's own numbers have a point, whatever its texts have.
            let with_point = (cell.kind == Some(Kind::Number)).then(|| notation.with_point());
            let notation = with_point.as_ref().unwrap_or(notation);
            let Some(value) = notation.cell(field, cell, &mut parsed)? else { continue };
            parsed.retyped.extend(notation.retyped(&cell.text, &value).map(|other| (field.name.clone(), other)));
            parsed.record.insert(field.name.clone(), value);
        }
        Ok(parsed)
    }
}

fn unnamed(at: usize) -> String {
    format!("column_{}", at + 1)
}

pub fn only<T: Ord>(mut seen: BTreeSet<T>) -> Option<T> {
    seen.pop_first().filter(|_| seen.is_empty())
}
