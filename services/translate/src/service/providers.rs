//! The choice of the provider, and the adapters for LibreTranslate, Apertium and Google.

use super::language::{Codes, Language};
use crate::api::*;
use sdk::Fetched;
use sdk::prelude::*;
use sdk::provider::{
    Allowance, Auth, PROVIDER_FAILED, PROVIDER_LIMITED, PROVIDER_UNAUTHORIZED, Provider, ProviderRequest, Reply,
    from_json,
};
use sdk::settings::Setting;
use serde::de::IgnoredAny;
use serde_json::json;
use std::time::Duration;

const FRESH: Duration = Duration::from_secs(30 * 86_400);
const STALE: Duration = Duration::from_secs(365 * 86_400);

pub static PROVIDER: Setting = Setting::choice(
    "translate.provider",
    &["libre", "apertium", "google"],
    "Which provider translates. The default is `google` if only its key is set, and otherwise `libre`.",
);
static ADDRESS: Setting =
    Setting::url("translate.address", "The base URL of the LibreTranslate or Apertium APy server.");
pub static LIBRE_KEY: Setting =
    Setting::text("translate.api_key", "The key for a LibreTranslate server that requires one.").secret();
static GOOGLE_API: Setting = Setting::url("translate.google.api", "The base URL of Google Cloud Translation.")
    .default("https://translation.googleapis.com");
static GOOGLE_KEY: Setting =
    Setting::text("translate.google.api_key", "The key for Google Cloud Translation.").secret();
static PER_DAY: Setting = Setting::number(
    "translate.google.chars_per_day",
    "The most characters that one account may have Google translate in a UTC day.",
)
.default("100000");

pub static LIBRE: Provider = Provider::new("libretranslate", &ADDRESS).timeout(Duration::from_secs(30));
pub static APERTIUM: Provider = Provider::new("apertium", &ADDRESS);
pub static GOOGLE: Provider = Provider::new("google-translate", &GOOGLE_API)
    .auth(Auth::Header("x-goog-api-key", &GOOGLE_KEY))
    .public_rate(5, Duration::from_secs(1));
pub static CHARACTERS: Allowance = Allowance::daily("translate", &PER_DAY);

/// A request that has been validated.
pub struct Query {
    pub content: String,
    /// `None` asks the provider to detect the language.
    pub source: Option<Language>,
    pub target: Language,
    pub format: &'static str,
    pub model: &'static str,
}

/// The provider's codes for the source and the target.
type Pair<'a> = (Option<&'a str>, &'a str);

enum Chosen {
    Libre,
    Apertium,
    Google,
}

fn choose(cx: &Cx) -> Result<Chosen> {
    Ok(match cx.settings().get(&PROVIDER)?.as_deref() {
        Some("apertium") => Chosen::Apertium,
        Some("google") => Chosen::Google,
        None if GOOGLE.is_configured(cx)? && !LIBRE.is_configured(cx)? => Chosen::Google,
        _ => Chosen::Libre,
    })
}

/// Returns the translation, or `None` if the provider has the same code for both languages.
pub async fn translate(cx: &Cx, query: &Query) -> Result<Option<Reply<Translation>>> {
    let chosen = choose(cx)?;
    let codes: fn(&Language) -> Codes = match chosen {
        Chosen::Libre => Language::for_libre,
        Chosen::Apertium => Language::for_apertium,
        Chosen::Google => Language::for_google,
    };
    let (source, target) = (query.source.as_ref().map(codes), codes(&query.target));
    let mut pairs: Vec<Pair> = Vec::new();
    // Try the fallback code of the source language before that of the target, because another target variant changes
    // the translation.
    for (from, to) in [(0, 0), (1, 0), (1, 1)] {
        let pair = (source.as_ref().map(|codes| codes[from].as_str()), target[to].as_str());
        if !pairs.contains(&pair) {
            pairs.push(pair);
        }
    }
    for pair in pairs {
        let reply = match chosen {
            _ if pair.0 == Some(pair.1) => return Ok(None),
            Chosen::Libre => libre(cx, query, pair).await,
            Chosen::Apertium => apertium(cx, query, pair).await,
            Chosen::Google => google(cx, query, pair).await,
        };
        if !reply.as_ref().is_err_and(|error| error.is(&BAD_LANGUAGE)) {
            return reply.map(Some);
        }
    }
    Err(unknown_pair(query))
}

pub async fn check(cx: Cx) -> Result<String> {
    let (name, count) = match choose(&cx)? {
        Chosen::Libre => ("libretranslate", LIBRE.get("/languages").json::<Vec<IgnoredAny>>(&cx).await?.value.len()),
        Chosen::Apertium => {
            let pairs = APERTIUM.get("/listPairs").json::<Apertium<Vec<IgnoredAny>>>(&cx).await?.value.response_data;
            return Ok(format!("apertium lists {} language pairs", pairs.len()));
        }
        Chosen::Google => {
            #[derive(Deserialize)]
            struct Languages {
                languages: Vec<IgnoredAny>,
            }
            let request = GOOGLE.get("/language/translate/v2/languages").accept(&[400, 403]);
            let reply = request.decode(&cx, |response| {
                google_fault(response)?;
                from_json::<Google<Languages>>(GOOGLE.name(), &response.body)
            });
            (GOOGLE.name(), reply.await?.value.data.languages.len())
        }
    };
    Ok(format!("{name} lists {count} languages"))
}

