//! Explains the model server's errors. The server's own message is quoted, with the cluster's API keys removed.

use crate::api::*;
use sdk::Fetched;
use sdk::prelude::*;
use serde_json::Value;
use wire::{Outcome, Source};

const REASON_CHARS_MAX: usize = 400;
const REMOVED: &str = "[removed]";
/// A word that shares this many consecutive characters with a key is removed, because servers quote parts of keys.
const KEY_PART_CHARS: usize = 8;
const TOO_LONG_SIGNS: [&str; 4] = ["context_length", "context length", "context_size", "too large to process"];

/// Makes the error for an unsuccessful HTTP response more specific. `feature` names what was requested.
pub fn explain(feature: &str, keys: &[String], error: Error, response: &Fetched) -> Error {
    let body = String::from_utf8_lossy(&response.body);
    let lower = body.to_lowercase();
    let says = |signs: &[&str]| signs.iter().any(|sign| lower.contains(sign));
    let is_unknown_model = says(&["model_not_found", "invalid_model", "deploymentnotfound", "not a valid model"])
        || says(&["model"]) && says(&["not found", "does not exist"]);
    let error = match response.status {
        // The server's message about a rejected API key is not passed on, because it concerns only the operator.
        401 | 407 => return error,
        // llama.cpp gives status 500 to an input that exceeds its batch size.
        400 | 413 | 422 | 500 if says(&TOO_LONG_SIGNS) => {
            TOO_LONG.because("the text does not fit into the model's context")
        }
        400 | 404 | 501 if is_unknown_model => {
            UNKNOWN_MODEL.because(format!("model: the server does not have this model for {feature}"))
        }
        404 | 501 => {
            NOT_OFFERED.refuse(format!("the model server does not offer {feature}: an operator can check ai.api"))
        }
        _ => error,
    };
    match serde_json::from_str(&body) {
        Ok(json) => with_reason(error, &json, keys),
        Err(_) if body.trim_start().starts_with(['<', '{', '[']) => error,
        Err(_) => with_reason(error, &Value::from(&*body), keys),
    }
}

/// Appends the message of a server's error object to the detail of `error`.
pub fn with_reason(error: Error, object: &Value, keys: &[String]) -> Error {
    let Some(reason) = message(object).filter(|reason| !reason.trim().is_empty()) else { return error };
    let reason: String = without_keys(&reason, keys).chars().take(REASON_CHARS_MAX).collect();
    Error { detail: format!("{}. The server said: {reason}", error.detail), ..error }
}

/// Finds the text in the error formats of OpenAI, Ollama, Gemini and servers that validate with Pydantic.
fn message(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Array(items) => Some(items.iter().filter_map(message).collect::<Vec<_>>().join("; ")),
        Value::Object(fields) => match (fields.get("loc").and_then(Value::as_array), value["msg"].as_str()) {
            (Some(path), Some(text)) => {
                Some(format!("{}: {text}", path.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(".")))
            }
            _ => ["error", "message", "detail"].iter().find_map(|name| message(fields.get(*name)?)),
        },
        _ => None,
    }
}

/// Removes the keys, parts of them, and anything else that looks like a key or names the operator's account.
fn without_keys(text: &str, keys: &[String]) -> String {
    let has_key = |word: &str, key: &String| {
        let mut parts = key.as_bytes().windows(KEY_PART_CHARS.min(key.len()).max(1));
        parts.any(|part| word.as_bytes().windows(part.len()).any(|window| window == part))
    };
    let is_secret = |word: &str| {
        let mut tokens = word.split(|c: char| !c.is_ascii_alphanumeric() && c != '-' && c != '_');
        word.contains("***")
            || keys.iter().any(|key| has_key(word, key))
            || tokens.any(|token| ["sk-", "gsk_", "org-", "org_", "proj_"].iter().any(|start| token.starts_with(start)))
    };
    let words = text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty());
    words.map(|word| if is_secret(word) { REMOVED } else { word }).collect::<Vec<_>>().join(" ")
}

/// Stops clients from retrying if the model server may have run the request, because a retry would be paid for again.
/// Clients retry only errors that come from the cluster, so this marks the error as coming from the service.
pub fn not_to_be_retried(error: Error) -> Error {
    if error.outcome == Outcome::Unknown { Error { source: Source::Service, ..error } } else { error }
}
