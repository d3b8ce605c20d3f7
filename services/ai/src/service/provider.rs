//! The model server's settings and the counting of each account's tokens.

use super::errors;
use crate::api::*;
use sdk::prelude::*;
use sdk::provider::{Allowance, Auth, Provider, ProviderRequest, Reply};
use sdk::settings::{NOT_CONFIGURED, Setting};
use serde::de::DeserializeOwned;
use std::time::Duration;

pub const NAME: &str = "openai-compatible";
const OPENAI: &str = "https://api.openai.com/v1";
pub const CACHED_FOR: Duration = Duration::from_secs(600);
/// The bytes per token that are assumed before a call. Few texts have more, so the estimated token count is rarely too
/// high.
const BYTES_PER_TOKEN: usize = 6;

pub static API: Setting = Setting::url(
    "ai.api",
    "The base URL of a server with OpenAI's API, such as `http://localhost:11434/v1` for Ollama. The default needs `ai.api_key`.",
)
.default(OPENAI);
static KEY: Setting = Setting::text("ai.api_key", "The key for `ai.api`, if the server requires one.").secret();
static EMBEDDING_API: Setting =
    Setting::url("ai.embedding_api", "The base URL of a separate server for `Embed`. The default is `ai.api`.");
static EMBEDDING_KEY: Setting =
    Setting::text("ai.embedding_api_key", "The key for `ai.embedding_api`, if the server requires one.").secret();
pub static MODEL: Setting = Setting::text("ai.model", "The default model for chat.").default("gpt-4.1-mini");
pub static EMBEDDING_MODEL: Setting =
    Setting::text("ai.embedding_model", "The default model for `Embed`.").default("text-embedding-3-small");
pub static MODERATION_MODEL: Setting =
    Setting::text("ai.moderation_model", "The model for `Moderate`.").default("omni-moderation-latest");
pub static IMAGE_MODEL: Setting = Setting::text("ai.image_model", "The model for `Generate`.").default("gpt-image-1");
pub static ALLOWED_MODELS: Setting = Setting::text(
    "ai.allowed_models",
    "The models that callers may name besides the defaults, separated by commas. If it is not set, they may name any.",
);
pub static MAX_TOKENS: Setting = Setting::number("ai.max_tokens", "The most tokens of one reply.")
    .default("1000")
    .validated(|most| (most != "0").then_some(()).ok_or_else(|| "expected 1 or more".into()));
static TOKENS_PER_DAY: Setting =
    Setting::number("ai.tokens_per_day", "The most tokens of input and output that one account may use in a UTC day.")
        .default("200000");
static IMAGES_PER_DAY: Setting =
    Setting::number("ai.images_per_day", "The most pictures that one account may generate in a UTC day.").default("20");

pub static SERVER: Provider =
    Provider::new(NAME, &API).optional_auth(Auth::Bearer(&KEY)).timeout(Duration::from_secs(120));
pub static EMBEDDING_SERVER: Provider =
    Provider::new(NAME, &EMBEDDING_API).optional_auth(Auth::Bearer(&EMBEDDING_KEY)).timeout(Duration::from_secs(60));
pub static TOKENS: Allowance = Allowance::daily("ai", &TOKENS_PER_DAY);
pub static BACKGROUND_TOKENS: Allowance = TOKENS.leaving(25);
pub static IMAGES: Allowance = Allowance::daily("ai", &IMAGES_PER_DAY);

/// Returns the model server, or an error if the server is OpenAI's and no API key is set. A prompt must not leave the
/// cluster by default.
pub fn server(cx: &Cx) -> Result<&'static Provider> {
    if is_openai(cx)? && cx.settings().get(&KEY)?.is_none() {
        return Err(NOT_CONFIGURED.refuse(
            "ai provider not configured: an operator can name a server with `commons config set ai.api`, or add an \
             OpenAI key as ai.api_key",
        ));
    }
    Ok(&SERVER)
}

pub fn is_openai(cx: &Cx) -> Result<bool> {
    Ok(cx.settings().require(&API)? == OPENAI)
}

/// Returns the model that the caller has named, or else the default.
pub fn model(cx: &Cx, named: &str, default: &Setting) -> Result<String> {
    let (named, default) = (named.trim(), cx.settings().require(default)?);
    if named.is_empty() || named == default {
        return Ok(default);
    }
    match cx.settings().get(&ALLOWED_MODELS)? {
        Some(allowed) if allowed.split([',', '\n']).all(|model| model.trim() != named) => {
            Err(UNKNOWN_MODEL.because(format!("model: must be {default} or one of {allowed}")))
        }
        _ => Ok(named.into()),
    }
}

/// Returns the configured API keys, which must be removed from every error.
pub fn keys(cx: &Cx) -> Result<Vec<String>> {
    Ok([cx.settings().get(&KEY)?, cx.settings().get(&EMBEDDING_KEY)?].into_iter().flatten().collect())
}

/// Adds the server's own explanation to any error of `request`. `feature` names what is requested.
pub fn explained(cx: &Cx, feature: &'static str, request: ProviderRequest) -> Result<ProviderRequest> {
    let keys = keys(cx)?;
    Ok(request.may_fail_on_input().explain(move |error, response| errors::explain(feature, &keys, error, response)))
}

/// Sends a request and converts its JSON reply.
pub async fn call<J: DeserializeOwned, T>(
    cx: &Cx,
    request: ProviderRequest,
    convert: impl Fn(J) -> Result<T>,
) -> Result<Reply<T>> {
    request.json_with(cx, convert).await.map_err(errors::not_to_be_retried)
}

/// Estimates the number of tokens in a text. The account is charged the estimate before a call, and [`settle`] charges
/// any further tokens afterwards.
pub fn estimate(bytes: usize) -> u64 {
    bytes.div_ceil(BYTES_PER_TOKEN) as u64
}

/// Charges the account for the tokens used beyond `estimated`. If the server reported no usage, `reply_tokens` are
/// charged instead.
pub async fn settle(cx: &Cx, estimated: u64, usage: Option<&Usage>, reply_tokens: u64) {
    let used = usage.map(|usage| u64::from(usage.prompt_tokens) + u64::from(usage.completion_tokens));
    let rest = used.map_or(reply_tokens, |used| used.saturating_sub(estimated));
    if rest > 0 {
        // The reply has been paid for, so the caller gets it even if recording its tokens fails.
        let _ = TOKENS.add(cx, rest).await;
    }
}
