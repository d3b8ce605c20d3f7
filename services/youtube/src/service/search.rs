//! Searches YouTube with its Data API or through the operator's Invidious server.

use crate::api::*;
use sdk::fetch::Fetched;
use sdk::prelude::*;
use sdk::provider::{
    Allowance, Auth, PROVIDER_LIMITED, PROVIDER_REFUSED, Provider, ProviderRequest, encode, from_json,
};
use sdk::settings::Setting;
use service_support_web::html::plain;
use service_support_web::{collapse, is_chosen, nullable, rejected_key, required, unexpected};
use std::time::Duration;

pub static PROVIDER: Setting = Setting::choice(
    "youtube.provider",
    &["auto", "youtube", "invidious"],
    "How YouTube is searched. `auto` uses Invidious if `youtube.invidious_api` is set, and the Data API otherwise.",
)
.default("auto");
static API: Setting = Setting::url("youtube.api", "The base URL of the YouTube Data API.")
    .default("https://www.googleapis.com/youtube/v3");
static KEY: Setting = Setting::text("google.apikey", "A Google Cloud API key for the YouTube Data API.").secret();
static INVIDIOUS_API: Setting = Setting::url("youtube.invidious_api", "The base URL of your Invidious server.");
static CALLS: Setting =
    Setting::number("youtube.daily_calls", "The most Data API searches that one account may cause in a day.")
        .default("100");
pub static YOUTUBE: Provider = Provider::new("youtube", &API).auth(Auth::Header("x-goog-api-key", &KEY));
pub static INVIDIOUS: Provider = Provider::new("invidious", &INVIDIOUS_API);
pub static DAILY: Allowance = Allowance::daily("youtube", &CALLS);

const RESULTS_MAX: usize = 25;
const FRESH: Duration = Duration::from_secs(3600);
const STALE: Duration = Duration::from_secs(23 * 3600);

pub async fn search(cx: Cx, req: SearchRequest) -> Result<SearchResponse> {
    let query = required(&req.query, MISSING_QUERY, "missing query")?;
    let cached = |request: ProviderRequest| request.cache(FRESH, STALE).per_account();
    let reply = if is_chosen(&cx, &PROVIDER, &INVIDIOUS)? {
        cached(invidious_request(&query)).decode(&cx, decode_invidious).await?
    } else {
        let request =
            YOUTUBE.get("/search").query("part", "snippet").query("q", query).query("maxResults", RESULTS_MAX);
        cached(request).accept(&[400, 403]).costs(&DAILY, 1).decode(&cx, decode_youtube).await?
    };
    Ok(SearchResponse { results: reply.value, source: reply.source.into(), updated: reply.updated, stale: reply.stale })
}

pub async fn check(cx: Cx) -> Result<String> {
    if is_chosen(&cx, &PROVIDER, &INVIDIOUS)? {
        invidious_request("water").decode(&cx, decode_invidious).await?;
        return Ok("invidious answered a search".into());
    }
    // This request checks the key, and uses only a hundredth of the quota that a search uses.
    YOUTUBE.get("/i18nRegions").query("part", "snippet").accept(&[400, 403]).decode(&cx, check_status).await?;
    Ok("youtube accepted the key".into())
}

/// Returns a result with its id, kind and URL, unless the kind is unknown.
fn identify(kind: &str, id: String) -> Option<SearchResult> {
    let path = match kind {
        _ if id.is_empty() => return None,
        "video" => "watch?v=",
        "channel" => "channel/",
        "playlist" => "playlist?list=",
        _ => return None,
    };
    let url = format!("https://www.youtube.com/{path}{}", encode(&id));
    Some(SearchResult { id, kind: kind.into(), url, ..SearchResult::default() })
}

#[derive(Deserialize)]
struct Body {
    items: Option<Vec<Item>>,
}

#[derive(Deserialize)]
struct Item {
    id: Id,
    snippet: Snippet,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Id {
    kind: String,
    video_id: Option<String>,
    playlist_id: Option<String>,
    channel_id: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Snippet {
    title: String,
    description: String,
    channel_id: String,
    channel_title: String,
    published_at: String,
    live_broadcast_content: String,
}

/// Google reports a used-up quota with status 403 and a bad key with 400, and names the reason in the body.
fn check_status(response: &Fetched) -> Result<()> {
    if response.is_success() {
        return Ok(());
    }
    let body = String::from_utf8_lossy(&response.body);
    let names = |reasons: &[&str]| reasons.iter().any(|reason| body.contains(reason));
    Err(if names(&["quotaExceeded", "dailyLimitExceeded"]) {
        let detail = "the quota at youtube is used up until midnight Pacific Time";
        PROVIDER_LIMITED.refuse(detail).retry_after_ms(3_600_000)
    } else if names(&["ateLimitExceeded"]) {
        PROVIDER_LIMITED.refuse("the rate limit at youtube is used up").retry_after_ms(30_000)
    } else if response.status == 403 || names(&["API_KEY", "keyInvalid", "keyExpired"]) {
        rejected_key(YOUTUBE.name(), &KEY)
    } else {
        PROVIDER_REFUSED.refuse("youtube rejected the query")
    })
}

fn decode_youtube(response: &Fetched) -> Result<Vec<SearchResult>> {
    check_status(response)?;
    let items = from_json::<Body>(YOUTUBE.name(), &response.body)?.items.ok_or_else(|| unexpected(YOUTUBE.name()))?;
    // The text contains HTML entities but no tags.
    let text = |text: &str| plain(&text.replace('<', "&lt;"));
    let results = items.into_iter().filter_map(|Item { id, snippet }| {
        let result = identify(id.kind.strip_prefix("youtube#")?, id.video_id.or(id.playlist_id).or(id.channel_id)?)?;
        Some(SearchResult {
            title: text(&snippet.title),
            description: text(&snippet.description),
            channel_id: snippet.channel_id,
            channel_title: text(&snippet.channel_title),
            published_at: snippet.published_at,
            broadcasting: snippet.live_broadcast_content,
            ..result
        })
    });
    Ok(results.take(RESULTS_MAX).collect())
}

fn invidious_request(query: &str) -> ProviderRequest {
    INVIDIOUS.get("/api/v1/search").query("q", query).query("type", "all")
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Hit {
    r#type: String,
    title: Option<String>,
    video_id: Option<String>,
    playlist_id: Option<String>,
    #[serde(deserialize_with = "nullable")]
    author: String,
    #[serde(deserialize_with = "nullable")]
    author_id: String,
    #[serde(deserialize_with = "nullable")]
    description: String,
    published: Option<i64>,
    live_now: bool,
    is_upcoming: bool,
}

fn decode_invidious(response: &Fetched) -> Result<Vec<SearchResult>> {
    let results = from_json::<Vec<Hit>>(INVIDIOUS.name(), &response.body)?.into_iter().filter_map(|hit| {
        let result = identify(&hit.r#type, hit.video_id.or(hit.playlist_id).unwrap_or(hit.author_id.clone()))?;
        let published = hit.published.and_then(|seconds| seconds.checked_mul(1_000_000_000)).filter(|time| *time > 0);
        let broadcasting = if hit.live_now {
            "live"
        } else if hit.is_upcoming {
            "upcoming"
        } else {
            "none"
        };
        Some(SearchResult {
            title: hit.title.unwrap_or(hit.author.clone()),
            description: collapse(&hit.description),
            channel_id: hit.author_id,
            channel_title: hit.author,
            published_at: published.map(|time| Time(time).to_string()).unwrap_or_default(),
            broadcasting: broadcasting.into(),
            ..result
        })
    });
    Ok(results.take(RESULTS_MAX).collect())
}
