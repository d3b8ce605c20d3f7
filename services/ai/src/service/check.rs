//! The provider check for `commons config check`. It verifies that the server answers and has the default models.

use super::prompt::Prompt;
use super::provider::{self, EMBEDDING_MODEL, EMBEDDING_SERVER, IMAGE_MODEL, MODEL, MODERATION_MODEL};
use super::{dialect, tools};
use crate::api::*;
use sdk::prelude::*;
use sdk::provider::{Provider, ProviderRequest};
use sdk::settings::Setting;
use serde_json::{Value, json};

/// The most model names that the error of a failed check lists.
const NAMED_MAX: usize = 10;

/// A server's list of models can be incomplete: the server may also accept aliases, names of deployments or, like
/// llama.cpp, any name. A model that is not listed is therefore tested with a request of a few tokens.
pub async fn check(cx: Cx) -> Result<String> {
    let settings = cx.settings();
    let listed = models(&cx, provider::server(&cx)?).await?;
    let mut detail = format!("the server answered (models: {})", listed.len());
    let has_own_server = EMBEDDING_SERVER.is_configured(&cx)?;
    let names_embedding_model = settings.configured(&EMBEDDING_MODEL)?.is_some();
    let is_only_for_embeddings = names_embedding_model && !has_own_server && settings.configured(&MODEL)?.is_none();
    let model = settings.require(&MODEL)?;
    if !is_only_for_embeddings && !is_listed(&listed, &model) {
        let body = json!({"model": model, "messages": [{"role": "user", "content": "Hi"}], "max_tokens": 16});
        let prompt = Prompt { model: model.clone(), body, tokens: 0, is_temperature_optional: false };
        let tried = dialect::send(&cx, prompt, |request| succeeds(&cx, request)).await;
        detail += &unlisted(&MODEL, &model, &listed, tried)?;
    }
    for setting in [&MODERATION_MODEL, &IMAGE_MODEL] {
        if let Some(model) = settings.configured(setting)?.filter(|model| !is_listed(&listed, model)) {
            detail += &format!("; it does not list {model} (set in {}), which was not tried", setting.key);
        }
    }
    if has_own_server || names_embedding_model {
        let listed = if has_own_server { models(&cx, &EMBEDDING_SERVER).await? } else { listed };
        if has_own_server {
            detail += &format!("; the embedding server answered (models: {})", listed.len());
        }
        let model = settings.require(&EMBEDDING_MODEL)?;
        if !is_listed(&listed, &model) {
            let tried = succeeds(&cx, tools::embedding_request(&cx, &model, &["Hi".into()])?).await;
            detail += &unlisted(&EMBEDDING_MODEL, &model, &listed, tried)?;
        }
    }
    Ok(detail)
}

async fn succeeds(cx: &Cx, request: ProviderRequest) -> Result<()> {
    request.decode(cx, |_| Ok(())).await.map(drop)
}

fn unlisted(setting: &Setting, model: &str, listed: &[String], tried: Result<()>) -> Result<String> {
    let key = setting.key;
    let Err(error) = tried else { return Ok(format!("; it does not list {model} (set in {key}), but accepts it")) };
    let named = listed.iter().take(NAMED_MAX).cloned().collect::<Vec<_>>().join(", ");
    let detail = format!("{key} is {model}, which is not among the server's models ({named}): {}", error.detail);
    Err(Error { detail, ..error })
}

/// Returns whether the server lists `model`. It allows for the tag that Ollama appends to a model's name, and for the
/// prefix that Gemini adds.
fn is_listed(listed: &[String], model: &str) -> bool {
    listed
        .iter()
        .any(|id| [Some(id.as_str()), id.strip_suffix(":latest"), id.strip_prefix("models/")].contains(&Some(model)))
}

async fn models(cx: &Cx, server: &'static Provider) -> Result<Vec<String>> {
    let reply = match provider::explained(cx, "a list of models", server.get("/models"))?.json::<Value>(cx).await {
        Err(error) if error.is(&NOT_OFFERED) || error.is(&UNKNOWN_MODEL) => return Ok(vec![]),
        reply => reply?.value,
    };
    let models = reply["data"].as_array().or(reply.as_array()).into_iter().flatten();
    Ok(models.filter_map(|model| model["id"].as_str()).map(String::from).collect())
}
