//! The endpoints, errors, requests and responses of the `ai` service.

use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{JsonObject, Reason, Rfc3339, api_types, endpoints};

endpoints! { ai
    [BuiltIn, SpendsMoney, FetchesLinks("images"), FetchesLinks("messages.images")]:
    [Grantable] reads sensitive body(8 << 20) Handler Chat(ChatRequest) -> ChatResponse;
    [Grantable] reads sensitive body(8 << 20) Stream Stream(StreamRequest) -> StreamResponse;
    [Grantable] reads sensitive Handler Complete(CompleteRequest) -> CompleteResponse;
    [Grantable] reads sensitive Handler Edit(EditRequest) -> EditResponse;
    [Grantable] reads sensitive Handler Embed(EmbedRequest) -> EmbedResponse;
    [Grantable] reads sensitive Handler Moderate(ModerateRequest) -> ModerateResponse;
    [Grantable] reads sensitive Handler Generate(GenerateRequest) -> GenerateResponse;
}

/// A required field is empty. The detail names it.
pub const MISSING_FIELD: Reason = Reason::bad_request("missing_field");
/// A role is unknown, or a message has a field that its role cannot have.
pub const BAD_ROLE: Reason = Reason::bad_request("bad_role");
/// A tool, `tool_choice`, `response_format` or `purpose` is malformed.
pub const BAD_OPTION: Reason = Reason::bad_request("bad_option");
/// A picture cannot be read, or is not PNG, JPEG, GIF or WebP.
pub const BAD_IMAGE: Reason = Reason::bad_request("bad_image");
/// The operator does not allow the model, or the server does not have it.
pub const UNKNOWN_MODEL: Reason = Reason::bad_request("unknown_model");
/// The input is over its limit or does not fit into the model's context, or `max_tokens` is over the operator's limit.
pub const TOO_LONG: Reason = Reason::bad_request("too_long");
/// The operator's server does not offer embeddings, moderation or pictures.
pub const NOT_OFFERED: Reason = Reason::unavailable("not_offered");

pub(super) const TEXT_BYTES_MAX: usize = 256 << 10;

const PROMPT: Bound = Bound::bytes(0, TEXT_BYTES_MAX);
const TEXT: Bound = Bound::bytes(1, TEXT_BYTES_MAX).missing(MISSING_FIELD, "missing text");
const TEXTS: Bound = Bound::items(1, 100).missing(MISSING_FIELD, "missing texts").each(&PROMPT);
const MODEL: Bound = Bound::bytes(0, 256);
const NAME: Bound = Bound::bytes(0, 256);
/// The limit for the id of a tool call. It is large, because some gateways put a signature into the id.
const CALL_ID: Bound = Bound::bytes(0, 64 << 10);
const OBJECT: Bound = Bound::bytes(0, 64 << 10);
const TOOLS: Bound = Bound::items(0, 128).each(&OBJECT);
const IMAGE: Bound = Bound::bytes(0, 7 << 20);
const IMAGES: Bound = Bound::items(0, 20).each(&IMAGE);
const SHORT: Bound = Bound::bytes(0, 32);

