//! The ids and tokens in the documented examples come from the sandbox's random numbers, so they change whenever a
//! handler makes one more call. This test lists all values that must be replaced.

use super::*;
use serde_json::{Value, json};
use service_user::internals::provider::OUTBOX;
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

/// Returns the last mailed word of this length. It makes no call, which would change the later values.
fn mailed(on: &Sandbox, length: usize) -> Option<String> {
    let mails = on.view("outbox", |view| view.scan(&OUTBOX).take(100)).unwrap();
    mails.iter().flat_map(|(_, mail)| words(&mail.text, ".")).filter(|word| word.len() == length).last().map(Into::into)
}

#[test]
fn the_random_values_in_the_examples_are_current() {
    let (on, service) = (oidc::for_examples(), service());
    let (mut changes, mut last_reply) = (Changes::new(), Value::Null);
    for example in service.examples() {
        if let Some(token) = example.request["token"].as_str().and_then(|token| mailed(&on, token.len())) {
            compare(&example.request["token"], &json!(token), &mut changes);
        }
        if let Some(secret) = last_reply["secret"].as_str() {
            compare(&example.request["code"], &json!(logins::app_code(secret, 1)), &mut changes);
        }
        let request = changes.iter().fold(example.request.to_string(), |text, (old, new)| text.replace(old, new));
        if example.endpoint == "Events" {
            on.items(serde_json::from_str::<EventsRequest>(&request).unwrap()).unwrap();
            continue;
        }
        let reply = on.call_json(example.endpoint.trim_end_matches("V2"), serde_json::from_str(&request).unwrap());
        last_reply = reply.unwrap_or_else(|error| panic!("{}: {error}, after {changes:#?}", example.title));
        compare(&example.response, &last_reply, &mut changes);
    }
    assert!(changes.is_empty(), "replace these values in src/service/examples: {changes:#?}");
}
