//! Writes a JSON Schema as a TypeScript type.

use node_command::output;
use node_push::model::json_schema::{items, strings};
use serde_json::{Value, json};

/// After this many `$ref`s in a row, a type becomes `unknown`. That ends a recursion, which a push would refuse.
const REFERENCES_MAX: usize = 6;
pub const OPEN: &str = "[field: string]: unknown";
/// A `type` that JSON Schema lacks. It stands for a `File` or another `Blob`, and appears only in TypeScript.
pub const BLOB: &str = "Blob";

/// Turns `app/open_tasks` into `AppOpenTasks`.
pub fn pascal_case(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.map(|word| word[..1].to_uppercase() + &word[1..]).collect()
}

/// Returns a doc comment that `text` cannot end, or nothing if it is empty.
pub fn comment(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("/** {} */ ", output::one_line(text).replace("*/", "* /")) }
}

/// Returns the schema with each `$ref` replaced by what it points to.
pub fn inlined(schema: &Value, root: &Value, references: usize) -> Value {
    match schema {
        Value::Array(list) => list.iter().map(|item| inlined(item, root, references)).collect(),
        Value::Object(fields) => {
            let pointer = schema["$ref"].as_str();
            let target = pointer
                .and_then(|pointer| root.pointer(pointer.strip_prefix('#')?))
                .filter(|_| references < REFERENCES_MAX);
            let mut all = target
                .and_then(|target| inlined(target, root, references + 1).as_object().cloned())
                .unwrap_or_default();
            let own = fields.iter().filter(|(key, _)| *key != "$defs" && (*key != "$ref" || pointer.is_none()));
            all.extend(own.map(|(key, value)| (key.clone(), inlined(value, root, references))));
            all.into()
        }
        other => other.clone(),
    }
}

pub fn property(name: &str) -> String {
    let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if is_word && name.starts_with(|first: char| !first.is_ascii_digit()) {
        name.into()
    } else {
        json!(name).to_string()
    }
}

pub fn type_of(schema: &Value) -> String {
    let literal = |value: &Value| if value.is_object() { "unknown".into() } else { value.to_string() };
    let implied = [("properties", "object"), ("items", "array")].iter().find(|(key, _)| schema.get(key).is_some());
    let kinds = schema["type"].as_str().or(implied.map(|(_, kind)| *kind).filter(|_| !schema["type"].is_array()));
    let kinds = kinds.map_or_else(|| strings(&schema["type"]), |kind| vec![kind.into()]);
    let options: Vec<String> = match (schema.get("const"), schema["enum"].as_array()) {
        _ if *schema == false => return "never".into(),
        (Some(only), _) => vec![literal(only)],
        (None, Some(all)) => all.iter().map(literal).collect(),
        (None, None) if kinds.is_empty() => return combined(schema, None),
        (None, None) => kinds.iter().map(|kind| of_kind(kind, schema)).collect(),
    };
    if options.is_empty() { "never".into() } else { options.join(" | ") }
}

fn of_kind(kind: &str, schema: &Value) -> String {
    match kind {
        "integer" | "number" => "number".into(),
        "string" | "boolean" | "null" | BLOB => kind.into(),
        "array" if schema.get("prefixItems").is_some() => "Array<unknown>".into(),
        "array" => format!("Array<{}>", type_of(&schema["items"])),
        "object" if schema.get("properties").is_none() => {
            format!("{{ [field: string]: {} }}", type_of(&schema["additionalProperties"]))
        }
        "object" => object(schema, vec![], false),
        _ => "unknown".into(),
    }
}

/// Returns an object type with the schema's properties and `more` members. It has no other fields unless the schema
/// allows them explicitly, so that a misspelt one is an error.
pub fn object(schema: &Value, mut more: Vec<String>, is_multiline: bool) -> String {
    let required = strings(&schema["required"]);
    if schema.get("additionalProperties").is_some_and(|allowed| *allowed != false)
        && !more.iter().any(|member| member == OPEN)
    {
        more.push(OPEN.into());
    }
    let member = |(name, field): (&String, &Value)| {
        let about = field["description"].as_str().map(comment);
        let mark = if required.contains(name) { "" } else { "?" };
        format!("{}{}{mark}: {}", about.unwrap_or_default(), property(name), type_of(field))
    };
    let members: Vec<String> = schema["properties"].as_object().into_iter().flatten().map(member).chain(more).collect();
    let own = if is_multiline {
        format!("{{\n  {};\n}}", members.join(";\n  "))
    } else {
        format!("{{ {} }}", members.join("; "))
    };
    combined(schema, Some(own))
}

/// Joins a schema's own type with those of its `allOf`, `anyOf` and `oneOf`.
fn combined(schema: &Value, own: Option<String>) -> String {
    let union = |key: &str| {
        schema[key]
            .as_array()
            .filter(|all| !all.is_empty())
            .map(|all| all.iter().map(type_of).collect::<Vec<_>>().join(" | "))
    };
    let others = items(&schema["allOf"]).map(type_of).chain(union("anyOf")).chain(union("oneOf"));
    let parts: Vec<String> = own.into_iter().chain(others.map(|part| format!("({part})"))).collect();
    if parts.is_empty() { "unknown".into() } else { parts.join(" & ") }
}
