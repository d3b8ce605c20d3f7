//! Describes an installation in the same form as a built-in service, for the CLI, the console, MCP and OpenAPI.

mod outline;
mod request;

pub use outline::outline;
pub use request::typed;

use guest::http::BODY_BYTES_MAX;
use sdk::describe::{Described, DescribedEndpoint, DescribedError, Field};
use serde_json::{Value, json};
use service_package::{Declaration, Interface};
use wire::{JsonObject, Kind};

/// Describes the installation `name`. Its schemas stay as their author wrote them, so the conventions of built-in
/// services, such as zero values and integers in strings, do not apply to them.
pub fn installation(name: &str, interface: &Interface) -> Described {
    Described {
        name: name.into(),
        display_name: name.into(),
        category: "installed".into(),
        summary: interface.summary.clone(),
        endpoints: interface.endpoints.iter().map(|(name, declared)| endpoint(name, declared)).collect(),
    }
}

/// Describes one endpoint. Unless it is a stream, it is shown as a query if it only reads, and otherwise as a handler.
pub fn endpoint(name: &str, declared: &Declaration) -> DescribedEndpoint {
    let (request, response) = (object(&declared.request), object(&declared.response));
    let audience = match (declared.visitors, declared.end_users) {
        (true, _) => "Open to end users, whether or not they are signed in.",
        (false, true) => "Open to end users who are signed in.",
        (false, false) => "",
    };
    let mut errors: Vec<_> =
        declared.errors.iter().map(|(reason, code)| DescribedError { code: *code, reason: reason.clone() }).collect();
    errors.sort_by_key(|error| error.code);
    DescribedEndpoint {
        name: name.into(),
        summary: declared.summary.clone(),
        doc: format!("{}\n\n{audience}", description(&request)).trim().into(),
        reply: description(&response),
        kind: match (declared.stream, declared.reads) {
            (true, _) => Kind::Stream,
            (false, true) => Kind::Query,
            (false, false) => Kind::Handler,
        },
        key: String::new(),
        sensitive: false,
        body_bytes_max: BODY_BYTES_MAX,
        not_yet: String::new(),
        fields: fields(&outline(&request)),
        reply_fields: fields(&outline(&response)),
        errors,
        lists_errors: true,
        examples: vec![],
        request,
        response,
    }
}

/// Returns a schema for use at `pointer` in a larger document, to which its `$ref`s are then relative.
pub fn embedded(schema: &Value, pointer: &str) -> Value {
    let member = |(key, value): (&String, &Value)| match (key.as_str(), value.as_str()) {
        ("$id" | "$schema", Some(_)) => None,
        ("$ref", Some(target)) => Some((key.clone(), json!(target.replacen('#', pointer, 1)))),
        _ => Some((key.clone(), embedded(value, pointer))),
    };
    match schema {
        Value::Object(members) => members.iter().filter_map(member).collect(),
        Value::Array(items) => items.iter().map(|item| embedded(item, pointer)).collect(),
        other => other.clone(),
    }
}

/// Adds what an author may leave out of the schema of a request or reply.
pub fn object(declared: &JsonObject) -> Value {
    let mut schema = if declared.0.is_empty() { json!({"properties": {}}) } else { declared.0.clone().into() };
    schema["type"] = "object".into();
    schema
}

fn description(schema: &Value) -> String {
    schema["description"].as_str().unwrap_or_default().into()
}

/// Describes the fields of an object, or of each object in a list or map.
fn fields(outline: &Value) -> Vec<Field> {
    let Some(properties) = outline["properties"].as_object() else {
        return outline.get("items").or(outline.get("additionalProperties")).map(fields).unwrap_or_default();
    };
    let field = |(name, part): (&String, &Value)| {
        let is_required = outline["required"].as_array().is_some_and(|all| all.iter().any(|one| one == name));
        let presence = part.get("default").map(|default| format!("default {default}"));
        let presence = presence.or(is_required.then(|| "required".into()));
        let limits = presence.into_iter().chain(wire::limits::describe(part)).collect();
        Field { name: name.clone(), kind: type_name(part), doc: description(part), limits, fields: fields(part) }
    };
    properties.iter().map(field).collect()
}

fn type_name(outline: &Value) -> String {
    if let Some(values) = outline["enum"].as_array() {
        let words = values.iter().map(|value| value.as_str().map_or_else(|| value.to_string(), String::from));
        return format!("one of {}", words.collect::<Vec<_>>().join(", "));
    }
    match outline["type"].as_str().unwrap_or("JSON") {
        "boolean" => "bool".into(),
        "string" if outline["format"] == "date-time" => "RFC 3339 time".into(),
        "array" => format!("list of {}", type_name(&outline["items"])),
        other => other.into(),
    }
}