/// Every provider answers 400 for a pair of languages that it lacks. That answer is not cached, because the operator
/// may install the pair at any time.
async fn cached(
    cx: &Cx,
    query: &Query,
    request: ProviderRequest,
    decode: impl Fn(&Fetched) -> Result<Translation>,
) -> Result<Reply<Translation>> {
    let reply = request.cache(FRESH, STALE).per_account().decode(cx, decode).await;
    reply.map_err(|error| match error.is(&sdk::provider::PROVIDER_REFUSED) {
        true => unknown_pair(query),
        false => error,
    })
}

fn unknown_pair(query: &Query) -> Error {
    let source = query.source.as_ref().map_or("the detected language", |source| source.tag.as_str());
    BAD_LANGUAGE.because(format!("the provider refused to translate this text from {source} to {}", query.target.tag))
}

fn translation(query: &Query, text: String, detected: Option<String>, model: &str) -> Result<Translation> {
    if text.is_empty() {
        return Err(PROVIDER_FAILED.refuse("the provider returned an empty translation"));
    }
    let source = query.source.as_ref().map(|source| source.tag.clone()).or(detected).unwrap_or_else(|| "und".into());
    Ok(Translation { text, source, model: model.into() })
}

async fn libre(cx: &Cx, query: &Query, (source, target): Pair<'_>) -> Result<Reply<Translation>> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Translated {
        translated_text: String,
        detected_language: Option<Detected>,
    }
    #[derive(Deserialize)]
    struct Detected {
        language: String,
    }
    let source = source.unwrap_or("auto");
    let mut body = json!({"q": query.content, "source": source, "target": target, "format": query.format});
    if let Some(key) = cx.settings().get(&LIBRE_KEY)? {
        body["api_key"] = key.into();
    }
    let decode = |response: &Fetched| {
        let reply: Translated = from_json(LIBRE.name(), &response.body)?;
        translation(query, reply.translated_text, reply.detected_language.map(|detected| detected.language), "nmt")
    };
    cached(cx, query, LIBRE.post("/translate").json_body(&body), decode).await
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Apertium<T> {
    response_data: T,
}

async fn apertium(cx: &Cx, query: &Query, (source, target): Pair<'_>) -> Result<Reply<Translation>> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Translated {
        translated_text: String,
    }
    let Some(source) = source else {
        return Err(MISSING_FIELD.because("missing source: Apertium cannot detect a language"));
    };
    let pair = format!("{source}|{target}");
    let (deformat, reformat) = if query.format == "html" { ("html", "html-noent") } else { ("txt", "txt") };
    let form = [
        ("langpair", &*pair),
        ("deformat", deformat),
        ("reformat", reformat),
        ("markUnknown", "no"),
        ("q", &query.content),
    ];
    let decode = |response: &Fetched| {
        let reply: Apertium<Translated> = from_json(APERTIUM.name(), &response.body)?;
        translation(query, reply.response_data.translated_text, None, "base")
    };
    cached(cx, query, APERTIUM.post("/translate").form_body(&form), decode).await
}

#[derive(Deserialize)]
struct Google<T> {
    data: T,
}

async fn google(cx: &Cx, query: &Query, (source, target): Pair<'_>) -> Result<Reply<Translation>> {
    #[derive(Deserialize)]
    struct Translations {
        translations: (Translated,),
    }
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Translated {
        translated_text: String,
        detected_source_language: Option<String>,
        model: Option<String>,
    }
    let mut body = json!({"q": [query.content], "target": target, "format": query.format, "model": query.model});
    if let Some(source) = source {
        body["source"] = source.into();
    }
    let decode = |response: &Fetched| {
        google_fault(response)?;
        if response.status == 400 {
            return Err(unknown_pair(query));
        }
        let (reply,) = from_json::<Google<Translations>>(GOOGLE.name(), &response.body)?.data.translations;
        let model = reply.model.as_deref().unwrap_or(query.model);
        translation(query, reply.translated_text, reply.detected_source_language, model)
    };
    let request = GOOGLE.post("/language/translate/v2").json_body(&body).accept(&[400, 403]);
    cached(cx, query, request.costs(&CHARACTERS, query.content.chars().count() as u64), decode).await
}

/// Google answers 400 for an invalid key, and 403 for a quota that is used up.
fn google_fault(response: &Fetched) -> Result<()> {
    let body = String::from_utf8_lossy(&response.body);
    let unauthorized = || PROVIDER_UNAUTHORIZED.refuse("Google rejected the key in translate.google.api_key");
    match response.status {
        403 if body.contains("LimitExceeded") => {
            Err(PROVIDER_LIMITED.refuse("the quota at Google is used up").retry_after_ms(60_000))
        }
        403 => Err(unauthorized()),
        400 if body.contains("API_KEY_") || body.contains("API key") => Err(unauthorized()),
        _ => Ok(()),
    }
}
