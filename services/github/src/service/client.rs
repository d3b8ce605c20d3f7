//! Requests to GitHub's REST API.

use crate::api::*;
use sdk::fetch::Fetched;
use sdk::prelude::*;
use sdk::provider::{PROVIDER_LIMITED, Provider, ProviderRequest, from_json, status_error};
use serde::de::DeserializeOwned;

pub static GITHUB: Provider = Provider::new("github", &API);
const PAGE_SIZE: usize = 100;

#[derive(Deserialize)]
pub struct User {
    #[serde(default)]
    pub login: String,
}

#[derive(Deserialize)]
pub struct Repo {
    pub full_name: String,
}

#[derive(Deserialize)]
pub struct Repos {
    pub repositories: Vec<Repo>,
}

pub async fn json<T: DeserializeOwned>(cx: &Cx, request: ProviderRequest, token: &str) -> Result<T> {
    from_json(GITHUB.name(), &send(cx, request, token).await?.body)
}

pub struct Listed<T> {
    pub items: Vec<T>,
    /// Whether GitHub has more items.
    pub truncated: bool,
}

/// Reads the pages of a list, up to [`LISTED_MAX`] items.
pub async fn all<P: DeserializeOwned, T>(
    cx: &Cx,
    request: ProviderRequest,
    token: &str,
    items: fn(P) -> Vec<T>,
) -> Result<Listed<T>> {
    let (mut all, mut has_next) = (vec![], false);
    for page in 1..=LISTED_MAX / PAGE_SIZE {
        // The URL in the `Link` header is not followed, so the token goes only to the configured server.
        let response = send(cx, request.clone().query("per_page", PAGE_SIZE).query("page", page), token).await?;
        all.extend(items(from_json(GITHUB.name(), &response.body)?));
        has_next = response.header("link").is_some_and(|link| link.contains("rel=\"next\""));
        if !has_next {
            break;
        }
    }
    let truncated = has_next || all.len() > LISTED_MAX;
    all.truncate(LISTED_MAX);
    Ok(Listed { items: all, truncated })
}

pub fn names(repos: Vec<Repo>) -> Vec<String> {
    repos.into_iter().map(|repo| repo.full_name).collect()
}

async fn send(cx: &Cx, request: ProviderRequest, token: &str) -> Result<Fetched> {
    // No API version is named, so each server uses its default. GitHub retires old versions, an older Enterprise Server
    // refuses new ones, and only names, ids and tokens are read from the replies.
    let request =
        request.header("accept", "application/vnd.github+json").header("authorization", format!("Bearer {token}"));
    // These statuses concern one account's token, so they must not open the circuit breaker that all accounts share.
    let request = request.accept(&[401, 403, 404, 422, 429]);
    let response = request.decode(cx, |response| Ok(response.clone())).await?.value;
    // GitHub may report a secondary rate limit only in the response body.
    let is_limited = || {
        response.header("x-ratelimit-remaining") == Some("0")
            || response.header("retry-after").is_some()
            || String::from_utf8_lossy(&response.body).contains("rate limit")
    };
    match response.status {
        200..300 => Ok(response),
        403 if is_limited() => {
            Err(PROVIDER_LIMITED.refuse("the rate limit at github is used up").retry_after_ms(60_000))
        }
        status @ (401 | 403) => Err(NOT_ACCESSIBLE.because(format!("GitHub rejected the token with status {status}"))),
        404 | 422 => Err(NOT_FOUND.because("GitHub has no such repository, or your link has no access to it")),
        _ => Err(status_error(GITHUB.name(), &response, cx.node_context().now())),
    }
}
