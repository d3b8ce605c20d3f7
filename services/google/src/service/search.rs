//! Searches the web with the operator's SearXNG server or with Brave Search.

use crate::api::*;
use sdk::fetch::Fetched;
use sdk::prelude::*;
use sdk::provider::{
    Allowance, Auth, PROVIDER_DOWN, PROVIDER_REFUSED, PROVIDER_UNAUTHORIZED, Provider, ProviderRequest, from_json,
};
use sdk::settings::Setting;
use serde::de::IgnoredAny;
use service_support_web::html::plain;
use service_support_web::{collapse, hex_id, host, is_chosen, rejected_key, required, unexpected};
use std::time::Duration;

pub static PROVIDER: Setting = Setting::choice(
    "google.provider",
    &["auto", "searxng", "brave"],
    "The web search provider. `auto` uses Brave Search if `google.key` is set, and SearXNG otherwise.",
)
.default("auto");
static API: Setting =
    Setting::url("google.api", "The base URL of your SearXNG server, which must have `json` in `search.formats`.");
static BRAVE_API: Setting =
    Setting::url("google.brave_api", "The base URL of the Brave Search API.").default("https://api.search.brave.com");
static KEY: Setting = Setting::text("google.key", "The subscription token for the Brave Search API.").secret();
static CALLS: Setting =
    Setting::number("google.daily_calls", "The most calls to Brave Search that one account may cause in a day.")
        .default("100");
pub static SEARXNG: Provider = Provider::new("searxng", &API);
pub static BRAVE: Provider = Provider::new("brave", &BRAVE_API).auth(Auth::Header("x-subscription-token", &KEY));
pub static DAILY: Allowance = Allowance::daily("google", &CALLS);

const RESULTS_MAX: usize = 10;
const FRESH: Duration = Duration::from_secs(3600);
const STALE: Duration = Duration::from_secs(23 * 3600);

type Decoder = fn(&Fetched) -> Result<Vec<SearchResult>>;

pub async fn search(cx: Cx, req: SearchRequest) -> Result<SearchResponse> {
    // Remove a leading `!`, `?`, `:` or `<` from each word. SearXNG takes such a word as a command to choose an engine,
    // a timeout or a redirect.
    let words: Vec<&str> =
        req.query.split_whitespace().map(|word| word.trim_start_matches(['!', '?', ':', '<'])).collect();
    let query = required(&words.join(" "), MISSING_QUERY, "missing query")?;
    let (request, decode) = request(&cx, &query)?;
    let request = if is_chosen(&cx, &PROVIDER, &BRAVE)? { request.costs(&DAILY, 1) } else { request };
    let reply = request.cache(FRESH, STALE).per_account().decode(&cx, decode).await?;
    Ok(SearchResponse { results: reply.value, source: reply.source.into(), updated: reply.updated, stale: reply.stale })
}

pub async fn check(cx: Cx) -> Result<String> {
    let (request, decode) = request(&cx, "water")?;
    let reply = request.decode(&cx, decode).await?;
    Ok(format!("{} answered a search with {} results", reply.source, reply.value.len()))
}

fn request(cx: &Cx, query: &str) -> Result<(ProviderRequest, Decoder)> {
    // The query is lower-cased so that equivalent queries share a cached reply. These operators are the exception,
    // because search engines recognise them only in upper case.
    let words = query
        .split(' ')
        .map(|word| if matches!(word, "AND" | "OR" | "NOT") { word.into() } else { word.to_lowercase() });
    let query = words.collect::<Vec<String>>().join(" ");
    if !is_chosen(cx, &PROVIDER, &BRAVE)? {
        // A form is used because the longest query does not fit into a URL.
        let request = SEARXNG.post("/search").form_body(&[("q", &query), ("format", "json"), ("safesearch", "1")]);
        return Ok((request.safe().accept(&[403]), decode_searxng));
    }
    if query.chars().count() > 400 || query.split(' ').count() > 50 {
        return Err(PROVIDER_REFUSED.refuse("a query to brave may have at most 400 characters and 50 words"));
    }
    let request = BRAVE.get("/res/v1/web/search").query("q", query).query("count", RESULTS_MAX);
    let request = request.query("safesearch", "moderate").header("accept", "application/json");
    Ok((request.accept(&[422]), decode_brave))
}

#[derive(Deserialize)]
struct Hit {
    url: Option<String>,
    title: Option<String>,
    /// SearXNG's excerpt.
    content: Option<String>,
    /// Brave's excerpt.
    description: Option<String>,
}

#[derive(Deserialize)]
struct Hits {
    results: Vec<Hit>,
    #[serde(default)]
    unresponsive_engines: Vec<IgnoredAny>,
}

fn decode_searxng(response: &Fetched) -> Result<Vec<SearchResult>> {
    if response.status == 403 {
        let detail = "searxng refused the request: an operator must add `json` to `search.formats` in its settings.yml";
        return Err(PROVIDER_UNAUTHORIZED.refuse(detail));
    }
    let hits: Hits = from_json(SEARXNG.name(), &response.body)?;
    if hits.results.is_empty() && !hits.unresponsive_engines.is_empty() {
        return Err(PROVIDER_DOWN.refuse("searxng found no results, and some of its search engines did not respond"));
    }
    // SearXNG has removed the markup already, so a `<` in its text is literal and does not start a tag.
    Ok(results(hits, collapse))
}

#[derive(Deserialize)]
struct BraveBody {
    r#type: Option<String>,
    /// This is missing if nothing was found.
    web: Option<Hits>,
    error: Option<BraveError>,
}

#[derive(Deserialize)]
struct BraveError {
    code: String,
}

fn decode_brave(response: &Fetched) -> Result<Vec<SearchResult>> {
    let body: BraveBody = from_json(BRAVE.name(), &response.body)?;
    match (body.error, body.r#type.as_deref()) {
        (Some(error), _) if error.code.starts_with("SUBSCRIPTION") => Err(rejected_key(BRAVE.name(), &KEY)),
        (Some(_), _) => Err(PROVIDER_REFUSED.refuse("brave rejected the query")),
        (None, Some("search")) => Ok(body.web.map(|hits| results(hits, plain)).unwrap_or_default()),
        (None, _) => Err(unexpected(BRAVE.name())),
    }
}

fn results(hits: Hits, to_text: fn(&str) -> String) -> Vec<SearchResult> {
    let results = hits.results.into_iter().filter_map(|hit| {
        let url = hit.url?;
        Some(SearchResult {
            id: hex_id(&url),
            kind: "result".into(),
            title: to_text(&hit.title.unwrap_or_default()),
            snippet: to_text(&hit.content.or(hit.description).unwrap_or_default()),
            display_url: host(&url)?,
            url,
        })
    });
    results.take(RESULTS_MAX).collect()
}
