//! Converts the value of a CSV cell or of a JSON field to the type that the table expects.

use super::csv::Cell;
use super::dates::{self, Order};
use super::fields::{Field, Kind};
use super::numbers::{self, Mark};
use super::parsed::Parsed;
use super::{arrays, firebase, json};
use jiff::tz::TimeZone;
use serde_json::Value;
use wire::exact;

/// An error quotes this many characters of a value.
const QUOTED_CHARS_MAX: usize = 40;
/// The texts that databases write for null. In a field that cannot hold them, they mean that there is no value.
const NULLS: [&str; 3] = ["null", "NULL", "\\N"];

const DEFAULTED: &str = "null or an empty value is left out, so a new record gets the field's default";
const LEFT_OUT: &str = "null or an empty value is left out, so it does not replace a stored value either";
const NULL_AS_TEXT: &str = "NULL or \\N is stored as text; name it with --null if it means no value";
const JSON_AS_TEXT: &str = "JSON inside a text stays text, unless the field's type has array or object and no string";
const ROUNDED: &str = "a number is rounded to about 16 digits; a field of the type string keeps them all";
const TRIMMED: &str = "surrounding spaces or a leading apostrophe are removed; --literal keeps them";
const REWRITTEN: &str = "a date or time is rewritten in the form of RFC 3339; --literal keeps it";
const NOT_A_TIME: &str = "a text is not a definite date or time, and is stored as it is; see --dates and --time-zone";

/// The file's conventions for numbers and dates, which are used to read ambiguous values.
#[derive(Clone, Default)]
pub struct Notation {
    pub mark: Option<Mark>,
    /// Whether `1.234` is read as a fraction if `mark` is unknown. It is false for a file delimited by semicolons.
    pub prefers_point: bool,
    pub order: Option<Order>,
    /// Whether `order` comes from the other dates of a JSON file, which release 0.1.3 did not compare.
    pub is_order_inferred: bool,
    /// Whether `02.03.2024` is in February. Only the user can say so, because such dates are nearly always day-first.
    pub has_month_before_point: bool,
    pub zone: Option<TimeZone>,
    /// The texts that mean null.
    pub nulls: Vec<String>,
    /// Whether text is kept exactly as it is written.
    pub is_literal: bool,
    /// Whether the table refuses a text that is not a definite date or time.
    pub checks_times: bool,
}

/// A field's value, or `None` if the record does not get the field.
type Converted = Result<Option<Value>, String>;

impl Notation {
    pub fn with_point(&self) -> Notation {
        Notation { mark: Some(Mark::Point), ..self.clone() }
    }

