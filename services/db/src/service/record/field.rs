//! Fields: how a query, a sort order or an index names a value within a record.
//!
//! A field is a path of names joined by dots, such as `address.city`. A name that is not a plain word is written in
//! backticks or double quotes. A field can also be a [`Function`] of a path, such as `lower(email)`.
//!
//! Fields are passed around and stored as *canonical* text, in which exactly the names that need it are in backticks.
//! Two spellings of one field therefore find the same index.

use crate::api::BAD_PATH;
use sdk::Result;
use serde_json::Value;
use service_support_query::syntax::{Parsed, quoted_name, sign, stop, word};
use std::borrow::Cow;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;
use winnow::ascii::multispace0;
use winnow::combinator::opt;
use winnow::prelude::*;
use winnow::token::{one_of, take_while};

/// This bias is added to the nanoseconds since 1970. It makes every instant of the years 0 to 9999 a positive number of
/// at most 21 digits.
const INSTANT_BIAS_NS: i128 = 10_i128.pow(20);

/// A function of the value at a path. Indexes store its results, so they never change.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Function {
    /// The point in time that an RFC 3339 string denotes.
    Instant,
    /// A string in lower case.
    Lower,
    /// A string in lower case and without accents.
    Unaccent,
    /// The number of items in a list.
    Length,
    /// The integer that a string spells. A number stays as it is.
    Integer,
    /// A string whose runs of digits sort by their value. Different strings have different results.
    Natural,
}

impl Function {
    const ALL: [Self; 6] = [Self::Instant, Self::Lower, Self::Unaccent, Self::Length, Self::Integer, Self::Natural];

    pub fn name(self) -> &'static str {
        match self {
            Self::Instant => "instant",
            Self::Lower => "lower",
            Self::Unaccent => "unaccent",
            Self::Length => "length",
            Self::Integer => "integer",
            Self::Natural => "natural",
        }
    }

    /// Returns the canonical field that applies the function to a canonical path.
    pub fn of(self, path: &str) -> String {
        format!("{}({path})", self.name())
    }

    fn argument(self, field: &str) -> Option<&str> {
        field.strip_suffix(')')?.strip_prefix(self.name())?.strip_prefix('(')
    }

    /// Returns the function's result. `None` counts as missing.
    pub fn apply(self, value: &Value) -> Option<Value> {
        match self {
            Self::Instant => instant(value),
            Self::Lower => Some(lower(value)),
            Self::Unaccent => Some(with_strings(value, service_support_text::fold)),
            Self::Length => Some(value.as_array()?.len().into()),
            Self::Integer if wire::exact::as_f64(value).is_some() => Some(value.clone()),
            Self::Integer => value.as_str()?.parse::<i64>().ok().map(Value::from),
            Self::Natural => Some(value.as_str().map_or_else(|| value.clone(), |text| natural(text).into())),
        }
    }
}

/// Returns the function of a canonical field, if it has one.
pub fn function(field: &str) -> Option<Function> {
    Function::ALL.into_iter().find(|function| function.argument(field).is_some())
}

/// Returns the canonical text of a field that is given on its own, as in `orderBy`.
///
/// No other syntax follows such a field, so its names may contain spaces without quotes. `age desc` is still refused,
/// because it is far more likely to be a field with a sort direction than a name.
pub fn canonical(text: &str) -> Result<String> {
    let lower = text.to_ascii_lowercase();
    let is_plausible = !lower.starts_with(' ') && ![" ", " asc", " desc"].iter().any(|end| lower.ends_with(end));
    let parsed = (|input: &mut &str| field(input, |c| c == ' ' || continues_name(c))).parse(text).ok();
    parsed.filter(|_| is_plausible).ok_or_else(|| {
        BAD_PATH.because(format!(
            "field {text} is invalid: join names of letters, digits and _ with dots; put other names in backticks"
        ))
    })
}

/// Like [`canonical`], but rejects a function. It is for places where only a stored value makes sense.
pub fn canonical_path(text: &str) -> Result<String> {
    let field = canonical(text)?;
    let subject = match function(&field) {
        None => return Ok(field),
        Some(Function::Instant | Function::Lower) => "instant() and lower() are".into(),
        Some(other) => format!("{}() is", other.name()),
    };
    Err(BAD_PATH
        .because(format!("field {text} is invalid: {subject} allowed only in queries, sort orders and indexes")))
}

/// Parses a field within a query and returns its canonical text.
pub fn parse(input: &mut &str) -> Parsed<String> {
    field(input, continues_name)
}

