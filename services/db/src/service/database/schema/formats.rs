//! The values of the keyword `format` that are enforced. A new schema may use no other.

use crate::service::record::field;
use jsonschema::ValidationOptions;
use serde_json::{Value, json};

const KNOWN: &str = "date date-time time duration email idn-email hostname ipv4 ipv6 uri uri-reference iri iri-reference \
    uri-template uuid json-pointer relative-json-pointer regex byte int32 int64 uint32 uint64 float double";
const DATE_BYTES: usize = "2027-01-31".len();

pub fn known() -> impl Iterator<Item = &'static str> {
    KNOWN.split(' ')
}

/// Makes a validator check the formats of strings. Times are read as the fields of a table read them.
pub fn enforce(options: ValidationOptions<'_>) -> ValidationOptions<'_> {
    let is_instant = |text: &str| field::instant(&text.into()).is_some();
    options
        .should_validate_formats(true)
        .with_format("date", move |text: &str| text.len() == DATE_BYTES && is_instant(text))
        .with_format("date-time", move |text: &str| text.len() > DATE_BYTES && is_instant(text))
        .with_format("idn-email", is_international_address)
        .with_format("byte", is_base64)
}

/// Returns the bounds that the format of an integer stands for.
pub fn bounds(format: &str) -> Option<Value> {
    Some(match format {
        "int32" => json!({"minimum": i32::MIN, "maximum": i32::MAX}),
        "int64" => json!({"minimum": i64::MIN, "maximum": i64::MAX}),
        "uint32" => json!({"minimum": 0, "maximum": u32::MAX}),
        "uint64" => json!({"minimum": 0, "maximum": u64::MAX}),
        _ => return None,
    })
}

/// Checks an email address in which any visible character beyond ASCII counts as a letter.
fn is_international_address(text: &str) -> bool {
    let as_ascii = |c: char| if c.is_ascii() || c.is_whitespace() || c.is_control() { c } else { 'a' };
    let address = Value::String(text.chars().map(as_ascii).collect());
    let plain = jsonschema::options().should_validate_formats(true).build(&json!({"format": "email"}));
    plain.is_ok_and(|plain| plain.is_valid(&address))
}

/// Accepts both alphabets, with or without padding.
fn is_base64(text: &str) -> bool {
    let digits = text.strip_suffix("==").or(text.strip_suffix('=')).unwrap_or(text);
    digits.len() % 4 != 1 && digits.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/-_".contains(&byte))
}
