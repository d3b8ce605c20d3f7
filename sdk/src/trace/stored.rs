//! The stored form of a trace context, which is 48 hex digits.
//!
//! The JSON of a message or a job has it as a last field.

use super::{NONE, Trace, current, is_on};
use data_encoding::HEXLOWER;

const DIGITS: usize = 48;
const START: &[u8] = br#","~trace":""#;
const END: &[u8] = br#""}"#;
/// A longer job gets no context, which could push it over the size limit of its row.
const BODY_BYTES_MAX: usize = 60 << 10;

/// Returns the current context for storing. It is empty if there is none.
pub fn save() -> String {
    digits().map(|digits| String::from_utf8_lossy(&digits).into_owned()).unwrap_or_default()
}

/// The inverse of [`save`].
pub fn parse(saved: &str) -> Trace {
    decode(saved.as_bytes()).unwrap_or(NONE)
}

/// Returns the context in the JSON of a message or a job.
pub fn of_body(json: &[u8]) -> Trace {
    let field = json.strip_suffix(END).and_then(|json| json.split_last_chunk::<DIGITS>());
    field.filter(|(before, _)| before.ends_with(START)).and_then(|(_, digits)| decode(digits)).unwrap_or(NONE)
}

/// Adds the current context to the JSON of a job, if its row has room.
pub(crate) fn stamp(json: Vec<u8>) -> Vec<u8> {
    if json.len() <= BODY_BYTES_MAX { stamp_message(json) } else { json }
}

/// Adds the current context to a JSON object that has fields.
pub(crate) fn stamp_message(mut json: Vec<u8>) -> Vec<u8> {
    if let Some(digits) = digits()
        && json.len() >= 3
        && json.ends_with(b"}")
    {
        json.pop();
        json.reserve(START.len() + DIGITS + END.len());
        json.extend_from_slice(START);
        json.extend_from_slice(&digits);
        json.extend_from_slice(END);
    }
    json
}

/// Removes the context from the parsed form of `json`, because the request's type may refuse unknown fields.
pub(crate) fn unstamp(json: &[u8], parsed: &mut serde_json::Value) {
    if let Some(fields) = parsed.as_object_mut().filter(|_| is_on(&of_body(json))) {
        fields.remove("~trace");
    }
}

fn digits() -> Option<[u8; DIGITS]> {
    let context = current();
    is_on(&context).then(|| {
        let mut digits = [0; DIGITS];
        HEXLOWER.encode_mut(&context.trace, &mut digits[..32]);
        HEXLOWER.encode_mut(&context.span, &mut digits[32..]);
        digits
    })
}

fn decode(digits: &[u8]) -> Option<Trace> {
    if digits.len() != DIGITS {
        return None;
    }
    let mut context = NONE;
    HEXLOWER.decode_mut(&digits[..32], &mut context.trace).ok()?;
    HEXLOWER.decode_mut(&digits[32..], &mut context.span).ok()?;
    Some(context)
}