/// Parses the path of the array in `any(path, …)` and returns its canonical text.
pub fn parse_path(input: &mut &str) -> Parsed<String> {
    path(input, continues_name)
}

/// Fails if `name`, which was parsed from `start`, is called as a function. `input` is what follows the name.
pub fn refuse_call<'a>(start: &'a str, name: &str, input: &mut &'a str) -> Parsed<()> {
    if !input.trim_start().starts_with('(') || !is_plain_name(name) {
        return Ok(());
    }
    *input = start.trim_start();
    let mut known =
        Vec::from_iter(Function::ALL.map(Function::name).into_iter().chain(["any", "count", "distance", "exists"]));
    if known.iter().any(|known| known.eq_ignore_ascii_case(name)) {
        return stop(format!("{name}() cannot be used here"));
    }
    known.sort_unstable();
    stop(format!("there is no function {name:.64}(). The functions are {}", known.join(", ")))
}

fn field(input: &mut &str, continues: fn(char) -> bool) -> Parsed<String> {
    multispace0.parse_next(input)?;
    for function in Function::ALL {
        let mut rest = *input;
        if word(&mut rest, function.name())? && sign(&mut rest, '(')? {
            *input = rest;
            multispace0.parse_next(input)?;
            let start = *input;
            let path = path(input, continues_name)?;
            refuse_call(start, &path, input)?;
            return if sign(input, ')')? { Ok(function.of(&path)) } else { stop("expected ')'") };
        }
    }
    path(input, continues)
}

fn path(input: &mut &str, continues: fn(char) -> bool) -> Parsed<String> {
    let mut path = String::new();
    loop {
        let name = match quoted_name(input)? {
            Some(name) => name,
            None => match opt((one_of(starts_name), take_while(0.., continues)).take()).parse_next(input)? {
                Some(name) => name.to_string(),
                None => return stop("expected a field"),
            },
        };
        if is_plain_name(&name) {
            path += &name;
        } else {
            path += &format!("`{}`", name.replace('`', "``"));
        }
        if opt('.').parse_next(input)?.is_none() {
            return Ok(path);
        }
        path.push('.');
    }
}

/// Returns whether a name needs no quotes, and so is its own canonical text.
pub fn is_plain_name(name: &str) -> bool {
    name.starts_with(starts_name) && name.chars().all(continues_name)
}

/// Returns whether `c` can start an unquoted field name. Field paths are stored as text, so the result must not depend
/// on the Unicode version.
fn starts_name(c: char) -> bool {
    c.is_ascii_alphabetic() || c == '_' || !(c.is_ascii() || c.is_whitespace())
}

fn continues_name(c: char) -> bool {
    starts_name(c) || c.is_ascii_digit() || c == '-'
}

/// Splits a canonical path into its first name and, if there are more names, the rest of the path.
pub fn split_first(path: &str) -> (Cow<'_, str>, Option<&str>) {
    if !path.bytes().any(|byte| matches!(byte, b'.' | b'`')) {
        return (path.into(), None);
    }
    let mut is_quoted = false;
    let dot = path.find(|c: char| {
        is_quoted ^= c == '`';
        c == '.' && !is_quoted
    });
    let (first, rest) = dot.map_or((path, None), |at| (&path[..at], Some(&path[at + 1..])));
    match first.strip_prefix('`').and_then(|name| name.strip_suffix('`')) {
        Some(name) => (name.replace("``", "`").into(), rest),
        None => (first.into(), rest),
    }
}

/// Returns the top-level name under which a record has the values of a canonical field.
pub fn first_name(field: &str) -> String {
    split_first(path_of(field)).0.into_owned()
}

/// Returns the path within a canonical `instant(path)`.
pub fn instant_path(field: &str) -> Option<&str> {
    Function::Instant.argument(field)
}

/// Returns the path within a canonical `lower(path)`.
pub fn lower_path(field: &str) -> Option<&str> {
    Function::Lower.argument(field)
}

/// Returns the path within a canonical `natural(path)`.
pub fn natural_path(field: &str) -> Option<&str> {
    Function::Natural.argument(field)
}

/// Returns the path of a canonical field, without its function.
pub fn path_of(field: &str) -> &str {
    Function::ALL.into_iter().find_map(|function| function.argument(field)).unwrap_or(field)
}

/// Returns the canonical field that has the function of `field`, if any, and another path.
pub fn with_path(field: &str, path: &str) -> String {
    function(field).map_or_else(|| path.into(), |function| function.of(path))
}

