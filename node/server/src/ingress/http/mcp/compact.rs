//! The tools `search`, `describe` and `call`. They reach the same endpoints as the full list of tools, but a model reads
//! only about those that it needs.

use super::tools::{self, REQUEST_ID, REQUEST_ID_ALIAS, Tool};
use crate::accounts::Caller;
use crate::ingress::IngressState;
use crate::suggest::did_you_mean;
use axum::http::request::Parts;
use serde_json::{Map, Value, json};
use std::cmp::Reverse;
use wire::Error;
use wire::error::reasons::{BAD_BODY, NO_SUCH_ENDPOINT, UNKNOWN_FIELD};

const MATCHES_MAX: usize = 10;
const TEXT_BYTES_MAX: usize = 500;
const STOP_WORDS: [&str; 14] =
    ["a", "an", "and", "by", "for", "from", "in", "is", "my", "of", "s", "the", "to", "with"];

pub fn list() -> Value {
    let tool = |name: &str, description: &str, properties: Value, required: &[&str]| {
        let schema =
            json!({"type": "object", "properties": properties, "required": required, "additionalProperties": false});
        let annotations = json!({"readOnlyHint": name != "call"});
        json!({"name": name, "description": description, "inputSchema": schema, "annotations": annotations})
    };
    let name = json!({"type": "string", "description": "An endpoint's name from `search`, such as wallet_Credit."});
    let arguments =
        json!({"type": "object", "description": "The fields that `describe` lists.", "additionalProperties": true});
    let search = "Finds the endpoints that you may call. Give a few words, or a service's name for all its endpoints. \
        Without a query, it lists the services.";
    let describe = "Returns what an endpoint does, and the schema of its arguments.";
    let call = "Calls an endpoint. Describe it first, because unknown arguments are refused.";
    json!([
        tool("search", search, json!({"query": {"type": "string"}}), &[]),
        tool("describe", describe, json!({"name": name}), &["name"]),
        tool("call", call, json!({"name": name, "arguments": arguments}), &["name"]),
    ])
}

/// Returns the result of one of the three tools, or `None` for any other name.
pub async fn call(ingress: &IngressState, caller: &Caller, parts: &Parts, mut params: Value) -> Option<Value> {
    let given = params.as_object_mut()?.shift_remove("arguments").unwrap_or_default();
    let installations = match tools::installations(ingress, caller, &given["name"]).await {
        Ok(installations) => installations,
        Err(error) => return Some(tools::result(Err(error.at("mcp")))),
    };
    let allowed = tools::allowed(ingress, caller, &installations);
    let answer = match params["name"].as_str()? {
        "search" => only_text(&given, "query").map(|query| search(&allowed, query)),
        "describe" => only_text(&given, "name").and_then(|name| find(&allowed, name)).map(Tool::definition),
        "call" => match parse_call(&allowed, given) {
            Ok((tool, arguments)) => return Some(tool.call(ingress, parts, arguments).await),
            Err(error) => Err(error),
        },
        _ => return None,
    };
    Some(tools::result(answer.map_err(|error| error.at("mcp"))))
}

/// Returns the text argument `name`, and refuses any other argument.
fn only_text<'a>(given: &'a Value, name: &str) -> Result<&'a str, Error> {
    if let Some(other) = given.as_object().into_iter().flat_map(Map::keys).find(|other| *other != name) {
        return Err(UNKNOWN_FIELD.refuse(format!("nothing was done, because this argument is unknown: {other:.64}")));
    }
    match &given[name] {
        Value::Null if given.is_object() || given.is_null() => Ok(""),
        Value::String(text) if text.len() <= TEXT_BYTES_MAX => Ok(text.trim()),
        _ => Err(BAD_BODY.refuse(format!("{name}: must be a text of at most {TEXT_BYTES_MAX} bytes"))),
    }
}

