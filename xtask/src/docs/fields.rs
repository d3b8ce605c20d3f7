//! Renders a schema as a table with the name, type, meaning and limits of each field, including nested ones.

use super::pages::{entries, escape, items, prose, text};
use serde_json::Value;

/// The maximum nesting depth. It is needed because a type may contain itself.
const DEPTH_MAX: usize = 4;
const LIMITS: [(&str, &str); 7] = [
    ("minimum", "≥"),
    ("maximum", "≤"),
    ("minLength", "length ≥"),
    ("maxLength", "length ≤"),
    ("minItems", "items ≥"),
    ("maxItems", "items ≤"),
    ("maxProperties", "entries ≤"),
];

pub fn table(document: &Value, schema: &Value) -> String {
    match rows(document, schema, "").as_str() {
        "" => "<p>No fields.</p>\n".into(),
        rows => format!("<table>{rows}</table>\n"),
    }
}

/// Renders the table rows for a schema's fields. `outer` is the path to these fields, such as `accounts.`.
fn rows(document: &Value, schema: &Value, outer: &str) -> String {
    let mut out = String::new();
    for (name, field) in entries(&resolve(document, schema)["properties"]) {
        let (path, meaning) = (format!("{outer}{}", escape(name)), prose(&field["description"]));
        let (kind, limits) = (kind(document, field), limits(field));
        out += &format!("<tr><th><code>{path}</code><td><small>{kind}</small><td>{meaning} <small>{limits}</small>\n");
        if outer.matches('.').count() < DEPTH_MAX {
            let inner = field.get("items").or(field.get("additionalProperties")).unwrap_or(field);
            out += &rows(document, inner, &format!("{path}."));
        }
    }
    out
}

/// Returns the underlying schema, following references and removing "or null".
fn resolve<'a>(document: &'a Value, schema: &'a Value) -> &'a Value {
    let schema = schema["anyOf"].get(0).unwrap_or(schema);
    schema["$ref"].as_str().and_then(|path| document.pointer(path.strip_prefix('#')?)).unwrap_or(schema)
}

fn kind(document: &Value, schema: &Value) -> String {
    let schema = resolve(document, schema);
    let words: Vec<_> =
        items(&schema["enum"]).chain(items(&schema["oneOf"]).filter_map(|one| one.get("const"))).map(text).collect();
    match (&schema["items"], &schema["additionalProperties"]) {
        _ if !words.is_empty() => words.join(" | "),
        (item @ Value::Object(_), _) => format!("list of {}", kind(document, item)),
        (_, value @ Value::Object(_)) => format!("map of {}", kind(document, value)),
        _ => schema.get("format").or(schema["type"].get(0)).or(schema.get("type")).map_or("any JSON".into(), text),
    }
}

fn limits(field: &Value) -> String {
    // The minimum and maximum of the integer type itself are not worth showing as limits.
    let tells =
        |limit: &&Value| ![i64::MIN, i64::MAX, i32::MIN.into(), i32::MAX.into()].iter().any(|end| *limit == end);
    let told =
        LIMITS.iter().filter_map(|(key, words)| Some(format!("{words} {}", text(field.get(key).filter(tells)?))));
    told.collect::<Vec<_>>().join(", ")
}
