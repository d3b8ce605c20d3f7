//! The endpoints that ask for one whole chat completion.

use super::provider::{self, CACHED_FOR, MAX_TOKENS, TOKENS};
use crate::api::*;
use sdk::prelude::*;
use sdk::provider::{PROVIDER_FAILED, ProviderRequest};
use serde_json::{Value, json};
use std::time::Duration;

const DEFAULT_INSTRUCTION: &str = "Fix the spelling and grammar.";

/// A validated request for a chat completion.
pub struct Prompt {
    pub body: Value,
    /// The estimated tokens of the messages.
    pub tokens: u64,
}

impl Prompt {
    pub fn new(cx: &Cx, req: ChatRequest) -> Result<Prompt> {
        let ChatRequest { prompt, model, role, context, mut messages, max_tokens, temperature, json } = req;
        if prompt.trim().is_empty() && messages.is_empty() {
            return Err(MISSING_FIELD.because("missing prompt"));
        }
        for Context { prompt, reply } in context {
            messages.extend([message("user", prompt), message("assistant", reply)]);
        }
        messages.extend((!prompt.is_empty()).then(|| message(&role, prompt)));
        for Message { role, .. } in &mut messages {
            *role = match role.trim().to_ascii_lowercase().as_str() {
                "" => "user".into(),
                known @ ("user" | "system" | "assistant") => known.into(),
                _ => return Err(BAD_ROLE.because("role: must be user, system or assistant")),
            };
        }
        let bytes = messages.iter().map(|message| message.content.len()).sum();
        if bytes > TEXT_BYTES_MAX {
            return Err(TOO_LONG.because("the prompt and the earlier messages have more than 256 KiB"));
        }
        let most = cx.settings().number(&MAX_TOKENS)?;
        let max_tokens = u64::try_from(max_tokens).ok().filter(|tokens| *tokens > 0).unwrap_or(most);
        if max_tokens > most {
            return Err(TOO_LONG.because(format!("max_tokens: must be at most {most}, the value of ai.max_tokens")));
        }
        let mut body = json!({"model": provider::model(cx, &model, &provider::MODEL)?, "messages": messages});
        // OpenAI's newer models reject `max_tokens`, and some other servers ignore `max_completion_tokens`.
        body[if provider::is_openai(cx)? { "max_completion_tokens" } else { "max_tokens" }] = max_tokens.into();
        if let Some(temperature) = temperature {
            body["temperature"] = temperature.into();
        }
        if json {
            body["response_format"] = json!({"type": "json_object"});
        }
        Ok(Prompt { body, tokens: provider::estimate(bytes).max(1) })
    }

    pub fn request(&self, cx: &Cx) -> Result<ProviderRequest> {
        Ok(provider::server(cx)?.post("/chat/completions").json_body(&self.body).safe().costs(&TOKENS, self.tokens))
    }
}

fn message(role: &str, content: String) -> Message {
    Message { role: role.into(), content }
}

pub async fn chat(cx: Cx, req: ChatRequest) -> Result<ChatResponse> {
    let prompt = Prompt::new(&cx, req)?;
    ask(&cx, prompt.request(&cx)?, prompt.tokens).await
}

pub async fn complete(cx: Cx, req: CompleteRequest) -> Result<CompleteResponse> {
    let ChatResponse { reply, finish_reason, usage, source, updated } = most_likely(&cx, vec![], req.text).await?;
    Ok(CompleteResponse { text: reply, finish_reason, usage, source, updated })
}

pub async fn edit(cx: Cx, req: EditRequest) -> Result<EditResponse> {
    let instruction = Some(req.instruction.trim()).filter(|text| !text.is_empty()).unwrap_or(DEFAULT_INSTRUCTION);
    let task = format!("Edit the user's text, and reply with the edited text only. The instruction is: {instruction}");
    let ChatResponse { reply, finish_reason, usage, source, updated } =
        most_likely(&cx, vec![message("system", task)], req.text).await?;
    Ok(EditResponse { text: reply, finish_reason, usage, source, updated })
}

async fn most_likely(cx: &Cx, messages: Vec<Message>, text: String) -> Result<ChatResponse> {
    if text.trim().is_empty() {
        return Err(MISSING_FIELD.because("missing text"));
    }
    let prompt = Prompt::new(cx, ChatRequest { prompt: text, messages, temperature: Some(0.0), ..Default::default() })?;
    ask(cx, prompt.request(cx)?.cache(CACHED_FOR, Duration::ZERO).per_account(), prompt.tokens).await
}

#[derive(Deserialize)]
struct Completion {
    choices: Vec<Choice>,
    usage: Option<Usage>,
}

#[derive(Deserialize)]
struct Choice {
    message: Said,
    finish_reason: Option<String>,
}

/// A message of the model, or a piece of one.
#[derive(Default, Deserialize)]
pub struct Said {
    content: Option<String>,
    refusal: Option<String>,
}

impl Said {
    pub fn text(self) -> String {
        self.content.or(self.refusal).unwrap_or_default()
    }
}

async fn ask(cx: &Cx, request: ProviderRequest, estimated: u64) -> Result<ChatResponse> {
    let started = cx.node_context().now();
    let first_choice = |completion: Completion| match completion.choices.into_iter().next() {
        Some(choice) => Ok((choice, completion.usage)),
        None => Err(PROVIDER_FAILED.refuse("the model server's reply has no choices")),
    };
    let answer = provider::call(cx, "chat", request, first_choice).await?;
    let (Choice { message, finish_reason }, usage) = answer.value;
    let (reply, is_cached) = (message.text(), answer.updated < started);
    if !is_cached {
        provider::settle(cx, estimated, usage.as_ref(), provider::estimate(reply.len())).await;
    }
    let finish_reason = finish_reason.unwrap_or_default();
    Ok(ChatResponse { reply, finish_reason, usage, source: answer.source.into(), updated: answer.updated })
}
