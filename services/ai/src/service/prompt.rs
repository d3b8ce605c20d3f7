//! Validates a chat request and writes it in OpenAI's form.

use super::pictures;
use super::provider::{self, MAX_TOKENS};
use crate::api::*;
use sdk::prelude::*;
use serde_json::{Value, json};

/// The fewest tokens that OpenAI counts for a picture.
const TOKENS_PER_PICTURE: u64 = 85;

/// A validated request for a chat completion.
pub struct Prompt {
    pub model: String,
    pub body: Value,
    /// The estimated tokens of the input.
    pub tokens: u64,
    /// Whether the service chose the temperature, so that it may be left out for a model that refuses it.
    pub is_temperature_optional: bool,
}

impl Prompt {
    pub async fn new(cx: &Cx, mut req: ChatRequest) -> Result<Prompt> {
        let mut messages = conversation(&mut req)?;
        let (tools, tool_choice) = tools(req.tools, req.tool_choice.trim())?;
        let format = response_format(req.response_format, req.json)?;
        let definitions = tools.iter().chain(&format).map(|definition| definition.to_string().len());
        let bytes = messages.iter().map(text_bytes).chain(definitions).sum();
        if bytes > TEXT_BYTES_MAX {
            return Err(TOO_LONG.because("the prompt and the earlier messages have more than 256 KiB"));
        }
        let most = cx.settings().number(&MAX_TOKENS)?;
        let max_tokens = u64::try_from(req.max_tokens).ok().filter(|tokens| *tokens > 0).unwrap_or(most);
        if max_tokens > most {
            return Err(TOO_LONG.because(format!("max_tokens: must be at most {most}, the value of ai.max_tokens")));
        }
        let model = provider::model(cx, &req.model, &provider::MODEL)?;
        // Check that a model server is configured before downloading any picture.
        provider::server(cx)?;
        let pictures = pictures::inline(cx, &mut messages).await? as u64;
        let mut body = json!({"model": model, "messages": messages.into_iter().map(encode).collect::<Value>()});
        // OpenAI's newer models reject `max_tokens`, and some other servers ignore `max_completion_tokens`.
        body[if provider::is_openai(cx)? { "max_completion_tokens" } else { "max_tokens" }] = max_tokens.into();
        let optional = [
            ("temperature", req.temperature.map(Value::from)),
            ("tools", (!tools.is_empty()).then(|| tools.into())),
            ("tool_choice", tool_choice.map(Value::from)),
            ("response_format", format),
        ];
        for (field, value) in optional {
            if let Some(value) = value {
                body[field] = value;
            }
        }
        let tokens = provider::estimate(bytes).max(1) + pictures * TOKENS_PER_PICTURE;
        Ok(Prompt { model, body, tokens, is_temperature_optional: false })
    }
}

/// Takes all messages out of a request, in the order in which the model gets them.
fn conversation(req: &mut ChatRequest) -> Result<Vec<Message>> {
    use std::mem::take;
    let message = |role: &str, content| Message::default().role(role.into()).content(content);
    if req.prompt.trim().is_empty() && req.messages.is_empty() && req.images.is_empty() {
        return Err(MISSING_FIELD.because("missing prompt"));
    }
    let mut messages =
        Vec::from_iter((!req.system.trim().is_empty()).then(|| message("system", take(&mut req.system))));
    messages.append(&mut req.messages);
    for Context { prompt, reply } in take(&mut req.context) {
        messages.extend([message("user", prompt), message("assistant", reply)]);
    }
    if !req.prompt.is_empty() || !req.images.is_empty() {
        messages.push(message(&req.role, take(&mut req.prompt)).images(take(&mut req.images)));
    }
    for message in &mut messages {
        let (has_calls, is_result) = (!message.tool_calls.is_empty(), !message.tool_call_id.is_empty());
        let role = match message.role.trim().to_ascii_lowercase().as_str() {
            "" if has_calls => "assistant",
            "" if is_result => "tool",
            "" | "user" => "user",
            "system" | "developer" => "system",
            "assistant" => "assistant",
            "tool" => "tool",
            _ => return Err(BAD_ROLE.because("role: must be user, system, assistant or tool")),
        };
        let broken_rule = match role {
            _ if is_result != (role == "tool") => "a message has a tool_call_id if and only if its role is tool",
            _ if has_calls && role != "assistant" => "only a message of the assistant has tool_calls",
            _ if !message.images.is_empty() && role != "user" => "only a message of the user has images",
            _ => "",
        };
        if !broken_rule.is_empty() {
            return Err(BAD_ROLE.because(format!("role: {broken_rule}")));
        }
        message.role = role.into();
    }
    Ok(messages)
}