    /// Returns the text of a cell, or `None` if `--null` names it.
    pub fn text_of<'a>(&self, cell: &'a Cell) -> Option<&'a str> {
        let text = cell.literal.as_ref().filter(|_| self.is_literal).unwrap_or(&cell.text);
        (cell.is_quoted || !self.nulls.contains(text)).then_some(text.as_str())
    }

    /// Converts a cell of a CSV file.
    pub fn cell(&self, field: &Field, cell: &Cell, row: &mut Parsed) -> Converted {
        let kind = field.kind.unwrap_or(Kind::Text);
        let is_text = matches!(kind, Kind::Text | Kind::Id);
        // Some programs quote every cell, so `""` usually counts as an empty text only if the field is required.
        let is_missing = cell.text.is_empty() && !(cell.is_quoted && field.is_required);
        let text = self.text_of(cell);
        let value = match text {
            None => null(field, row),
            Some("") if is_missing && !(cell.is_quoted && self.is_literal) => required_null(field),
            Some(text) if self.is_literal && kind == Kind::Id && !text.is_empty() => Some(text.into()),
            Some(text)
                if !self.is_literal && (is_text || kind == Kind::Integer) && numbers::is_rounded(text.trim()) =>
            {
                let why =
                    "was rounded by a spreadsheet: format the column as text and enter it again, or pass --literal";
                return Err(problem(field, text, why));
            }
            Some(text) => self.text(field, kind, text, row)?,
        };
        if is_text && !self.is_literal && cell.literal.is_some() {
            row.warn(&field.name, TRIMMED);
        }
        if kind == Kind::Text && !cell.is_quoted && matches!(text, Some("NULL" | "\\N")) {
            row.warn(&field.name, NULL_AS_TEXT);
        }
        if is_missing || (kind != Kind::Text && !field.is_guessed && means_nothing(&cell.text)) {
            row.released.extend(value.is_some().then(|| (field.name.clone(), None)));
        } else if text.is_none_or(|text| is_text && text != cell.text) {
            row.released.push((field.name.clone(), Some(cell.text.as_str().into())));
        }
        Ok(value)
    }

    /// Returns the other value that a cell has if its column changes between text and the cell's own type.
    pub fn retyped(&self, text: &str, value: &Value) -> Option<Value> {
        let kind = Some(guess(text, true)).filter(|kind| *kind != Kind::Text)?;
        let typed = match value {
            Value::String(_) => self.read(&Field::default(), kind, text, &mut Parsed::default()).ok()?,
            typed => typed.clone(),
        };
        let printed = typed.to_string();
        (printed != text).then(|| if value.is_string() { typed } else { text.into() })
    }

    /// Converts the value of a JSON field. `fractions` has the digits of the doubles in it.
    pub fn value(&self, field: &Field, value: Value, fractions: &[&str], row: &mut Parsed) -> Converted {
        let name = || field.name.clone();
        let is_exact = fractions.iter().all(|digits| is_double(digits));
        if matches!(field.kind, Some(Kind::Text | Kind::Id)) && exact::as_f64(&value).is_some() {
            let shortest = exact::print(value.to_string());
            let digits = fractions.last().filter(|_| field.kind == Some(Kind::Text) || !is_exact);
            let Some(digits) = digits else { return Ok(Some(shortest.into())) };
            row.released.push((name(), Some(shortest.into())));
            return Ok(Some((*digits).into()));
        }
        if !is_exact {
            row.warn(&field.name, ROUNDED);
        }
        Ok(match (field.kind, value) {
            (_, Value::Null) => {
                row.released.extend(field.null_was_dropped.then(|| (name(), None)));
                null(field, row)
            }
            (_, Value::String(text)) => self.string(field, text, row)?,
            (Some(Kind::Integer), number) => Some(numbers::whole(number)),
            (Some(Kind::Instant), parts) if parts.is_object() && !self.is_literal => {
                row.released.push((name(), Some(parts.clone())));
                Some(firebase::timestamp(&parts).map_or(parts, Value::from))
            }
            // SQLite stores booleans as 0 and 1.
            (Some(Kind::Boolean), number) if number == 0 || number == 1 => Some((number == 1).into()),
            (_, value) => Some(value),
        })
    }

    /// Converts a JSON string. It is never refused for a field that takes any text.
    fn string(&self, field: &Field, text: String, row: &mut Parsed) -> Converted {
        let kind = field.kind.unwrap_or(Kind::Text);
        if kind != Kind::Text && means_nothing(&text) {
            row.released.push((field.name.clone(), None));
        } else if self.nulls.contains(&text) {
            row.released.push((field.name.clone(), Some(text.as_str().into())));
        }
        Ok(match kind {
            _ if self.nulls.contains(&text) => null(field, row),
            Kind::Id if !text.is_empty() => Some(text.into()),
            Kind::Date | Kind::Instant if means_nothing(&text) && (self.is_literal || field.is_required) => {
                Some(text.into())
            }
            Kind::Date | Kind::Instant if !means_nothing(&text) => match self.read(field, kind, &text, row) {
                Ok(time) if time == text => Some(time),
                time if self.is_literal => {
                    row.released.extend(time.ok().map(|time| (field.name.clone(), Some(time))));
                    Some(text.into())
                }
                Ok(time) => {
                    row.warn(&field.name, REWRITTEN);
                    if self.is_order_inferred
                        && (Notation { order: None, ..self.clone() }).time(kind, text.trim()).is_err()
                    {
                        row.released.push((field.name.clone(), Some(text.as_str().into())));
                    }
                    row.retyped.push((field.name.clone(), text.into()));
                    Some(time)
                }
                Err(why) if self.checks_times => return Err(problem(field, &text, &why)),
                Err(_) => {
                    row.warn(&field.name, NOT_A_TIME);
                    Some(text.into())
                }
            },
            _ => {
                if field.kind.is_none() && !self.is_literal && guess(&text, false) == Kind::Json {
                    row.warn(&field.name, JSON_AS_TEXT);
                }
                self.text(field, kind, &text, row)?
            }
        })
    }

    /// Converts a text that may stand for no value.
    fn text(&self, field: &Field, kind: Kind, text: &str, row: &mut Parsed) -> Converted {
        let is_nothing = if kind == Kind::Text { text.is_empty() && field.forbids_empty } else { means_nothing(text) };
        if is_nothing {
            return Ok(required_null(field).or_else(|| leave_out(field, row)));
        }
        self.read(field, kind, text, row).map(Some).map_err(|why| problem(field, text, &why))
    }

    /// Converts a text to a type, unless that would round a number.
    pub fn exactly(&self, kind: Kind, text: &str) -> Result<Value, String> {
        let mut row = Parsed::default();
        let value = self.read(&Field::default(), kind, text, &mut row)?;
        if row.warnings.is_empty() { Ok(value) } else { Err("has a number that would be rounded".into()) }
    }

    fn read(&self, field: &Field, kind: Kind, text: &str, row: &mut Parsed) -> Result<Value, String> {
        let trimmed = text.trim();
        Ok(match kind {
            Kind::Text | Kind::Id => text.into(),
            Kind::Integer | Kind::Number => {
                let number = numbers::read(trimmed, self.mark, self.prefers_point)?;
                let is_long_integer =
                    !number.is_f64() && number.as_f64().is_some_and(|n| n.abs() >= numbers::EXACT_MAX);
                if !is_long_integer && number.as_f64().is_some_and(|number| !numbers::is_exact(trimmed, number)) {
                    row.warn(&field.name, ROUNDED);
                }
                number
            }
            Kind::Boolean => match trimmed.to_lowercase().as_str() {
                "true" | "t" | "yes" | "y" | "1" => true.into(),
                "false" | "f" | "no" | "n" | "0" => false.into(),
                _ => return Err("is neither true nor false".into()),
            },
            Kind::Date | Kind::Instant => match self.has_month_before_point.then(|| dates::with_slashes(trimmed)) {
                Some(Some(slashed)) => {
                    row.released.push((field.name.clone(), self.time(kind, trimmed).ok()));
                    self.time(kind, &slashed)?
                }
                _ => self.time(kind, trimmed)?,
            },
            Kind::List if trimmed.starts_with('{') => {
                let list = arrays::parse(trimmed).ok_or(r#"is not a list, such as ["a", "b"] or {a,b}"#)?;
                // PostgreSQL writes numbers with a point, whatever the rest of the file does.
                let notation = Notation { mark: Some(Mark::Point), zone: self.zone.clone(), ..Notation::default() };
                notation.items(field, list, row).map_err(|why| format!("has an item that {why}"))?
            }
            Kind::List | Kind::Json => {
                let value = exact::parse(trimmed).map_err(|_| r#"is not JSON, such as ["a", "b"]"#)?;
                if !json::fractions(trimmed).iter().all(|(_, digits)| is_double(digits)) {
                    row.warn(&field.name, ROUNDED);
                }
                value
            }
        })
    }

    fn time(&self, kind: Kind, text: &str) -> Result<Value, String> {
        Ok(match kind {
            // PostgreSQL has these two in its dates and times. They sort before and after all others as text, too.
            _ if ["infinity", "-infinity"].contains(&text) => text.into(),
            Kind::Date => dates::date(text, self.order)?.to_string().into(),
            // A time in RFC 3339 stays as it is written.
            _ if is_rfc_3339(text) => text.into(),
            _ => dates::instant(text, self.order, self.zone.as_ref())?.into(),
        })
    }

    /// Converts the texts in a PostgreSQL array to the type of the field's items.
    fn items(&self, field: &Field, value: Value, row: &mut Parsed) -> Result<Value, String> {
        match (value, field.item_kind) {
            (Value::Array(items), _) => items.into_iter().map(|item| self.items(field, item, row)).collect(),
            (Value::String(text), Some(kind)) if kind != Kind::List => self.read(field, kind, &text, row),
            (other, _) => Ok(other),
        }
    }
}

fn means_nothing(text: &str) -> bool {
    text.trim().is_empty() || NULLS.contains(&text.trim())
}

fn null(field: &Field, row: &mut Parsed) -> Option<Value> {
    if field.allows_null { Some(Value::Null) } else { leave_out(field, row) }
}

/// Returns null for a field whose type names null, if a record without the field would be refused.
fn required_null(field: &Field) -> Option<Value> {
    (field.is_required && field.names_null && !field.has_default).then_some(Value::Null)
}

fn leave_out(field: &Field, row: &mut Parsed) -> Option<Value> {
    row.warn(&field.name, if field.has_default { DEFAULTED } else { LEFT_OUT });
    None
}

fn problem(field: &Field, text: &str, why: &str) -> String {
    let shown: String = text.chars().take(QUOTED_CHARS_MAX).collect();
    format!("{}: {shown:?} {why}", field.name)
}

/// Returns whether a double keeps all digits of a JSON number.
fn is_double(digits: &str) -> bool {
    digits.parse().is_ok_and(|number| numbers::is_exact(digits, number))
}

fn is_rfc_3339(text: &str) -> bool {
    let has_offset = text.ends_with('Z') || text.as_bytes().iter().rev().nth(2) == Some(&b':');
    let has_seconds = text.get(10..11) == Some("T") && text.get(16..17) == Some(":");
    has_offset && has_seconds && (text.parse::<jiff::Timestamp>().is_ok() || text.starts_with("9999-12-31"))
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
