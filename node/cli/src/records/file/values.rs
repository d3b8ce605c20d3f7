//! Converts the value of a CSV cell or of a JSON field to the type that the table expects.

use super::dates::{self, Order};
use super::fields::{Field, Kind};
use super::numbers::{self, Mark};
use jiff::tz::TimeZone;
use serde_json::Value;
use wire::exact;

/// An error quotes this many characters of a value.
const QUOTED_CHARS_MAX: usize = 40;

/// The file's conventions for numbers and dates, which are used to read ambiguous values.
#[derive(Clone, Default)]
pub struct Notation {
    pub mark: Option<Mark>,
    /// Whether `1.234` is read as a fraction if `mark` is unknown. It is false for a file delimited by semicolons.
    pub prefers_point: bool,
    pub order: Option<Order>,
    pub zone: Option<TimeZone>,
}

impl Notation {
    /// Converts a value. `None` means that the record does not get the field.
    pub fn convert(&self, field: &Field, value: Value) -> Result<Option<Value>, String> {
        let is_number = exact::as_f64(&value).is_some();
        Ok(Some(match (field.kind, value) {
            (_, Value::Null) if !field.allows_null => return Ok(None),
            (Some(kind), Value::String(text)) => {
                return self.read(kind, &text).map_err(|why| {
                    let shown: String = text.chars().take(QUOTED_CHARS_MAX).collect();
                    format!("{}: {shown:?} {why}", field.name)
                });
            }
            (Some(Kind::Text | Kind::Id), number) if is_number => exact::print(number.to_string()).into(),
            (Some(Kind::Integer), number) => numbers::whole(number),
            // SQLite stores booleans as 0 and 1.
            (Some(Kind::Boolean), number) if number == 0 || number == 1 => (number == 1).into(),
            (_, value) => value,
        }))
    }

    fn read(&self, kind: Kind, text: &str) -> Result<Option<Value>, String> {
        let trimmed = text.trim();
        Ok(Some(match kind {
            Kind::Text | Kind::Id | Kind::Integer if numbers::is_rounded(trimmed) => {
                return Err("was rounded by a spreadsheet: format the column as text, and enter it again".into());
            }
            Kind::Text => text.into(),
            _ if trimmed.is_empty() || ["null", "NULL", "\\N"].contains(&trimmed) => return Ok(None),
            Kind::Id => text.into(),
            Kind::Integer | Kind::Number => numbers::read(trimmed, self.mark, self.prefers_point)?,
            Kind::Boolean => match trimmed.to_lowercase().as_str() {
                "true" | "t" | "yes" | "y" | "1" => true.into(),
                "false" | "f" | "no" | "n" | "0" => false.into(),
                _ => return Err("is neither true nor false".into()),
            },
            Kind::Date => dates::date(trimmed, self.order)?.to_string().into(),
            // A time in RFC 3339 stays as it is written.
            Kind::Instant if is_rfc_3339(trimmed) => trimmed.into(),
            Kind::Instant => dates::instant(trimmed, self.order, self.zone.as_ref())?.into(),
            Kind::Json => exact::parse(trimmed).map_err(|_| r#"is not JSON, such as ["a", "b"]"#)?,
        }))
    }
}

fn is_rfc_3339(text: &str) -> bool {
    let has_offset = text.ends_with('Z') || text.as_bytes().iter().rev().nth(2) == Some(&b':');
    let has_seconds = text.get(10..11) == Some("T") && text.get(16..17) == Some(":");
    has_offset && has_seconds && text.parse::<jiff::Timestamp>().is_ok()
}

/// Guesses a cell's type from its text, for a column that has no type in the schema.
pub fn guess(text: &str, allows_comma: bool) -> Kind {
    match text {
        _ if numbers::is_plain(text, allows_comma) => Kind::Number,
        _ if text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false") => Kind::Boolean,
        _ if text.starts_with(['[', '{']) && exact::parse(text).is_ok() => Kind::Json,
        _ => Kind::Text,
    }
}
