//! Carries the options `retryAfterMs` and `data` of a script's `Refusal` to the actor's caller.
//!
//! The options travel in the `result` of the failed outcome, which has no other use. They are JSON text, so that they
//! do not count towards the nesting limit of a turn.

use crate::api::Problem;
use sdk::prelude::*;
use serde_json::Value;

/// The field of the result that holds the options. `wasm/prelude/actor.js` checks and writes them.
const FIELD: &str = "commons:refusal";

/// Returns the result to keep for a message's caller. Of a failed message, only the options are kept.
pub fn kept(result: Json, error: Option<&Problem>) -> Json {
    if error.is_none() || result.0[FIELD].is_string() { result } else { Json::default() }
}

/// Adds the options in the `result` of a failed message to its error.
pub fn attach(mut error: Error, result: &Json) -> Error {
    let Some(text) = result.0[FIELD].as_str() else { return error };
    let options: Value = serde_json::from_str(text).unwrap_or_default();
    // The cast turns a time that has already passed into 0, and limits a wait to 49 days.
    error.retry_after_ms = options["retryAfterMs"].as_f64().unwrap_or_default().ceil() as u32;
    error.with_data(options.get("data").cloned())
}
