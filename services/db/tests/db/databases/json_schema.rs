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

fn with_field(field: Value) -> Value {
    json!({"tables": {"t": {"schema": {"properties": {"a": field}}}}})
}

#[test]
fn every_known_format_is_enforced_and_any_other_is_refused() {
    let cases = [
        ("date", json!("2027-01-31"), json!("2027-02-31")),
        ("date-time", json!("2027-01-31 12:00:00+00"), json!("next tuesday")),
        ("time", json!("12:00:00Z"), json!("noon")),
        ("duration", json!("P1DT2H"), json!("a day")),
        ("email", json!("ann+shop@example.com"), json!("not an address")),
        ("idn-email", json!("josé@bücher.example"), json!("josé")),
        ("hostname", json!("example.com"), json!("a b")),
        ("ipv4", json!("192.0.2.1"), json!("192.0.2")),
        ("ipv6", json!("2001:db8::1"), json!("192.0.2.1")),
        ("uri", json!("https://example.com/a"), json!("/a")),
        ("uri-reference", json!("/a"), json!("a b")),
        ("iri", json!("https://example.com/é"), json!("é")),
        ("iri-reference", json!("/é"), json!("a b")),
        ("uri-template", json!("/a/{id}"), json!("/a/{id")),
        ("uuid", json!("2eb8aa08-aa98-11ea-b4aa-73b441d16380"), json!("2eb8aa08")),
        ("json-pointer", json!("/a/0"), json!("a")),
        ("relative-json-pointer", json!("1/a"), json!("/a")),
        ("regex", json!("a+"), json!("(a")),
        ("byte", json!("aGk="), json!("hi there")),
        ("int32", json!(i32::MIN), json!(1_i64 << 31)),
        ("int64", json!(i64::MAX), json!(u64::MAX)),
        ("uint32", json!(u32::MAX), json!(1_i64 << 32)),
        ("uint64", json!(u64::MAX), json!(-1)),
    ];
    for (format, good, bad) in cases {
        let s = with_schema(with_field(json!({"items": {"format": format}, "prefixItems": [{"format": format}]})));
        write(&s, [create("t", "good", json!({"a": [good, good]}))]);
        refused(transact(&s, None, &[create("t", "bad", json!({"a": [good, bad]}))]), INVALID_RECORD, "a.1: ");
    }
    for (format, advice) in [("e-mail", "Did you mean email?"), ("phone", "Use pattern")] {
        refused(set_schema(&Sandbox::new(service()), with_field(json!({"format": format}))), BAD_SCHEMA, advice);
    }
}

#[test]
fn a_record_keeps_the_strings_that_are_older_than_their_format() {
    let s = with_tables(json!({"t": {}}));
    write(&s, [create("t", "old", json!({"to": "x", "cc": ["a@example.com", "y"], "from": "z"}))]);
    let email = json!({"type": "string", "format": "email"});
    let (cc, from) = (json!({"items": email}), json!({"anyOf": [email, {"type": "null"}]}));
    let properties = json!({"id": {"format": "uuid"}, "to": email, "cc": cc, "from": from, "n": {"type": "integer"}});
    set_schema(&s, json!({"tables": {"t": {"schema": {"properties": properties}, "rules": {"update": "true"}}}}))
        .unwrap();
    for (user, change, problem) in [
        (None, json!({"n": 1}), None),
        (None, json!({"to": "x", "cc": ["y"]}), None),
        (None, json!({"to": "y"}), Some("to: must have the format email")),
        (None, json!({"cc": ["y", "x"]}), Some("cc.1: must have the format email")),
        (None, json!({"from": "x"}), Some("from: ")),
        (None, json!({"n": "two"}), Some("n: ")),
        // This user cannot read the record, so a success would confirm a guess.
        (Some("ann"), json!({"to": "x"}), Some("to: ")),
        (Some("ann"), json!({"n": 2}), None),
    ] {
        let result = transact(&s, user, &[update("t", "old", change.clone())]);
        match problem {
            Some(problem) => refused(result, INVALID_RECORD, problem),
            None => assert!(result.is_ok(), "{change}: {result:?}"),
        }
    }
    assert_eq!(s.ask::<ValidateRecordsRequest>(json!({"table": "app/t"})).unwrap().misfits.len(), 1);
}

#[test]
fn patterns_for_names_and_addresses_are_accepted_and_a_refusal_names_the_limit() {
    let cases = [
        ("name", r"^\p{L}[\p{L} '-]{0,99}$", "Zoë O'Neil"),
        ("both", r"^\p{L}{1,30} \p{L}{1,30}$", "Zoë Ängström"),
        ("url", r"^https://.{1,2000}$", "https://example.com"),
        ("text", r"^\S.{0,998}\S$", "a text"),
    ];
    let properties = Value::from_iter(cases.map(|(name, pattern, _)| (name, json!({"pattern": pattern}))));
    let s = with_tables(json!({"t": {"schema": {"properties": properties}}}));
    for (name, _, good) in cases {
        write(&s, [create("t", name, json!({ name: good }))]);
        refused(transact(&s, None, &[create("t", "bad", json!({ name: " 1" }))]), INVALID_RECORD, name);
    }
    for (pattern, words) in [(r"^\p{L}{1,5000}!$", "more than 16 MiB"), ("(a{2}", "not a valid regex")] {
        refused(set_schema(&s, with_field(json!({"pattern": pattern}))), BAD_SCHEMA, words);
    }
}

#[test]
fn no_pattern_is_run_on_a_value_that_is_too_long() {
    let validator = compiled(&json!({"maxLength": 3, "pattern": "^a+$", "allOf": [{"minLength": 1}]})).unwrap();
    for (text, keywords) in [("aaa", &[][..]), ("bbb", &["pattern"]), ("bbbb", &["maxLength"])] {
        let found = validator.bad_fields(text.into());
        assert_eq!(Vec::from_iter(found.iter().map(|it| &*it.keyword)), keywords, "{text}");
    }
}

#[test]
fn a_write_to_all_records_that_lack_a_misspelt_field_is_refused_in_an_open_table() {
    let s = with_tables(json!({"t": {"schema": {"properties": {"status": {}}, "additionalProperties": true}}}));
    write(&s, [create("t", "a", json!({"status": "open"}))]);
    let query = "stauts == null";
    refused(s.ask::<DeleteWhereRequest>(json!({"table": "app/t", "query": query})), BAD_QUERY, "Did you mean status?");
    let guarded = json!({"op": "delete", "table": "t", "id": "a", "where": query});
    refused(transact(&s, None, &[guarded]), BAD_QUERY, "declare it");
    let counted = s.ask::<CountRequest>(json!({"table": "app/t", "query": query})).unwrap();
    assert_eq!((counted.count, counted.warnings.len()), (1, 1));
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
        // The standard's own tests take `format` for an annotation.
        let validator = Validator::without_formats(schema);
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
