//! The endpoints that ask for one whole chat completion.

use super::prompt::Prompt;
use super::provider::{self, CACHED_FOR, NAME};
use super::said::{Collected, Completion};
use super::{dialect, errors};
use crate::api::*;
use sdk::Fetched;
use sdk::prelude::*;
use sdk::provider::{PROVIDER_FAILED, ProviderRequest, from_json};
use std::time::Duration;
use wire::Outcome;

const DEFAULT_INSTRUCTION: &str = "Fix the spelling and grammar.";

pub async fn chat(cx: Cx, req: ChatRequest) -> Result<ChatResponse> {
    ask(&cx, Prompt::new(&cx, req).await?, |request| request).await
}

pub async fn complete(cx: Cx, req: CompleteRequest) -> Result<CompleteResponse> {
    let ChatResponse { reply, finish_reason, usage, source, updated, .. } =
        most_likely(&cx, String::new(), req.text).await?;
    Ok(CompleteResponse { text: reply, finish_reason, usage, source, updated })
}

pub async fn edit(cx: Cx, req: EditRequest) -> Result<EditResponse> {
    let instruction = Some(req.instruction.trim()).filter(|text| !text.is_empty()).unwrap_or(DEFAULT_INSTRUCTION);
    let task = format!("Edit the user's text, and reply with the edited text only. The instruction is: {instruction}");
    let ChatResponse { reply, finish_reason, usage, source, updated, .. } = most_likely(&cx, task, req.text).await?;
    Ok(EditResponse { text: reply, finish_reason, usage, source, updated })
}

async fn most_likely(cx: &Cx, system: String, text: String) -> Result<ChatResponse> {
    if text.trim().is_empty() {
        return Err(MISSING_FIELD.because("missing text"));
    }
    let prompt = Prompt::new(cx, ChatRequest::default().system(system).prompt(text).temperature(Some(0.0))).await?;
    let prompt = Prompt { is_temperature_optional: true, ..prompt };
    ask(cx, prompt, |request| request.cache(CACHED_FOR, Duration::ZERO).per_account()).await
}

async fn ask(cx: &Cx, prompt: Prompt, with: fn(ProviderRequest) -> ProviderRequest) -> Result<ChatResponse> {
    let (started, estimated, keys) = (cx.node_context().now(), prompt.tokens, provider::keys(cx)?);
    let wants_json = prompt.body.get("response_format").is_some();
    let decode = |response: &Fetched| {
        let mut completion: Completion = from_json(NAME, &response.body)?;
        let (error, mut collected) = (completion.error.take().unwrap_or_default(), Collected::default());
        let failed =
            || PROVIDER_FAILED.refuse("the model server's reply has no choices").with_outcome(Outcome::Unknown);
        let text = collected.add(completion.whole()).ok_or_else(|| errors::with_reason(failed(), &error, &keys))?;
        Ok((text, collected))
    };
    let answer = dialect::send(cx, prompt, |request| with(request).decode(cx, &decode)).await;
    let answer = answer.map_err(errors::not_to_be_retried)?;
    let ((text, mut collected), is_cached) = (answer.value, answer.updated < started);
    let usage = collected.usage.take();
    if !is_cached {
        provider::settle(cx, estimated, usage.as_ref(), provider::estimate(text.len() + collected.call_bytes())).await;
    }
    let reply = if wants_json { without_fence(&text).into() } else { text };
    let (tool_calls, finish_reason) = collected.finish();
    Ok(ChatResponse { reply, finish_reason, usage, source: answer.source.into(), updated: answer.updated, tool_calls })
}

/// Removes the Markdown fence in which a model puts JSON if its server does not enforce the format.
fn without_fence(text: &str) -> &str {
    let inside = text.trim().strip_prefix("```").and_then(|rest| rest.strip_suffix("```"));
    inside.map_or(text, |inside| inside.strip_prefix("json").unwrap_or(inside).trim())
}
