//! Tests of the validator.

use super::*;
use service_db::internals::database::schema::validator::{Measure, Validator};

fn compiled(schema: &Value) -> Result<Validator, String> {
    Measure::of(schema).and_then(|_| Validator::new(schema))
}

#[test]
fn schemas_that_could_take_unbounded_work_or_load_other_documents_are_refused() {
    let doubling = Value::from_iter((0..12).map(|n| {
        let next = json!({"$ref": format!("#/$defs/{}", n + 1)});
        (n.to_string(), if n == 11 { json!({}) } else { json!({"if": next, "then": next}) })
    }));
    let unevaluated = (0..15).fold(json!({}), |inner, _| json!({"not": inner, "unevaluatedProperties": false}));
    for (schema, words) in [
        (json!({"$ref": "#"}), "recursive"),
        (json!({"$defs": doubling}), "2000 subschemas"),
        (unevaluated, "2000 subschemas"),
        (json!({"$ref": "other.json"}), "must point into"),
        (json!({"$ref": "#/$defs/missing"}), "must point into"),
        (json!({"$dynamicRef": "#a"}), "not supported"),
        (json!({"$schema": "urn:example:other"}), "$schema"),
        (json!({"pattern": "(a+)\\1"}), "regex"),
        (json!({"pattern": "((\\p{L}{100}){100}){100}"}), "regex"),
    ] {
        let why = compiled(&schema).err().unwrap_or_else(|| panic!("accepted {schema}"));
        assert!(why.contains(words), "{why}");
    }
}

#[test]
fn values_are_validated_as_the_standard_says() {
    let schema = json!({"$defs": {"n": {"type": "integer"}}, "items": {"$ref": "#/$defs/n"}, "pattern": "^(a+)+$"});
    let tests = [(json!([1, 2.0]), true), (json!([1.5]), false), (json!("a".repeat(999) + "b"), false)];
    let tests = tests.map(|(data, valid)| json!({"data": data, "valid": valid}));
    check(&[json!({"schema": schema, "tests": tests})]);
}

#[test]
// tidy: unfinished because the suite is not in the repository, and `--peers` runs this test with it
#[ignore = "needs COMMONS_TEST_INPUTS; `cargo xtask test --peers db` runs it"]
fn the_official_test_suite_passes() {
    let inputs = std::path::PathBuf::from(std::env::var_os("COMMONS_TEST_INPUTS").unwrap());
    let mut groups = Vec::new();
    for file in std::fs::read_dir(inputs.join("json-schema-org+JSON-Schema-Test-Suite/tests/draft2020-12")).unwrap() {
        let path = file.unwrap().path();
        if path.is_file() {
            groups.extend(serde_json::from_str::<Vec<Value>>(&std::fs::read_to_string(path).unwrap()).unwrap());
        }
    }
    check(&groups);
}

/// A group of tests is skipped only if its schema has something that the manual lists as unsupported.
fn check(groups: &[Value]) {
    let (mut passed, mut skipped, mut failed) = (0, 0, vec![]);
    for group in groups {
        let (schema, tests) = (&group["schema"], group["tests"].as_array().unwrap());
        if let Err(why) = Measure::of(schema) {
            println!("unsupported: {}: {why}", group["description"]);
            skipped += tests.len();
            continue;
        }
        let validator = Validator::new(schema);
        for test in tests {
            match validator.as_ref().map(|validator| validator.problem(test["data"].clone())) {
                Ok(problem) if test["valid"] == problem.is_none() => passed += 1,
                got => failed.push(format!("{schema}: {test}: {got:?}")),
            }
        }
    }
    println!("{passed} passed, {skipped} unsupported");
    assert!(failed.is_empty() && passed > 4 * skipped, "{failed:#?}");
}
