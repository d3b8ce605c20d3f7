//! The endpoints for embeddings, moderation and pictures.

use super::provider::{self, BACKGROUND_TOKENS, CACHED_FOR, EMBEDDING_SERVER, IMAGES, TOKENS};
use super::{prefixes, said};
use crate::api::*;
use sdk::prelude::*;
use sdk::provider::{PROVIDER_FAILED, ProviderRequest};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

const RESPONSE_BYTES_MAX: usize = 32 << 20;

pub async fn embed(cx: Cx, req: EmbedRequest) -> Result<EmbedResponse> {
    #[derive(Deserialize)]
    struct Embeddings {
        data: Vec<Embedding>,
        usage: Option<Value>,
    }
    #[derive(Deserialize)]
    struct Embedding {
        #[serde(default)]
        index: usize,
        embedding: Vec<f64>,
    }
    if let Some(index) = req.texts.iter().position(|text| text.trim().is_empty()) {
        return Err(MISSING_FIELD.because(format!("texts[{index}] is blank")));
    }
    if req.texts.iter().map(String::len).sum::<usize>() > TEXT_BYTES_MAX {
        return Err(TOO_LONG.because("the texts have more than 256 KiB"));
    }
    let model = provider::model(&cx, &req.model, &provider::EMBEDDING_MODEL)?;
    let [query_prefix, passage_prefix] =
        if req.purpose.is_empty() { Default::default() } else { prefixes::of(&cx, &model)? };
    let prefix = match req.purpose.as_str() {
        "" | "query" => &query_prefix,
        "passage" => &passage_prefix,
        _ => return Err(BAD_OPTION.because("purpose: must be query, passage or empty")),
    };
    let texts: Vec<String> = req.texts.iter().map(|text| format!("{prefix}{text}")).collect();
    let estimated = provider::estimate(texts.iter().map(String::len).sum());
    let allowance = if req.background { &BACKGROUND_TOKENS } else { &TOKENS };
    let request = embedding_request(&cx, &model, &texts)?.costs(allowance, estimated);
    let in_order = |Embeddings { mut data, usage }| {
        if data.len() != req.texts.len() || data.iter().any(|item| item.embedding.is_empty()) {
            return Err(PROVIDER_FAILED.refuse("the model server did not return one vector for each text"));
        }
        data.sort_by_key(|item| item.index);
        Ok((data.into_iter().map(|item| item.embedding).collect(), usage.as_ref().and_then(said::usage)))
    };
    let reply = provider::call(&cx, request, in_order).await?;
    let (vectors, usage) = reply.value;
    provider::settle(&cx, estimated, usage.as_ref(), 0).await;
    Ok(EmbedResponse {
        vectors,
        usage,
        source: reply.source.into(),
        updated: reply.updated,
        model,
        query_prefix,
        passage_prefix,
    })
}

pub fn embedding_request(cx: &Cx, model: &str, texts: &[String]) -> Result<ProviderRequest> {
    let server = if EMBEDDING_SERVER.is_configured(cx)? { &EMBEDDING_SERVER } else { provider::server(cx)? };
    let request = server.post("/embeddings").json_body(&json!({"model": model, "input": texts})).resource(model);
    provider::explained(cx, "embeddings", request.safe().max_body(RESPONSE_BYTES_MAX))
}

pub async fn moderate(cx: Cx, req: ModerateRequest) -> Result<ModerateResponse> {
    #[derive(Deserialize)]
    struct Moderation {
        results: (Verdict,),
    }
    /// A moderation result. A category that the model does not evaluate is null.
    #[derive(Deserialize)]
    struct Verdict {
        flagged: bool,
        categories: BTreeMap<String, Option<bool>>,
        category_scores: BTreeMap<String, Option<f64>>,
    }
    fn judged<T>(values: BTreeMap<String, Option<T>>) -> BTreeMap<String, T> {
        values.into_iter().filter_map(|(category, value)| Some((category, value?))).collect()
    }
    let model = cx.settings().require(&provider::MODERATION_MODEL)?;
    let request = provider::server(&cx)?.post("/moderations").json_body(&json!({"model": model, "input": req.text}));
    let request = provider::explained(&cx, "moderation", request.resource(model))?;
    let request =
        request.cache(CACHED_FOR, Duration::ZERO).per_account().costs(&TOKENS, provider::estimate(req.text.len()));
    let reply = provider::call(&cx, request, |reply: Moderation| Ok(reply.results.0)).await?;
    let Verdict { flagged, categories, category_scores } = reply.value;
    let (categories, scores) = (judged(categories), judged(category_scores));
    Ok(ModerateResponse { flagged, categories, scores, source: reply.source.into(), updated: reply.updated })
}

pub async fn generate(cx: Cx, req: GenerateRequest) -> Result<GenerateResponse> {
    #[derive(Deserialize)]
    struct Pictures {
        data: Vec<Picture>,
    }
    #[derive(Deserialize)]
    struct Picture {
        url: Option<String>,
        b64_json: Option<String>,
    }
    if req.text.trim().is_empty() {
        return Err(MISSING_FIELD.because("missing image text"));
    }
    let count = u64::try_from(req.limit).ok().filter(|count| (1..=10).contains(count)).unwrap_or(1);
    let size = Some(req.size.trim()).filter(|size| matches!(*size, "256x256" | "512x512")).unwrap_or("1024x1024");
    let model = cx.settings().require(&provider::IMAGE_MODEL)?;
    let mut body = json!({"model": model, "prompt": req.text, "n": count, "size": size});
    // OpenAI's current models always answer in base64, and refuse this field.
    if !model.starts_with("gpt-image") {
        body["response_format"] = "b64_json".into();
    }
    let request = provider::server(&cx)?.post("/images/generations").json_body(&body).resource(model);
    let request = provider::explained(&cx, "pictures", request)?;
    let images = |pictures: Pictures| {
        let image = |it: Picture| Image { url: it.url.unwrap_or_default(), base64: it.b64_json.unwrap_or_default() };
        let images: Vec<Image> = pictures.data.into_iter().map(image).filter(|it| *it != Image::default()).collect();
        if images.is_empty() { Err(PROVIDER_FAILED.refuse("the model server returned no picture")) } else { Ok(images) }
    };
    let reply = provider::call(&cx, request.max_body(RESPONSE_BYTES_MAX).costs(&IMAGES, count), images).await?;
    Ok(GenerateResponse { images: reply.value, source: reply.source.into(), updated: reply.updated })
}
