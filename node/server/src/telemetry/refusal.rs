//! Finds the access rule that refused an end user's call.
//!
//! The error that the user gets must not say which rule refused, or whether the record exists. The rule is therefore
//! derived here, from the request and from the part of it at which the call failed.

use sdk::end_user::NOT_ALLOWED;
use serde_json::Value;
use wire::endpoint::property::Property;
use wire::{Endpoint, Error, FailedAt};

const NAME_CHARS_MAX: usize = 128;

#[derive(Clone, Default)]
pub(super) struct Refusal {
    /// The table or search index. It is empty for files and pictures, whose rules belong to the whole account.
    pub table: String,
    pub rule: String,
}

/// Returns whether [`of`] reads the requests of this endpoint.
pub(super) fn needs_request(endpoint: &Endpoint) -> bool {
    endpoint.has(Property::HasTables) || endpoint.has(Property::HasIndexRules)
}

/// Returns the rule behind an error, if a rule caused it.
pub(super) fn of(endpoint: &Endpoint, error: &Error, request: impl FnOnce() -> Option<Value>) -> Option<Refusal> {
    if !error.is(&NOT_ALLOWED) && error.reason != "protected_field" {
        return None;
    }
    let failed_at = error.failed_at.clone().unwrap_or_default();
    let (table, rule) = if endpoint.has(Property::HasTables) {
        of_db(endpoint.name, &failed_at, &request()?)?
    } else if endpoint.has(Property::HasIndexRules) {
        (request()?["index"].as_str()?.into(), "read".into())
    } else if endpoint.has(Property::HasFileRules) {
        (String::new(), failed_at.rule?)
    } else {
        return None;
    };
    let bounded = |text: String| text.chars().take(NAME_CHARS_MAX).collect();
    Some(Refusal { table: bounded(table), rule: bounded(rule) })
}

fn of_db(endpoint: &str, failed_at: &FailedAt, request: &Value) -> Option<(String, String)> {
    let step = match failed_at.check {
        Some(at) => &request["checks"][at],
        None => &request["writes"][failed_at.write.unwrap_or(0)],
    };
    let table = match request["database"].as_str() {
        Some(database) => format!("{database}/{}", step["table"].as_str()?.rsplit('/').next()?),
        None => request["table"].as_str().filter(|name| !name.is_empty()).unwrap_or("default").into(),
    };
    if let Some(rule) = &failed_at.rule {
        return Some((table, rule.clone()));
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
