//! The rules of `Text`, which apply to every provider.

use super::providers::{self, Query};
use crate::api::*;
use sdk::prelude::*;
use sdk::settings::Setting;

pub static CHAR_LIMIT: Setting =
    Setting::number("translate.text.char_limit", "The most characters of one text, up to 5000. 0 means 5000.")
        .default("500")
        .validated(|most| {
            matches!(most.parse(), Ok(0..=CHARS_MAX)).then_some(()).ok_or_else(|| "expected 0 to 5000".into())
        });

pub async fn text(cx: Cx, req: TextRequest) -> Result<TextResponse> {
    if req.content.trim().is_empty() {
        return Err(MISSING_FIELD.because("missing content"));
    }
    let limit = cx.settings().number(&CHAR_LIMIT)?;
    if limit > 0 && req.content.chars().count() as u64 > limit {
        return Err(TOO_LONG.because(format!("Exceeds char limit {limit}")));
    }
    let is_detected = req.source.trim().is_empty() || req.source.trim().eq_ignore_ascii_case("auto");
    let query = Query {
        source: if is_detected { None } else { Some(language("source", &req.source)?) },
        target: language("target", &req.target)?,
        format: option("format", &req.format, ["text", "html"])?,
        model: option("model", &req.model, ["nmt", "base"])?,
        content: req.content,
    };
    if query.source.as_ref() == Some(&query.target) {
        let translation = Translation { text: query.content, source: query.target, model: query.model.into() };
        return Ok(TextResponse {
            translation,
            source: "commons".into(),
            updated: cx.node_context().now(),
            stale: false,
        });
    }
    let reply = providers::translate(&cx, &query).await?;
    Ok(TextResponse {
        translation: reply.value,
        source: reply.source.into(),
        updated: reply.updated,
        stale: reply.stale,
    })
}

/// Returns a language code in the usual case, such as `zh-TW` or `zh-Hant`.
fn language(field: &str, code: &str) -> Result<String> {
    let code = code.trim().to_ascii_lowercase();
    let (language, variant) = code.split_once(['-', '_']).unwrap_or((&code, ""));
    let is_valid = matches!(language.len(), 2 | 3)
        && language.bytes().all(|c| c.is_ascii_alphabetic())
        && variant.bytes().all(|c| c.is_ascii_alphanumeric());
    match variant.len() {
        _ if !is_valid => Err(BAD_LANGUAGE.because(format!("{field}: must be a language code such as en or zh-TW"))),
        0 => Ok(language.into()),
        2 => Ok(format!("{language}-{}", variant.to_ascii_uppercase())),
        4 => Ok(format!("{language}-{}{}", variant[..1].to_ascii_uppercase(), &variant[1..])),
        _ => Ok(format!("{language}-{variant}")),
    }
}

/// Validates that `given` is one of `choices` and returns it. The first choice is the default.
fn option(field: &str, given: &str, choices: [&'static str; 2]) -> Result<&'static str> {
    let given = given.trim();
    let choice = choices.into_iter().find(|choice| given.is_empty() || choice.eq_ignore_ascii_case(given));
    choice.ok_or_else(|| BAD_OPTION.because(format!("{field}: must be {}", choices.join(" or "))))
}