/// Applies the function of a canonical field to a value at its path. `None` counts as missing.
pub fn convert<'a>(field: &str, value: &'a Value) -> Option<Cow<'a, Value>> {
    match function(field) {
        Some(function) => function.apply(value).map(Cow::Owned),
        None => Some(Cow::Borrowed(value)),
    }
}

/// Converts a string, or the strings in an array, to lower case.
pub fn lower(value: &Value) -> Value {
    with_strings(value, str::to_lowercase)
}

fn with_strings(value: &Value, convert: fn(&str) -> String) -> Value {
    match value {
        Value::String(text) => convert(text).into(),
        Value::Array(items) => items.iter().map(|item| with_strings(item, convert)).collect(),
        other => other.clone(),
    }
}

/// The text itself follows a null character, so that `7` and `007` stay different.
fn natural(text: &str) -> String {
    format!("{}\0{text}", with_digit_counts(text))
}

/// Returns the start of the `natural()` of every text that starts with `start`, whose last digits may go on.
pub fn natural_start(start: &str) -> String {
    with_digit_counts(start.trim_end_matches(|c: char| c.is_ascii_digit()))
}

/// Replaces the leading zeros of each run of digits by the number of its other digits, as two digits.
fn with_digit_counts(mut text: &str) -> String {
    let mut result = String::with_capacity(text.len() + 8);
    while let Some(start) = text.find(|c: char| c.is_ascii_digit()) {
        let run = text[start..].trim_start_matches('0');
        let (digits, rest) = run.split_at(run.find(|c: char| !c.is_ascii_digit()).unwrap_or(run.len()));
        result += &format!("{}{:02}{digits}", &text[..start], digits.len().min(99));
        text = rest;
    }
    result + text
}

/// Whether a canonical field has several names. Only such a field can pass through an array.
pub fn is_nested(field: &str) -> bool {
    !is_search(field) && split_first(path_of(field)).1.is_some()
}

/// Converts an RFC 3339 time, or a `YYYY-MM-DD` date at midnight UTC, to a string that sorts chronologically.
/// Indexes store that string, so its form never changes.
pub fn instant(value: &Value) -> Option<Value> {
    let text = value.as_str()?;
    let text: Cow<str> = match text.len() {
        10 => format!("{text}T00:00:00Z").into(),
        _ if has_short_offset(text) => format!("{text}:00").into(),
        _ => text.into(),
    };
    Some(instant_at(OffsetDateTime::parse(&text, &Rfc3339).ok()?.unix_timestamp_nanos()))
}

/// Like [`instant`], for a number of nanoseconds since 1970.
pub fn instant_at(ns: i128) -> Value {
    format!("t{:021}", ns + INSTANT_BIAS_NS).into()
}

/// Reverses [`instant`]. The time is in UTC, and has more than three decimals only if it needs them.
pub fn time_of_instant(instant: &str) -> Option<String> {
    let ns = instant.strip_prefix('t')?.parse::<i128>().ok()? - INSTANT_BIAS_NS;
    let at = OffsetDateTime::from_unix_timestamp_nanos(ns).ok()?;
    let (hour, minute, second, nanosecond) = at.to_hms_nano();
    let decimals = format!("{nanosecond:09}");
    Some(format!("{}T{hour:02}:{minute:02}:{second:02}.{:0<3}Z", at.date(), decimals.trim_end_matches('0')))
}

/// Whether a time ends in an offset of whole hours, as PostgreSQL prints it: `2025-04-02 09:15:00+00`.
pub fn has_short_offset(text: &str) -> bool {
    text.len() > 10 && matches!(text.as_bytes(), [.., b'+' | b'-', b'0'..=b'9', b'0'..=b'9'])
}

/// Returns the canonical paths of a request's list of `fields`, reduced by [`outermost`].
pub fn outermost_paths(fields: &[String]) -> Result<Vec<String>> {
    Ok(outermost(fields.iter().map(|field| canonical_path(field)).collect::<Result<_>>()?))
}

/// Removes duplicates and paths within other paths of the list, which would be copied twice from every record.
pub fn outermost(fields: Vec<String>) -> Vec<String> {
    let mut kept: Vec<String> = vec![];
    for field in &fields {
        let holds_it = |outer: &String| field.strip_prefix(outer.as_str()).is_some_and(|rest| rest.starts_with('.'));
        if !kept.contains(field) && !fields.iter().any(holds_it) {
            kept.push(field.clone());
        }
    }
    kept
}

/// Returns whether an index with this name is a search index. No canonical field starts like the name of a search
/// index.
pub fn is_search(name: &str) -> bool {
    name.starts_with("search[")
}
