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
    Ok(between(&old, &serde_json::from_slice(&std::fs::read(paths::root().join(DOCUMENT))?)?))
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
