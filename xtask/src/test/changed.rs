//! Finds the endpoints whose API differs from the latest release's.

use crate::drill::RELEASED;
use crate::paths;
use anyhow::Result;
use serde_json::Value;
use std::collections::BTreeSet;
use std::process::Command;

const DOCUMENT: &str = "services/openapi.json";
/// Every endpoint refers to this type, so a change to it does not count as a change of each one.
const ERROR: &str = "/components/schemas/Error";

/// Returns names such as `db/Read`. In a checkout without the release's commit, every endpoint counts as changed.
pub fn endpoints() -> Result<BTreeSet<String>> {
    let shown =
        Command::new("git").args(["show", &format!("{RELEASED}:{DOCUMENT}")]).current_dir(paths::root()).output()?;
    let old = serde_json::from_slice(&shown.stdout).unwrap_or_default();
    let new = serde_json::from_slice(&std::fs::read(paths::root().join(DOCUMENT))?)?;
    Ok(between(&without_headers(old), &without_headers(new)))
}

/// Removes the headers, which belong to the HTTP layer. Like a change to [`ERROR`], one to them would select every endpoint.
fn without_headers(mut document: Value) -> Value {
    for operation in members(document.get_mut("paths")).flat_map(|path| members(Some(path))) {
        if let Some(Value::Array(parameters)) = operation.get_mut("parameters") {
            parameters.retain(|parameter| parameter.get("$ref").is_none());
        }
        for response in members(operation.get_mut("responses")).filter_map(Value::as_object_mut) {
            response.remove("headers");
        }
    }
    document
}

fn members(object: Option<&mut Value>) -> impl Iterator<Item = &mut Value> {
    object.and_then(Value::as_object_mut).into_iter().flat_map(|object| object.values_mut())
}

fn between(old: &Value, new: &Value) -> BTreeSet<String> {
    let is_changed = |(path, operations): &(&String, &Value)| {
        let mut used = BTreeSet::new();
        collect_references(new, operations, &mut used);
        used.remove(ERROR);
        old["paths"][path] != **operations || used.iter().any(|pointer| old.pointer(pointer) != new.pointer(pointer))
    };
    let changed = new["paths"].as_object().into_iter().flatten().filter(is_changed);
    changed.filter_map(|(path, _)| Some(path.strip_prefix("/v1/")?.into())).collect()
}

/// Adds the JSON pointer of each part of the document that `value` refers to, directly or not.
fn collect_references<'a>(document: &'a Value, value: &'a Value, found: &mut BTreeSet<&'a str>) {
    let pointer = value["$ref"].as_str().and_then(|reference| reference.strip_prefix('#'));
    let target = pointer.filter(|pointer| found.insert(pointer)).and_then(|pointer| document.pointer(pointer));
    let fields = value.as_object().into_iter().flat_map(|object| object.values());
    for inner in fields.chain(value.as_array().into_iter().flatten()).chain(target) {
        collect_references(document, inner, found);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_shared_header_is_no_change_but_a_parameter_of_the_endpoint_is() {
        let document = |header: &str, field: &str| {
            let parameters = json!([{"$ref": format!("#/components/parameters/{header}")}, {"name": field}]);
            let get = json!({"parameters": parameters, "responses": {"200": {"headers": {header: {}}}}});
            without_headers(json!({"paths": {"/v1/a/Get": {"get": get}}}))
        };
        assert!(between(&document("A", "id"), &document("B", "id")).is_empty());
        assert_eq!(between(&document("A", "id"), &document("A", "key")).len(), 1);
    }

    #[test]
    fn an_endpoint_has_changed_if_a_nested_type_other_than_the_error_has() {
        let old = json!({
            "paths": {"/v1/a/Get": [{"$ref": "#/outer"}], "/v1/b/Get": {"$ref": format!("#{ERROR}")}, "/v1/c/Get": {}},
            "outer": {"self": {"$ref": "#/outer"}, "field": {"$ref": "#/inner"}},
            "inner": 1,
        });
        assert!(between(&old, &old).is_empty());
        assert_eq!(between(&Value::Null, &old).len(), 3);
        let mut new = old.clone();
        (new["inner"], new["paths"]["/v1/c/Put"]) = (json!(2), json!({}));
        new["components"] = json!({"schemas": {"Error": 1}});
        assert_eq!(Vec::from_iter(between(&old, &new)), ["a/Get", "c/Put"]);
    }
}
