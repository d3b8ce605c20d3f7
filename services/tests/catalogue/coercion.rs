//! JSON coercion for every endpoint: a rendered value can be sent back, and a coercion error names its field.

use super::endpoints;
use super::schema::{is_any_json, properties, sample};
use serde_json::{Value, json};
use wire::coerce::{Coercer, Origin};

#[test]
fn a_rendered_value_is_coerced_back_to_the_original() {
    for endpoint in endpoints() {
        for schema in [(endpoint.request)(), (endpoint.response)()] {
            let (fit, strict) = (Coercer::of(&schema), sample(&schema, &schema));
            let shown = fit.render(strict.clone());
            for (name, part) in properties(&schema).into_iter().filter(|(_, part)| part["format"] == "int64") {
                assert_eq!(shown[&name], i64::MIN.to_string(), "{}: {part} must render as a string", endpoint.id());
            }
            assert_eq!(fit.coerce(shown, Origin::Json).unwrap(), strict, "{}", endpoint.id());
            assert_eq!(fit.coerce(strict.clone(), Origin::Json).unwrap(), strict, "{}", endpoint.id());
        }
    }
}

#[test]
fn an_empty_body_is_the_default_request() {
    for endpoint in endpoints() {
        let fit = Coercer::of(&(endpoint.request)());
        let empty = (endpoint.request_from_json)(fit.coerce(json!({}), Origin::Json).unwrap()).unwrap();
        assert_eq!(empty, (endpoint.request_from_json)(json!({})).unwrap(), "{}", endpoint.id());
    }
}

#[test]
fn a_coercion_error_names_its_field() {
    for endpoint in endpoints() {
        let schema = (endpoint.request)();
        for (name, part) in properties(&schema) {
            let wrong: Vec<Value> = match part["type"].as_str() {
                // The field is a string enum.
                None if part["$ref"].is_string() || part["anyOf"].is_array() => {
                    vec![json!("no such word"), json!(1), json!([])]
                }
                Some("object") => vec![json!("a"), json!(1), json!([])],
                Some("string") => vec![json!(true), json!(["a"]), json!({})],
                Some("integer") if part["format"].as_str().is_some_and(|format| format.starts_with('u')) => {
                    vec![json!("x"), json!(1.5), json!(-1), json!(1e300), json!([1])]
                }
                Some("integer") => {
                    vec![json!("x"), json!(1.5), json!(u64::MAX), json!("9223372036854775808"), json!([1])]
                }
                Some("number") => vec![json!("x"), json!(true), json!([1])],
                Some("boolean") => vec![json!("yes"), json!([])],
                Some("array") => vec![json!(1), json!({})],
                _ if is_any_json(&part) => vec![],
                _ => panic!("{}: no wrong values known for {part}", endpoint.id()),
            };
            for value in wrong {
                let body = json!({&name: value});
                let misfit = Coercer::of(&schema).coerce(body.clone(), Origin::Json).unwrap_err();
                assert!(misfit.field == name && !misfit.rule.is_empty(), "{}: {body}: {misfit}", endpoint.id());
            }
        }
    }
}
