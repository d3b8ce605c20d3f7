//! Generates the shell commands for an example call.

use serde_json::Value;
use wire::coerce::FieldInfo;

/// The width at which commands are wrapped, for narrow terminals and phones.
pub const WIDTH: usize = 78;

/// Returns a command such as `commons call wallet Credit --amount 5`. `request` should hold only the fields that differ
/// from their defaults.
pub fn command(service: &str, endpoint: &str, fields: &[FieldInfo], request: &Value) -> String {
    let flags = request.as_object().into_iter().flatten().map(|(name, value)| {
        // The CLI parses a free-form JSON field as JSON, so a string in such a field needs its quotes.
        let free = fields.iter().any(|field| field.name == *name && field.kind == "JSON");
        match value {
            Value::Bool(true) if !free => format!("--{name}"),
            Value::String(text) if !free => format!("--{name} {}", quoted(text)),
            value => format!("--{name} {}", quoted(&value.to_string())),
        }
    });
    broken(std::iter::once(format!("commons call {service} {endpoint}")).chain(flags))
}

/// Returns a command such as `curl localhost:8080/v1/wallet/Credit -H … -d '{"amount":5}'`.
pub fn curl(service: &str, endpoint: &str, request: &Value) -> String {
    broken([
        format!("curl localhost:8080/v1/{service}/{endpoint}"),
        "-H 'Content-Type: application/json'".to_string(),
        format!("-d {}", quoted(&request.to_string())),
    ])
}

/// Joins the parts of a command, and wraps it with as many parts on each line as fit.
fn broken(parts: impl IntoIterator<Item = String>) -> String {
    let mut lines: Vec<String> = vec![];
    for part in parts {
        let room = if lines.len() > 1 { WIDTH - 4 } else { WIDTH - 2 };
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + part.chars().count() <= room => {
                line.push(' ');
                line.push_str(&part);
            }
            _ => lines.push(part),
        }
    }
    lines.join(" \\\n  ")
}

/// Quotes text for a POSIX shell, if it needs quoting.
pub fn quoted(text: &str) -> String {
    let plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:@%+,".contains(letter);
    if !text.is_empty() && text.chars().all(plain) {
        text.to_string()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}
