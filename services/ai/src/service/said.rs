//! Parses a model's reply, whole or streamed, in the formats that the common servers send.

use crate::api::*;
use sdk::prelude::*;
use serde_json::{Map, Value};

/// A chat completion, or one event of a streamed one.
#[derive(Deserialize)]
pub struct Completion {
    choices: Option<Vec<Choice>>,
    usage: Option<Value>,
    /// Gateways report some failures with the status 200.
    pub error: Option<Value>,
}

impl Completion {
    /// Prepares a reply that was not streamed. Perplexity sends an empty `delta` beside its message.
    pub fn whole(mut self) -> Completion {
        let choices = self.choices.iter_mut().flatten();
        choices.filter(|choice| choice.message.is_some()).for_each(|choice| choice.delta = None);
        self
    }
}

#[derive(Deserialize)]
struct Choice {
    message: Option<Said>,
    delta: Option<Said>,
    finish_reason: Option<String>,
}

#[derive(Deserialize)]
struct Said {
    /// A text, or a list of parts.
    content: Option<Value>,
    refusal: Option<String>,
    tool_calls: Option<Vec<CallPiece>>,
}

#[derive(Deserialize)]
struct CallPiece {
    index: Option<usize>,
    id: Option<String>,
    function: Option<FunctionPiece>,
    extra_content: Option<Map<String, Value>>,
}

#[derive(Default, Deserialize)]
struct FunctionPiece {
    name: Option<String>,
    /// The arguments as JSON text or a fragment of it, or as a JSON object.
    arguments: Option<Value>,
}

/// The parts of a reply other than its text, as far as they have arrived.
#[derive(Default)]
pub struct Collected {
    /// Each tool call, with the index that the server uses to send further pieces of it.
    calls: Vec<(Option<usize>, ToolCall)>,
    pub finish_reason: String,
    pub usage: Option<Usage>,
}

impl Collected {
    /// Adds a completion or an event, and returns its text, or `None` if it has no message.
    pub fn add(&mut self, completion: Completion) -> Option<String> {
        self.usage = completion.usage.as_ref().and_then(usage).or(self.usage.take());
        let Choice { message, delta, finish_reason } = completion.choices?.into_iter().next()?;
        if let Some(reason) = finish_reason.filter(|reason| !reason.is_empty()) {
            self.finish_reason = reason;
        }
        let is_whole = delta.is_none();
        let Said { content, refusal, tool_calls } = delta.or(message)?;
        tool_calls.into_iter().flatten().for_each(|piece| self.add_call(piece, is_whole));
        let text = match content {
            Some(Value::String(text)) => text,
            // Only parts of the type `text` are used, which excludes the model's reasoning.
            Some(Value::Array(parts)) => {
                parts.iter().filter(|part| part["type"] == "text").filter_map(|part| part["text"].as_str()).collect()
            }
            _ => String::new(),
        };
        Some(if text.is_empty() { refusal.unwrap_or_default() } else { text })
    }

    /// Adds a piece of a tool call. Some servers omit the index, or give every call the same index, so a different id
    /// also starts a new call.
    fn add_call(&mut self, piece: CallPiece, is_whole: bool) {
        let FunctionPiece { name, arguments } = piece.function.unwrap_or_default();
        let (id, name) = (piece.id.unwrap_or_default(), name.unwrap_or_default());
        let continues = |(index, call): &(Option<usize>, ToolCall)| match id.as_str() {
            "" if piece.index.is_none() => name.is_empty(),
            "" => *index == piece.index,
            id => call.id == id && *index == piece.index,
        };
        let place = self.calls.iter().rposition(continues).filter(|_| !is_whole).unwrap_or(self.calls.len());
        if place == self.calls.len() {
            self.calls.push((piece.index, ToolCall { id, kind: "function".into(), ..ToolCall::default() }));
        }
        let call = &mut self.calls[place].1;
        if call.function.name.is_empty() {
            call.function.name = name;
        }
        match arguments {
            Some(Value::String(text)) => call.function.arguments += &text,
            Some(object) => call.function.arguments = object.to_string(),
            None => {}
        }
        call.extra_content.0.extend(piece.extra_content.unwrap_or_default());
    }

    /// Returns the bytes of the calls' arguments.
    pub fn call_bytes(&self) -> usize {
        self.calls.iter().map(|(_, call)| call.function.arguments.len()).sum()
    }

    /// Returns the tool calls and the reason why the reply ended.
    pub fn finish(self) -> (Vec<ToolCall>, String) {
        let complete = |(number, (_, mut call)): (usize, (Option<usize>, ToolCall))| {
            if call.id.is_empty() {
                call.id = format!("call{number:05}");
            }
            if call.function.arguments.is_empty() && self.finish_reason != "length" {
                call.function.arguments = "{}".into();
            }
            call
        };
        let calls: Vec<ToolCall> = self.calls.into_iter().enumerate().map(complete).collect();
        let is_waiting = !calls.is_empty() && matches!(self.finish_reason.as_str(), "" | "stop");
        (calls, if is_waiting { "tool_calls".into() } else { self.finish_reason })
    }
}

/// Reads the counts of tokens. Servers leave out a count, or send null for it.
pub fn usage(counts: &Value) -> Option<Usage> {
    let count = |name: &str| u32::try_from(counts[name].as_u64()?).ok();
    let prompt_tokens = count("prompt_tokens").or_else(|| count("total_tokens"))?;
    Some(Usage { prompt_tokens, completion_tokens: count("completion_tokens").unwrap_or(0) })
}
