//! Field names and types match the interface of Micro Services. Additions must be listed in `added.rs`, so that none is
//! made by accident.

use super::added::{ADDED, ADDED_ENDPOINTS, ADDED_INSIDE, ADDED_MESSAGES};
use super::catalogue;
use super::schema::properties;
use sdk::{Endpoint, Kind};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

fn original() -> Value {
    serde_json::from_str(include_str!("../../interface.json")).expect("interface.json is JSON")
}

/// Maps each field name to its type, such as `int64`, `list of Account` or `map of string`.
type Fields = BTreeMap<String, String>;

fn theirs(fields: &Value) -> Fields {
    let word = |field: &Value| {
        let name = field["type"].as_str().unwrap();
        match (field["repeated"].as_bool(), field["map"].as_bool()) {
            (Some(true), _) => format!("list of {name}"),
            (_, Some(true)) => format!("map of {name}"),
            _ => name.to_string(),
        }
    };
    let fields = fields.as_array().unwrap().iter();
    fields.map(|field| (field["name"].as_str().unwrap().to_string(), word(field))).collect()
}

fn ours(schema: &Value) -> Fields {
    properties(schema).iter().map(|(name, part)| (name.clone(), word(part))).collect()
}

fn word(part: &Value) -> String {
    // An optional message is wrapped in `anyOf`.
    let part = part["anyOf"].get(0).unwrap_or(part);
    if let Some(path) = part["$ref"].as_str() {
        return path.trim_start_matches("#/$defs/").to_string();
    }
    // A scalar that may be left out has a list of types, of which the second is `null`.
    match (part["type"].as_str().or(part["type"][0].as_str()).unwrap_or_default(), part["format"].as_str()) {
        ("integer" | "number", Some(format)) => format.to_string(),
        ("string", Some("byte")) => "bytes".to_string(),
        ("boolean", _) => "bool".to_string(),
        ("array", _) => format!("list of {}", word(&part["items"])),
        ("object", _) if part["additionalProperties"] == true => "object".to_string(),
        ("object", _) => format!("map of {}", word(&part["additionalProperties"])),
        (other, _) => other.to_string(),
    }
}

fn check(endpoint: &Endpoint, side: &str, schema: &Value, fields: &Value, messages: &Map<String, Value>) {
    let mut want = theirs(fields);
    for (.., field, kind) in ADDED.iter().filter(|(id, at, ..)| *id == endpoint.id() && *at == side) {
        let before = want.insert(field.to_string(), kind.to_string());
        assert_eq!(before, None, "{} {side}: {field} is listed as added, but the original has it", endpoint.id());
    }
    // Any response may say where its data comes from and how old it is.
    let provenance = [("source", "string"), ("updated", "string"), ("stale", "bool")];
    for (field, kind) in provenance.into_iter().filter(|_| side == "response") {
        if ours(schema).contains_key(field) {
            want.entry(field.into()).or_insert(kind.into());
        }
    }
    assert_eq!(ours(schema), want, "{} {side}", endpoint.id());
    for (name, part) in schema["$defs"].as_object().into_iter().flatten() {
        let Some(fields) = messages.get(name) else {
            let added = ADDED_MESSAGES.contains(&(endpoint.service, name.as_str()));
            assert!(added, "{} {side}: the original has no message {name}", endpoint.id());
            continue;
        };
        let mut want = theirs(fields);
        let ours_too = ADDED_INSIDE.iter().filter(|(service, at, ..)| *service == endpoint.service && at == name);
        for (.., field, kind) in ours_too {
            let before = want.insert(field.to_string(), kind.to_string());
            assert_eq!(before, None, "{name}: {field} is listed as added, but the original has it");
        }
        assert_eq!(ours(part), want, "{} {side} {name}", endpoint.id());
    }
}

/// Lists the original services explicitly, so that removing one from `interface.json` cannot silently remove its test
/// too.
#[test]
fn every_service_of_the_original_is_compared() {
    let names = [
        "analytics",
        "avatar",
        "cache",
        "chat",
        "comments",
        "contact",
        "db",
        "emoji",
        "event",
        "file",
        "helloworld",
        "holidays",
        "id",
        "image",
        "location",
        "joke",
        "lists",
        "mq",
        "notes",
        "otp",
        "password",
        "qr",
        "search",
        "secret",
        "space",
        "sentiment",
        "spam",
        "stream",
        "time",
        "url",
        "user",
        "wallet",
        "wordle",
    ];
    let original = original();
    let known: Vec<&str> =
        original["services"].as_array().unwrap().iter().filter_map(|of| of["name"].as_str()).collect();
    assert!(names.iter().all(|name| known.contains(name)), "{known:?}");
}

#[test]
fn endpoints_and_fields_match_the_original_api() {
    let original = original();
    let known = original["services"].as_array().unwrap();
    for (service, table) in catalogue() {
        // A service that M3O never had has no original interface to match.
        let Some(of) = known.iter().find(|known| known["name"] == service.name()) else { continue };
        let messages = of["messages"].as_object().unwrap();
        for their in of["endpoints"].as_array().unwrap() {
            let endpoint = table.iter().find(|endpoint| their["name"] == endpoint.name);
            let endpoint = endpoint.unwrap_or_else(|| panic!("{} has no {}", service.name(), their["name"]));
            assert_eq!(endpoint.kind == Kind::Stream, their["stream"].as_bool().unwrap(), "{}", endpoint.id());
            check(endpoint, "request", &(endpoint.request)(), &their["request"], messages);
            check(endpoint, "response", &(endpoint.response)(), &their["response"], messages);
        }
        let theirs = of["endpoints"].as_array().unwrap();
        let own = table
            .iter()
            .filter(|endpoint| !endpoint.internal)
            .filter(|endpoint| !theirs.iter().any(|their| their["name"] == endpoint.name));
        let own: Vec<String> = own.map(Endpoint::id).collect();
        let added = ADDED_ENDPOINTS.iter().filter(|id| id.split('.').next() == Some(service.name()));
        assert!(added.eq(own.iter()), "{}: ADDED_ENDPOINTS must list exactly {own:?}", service.name());
    }
}
