//! Turns the rows of a CSV file into records. A first pass over the file finds the type of each column, and how the file
//! writes numbers and dates.

use super::csv::{self, Header, Row};
use super::dates;
use super::fields::{Field, Fields, Kind};
use super::numbers::{self, Mark};
use super::parsed::{Item, Parsed};
use super::text::Text;
use super::values::{self, Notation};
use std::collections::BTreeSet;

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
            let (heading, unnamed) = (cell.text.trim(), format!("column_{}", at + 1));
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
    pub fn survey(&mut self, text: &mut Text, notation: &mut Notation) -> Result<(), String> {
        notation.prefers_point = self.header.delimiter != b';';
        let allows_comma = !notation.prefers_point || notation.mark == Some(Mark::Comma);
        let mut seen = vec![(None, BTreeSet::new()); self.columns.len()];
        let (mut orders, mut last_line) = (BTreeSet::new(), 0);
        self.rows(text, |row| {
            last_line = row.line;
            if self.problem(&row).is_some() {
                return Ok(());
            }
            for ((cell, field), (guessed, marks)) in row.cells.iter().zip(&self.columns).zip(&mut seen) {
                let text = notation.text_of(cell).filter(|text| !text.is_empty());
                let (Some(field), Some(text)) = (field, text) else { continue };
                let kind = field.kind.unwrap_or_else(|| values::guess(text, allows_comma));
                *guessed = Some(if guessed.is_none_or(|earlier| earlier == kind) { kind } else { Kind::Text });
                match kind {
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

    /// Returns notes for the user on how the file is interpreted.
    pub fn remarks(&self) -> Vec<String> {
        let above = self.header.above.iter().map(|line| format!("line {line} is above the header, and is left out"));
        let typed = self.columns.iter().flatten().filter_map(|field| Some((&field.name, field.kind?.name())));
        let columns: Vec<String> = typed.map(|(name, kind)| format!("{name} ({kind})")).collect();
        above.chain([format!("fields: {}", columns.join(", "))]).collect()
    }

    pub fn records(
        &self,
        text: &mut Text,
        notation: &Notation,
        mut visit: impl FnMut(u64, Item) -> Result<(), String>,
    ) -> Result<(), String> {
        self.rows(text, |row| visit(row.line, self.record(row, notation)))
    }

    fn rows(&self, text: &mut Text, mut visit: impl FnMut(Row) -> Result<(), String>) -> Result<(), String> {
        while let Some(row) = csv::row(text, self.header.delimiter)? {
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
            let Some(value) = notation.cell(field, cell, &mut parsed)? else { continue };
            parsed.retyped.extend(notation.retyped(&cell.text, &value).map(|other| (field.name.clone(), other)));
            parsed.record.insert(field.name.clone(), value);
        }
        Ok(parsed)
    }
}

pub fn only<T: Ord>(mut seen: BTreeSet<T>) -> Option<T> {
    seen.pop_first().filter(|_| seen.is_empty())
}
