//! Adapts a chat request to servers that differ from OpenAI's API.
//!
//! A server that refuses a field has not run the request, so the request can be sent again in another form. The node
//! remembers the form that worked for each server and model.

use super::prompt::{Prompt, schema_format};
use super::provider::{self, TOKENS};
use sdk::prelude::*;
use sdk::provider::{PROVIDER_REFUSED, ProviderRequest};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

/// The most models whose quirks a node remembers. The bound is needed because callers can name any model.
const MODELS_MAX: usize = 256;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Quirk {
    /// Reasoning models at Azure and behind gateways take `max_completion_tokens` in place of `max_tokens`.
    NeedsCompletionTokens,
    /// Reasoning models take no temperature.
    RefusesTemperature,
    /// LM Studio takes a schema in place of `json_object`.
    NeedsSchema,
    /// Mistral and older versions of Azure's API refuse `stream_options`.
    RefusesStreamOptions,
}

/// Each quirk, with the word that identifies it in the server's error message.
const QUIRKS: [(Quirk, &str); 4] = [
    (Quirk::NeedsCompletionTokens, "max_completion_tokens"),
    (Quirk::RefusesTemperature, "temperature"),
    (Quirk::NeedsSchema, "json_schema"),
    (Quirk::RefusesStreamOptions, "stream_options"),
];

/// The quirks that this node has detected, by server and model.
#[derive(Default)]
struct Known(Mutex<BTreeMap<(String, String), BTreeSet<Quirk>>>);

impl Quirk {
    /// Rewrites the request, and returns whether that has changed it.
    fn adapt(self, prompt: &mut Prompt) -> bool {
        let Some(body) = prompt.body.as_object_mut() else { return false };
        match self {
            Quirk::NeedsCompletionTokens => {
                let Some(tokens) = body.remove("max_tokens") else { return false };
                body.insert("max_completion_tokens".into(), tokens);
                true
            }
            Quirk::RefusesTemperature => prompt.is_temperature_optional && body.remove("temperature").is_some(),
            Quirk::NeedsSchema => {
                let format = body.get_mut("response_format").filter(|format| format["type"] == "json_object");
                format.map(|format: &mut Value| *format = schema_format(json!({"type": "object"}))).is_some()
            }
            Quirk::RefusesStreamOptions => body.remove("stream_options").is_some(),
        }
    }
}

/// Builds the request for a prompt and passes it to `send`. If the server refuses it because of a quirk, the request is
/// adapted and sent again. The account is charged `prompt.tokens` only once.
pub async fn send<T, F>(cx: &Cx, mut prompt: Prompt, send: impl Fn(ProviderRequest) -> F) -> Result<T>
where
    F: Future<Output = Result<T>>,
{
    let known = cx.node_context().resources().get_or_default::<Known>();
    let key = (cx.settings().require(&provider::API)?, prompt.model.clone());
    let mut quirks = known.0.lock().unwrap_or_else(PoisonError::into_inner).get(&key).cloned().unwrap_or_default();
    for quirk in &quirks {
        quirk.adapt(&mut prompt);
    }
    loop {
        let request = provider::server(cx)?.post("/chat/completions").json_body(&prompt.body).safe();
        let request = provider::explained(cx, "chat", request.resource(&prompt.model))?;
        let result = send(request.costs(&TOKENS, std::mem::take(&mut prompt.tokens))).await;
        match &result {
            Err(error) if error.is(&PROVIDER_REFUSED) => {
                // tidy: text because the detail quotes the provider, which names the parameter in its message
                let mut named = QUIRKS.into_iter().filter(|(_, word)| error.detail.contains(word));
                if let Some((quirk, _)) = named.find(|(quirk, _)| quirk.adapt(&mut prompt)) {
                    quirks.insert(quirk);
                    continue;
                }
            }
            Ok(_) if !quirks.is_empty() => {
                let mut known = known.0.lock().unwrap_or_else(PoisonError::into_inner);
                if known.len() >= MODELS_MAX {
                    known.pop_first();
                }
                known.insert(key, quirks);
            }
            _ => {}
        }
        return result;
    }
}
