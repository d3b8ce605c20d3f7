//! A stand-in for the model server, so that `ai` and searches by meaning work without a network.

use sdk::settings::Settings;
use sdk::{Fetch, Fetched, Resources};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::sync::Arc;

const API: &str = "https://model.invalid/v1";
const NAME: &str = "stand-in";
const DIMENSIONS: usize = 384;
const REPLY: &str = "This is a test reply.";

/// Returns the resources of a node whose settings name the stand-in. A test has no quotas, so it has no daily limit.
pub fn resources() -> Resources {
    let values =
        [("ai.api", API), ("ai.model", NAME), ("ai.embedding_model", NAME), ("ai.tokens_per_day", "1000000000000")];
    let settings = Settings::default();
    settings.replace(values.into_iter().map(|(key, value)| (key.to_string(), value.to_string())).collect());
    let resources = Resources::default();
    resources.insert(Arc::new(settings));
    resources
}

/// Answers a request in the format of OpenAI's API. Returns `None` if the request is for another server.
pub fn answer(fetch: &Fetch) -> Option<Fetched> {
    let path = fetch.url.strip_prefix(API)?;
    let request: Value = serde_json::from_slice(&fetch.body).unwrap_or_default();
    let (status, body) = match path {
        "/embeddings" => (200, embeddings(&request)),
        "/chat/completions" => (200, completion(&request)),
        _ => (404, json!({ "error": { "message": "the model of a test only chats and embeds" } }).to_string()),
    };
    Some(Fetched { status, body: body.into(), ..Fetched::default() })
}

fn embeddings(request: &Value) -> String {
    let texts = request["input"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let data: Value = texts.enumerate().map(|(at, text)| json!({ "index": at, "embedding": embed(text) })).collect();
    json!({ "model": NAME, "data": data }).to_string()
}

/// Counts each word in two dimensions that its hash chooses, so that texts which share words are near each other.
fn embed(text: &str) -> Vec<f64> {
    let mut vector = vec![0.0_f64; DIMENSIONS];
    let text = text.to_lowercase();
    let mut words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    // A vector of zeros has no direction.
    if words.is_empty() {
        words.push(&text);
    }
    for word in words {
        let hash = Sha256::digest(word);
        for pair in [[hash[0], hash[1]], [hash[2], hash[3]]] {
            vector[usize::from(u16::from_le_bytes(pair)) % DIMENSIONS] += 1.0;
        }
    }
    let length = vector.iter().map(|count| count * count).sum::<f64>().sqrt();
    vector.into_iter().map(|count| count / length).collect()
}

fn completion(request: &Value) -> String {
    let wants_json = request["response_format"]["type"].as_str().is_some_and(|kind| kind != "text");
    let reply = if wants_json { "{}" } else { REPLY };
    if request["stream"] != true {
        return json!({ "choices": [{ "message": { "content": reply }, "finish_reason": "stop" }] }).to_string();
    }
    let pieces = reply.split_inclusive(' ').map(|word| json!({ "delta": { "content": word } }));
    let choices = pieces.chain([json!({ "delta": {}, "finish_reason": "stop" })]);
    let events: Vec<String> = choices.map(|choice| format!("data: {}\n\n", json!({ "choices": [choice] }))).collect();
    events.concat() + "data: [DONE]\n\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cosine(one: &str, other: &str) -> f64 {
        embed(one).iter().zip(embed(other)).map(|(a, b)| a * b).sum()
    }

    #[test]
    fn texts_that_share_words_are_nearer_and_no_vector_is_zero() {
        assert!(cosine("Reset a password", "my PASSWORD?") > cosine("Reset a password", "shipping times"));
        for text in ["", "?!", "word"] {
            assert!((cosine(text, text) - 1.0).abs() < 1e-9, "{text:?}");
        }
    }
}
