//! The ids and tokens in the documented examples come from the sandbox's random numbers, so they change whenever a
//! handler makes one more call. This test lists all values that must be replaced.

use super::*;
use serde_json::{Value, json};
use std::collections::BTreeMap;

type Changes = BTreeMap<String, String>;

fn words<'a>(text: &'a str, others: &'a str) -> impl Iterator<Item = &'a str> {
    text.split(|sign: char| !sign.is_ascii_alphanumeric() && !others.contains(sign))
}

fn compare(documented: &Value, actual: &Value, changes: &mut Changes) {
    match (documented, actual) {
        (Value::Object(fields), _) => fields.iter().for_each(|(key, field)| compare(field, &actual[key], changes)),
        (Value::Array(old), Value::Array(new)) => old.iter().zip(new).for_each(|(old, new)| compare(old, new, changes)),
        (Value::String(old), Value::String(new)) => {
            let pairs = words(old, "-_").zip(words(new, "-_")).filter(|(old, new)| old != new);
            changes.extend(pairs.map(|(old, new)| (old.into(), new.into())));
        }
        _ => {}
    }
}

/// Sends an example's request as a client does, without the fields that have their default.
fn call(on: &Sandbox, name: &str, request: Value) -> Result<Value> {
    let endpoint = endpoints().into_iter().find(|endpoint| endpoint.name == name).unwrap();
    on.call_json(name, endpoint.request_without_defaults(&(endpoint.request_from_json)(request)?)?)
}

/// Returns the token that the last of these calls mails. It repeats them, because reading the outbox changes later values.
fn mailed(calls: &[(&str, Value)], length: usize) -> Value {
    let on = oidc::for_examples();
    for (endpoint, request) in calls {
        call(&on, endpoint, request.clone()).unwrap();
    }
    json!(words(&last_mail(&on), ".").find(|word| word.len() == length))
}

#[test]
fn the_random_values_in_the_examples_are_current() {
    let (on, service) = (oidc::for_examples(), service());
    let (mut changes, mut last_reply) = (Changes::new(), Value::Null);
    let mut calls = vec![];
    for example in service.examples() {
        if let Some(token) = example.request["token"].as_str().filter(|_| !changes.is_empty()) {
            compare(&json!(token), &mailed(&calls, token.len()), &mut changes);
        }
        if let Some(secret) = last_reply["secret"].as_str() {
            compare(&example.request["code"], &json!(logins::app_code(secret, 1)), &mut changes);
        }
        let request = changes.iter().fold(example.request.to_string(), |text, (old, new)| text.replace(old, new));
        let request: Value = serde_json::from_str(&request).unwrap();
        let endpoint = example.endpoint;
        calls.push((endpoint, request.clone()));
        let reply = call(&on, endpoint, request);
        last_reply = reply.unwrap_or_else(|error| panic!("{}: {error}, after {changes:#?}", example.title));
        compare(&example.response, &last_reply, &mut changes);
    }
    assert!(changes.is_empty(), "replace these values in src/service/examples: {changes:#?}");
}
