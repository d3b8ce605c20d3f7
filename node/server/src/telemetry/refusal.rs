//! Finds the access rule that refused an end user's call.
//!
//! The error that the user gets must not say which rule refused, or whether the record exists. The rule is therefore
//! derived here, from the request and from the part of it that the error names, such as `writes[2]`.

use sdk::end_user::NOT_ALLOWED;
use serde_json::Value;
use wire::{Endpoint, Error};

const NAME_CHARS_MAX: usize = 128;

#[derive(Clone, Default)]
pub(super) struct Refusal {
    /// The table or search index. It is empty for files and pictures, whose rules belong to the whole account.
    pub table: String,
    pub rule: String,
}

/// Returns whether [`of`] reads the requests of this endpoint.
pub(super) fn needs_request(endpoint: &Endpoint) -> bool {
    matches!(endpoint.service, "db" | "search")
}

/// Returns the rule behind an error, if a rule caused it. `name` is the call's service and endpoint.
pub(super) fn of(name: (&str, &str), error: &Error, request: impl FnOnce() -> Option<Value>) -> Option<Refusal> {
    if !error.is(&NOT_ALLOWED) && error.reason != "protected_field" {
        return None;
    }
    let (table, rule) = match name.0 {
        "db" => of_db(name.1, error, &request()?)?,
        "search" => (request()?["index"].as_str()?.into(), "read".into()),
        "space" | "image" => (String::new(), of_files(&error.detail)?.into()),
        _ => return None,
    };
    let bounded = |text: String| text.chars().take(NAME_CHARS_MAX).collect();
    Some(Refusal { table: bounded(table), rule: bounded(rule) })
}

fn of_db(endpoint: &str, error: &Error, request: &Value) -> Option<(String, String)> {
    // If a call has several steps, the error's detail begins with the step that was refused, as in `writes[2]: `.
    let named = error.detail.split_once("]: ").and_then(|(place, rest)| {
        let (list, at) = place.split_once('[')?;
        Some((request.get(list)?.get(at.parse::<usize>().ok()?)?, rest))
    });
    let (step, detail) = named.unwrap_or((&request["writes"][0], &error.detail));
    let table = match request["database"].as_str() {
        Some(database) => format!("{database}/{}", step["table"].as_str()?.rsplit('/').next()?),
        None => request["table"].as_str().filter(|name| !name.is_empty()).unwrap_or("default").into(),
    };
    if !error.is(&NOT_ALLOWED) {
        return Some((table, format!("fields.{}", detail.rsplit_once(": ")?.0)));
    }
    let rule = match (endpoint, step["op"].as_str()) {
        (_, Some("upsert")) => "create or update",
        ("Update", _) if request["upsert"] == true => "create or update",
        (_, Some(op)) => op,
        ("Create", _) => "create",
        ("Update", _) => "update",
        ("Delete", _) => "delete",
        _ => "read",
    };
    Some((table, rule.into()))
}

fn of_files(detail: &str) -> Option<&str> {
    match detail.strip_prefix("no rule lets ") {
        Some(rest) => rest.split_once(" \"")?.0.rsplit(' ').next(),
        None => detail.starts_with("prefix: ").then_some("read"),
    }
}
