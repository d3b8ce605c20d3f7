//! Checks a request and chooses the provider.

use super::{commons, giphy};
use crate::api::*;
use sdk::prelude::*;
use sdk::provider::{ProviderRequest, Reply};
use sdk::settings::Setting;
use service_support_web::{is_chosen, required};
use std::time::Duration;

pub static PROVIDER: Setting = Setting::choice(
    "gifs.provider",
    &["auto", "commons", "giphy"],
    "Where GIFs come from. `auto` uses Giphy if `gifs.api_key` is set, and Wikimedia Commons otherwise.",
)
.default("auto");

const RATINGS: &[&str] = &["g", "pg", "pg-13", "r"];
const FRESH: Duration = Duration::from_secs(3600);
const STALE: Duration = Duration::from_secs(23 * 3600);

pub async fn search(cx: Cx, req: SearchRequest) -> Result<SearchResponse> {
    let req = checked(req)?;
    let cached = |request: ProviderRequest| request.cache(FRESH, STALE).per_account();
    let reply = match is_chosen(&cx, &PROVIDER, &giphy::GIPHY)? {
        true => giphy::send(&cx, cached(giphy::request(&req)).costs(&giphy::DAILY, 1)).await?,
        false => commons::send(&cx, cached(commons::request(&cx, &req)?), req.offset).await?,
    };
    let Reply { value: (data, total_count), source, updated, stale, .. } = reply;
    let pagination = Pagination { offset: req.offset, total_count, count: data.len() as i32 };
    Ok(SearchResponse { data, pagination, source: source.into(), updated, stale })
}

pub async fn check(cx: Cx) -> Result<String> {
    let req = checked(SearchRequest::default().query("cat".into()).limit(1))?;
    let reply = match is_chosen(&cx, &PROVIDER, &giphy::GIPHY)? {
        true => giphy::send(&cx, giphy::request(&req)).await?,
        false => commons::send(&cx, commons::request(&cx, &req)?, 0).await?,
    };
    Ok(format!("{} answered a search", reply.source))
}

/// Validates a request and fills in its defaults.
fn checked(req: SearchRequest) -> Result<SearchRequest> {
    let query = required(&req.query, MISSING_QUERY, "Missing query field")?;
    let or =
        |text: &str, default: &str| if text.trim().is_empty() { default.into() } else { text.trim().to_lowercase() };
    let (rating, lang) = (or(&req.rating, "g"), or(&req.lang, "en"));
    if query.chars().count() > 50 {
        return Err(INVALID_FIELD.because("query must have at most 50 characters"));
    }
    if !RATINGS.contains(&rating.as_str()) {
        return Err(INVALID_FIELD.because(format!("rating must be one of {}", RATINGS.join(", "))));
    }
    let lang = match lang.as_str() {
        "zh-cn" => "zh-CN".into(),
        "zh-tw" => "zh-TW".into(),
        code if code.len() == 2 && code.bytes().all(|byte| byte.is_ascii_lowercase()) => lang,
        _ => return Err(INVALID_FIELD.because("lang must have two letters, such as en, or be zh-CN or zh-TW")),
    };
    let limit = if req.limit > 0 { req.limit } else { 25 };
    Ok(SearchRequest { query, limit, offset: req.offset.max(0), rating, lang })
}