fn text_bytes(message: &Message) -> usize {
    message.content.len() + message.tool_calls.iter().map(|call| call.function.arguments.len()).sum::<usize>()
}

/// Writes only the fields that are set, because some servers refuse the others even if they are empty.
fn encode(Message { role, content, images, tool_calls, tool_call_id }: Message) -> Value {
    let mut message = json!({"role": role, "content": content});
    if !images.is_empty() {
        let text = (!content.is_empty()).then(|| json!({"type": "text", "text": content}));
        let images = images.into_iter().map(|url| json!({"type": "image_url", "image_url": {"url": url}}));
        message["content"] = text.into_iter().chain(images).collect();
    }
    if !tool_calls.is_empty() {
        message["tool_calls"] = tool_calls.into_iter().map(encode_call).collect();
    }
    if !tool_call_id.is_empty() {
        message["tool_call_id"] = tool_call_id.into();
    }
    message
}

fn encode_call(ToolCall { id, function: FunctionCall { name, arguments }, extra_content, .. }: ToolCall) -> Value {
    let mut call = json!({"id": id, "type": "function", "function": {"name": name, "arguments": arguments}});
    if !extra_content.0.is_empty() {
        call["extra_content"] = extra_content.0.into();
    }
    call
}

/// Returns the tools to send, and the value of `tool_choice`.
fn tools(given: Vec<JsonObject>, choice: &str) -> Result<(Vec<Value>, Option<&'static str>)> {
    let mut functions = vec![];
    for (index, JsonObject(mut tool)) in given.into_iter().enumerate() {
        // Other types of tool are refused, because they run at the provider and the daily token limit does not cover
        // their cost.
        let is_function = tool.remove("type").is_none_or(|kind| kind == "function");
        let mut function = tool.remove("function").unwrap_or(Value::Object(tool));
        if !is_function || function["name"].as_str().is_none_or(str::is_empty) {
            return Err(BAD_OPTION.because(format!("tools[{index}]: must be a function with a name")));
        }
        if function["parameters"].is_null() {
            let schema = function.as_object_mut().and_then(|fields| fields.remove("input_schema"));
            function["parameters"] = schema.unwrap_or_else(|| json!({"type": "object", "properties": {}}));
        }
        functions.push(function);
    }
    let choice = match choice {
        "" | "auto" => None,
        "none" => (!functions.is_empty()).then_some("none"),
        // llama.cpp and some other servers cannot be told which tool to call, so only the chosen tool is sent.
        name => {
            functions.retain(|function| name == "required" || function["name"] == name);
            if functions.is_empty() {
                return Err(
                    BAD_OPTION.because("tool_choice: needs tools, and must be auto, none, required or a tool's name")
                );
            }
            Some("required")
        }
    };
    Ok((functions.into_iter().map(|function| json!({"type": "function", "function": function})).collect(), choice))
}

fn response_format(JsonObject(given): JsonObject, json: bool) -> Result<Option<Value>> {
    if given.is_empty() {
        return Ok(json.then(|| json!({"type": "json_object"})));
    }
    let mut format = Value::Object(given);
    match format["type"].as_str().unwrap_or_default() {
        "text" if !json => Ok(None),
        "json_object" => Ok(Some(format)),
        "json_schema" if format["json_schema"]["schema"].is_object() => {
            if format["json_schema"]["name"].is_null() {
                format["json_schema"]["name"] = "reply".into();
            }
            Ok(Some(format))
        }
        "object" => Ok(Some(schema_format(format))),
        _ => Err(BAD_OPTION.because(
            "response_format: must be the JSON Schema of an object, or have the type json_object, or have the type \
             json_schema and a schema in json_schema.schema",
        )),
    }
}

pub fn schema_format(schema: Value) -> Value {
    json!({"type": "json_schema", "json_schema": {"name": "reply", "schema": schema}})
}
