//! Turns a workbook's cells into JSON.

use calamine::{DataRef, ExcelDateTime};
use serde_json::{Value, json};

/// A spreadsheet keeps 15 digits, so it may have rounded an id from this size on.
const EXACT_MAX: f64 = 1e15;
/// The day after 9999-12-31.
const DAYS_MAX: f64 = 2_958_466.0;
const DAY_SECONDS: f64 = 86_400.0;

pub fn problem(what: &str) -> Value {
    json!({ "problem": what })
}

/// `format` is the code of the cell's number format.
pub fn value(cell: &DataRef, format: &str) -> Value {
    match cell {
        DataRef::Empty => Value::Null,
        DataRef::SharedString(text) => of_text(text),
        DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => of_text(text),
        DataRef::Bool(value) => json!(value),
        DataRef::Int(number) => of_number(*number as f64, format),
        DataRef::Float(number) => of_number(*number, format),
        DataRef::DateTime(time) => of_time(time),
        DataRef::Error(error) => problem(&format!("has the error {error}")),
    }
}

fn of_text(text: &str) -> Value {
    if text.is_empty() { Value::Null } else { text.into() }
}

fn of_number(number: f64, format: &str) -> Value {
    if !number.is_finite() {
        return problem("has a number that is not finite");
    }
    // This is also how a spreadsheet saves such a number as CSV, so imports recognise it as rounded.
    if number.abs() >= EXACT_MAX {
        return format!("{number:.14E}").replace('E', "E+").into();
    }
    if number.fract() != 0.0 {
        return json!(number);
    }
    // A format of zeros shows a postcode such as 01067, which is stored as 1067.
    let (whole, digits) = (number as i64, padded_digits(format));
    if whole >= 0 && whole.to_string().len() < digits { format!("{whole:0digits$}").into() } else { json!(whole) }
}

/// Returns the number of zeros in a format such as `00000-0000`, or 0 if it is the format of an amount.
fn padded_digits(format: &str) -> usize {
    let unquoted: String = format.split('"').step_by(2).collect();
    let of_positives = unquoted.split(';').next().unwrap_or_default();
    if of_positives.contains(['.', ',', '#', '%', 'E', '[']) { 0 } else { of_positives.matches('0').count() }
}

fn of_time(time: &ExcelDateTime) -> Value {
    let days = time.as_f64();
    if !(0.0..DAYS_MAX).contains(&days) {
        return problem("has a date or a time that is out of range");
    }
    if time.is_duration() || days < 1.0 {
        let seconds = (days * DAY_SECONDS).round() as u64;
        return format!("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60).into();
    }
    let (year, month, day, hour, minute, second, millisecond) = time.to_ymd_hms_milli();
    let date = format!("{year:04}-{month:02}-{day:02}");
    match (hour, minute, second, millisecond) {
        (0, 0, 0, 0) => date.into(),
        (.., 0) => format!("{date} {hour:02}:{minute:02}:{second:02}").into(),
        _ => format!("{date} {hour:02}:{minute:02}:{second:02}.{millisecond:03}").into(),
    }
}
