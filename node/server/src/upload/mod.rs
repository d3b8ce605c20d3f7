//! Turns an uploaded file into the value of a request field, for `multipart/form-data` and for the CLI's `@file`.
//!
//! JSON carries bytes as base64, so a file for a byte field is encoded. A file for any other field is decoded as text.

#[cfg(test)]
mod tests;
pub mod vcard;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use charset::{Encoding, UTF_8};
use serde_json::Value;

/// How many nested `$ref`s, optional types and lists are unwrapped in a schema. The bound is needed because a type may
/// contain itself.
const INDIRECTIONS_MAX: usize = 8;
/// The keyword of a field such as a secret, for which a file of one line loses the line end that an editor adds.
const DROPS_LINE_END: &str = "x-commons-drops-line-end";

/// Returns the value of the field at the dotted `path` of a request with this JSON `schema`, when `file` is sent for it.
///
/// The value is the file's text. It is base64 instead if the field holds bytes, if the field is named or documented as
/// taking base64, or if the file is binary and so has no text. `declared` is the character set that the
/// sender names.
pub fn field_value(schema: &Value, path: &str, file: &[u8], declared: Option<&'static Encoding>) -> String {
    if takes_base64(schema, path) || charset::is_binary(file) {
        return STANDARD.encode(file);
    }
    let file = vcard::with_whole_characters(file);
    // HTTP libraries declare Latin-1 or UTF-8 for every file, so the bytes themselves say whether they are UTF-8.
    let declared = declared.filter(|named| *named != UTF_8 && str::from_utf8(&file).is_err());
    let text = charset::decode(&file, declared).into_owned();
    let line = text.trim_end_matches(['\r', '\n']);
    if find(schema, path).1[DROPS_LINE_END] == true && !line.contains(['\r', '\n']) { line.into() } else { text }
}

/// Returns the schemas of a field's object and of the field.
fn find<'a>(root: &'a Value, path: &str) -> (&'a Value, &'a Value) {
    let (mut parent, mut field) = (&Value::Null, root);
    for name in path.trim().split('.') {
        parent = value_type(root, field);
        field = property(parent, name).unwrap_or(&parent["additionalProperties"]);
    }
    (parent, field)
}

fn takes_base64(root: &Value, path: &str) -> bool {
    let (parent, field) = find(root, path);
    let description = field["description"].as_str().unwrap_or_default().to_lowercase();
    // If the object also has an `encoding` field, base64 is only one of the encodings that the caller can choose, so it
    // is not assumed.
    let is_documented = description.contains("base64") && property(parent, "encoding").is_none();
    value_type(root, field)["format"] == "byte" || path.ends_with("base64") || is_documented
}

/// Finds a property by its declared name or its camelCase or snake_case spelling.
fn property<'a>(object: &'a Value, name: &str) -> Option<&'a Value> {
    let properties = object["properties"].as_object()?;
    let name_letters = name.replace('_', "");
    let aliased = || properties.iter().find(|(own, _)| own.replace('_', "").eq_ignore_ascii_case(&name_letters));
    properties.get(name).or_else(|| aliased().map(|(_, schema)| schema))
}

/// Unwraps `$ref`s, optional types and lists, and returns the schema of the value inside.
fn value_type<'a>(root: &'a Value, mut schema: &'a Value) -> &'a Value {
    for _ in 0..INDIRECTIONS_MAX {
        let referenced = schema["$ref"].as_str().and_then(|target| root.pointer(target.strip_prefix('#')?));
        let optional = schema["anyOf"].as_array().and_then(|parts| parts.iter().find(|part| part["type"] != "null"));
        let Some(inner) = referenced.or(optional).or(schema.get("items")) else { break };
        schema = inner;
    }
    schema
}
