//! Reads `[endpoints]`, and checks the keys of the `[service]` or `[api]` that goes with them.

use super::keys::unknown;
use super::{schemas, triggers};
use crate::document::{Map, to_value};
use crate::error::Problem;
use crate::model::file::{File, Mistake};
use crate::model::spec::Endpoint;
use serde_json::Value;

/// A key, a test of its value, and what the test expects.
type Key = (&'static str, fn(&Value) -> bool, &'static str);

const PACKAGE_KEYS: &[Key] =
    &[("needs", is_texts, "a list such as [\"event:Publish\"]"), ("workers", Value::is_boolean, "true or false")];

const API_KEYS: &[Key] = &[("name", Value::is_string, "a text"), ("scopes", is_texts, "a list such as [\"db\"]")];

/// The keys of both `[service]` and `[api]`.
const SHARED_KEYS: &[Key] = &[
    ("summary", Value::is_string, "a text"),
    ("main", Value::is_string, "the path of a script"),
    ("env", is_env, "a table of texts, such as { MODE = \"test\" }"),
    ("schemas", Value::is_object, "a table of schemas"),
    ("timeout", Value::is_u64, "a number of seconds"),
    ("memory", Value::is_u64, "a number of MiB"),
];

const ENDPOINT_KEYS: &[Key] = &[
    ("summary", Value::is_string, "a text"),
    ("reads", Value::is_boolean, "true or false"),
    ("end_users", Value::is_boolean, "true or false"),
    ("visitors", Value::is_boolean, "true or false"),
    ("stream", Value::is_boolean, "true or false"),
    ("limit", is_texts, "a text such as \"20/h per user\", or a list of them"),
    ("request", Value::is_object, "a JSON Schema, as a table or as JSON text"),
    ("response", Value::is_object, "a JSON Schema, as a table or as JSON text"),
    (
        "errors",
        |all| all.as_object().is_some_and(|all| all.values().all(Value::is_u64)),
        "a table such as { taken = 409 }",
    ),
    ON_KEY,
    SCHEDULE_KEY,
];

/// The keys of an endpoint with `schedule`.
const SCHEDULED_KEYS: &[Key] = &[("summary", Value::is_string, "a text"), SCHEDULE_KEY];

/// The keys of an endpoint with `on`.
const TRIGGER_KEYS: &[Key] = &[
    ("summary", Value::is_string, "a text"),
    ON_KEY,
    ("group", Value::is_string, "the name of the trigger's earlier function"),
    ("max_attempts", Value::is_u64, "a number"),
    ("backoff_ms", Value::is_u64, "a number of milliseconds"),
    ("max_backoff_ms", Value::is_u64, "a number of milliseconds"),
    ("concurrency", Value::is_u64, "a number"),
];

const ON_KEY: Key = ("on", Value::is_object, "a table such as { table = \"shop/orders\", ops = [\"create\"] }");
const SCHEDULE_KEY: Key = ("schedule", Value::is_string, "a text such as \"0 3 * * *\"");

fn is_texts(value: &Value) -> bool {
    value.as_array().is_some_and(|all| all.iter().all(Value::is_string))
}

fn is_env(value: &Value) -> bool {
    value.as_object().is_some_and(|all| all.values().all(Value::is_string))
}

pub fn mistake(file: &File, path: &[&str], why: impl Into<String>) -> Mistake {
    let path = Vec::from_iter(path.iter().map(|key| key.to_string()));
    file.locate(None, &path, Problem::Invalid(why.into()))
}

/// Returns the endpoints with complete schemas, and with each `limit` as a list.
pub fn complete(file: &File) -> Result<Map<Endpoint>, Box<Mistake>> {
    let mut endpoints = file.root.endpoints.cloned();
    endpoints.retain(|_, endpoint| !endpoint.is_trigger());
    for (name, endpoint) in &mut endpoints {
        for (key, schema) in [("request", &mut endpoint.request), ("response", &mut endpoint.response)] {
            let Some(schema) = schema.typed_mut() else { continue };
            schemas::complete(schema, file).map_err(|why| mistake(file, &["endpoints", name, key], why))?;
        }
        if let Some(Value::String(limit)) = endpoint.limit.mistyped().cloned() {
            endpoint.limit.set(vec![limit]);
        }
    }
    Ok(endpoints)
}

/// Finds the keys that are unknown, have the wrong type or contradict each other.
pub fn mistakes(file: &File, endpoints: &Map<Endpoint>) -> Vec<Mistake> {
    let (table, service) = file.service();
    let keys = [SHARED_KEYS, if file.is_package() { PACKAGE_KEYS } else { API_KEYS }].concat();
    let mut found = check(file, &[table], &to_value(service), &keys);
    for (name, endpoint) in endpoints {
        found.extend(check(file, &["endpoints", name], &to_value(endpoint), ENDPOINT_KEYS));
        if *endpoint.visitors && endpoint.end_users.typed() == Some(&false) {
            let why = "cannot be false, because `visitors` also admits those who are signed in";
            found.push(mistake(file, &["endpoints", name, "end_users"], why));
        }
    }
    let all = file.root.triggers();
    for (name, trigger) in &all {
        let path = ["endpoints", name];
        let keys = if trigger.on.is_given() { TRIGGER_KEYS } else { SCHEDULED_KEYS };
        let mut own = check(file, &path, &to_value(trigger), keys);
        if own.is_empty() {
            own.extend(triggers::check(file, name, &all).err().map(|why| mistake(file, &path, why)));
        }
        found.extend(own);
    }
    found
}

fn check(file: &File, path: &[&str], table: &Value, keys: &[Key]) -> Vec<Mistake> {
    let Some(table) = table.as_object() else { return vec![mistake(file, path, "must be a table")] };
    let trigger = ["on", "schedule"].into_iter().find(|key| path[0] == "endpoints" && table.contains_key(*key));
    let mut found = vec![];
    for (key, value) in table {
        let why = match keys.iter().find(|(known, ..)| *known == key.as_str()) {
            None if trigger.is_some() && key == "schedule" => {
                "an endpoint can have `on` or `schedule`, but not both".into()
            }
            None if let Some(trigger) = trigger
                && ENDPOINT_KEYS.iter().any(|(known, ..)| known == key) =>
            {
                format!("an endpoint with `{trigger}` is a trigger, which nobody can call, so it cannot have this key")
            }
            None => unknown(key, keys.iter().map(|(known, ..)| *known).collect()),
            Some((_, fits, _)) if fits(value) => continue,
            Some((_, _, expected)) => format!("must be {expected}"),
        };
        found.push(mistake(file, &[path, &[key.as_str()]].concat(), why));
    }
    found
}
