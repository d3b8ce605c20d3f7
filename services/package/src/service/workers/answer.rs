//! Holds a worker's answer to the declaration under which its call was admitted.

use crate::api::*;
use crate::service::contract::Compiled;
use crate::service::{nulls, trimming};
use guest::http::HttpResponse;
use guest::reasons::FAILED;
use sdk::prelude::*;
use serde_json::{Map, Value, json};

/// A script's refusals have the same limits.
const DETAIL_CHARS_MAX: usize = 1000;
const DATA_BYTES_MAX: usize = 4096;
const CRASH_CHARS_MAX: usize = 4000;

/// Returns the result for the caller. The outer error is a mistake in the answer, of which the worker is told too.
pub fn check(declared: &Compiled, answer: ReplyRequest) -> Result<Result<HttpResponse>> {
    let ReplyRequest { response, error, crash, .. } = answer;
    match (error, crash.is_empty()) {
        // Typed languages write null for an optional field that has no value.
        (None, true) => match nulls::without_refused(&declared.response_schema.root, &response.0) {
            Some(without_nulls) => checked(declared, response.0).or_else(|_| checked(declared, without_nulls)).map(Ok),
            None => checked(declared, response.0).map(Ok),
        },
        // The node cannot see whether a handler has written before it refused.
        (Some(refusal), true) if response.0.is_empty() => {
            declared.refused(&as_of_script(refusal), !declared.reads).map(Ok)
        }
        (None, false) if response.0.is_empty() => {
            Ok(Err(FAILED.because(format!("function failed: {}", printable(&crash, CRASH_CHARS_MAX)))))
        }
        _ => Err(FAILED.because("an answer may have only one of response, error and crash")),
    }
}

fn checked(declared: &Compiled, reply: Map<String, Value>) -> Result<HttpResponse> {
    let mut reply = Value::Object(reply);
    trimming::remove_undeclared(&declared.response_schema, &mut reply);
    let text = reply.to_string();
    declared.check_reply(reply)?;
    Ok(HttpResponse::default().status(200).body(Bytes(wire::exact::print(text).into_bytes())))
}

/// Gives a refusal the form in which the engine reports that of a script.
fn as_of_script(refusal: WorkerRefusal) -> Vec<u8> {
    let mut options = json!({ "retryAfterMs": refusal.retry_after_ms });
    let data = Value::Object(refusal.data.0);
    if data != json!({}) && data.to_string().len() <= DATA_BYTES_MAX {
        options["data"] = data;
    }
    let detail = if refusal.detail.is_empty() { &refusal.reason } else { &refusal.detail };
    let texts = [&refusal.reason, detail].map(|text| printable(text, DETAIL_CHARS_MAX));
    json!([texts[0], texts[1], options]).to_string().into_bytes()
}

/// The text may quote the caller, and a control character could disturb a log or a terminal.
fn printable(text: &str, chars_max: usize) -> String {
    text.chars().take(chars_max).map(|c| if c.is_control() && c != '\n' { ' ' } else { c }).collect()
}