api_types! {
    /// Get a language model's reply to a prompt or a conversation.
    ///
    /// The model gets `system`, `messages`, `context` and then the prompt. These and the tools may have 256 KiB in
    /// total, and the pictures 5 MiB.
    pub struct ChatRequest {
        /// The prompt. It may be empty if `messages` is given.
        #[schemars(transform = PROMPT.on())]
        pub prompt: String,
        /// The model. The default is the operator's.
        #[schemars(transform = MODEL.on())]
        pub model: String,
        /// The role of the prompt: `user` (the default), `system` or `assistant`.
        #[schemars(transform = SHORT.on())]
        pub role: String,
        /// The earlier prompts and their replies, oldest first.
        #[schemars(transform = Bound::items(0, 100).on())]
        pub context: Vec<Context>,
        /// The earlier messages of the conversation, oldest first. They come before the prompt.
        #[schemars(transform = Bound::items(0, 200).on())]
        pub messages: Vec<Message>,
        /// The most tokens of the reply. The default and the maximum are the operator's, usually 1,000.
        #[schemars(transform = Bound::range(0, 1_000_000).on())]
        pub max_tokens: i32,
        /// The randomness of the reply, from 0 to 2. The default is the model's.
        #[schemars(range(min = 0, max = 2))]
        pub temperature: Option<f64>,
        /// Whether the reply must be a JSON object. Ask for JSON in the prompt as well.
        pub json: bool,
        /// Instructions for the model, which come before all messages.
        #[schemars(transform = PROMPT.on())]
        pub system: String,
        /// Pictures that belong to the prompt. Each is PNG, JPEG, GIF or WebP, as base64, a `data:` URL or a public URL.
        #[schemars(transform = IMAGES.on())]
        pub images: Vec<String>,
        /// The functions that the model may ask you to call. Each has a `name`, a `description` and the JSON Schema of its
        /// `parameters`, either directly or, as at OpenAI, inside `function`.
        #[schemars(transform = TOOLS.on())]
        pub tools: Vec<JsonObject>,
        /// `auto` (the default), `none`, `required`, or the name of the tool that the model must call.
        #[schemars(transform = NAME.on())]
        pub tool_choice: String,
        /// A JSON Schema of type `object` that the reply must match. OpenAI's form is accepted too, with the `type`
        /// `json_schema` or `json_object`.
        #[schemars(transform = OBJECT.on())]
        pub response_format: JsonObject,
    }

    /// An earlier prompt and its reply.
    pub struct Context {
        /// The prompt.
        #[schemars(transform = PROMPT.on())]
        pub prompt: String,
        /// The model's reply.
        #[schemars(transform = PROMPT.on())]
        pub reply: String,
    }

    /// One message of a conversation.
    pub struct Message {
        /// `user` (the default), `system`, `assistant`, or `tool` for the result of a tool call.
        #[schemars(transform = SHORT.on())]
        pub role: String,
        /// The text.
        #[schemars(transform = PROMPT.on())]
        pub content: String,
        /// The pictures of a user's message, in the same forms as those of the prompt.
        #[schemars(transform = IMAGES.on())]
        pub images: Vec<String>,
        /// The tool calls of an assistant's message, as the model's reply had them.
        #[schemars(transform = Bound::items(0, 128).on())]
        pub tool_calls: Vec<ToolCall>,
        /// The id of the tool call whose result this message is.
        #[schemars(transform = CALL_ID.on())]
        pub tool_call_id: String,
    }

    /// A model's request that you call a tool.
    pub struct ToolCall {
        /// The call's id. Pass it as `tool_call_id` in the message with the result.
        #[schemars(transform = CALL_ID.on())]
        pub id: String,
        /// Always `function`.
        #[serde(rename = "type")]
        #[schemars(transform = SHORT.on())]
        pub kind: String,
        /// The function and its arguments.
        pub function: FunctionCall,
        /// Data that you must send back unchanged with this tool call, such as Gemini's signature.
        #[schemars(transform = OBJECT.on())]
        pub extra_content: JsonObject,
    }

    /// The call of a function.
    pub struct FunctionCall {
        /// The name of the tool.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The arguments as JSON text. A model wrote them, so validate them.
        #[schemars(transform = PROMPT.on())]
        pub arguments: String,
    }

    /// The tokens of one call.
    pub struct Usage {
        /// The tokens of the input.
        pub prompt_tokens: u32,
        /// The tokens of the reply.
        pub completion_tokens: u32,
    }

    /// The model's reply.
    pub struct ChatResponse {
        /// The reply.
        pub reply: String,
        /// `stop` if the model has finished, `tool_calls` if it waits for tools, or `length` if it reached the limit on tokens.
        pub finish_reason: String,
        /// The tokens that the provider counted, if it reports them.
        pub usage: Option<Usage>,
        /// The provider's name.
        pub source: String,
        /// When the provider answered.
        pub updated: Rfc3339,
        /// The tools that the model wants you to call.
        pub tool_calls: Vec<ToolCall>,
    }

    /// Get a language model's reply piece by piece.
    ///
    /// The stream lasts at most 2 minutes. If it breaks, it ends with an error and cannot be resumed.
    pub struct StreamRequest {
        /// The prompt. It may be empty if `messages` is given.
        #[schemars(transform = PROMPT.on())]
        pub prompt: String,
        /// The model. The default is the operator's.
        #[schemars(transform = MODEL.on())]
        pub model: String,
        /// The earlier messages of the conversation, oldest first. They come before the prompt.
        #[schemars(transform = Bound::items(0, 200).on())]
        pub messages: Vec<Message>,
        /// The most tokens of the reply. The default and the maximum are the operator's, usually 1,000.
        #[schemars(transform = Bound::range(0, 1_000_000).on())]
        pub max_tokens: i32,
        /// The randomness of the reply, from 0 to 2. The default is the model's.
        #[schemars(range(min = 0, max = 2))]
        pub temperature: Option<f64>,
        /// Whether the reply must be a JSON object. Ask for JSON in the prompt as well.
        pub json: bool,
        /// Instructions for the model, which come before all messages.
        #[schemars(transform = PROMPT.on())]
        pub system: String,
        /// Pictures that belong to the prompt. Each is PNG, JPEG, GIF or WebP, as base64, a `data:` URL or a public URL.
        #[schemars(transform = IMAGES.on())]
        pub images: Vec<String>,
        /// The functions that the model may ask you to call. Each has a `name`, a `description` and the JSON Schema of its
        /// `parameters`, either directly or, as at OpenAI, inside `function`.
        #[schemars(transform = TOOLS.on())]
        pub tools: Vec<JsonObject>,
        /// `auto` (the default), `none`, `required`, or the name of the tool that the model must call.
        #[schemars(transform = NAME.on())]
        pub tool_choice: String,
        /// A JSON Schema of type `object` that the reply must match. OpenAI's form is accepted too, with the `type`
        /// `json_schema` or `json_object`.
        #[schemars(transform = OBJECT.on())]
        pub response_format: JsonObject,
    }

    /// One piece of the reply. The last item of the stream repeats all pieces.
    pub struct StreamResponse {
        /// The pieces. Join them without a separator.
        pub words: Vec<String>,
        /// False in the last item, which repeats all pieces.
        pub partial: bool,
        /// In the last item, `stop`, `tool_calls` or `length`, as in the reply of `Chat`.
        pub finish_reason: String,
        /// In the last item, the tokens that the provider counted, if it reports them.
        pub usage: Option<Usage>,
        /// In the last item, the tools that the model wants you to call.
        pub tool_calls: Vec<ToolCall>,
    }

    /// Get the default model's most likely reply to a text. The reply is cached for 10 minutes.
    pub struct CompleteRequest {
        /// The text.
        #[schemars(transform = TEXT.on())]
        pub text: String,
    }

    /// The model's reply.
    pub struct CompleteResponse {
        /// The reply.
        pub text: String,
        /// `stop` if the model has finished, or `length` if it reached the limit on tokens.
        pub finish_reason: String,
        /// The tokens that the provider counted, if it reports them.
        pub usage: Option<Usage>,
        /// The provider's name.
        pub source: String,
        /// When the provider answered.
        pub updated: Rfc3339,
    }

    /// Have the default model change a text. The result is cached for 10 minutes.
    pub struct EditRequest {
        /// The text.
        #[schemars(transform = TEXT.on())]
        pub text: String,
        /// What to change. The default is to fix the spelling and grammar.
        #[schemars(transform = Bound::bytes(0, 8 << 10).on())]
        pub instruction: String,
    }

    /// The changed text.
    pub struct EditResponse {
        /// The text.
        pub text: String,
        /// `stop` if the model has finished, or `length` if it reached the limit on tokens.
        pub finish_reason: String,
        /// The tokens that the provider counted, if it reports them.
        pub usage: Option<Usage>,
        /// The provider's name.
        pub source: String,
        /// When the provider answered.
        pub updated: Rfc3339,
    }

    /// Turn texts into vectors that are close to each other if the texts have a similar meaning.
    pub struct EmbedRequest {
        /// The texts, with at most 256 KiB together.
        #[schemars(transform = TEXTS.on())]
        pub texts: Vec<String>,
        /// The model. The default is the operator's.
        #[schemars(transform = MODEL.on())]
        pub model: String,
        /// `query` for questions, or `passage` for the texts that they should find. Each text then gets the prefix
        /// that the model needs. Leave it empty to send the texts as they are.
        #[schemars(transform = Bound::bytes(0, 16).on())]
        pub purpose: String,
        /// Whether nobody waits for the result. Such a call leaves a quarter of the day's tokens to the others.
        pub background: bool,
    }

    /// The vectors.
    pub struct EmbedResponse {
        /// One vector for each text, in the order of the request.
        pub vectors: Vec<Vec<f64>>,
        /// The tokens that the provider counted, if it reports them.
        pub usage: Option<Usage>,
        /// The provider's name.
        pub source: String,
        /// When the provider answered.
        pub updated: Rfc3339,
        /// The model that was asked. The vectors of different models cannot be compared.
        pub model: String,
        /// What is put before a `query`, if the request has a `purpose`.
        pub query_prefix: String,
        /// What is put before a `passage`, if the request has a `purpose`.
        pub passage_prefix: String,
    }

    /// Check a text for harmful content. The result is cached for 10 minutes.
    pub struct ModerateRequest {
        /// The text.
        #[schemars(transform = TEXT.on())]
        pub text: String,
    }

    /// The provider's verdict.
    pub struct ModerateResponse {
        /// Whether the text is in any category.
        pub flagged: bool,
        /// Whether the text is in each of the provider's categories, such as `hate` or `violence`.
        pub categories: BTreeMap<String, bool>,
        /// The provider's confidence for each category, from 0 to 1.
        pub scores: BTreeMap<String, f64>,
        /// The provider's name.
        pub source: String,
        /// When the provider answered.
        pub updated: Rfc3339,
    }

    /// Generate pictures from a description.
    pub struct GenerateRequest {
        /// The description.
        #[schemars(transform = Bound::bytes(1, 32_000).missing(MISSING_FIELD, "missing image text").on())]
        pub text: String,
        /// The number of pictures, from 1 to 10. Any other value means 1.
        #[schemars(transform = Bound::range(i32::MIN as i64, i32::MAX as i64).on())]
        pub limit: i32,
        /// `256x256`, `512x512` or `1024x1024`. Any other value means `1024x1024`, which OpenAI's models require.
        #[schemars(transform = SHORT.on())]
        pub size: String,
    }

    /// The pictures.
    pub struct GenerateResponse {
        /// The pictures.
        pub images: Vec<Image>,
        /// The provider's name.
        pub source: String,
        /// When the provider answered.
        pub updated: Rfc3339,
    }

    /// A generated picture.
    pub struct Image {
        /// The picture's URL, if the server has sent that instead of its content.
        pub url: String,
        /// The picture in base64.
        pub base64: String,
    }
}