/// Returns the endpoint and its arguments. A request id may stand beside the arguments or among them.
fn parse_call<'a>(allowed: &[Tool<'a>], mut given: Value) -> Result<(Tool<'a>, Value), Error> {
    let mut take = |name: &str| given.as_object_mut()?.shift_remove(name).filter(|value| !value.is_null());
    let mut arguments = match take("arguments") {
        None => Map::new(),
        Some(Value::Object(arguments)) => arguments,
        // Some clients send an object without a fixed schema as JSON text.
        Some(Value::String(text)) => match crate::ingress::json::body(text.as_bytes()) {
            Ok(Value::Object(arguments)) => arguments,
            _ => return Err(BAD_BODY.refuse("arguments: must be an object, or the JSON text of one")),
        },
        Some(_) => return Err(BAD_BODY.refuse("arguments: must be an object")),
    };
    if let Some(id) = take(REQUEST_ID).or_else(|| take(REQUEST_ID_ALIAS)) {
        arguments.entry(REQUEST_ID).or_insert(id);
    }
    Ok((find(allowed, only_text(&given, "name")?)?, arguments.into()))
}

fn find<'a>(allowed: &[Tool<'a>], name: &str) -> Result<Tool<'a>, Error> {
    // The descriptions refer to endpoints as `wallet.Credit`.
    let (name, names): (_, Vec<_>) = (name.replace('.', "_"), allowed.iter().map(|tool| tool.name()).collect());
    names.iter().position(|known| known.eq_ignore_ascii_case(&name)).map(|at| allowed[at]).ok_or_else(|| {
        let hint = did_you_mean(&name, names.iter().map(String::as_str));
        NO_SUCH_ENDPOINT.refuse(format!("name: {name:?} is not among the endpoints that you may call{hint}"))
    })
}

fn search(allowed: &[Tool<'_>], query: &str) -> Value {
    if query.is_empty() {
        let summaries: Value =
            allowed.iter().map(|tool| (tool.service.name.as_str(), tool.service.summary.as_str())).collect();
        return json!({ "services": summaries });
    }
    let mut found: Vec<_> = allowed.iter().filter(|tool| tool.service.name.eq_ignore_ascii_case(query)).collect();
    let mut more = 0;
    if found.is_empty() {
        let wanted = words(query);
        let mut scored: Vec<_> = allowed.iter().map(|tool| (score(*tool, &wanted), tool)).collect();
        scored.retain(|(score, _)| *score > 0);
        scored.sort_by_key(|(score, tool)| (Reverse(*score), tool.name().len()));
        more = scored.len().saturating_sub(MATCHES_MAX);
        found = scored.into_iter().take(MATCHES_MAX).map(|(_, tool)| tool).collect();
    }
    let summaries: Value = found.iter().map(|tool| (tool.name(), tool.described.summary.as_str())).collect();
    json!({ "endpoints": summaries, "weaker_matches": more })
}

/// Each wanted word counts once, with the weight of the most telling text that has it.
fn score(tool: Tool<'_>, wanted: &[String]) -> u32 {
    let texts = [
        (words(&tool.name()), 4),
        (words(&tool.described.summary), 3),
        (words(&tool.service.summary), 2),
        (words(&tool.described.doc), 1),
    ];
    wanted.iter().filter_map(|word| texts.iter().find(|(text, _)| text.contains(word))).map(|(_, weight)| weight).sum()
}

/// Splits a text or a name such as `ListKeys` into words in lower case, without a final `s`.
fn words(text: &str) -> Vec<String> {
    let (mut spaced, mut follows_lower) = (String::new(), false);
    for letter in text.chars() {
        spaced.extend((follows_lower && letter.is_uppercase()).then_some(' '));
        spaced.extend(letter.to_lowercase());
        follows_lower = letter.is_lowercase();
    }
    let all = spaced.split(|letter: char| !letter.is_alphanumeric());
    let telling = all.filter(|word| !word.is_empty() && !STOP_WORDS.contains(word));
    telling.map(|word| word.strip_suffix('s').unwrap_or(word).to_string()).collect()
}
