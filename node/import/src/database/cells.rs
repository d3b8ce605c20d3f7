//! Turns SQLite's values into JSON.

use super::model::{Column, Reading};
use crate::file::fields::Kind;
use crate::file::{FileArgs, Notation};
use charset::Encoding;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value, json};
use service_support_sql::file::Cell;

/// `db` refuses a value with this many levels.
const DEPTH_LIMIT: usize = 32;

pub struct Converter {
    pub notation: Notation,
    /// The character set of the texts that are not valid UTF-8.
    encoding: Option<&'static Encoding>,
}

impl Converter {
    pub fn new(args: &FileArgs) -> Converter {
        let mut notation = args.notation();
        // SQLite's own functions take a time without an offset for UTC.
        notation.zone.get_or_insert(TimeZone::UTC);
        Converter { notation, encoding: args.encoding }
    }

    pub fn is_null(&self, column: &Column, cell: &Cell) -> bool {
        match cell {
            Cell::Null => true,
            Cell::Text(text) if text.is_empty() && column.empty_is_null => true,
            Cell::Text(text) => self.notation.nulls.iter().any(|null| null.as_bytes() == text),
            _ => false,
        }
    }

    pub fn value(&self, column: &Column, cell: &Cell) -> Result<Value, String> {
        if self.is_null(column, cell) { Ok(Value::Null) } else { self.read(column, column.reading(), cell) }
    }

    /// An error quotes the value.
    pub fn read(&self, column: &Column, reading: Reading, cell: &Cell) -> Result<Value, String> {
        self.convert(column, reading, cell).map_err(|why| format!("{} {why}", shown(cell)))
    }

    fn convert(&self, column: &Column, reading: Reading, cell: &Cell) -> Result<Value, String> {
        match (reading, cell) {
            (_, Cell::Null) => Ok(Value::Null),
            (Reading::Id, _) => self.id(cell).map(|id| column.parents.get(&id).cloned().unwrap_or(id).into()),
            (_, Cell::Text(bytes)) => self.read_text(column, reading, self.text(bytes)?),
            (Reading::Json | Reading::List, Cell::Blob(bytes)) => {
                self.read_text(column, reading, self.text(bytes).map_err(|_| "is neither JSONB nor JSON in UTF-8")?)
            }
            (Reading::Plain, Cell::Blob(bytes)) => Ok(json!(wire::Bytes(bytes.clone()))),
            (Reading::Plain | Reading::Json, Cell::Integer(number)) => Ok(json!(number)),
            (Reading::Plain | Reading::Json, Cell::Real(number)) if number.is_finite() => Ok(json!(number)),
            (Reading::Plain, Cell::Real(number)) => Ok(json!(if *number > 0.0 { "Infinity" } else { "-Infinity" })),
            (Reading::Boolean, Cell::Integer(number @ (0 | 1))) => Ok(json!(*number == 1)),
            (Reading::Time, Cell::Integer(number)) => self.time_of_number(column, *number as f64),
            (Reading::Time, Cell::Real(number)) => self.time_of_number(column, *number),
            _ => Err("does not fit the column's type".into()),
        }
    }

    fn time_of_number(&self, column: &Column, number: f64) -> Result<Value, String> {
        let unknown = "is a number, and the file does not say how it counts: pass --times, such as --times seconds";
        column.count.ok_or(unknown)?.time(number, self.notation.zone.as_ref()).map(Value::from)
    }

    fn read_text(&self, column: &Column, reading: Reading, text: String) -> Result<Value, String> {
        let of_dates = || Notation { order: self.notation.order.or(column.order), ..self.notation.clone() };
        match reading {
            Reading::Plain | Reading::Id => Ok(text.into()),
            Reading::Boolean => self.notation.exactly(Kind::Boolean, &text),
            Reading::Date | Reading::Time if text.contains("infinity") => Err("is not a definite time".into()),
            Reading::Date | Reading::Time if text.is_empty() => Ok(Value::Null),
            Reading::Date => of_dates().exactly(Kind::Date, &text),
            Reading::Time => of_dates().exactly(Kind::Instant, &without_spaces(&text).unwrap_or(text)),
            Reading::Json => match self.notation.exactly(Kind::Json, &text)? {
                value if depth(&value) < DEPTH_LIMIT => Ok(value),
                _ => Err("is nested too deeply".into()),
            },
            Reading::List if text.is_empty() => Ok(json!([])),
            Reading::List => {
                let items: Vec<String> = serde_json::from_str(&text).map_err(|_| "is not a list of texts")?;
                Ok(items.into())
            }
        }
    }

    /// Returns the text that stands for a value in an id. It is empty for null.
    pub fn id(&self, cell: &Cell) -> Result<String, String> {
        Ok(match cell {
            Cell::Null => String::new(),
            Cell::Integer(number) => number.to_string(),
            Cell::Real(number) => number.to_string(),
            Cell::Text(bytes) => self.text(bytes)?,
            Cell::Blob(bytes) => sdk::hex(bytes),
        })
    }

    fn text(&self, bytes: &[u8]) -> Result<String, String> {
        let decoded = || Some(self.encoding?.decode_without_bom_handling_and_without_replacement(bytes)?.into_owned());
        let text = String::from_utf8(bytes.into()).ok().or_else(decoded);
        text.ok_or_else(|| "is not UTF-8: pass its encoding, such as --encoding windows-1252".into())
    }
}

/// Returns the start of a value, for a message.
pub fn shown(cell: &Cell) -> String {
    match cell {
        Cell::Null => "null".into(),
        Cell::Integer(number) => number.to_string(),
        Cell::Real(number) => number.to_string(),
        Cell::Text(bytes) => format!("\"{:.40}\"", String::from_utf8_lossy(bytes)),
        Cell::Blob(_) => "a blob".into(),
    }
}

/// Joins the parts of a time such as `2024-01-31 09:15:00 +01:00`. Go writes the name of the zone after them.
fn without_spaces(text: &str) -> Option<String> {
    let joined = match text.split(' ').collect::<Vec<_>>()[..] {
        [day, time] => format!("{day}T{time}"),
        [day, time, offset, ..] => format!("{day}T{time}{offset}"),
        _ => return None,
    };
    joined.parse::<Timestamp>().is_ok().then_some(joined)
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}
