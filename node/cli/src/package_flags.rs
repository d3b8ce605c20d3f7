//! Turns flags into the values of a package's request. Unlike those of a built-in service, they are sent exactly as
//! they were given, and only the node checks them.

use serde_json::Value;
use wire::exact;

/// Gives the texts in `flags` the types that the [outline](node_server::described::outline) of their schema has.
pub fn typed(outline: &Value, flags: Value) -> Value {
    let (kind, item) = (outline["type"].as_str(), &outline["items"]);
    match flags {
        Value::Object(fields) => {
            let field = |(name, value): (String, Value)| {
                let value = typed(outline["properties"].get(&name).unwrap_or(&outline["additionalProperties"]), value);
                (name, value)
            };
            fields.into_iter().map(field).collect()
        }
        Value::Array(repeated) => repeated.into_iter().map(|value| typed(item, value)).collect(),
        Value::String(text) => match (kind, text.trim_start().chars().next()) {
            (Some("string"), _) => text.into(),
            (Some("array"), None) => Value::Array(vec![]),
            (Some("array"), Some('{')) => Value::Array(vec![typed(item, text.into())]),
            (Some("array"), first) if first != Some('[') => {
                text.split(',').map(|part| typed(item, part.into())).collect()
            }
            _ => exact::parse(&text).unwrap_or_else(|_| text.into()),
        },
        other => other,
    }
}

/// Returns the path of the field that a flag such as `address.post-code` names. The keys of a map stay as they are.
pub fn path(mut outline: &Value, flag: &str) -> Vec<String> {
    let mut path = vec![];
    for part in flag.split('.') {
        let mut names = outline["properties"].as_object().into_iter().flat_map(|properties| properties.keys());
        let is_exact = outline["properties"].get(part).is_some();
        let name = names.find(|name| !is_exact && is_same_name(name, part)).map_or(part, String::as_str);
        path.push(name.to_string());
        outline = outline["properties"].get(name).unwrap_or(&outline["additionalProperties"]);
    }
    path
}

/// Compares names without regard to case, hyphens and underscores.
pub fn is_same_name(one: &str, other: &str) -> bool {
    let plain = |name: &str| name.replace(['-', '_'], "").to_lowercase();
    plain(one) == plain(other)
}
