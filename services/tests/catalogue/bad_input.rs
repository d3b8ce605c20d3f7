//! A malformed request is refused with 400 and outcome `not_run` before any service code runs.

use super::endpoints;
use super::schema::{is_any_json, properties};
use rand::{Rng, RngCore, SeedableRng, rngs::SmallRng};
use sdk::{Endpoint, Error};
use serde_json::{Value, json};
use wire::{Outcome, Source, error::reasons};

#[track_caller]
fn refused(endpoint: &Endpoint, error: Error) {
    assert!(error.is(&reasons::BAD_BODY), "{}: {error:?}", endpoint.id());
    assert_eq!((error.code, error.outcome, error.source), (400, Outcome::NotRun, Source::Cluster), "{}", endpoint.id());
    assert!(!error.detail.is_empty(), "{}", endpoint.id());
}

#[test]
fn bodies_that_are_not_json_objects_are_rejected() {
    for endpoint in endpoints() {
        for body in [json!(null), json!([]), json!([{}]), json!("{}"), json!(1), json!(true)] {
            refused(&endpoint, (endpoint.request_from_json)(body).unwrap_err());
        }
    }
}

#[test]
fn fields_of_the_wrong_type_are_rejected() {
    for endpoint in endpoints() {
        for (name, part) in properties(&(endpoint.request)()) {
            let wrong: Vec<Value> = match part["type"].as_str() {
                // The field is a string enum or a nested message.
                None if part["$ref"].is_string() || part["anyOf"].is_array() => {
                    vec![json!("no such word"), json!(1), json!([[true]])]
                }
                Some("object") if part["additionalProperties"] == true => vec![json!("a"), json!(1), json!([])],
                Some("object") => vec![json!("a"), json!(1), json!([]), json!({"k": [1]})],
                Some("string") => vec![json!(1), json!(true), json!(["a"]), json!({})],
                Some("integer") if part["format"].as_str().is_some_and(|format| format.starts_with('u')) => {
                    vec![json!("x"), json!(1.5), json!(-1), json!(1e300), json!([1])]
                }
                Some("integer") => vec![json!("x"), json!(1.5), json!(u64::MAX), json!(1e300), json!([1])],
                Some("number") => vec![json!("x"), json!(true), json!([1])],
                Some("boolean") => vec![json!("yes"), json!(1), json!([])],
                Some("array") => vec![json!("a"), json!(1), json!({}), json!([true])],
                _ if is_any_json(&part) => vec![],
                _ => panic!("{}: no wrong values known for {part}", endpoint.id()),
            };
            for value in wrong {
                refused(&endpoint, (endpoint.request_from_json)(json!({&name: value})).unwrap_err());
            }
        }
    }
}

#[test]
fn random_bytes_are_decoded_or_rejected_without_a_panic() {
    for seed in 0..50 {
        let mut random = SmallRng::seed_from_u64(seed);
        for endpoint in endpoints() {
            let mut bytes = vec![0; random.random_range(0..40)];
            random.fill_bytes(&mut bytes);
            // Some inputs happen to be valid. None may cause a panic, and invalid ones must be rejected as malformed.
            for version in [None, Some(wire::codec::VERSION)] {
                bytes.splice(0..0, version);
                if let Err(error) = (endpoint.key_of)(&bytes) {
                    refused(&endpoint, error);
                }
                if let Err(error) = (endpoint.request_to_json)(&bytes) {
                    refused(&endpoint, error);
                }
            }
        }
    }
}

#[test]
fn truncated_requests_and_trailing_bytes_are_rejected() {
    for endpoint in endpoints() {
        let whole = (endpoint.request_from_json)(json!({})).unwrap();
        refused(&endpoint, (endpoint.key_of)(&[]).unwrap_err());
        refused(&endpoint, (endpoint.key_of)(&[&whole[..], &[0]].concat()).unwrap_err());
        (1..whole.len()).for_each(|end| refused(&endpoint, (endpoint.key_of)(&whole[..end]).unwrap_err()));
    }
}
