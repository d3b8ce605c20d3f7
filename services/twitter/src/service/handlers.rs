//! The endpoints, which read from the Mastodon server that the operator has chosen.

use super::mastodon::{Account, Status, Statuses, Tag};
use crate::api::*;
use sdk::prelude::*;
use sdk::provider::{Auth, Provider, ProviderRequest, Reply, from_json};
use sdk::settings::Setting;
use service_support_web::required;
use std::time::Duration;

static API: Setting = Setting::url("twitter.api", "The base URL of the Mastodon server that `twitter` reads from.");
static KEY: Setting = Setting::text(
    "twitter.key",
    "An access token for that server with the scope `read`. Only searches for words need it, unless the server is closed \
     to visitors.",
)
.secret();
pub static MASTODON: Provider = Provider::new("mastodon", &API).optional_auth(Auth::Bearer(&KEY));

const POSTS_FRESH: Duration = Duration::from_secs(120);
const FRESH: Duration = Duration::from_secs(600);
const STALE: Duration = Duration::from_secs(3000);
/// The most posts that Mastodon returns at once.
const PAGE_SIZE: usize = 40;
const PAGES_MAX: usize = 4;

/// Posts, and the time at which the oldest of their pages was fetched.
struct Posts {
    tweets: Vec<Tweet>,
    updated: Time,
    stale: bool,
}

pub async fn timeline(cx: Cx, req: TimelineRequest) -> Result<TimelineResponse> {
    let account = lookup(&cx, &req.username).await?;
    let Posts { tweets, updated, stale } = posts_of(&cx, &account, req.limit).await?;
    Ok(TimelineResponse { tweets, source: account.source.into(), updated, stale })
}

pub async fn user(cx: Cx, req: UserRequest) -> Result<UserResponse> {
    let account = lookup(&cx, &req.username).await?;
    let Posts { mut tweets, updated, stale } = posts_of(&cx, &account, 1).await?;
    let (source, updated) = (account.source.into(), updated.min(account.updated));
    Ok(UserResponse { status: tweets.pop(), profile: account.value.into_profile(), source, updated, stale })
}

pub async fn search(cx: Cx, req: SearchRequest) -> Result<SearchResponse> {
    let query = required(&req.query, MISSING_QUERY, "missing query")?;
    let is_tag = |tag: &&str| !tag.is_empty() && tag.chars().all(|c| c.is_alphanumeric() || c == '_');
    let request = match query.strip_prefix('#').filter(is_tag) {
        Some(tag) => MASTODON.get("/api/v1/timelines/tag").segment(tag),
        None => {
            // Without a token the server answers every search with no posts.
            cx.settings().require(&API).and_then(|_| cx.settings().require(&KEY))?;
            MASTODON.get("/api/v2/search").query("q", query).query("type", "statuses")
        }
    };
    let Posts { tweets, updated, stale } = posts(&cx, request, req.limit).await?;
    Ok(SearchResponse { tweets, source: MASTODON.name().into(), updated, stale })
}

pub async fn trends(cx: Cx, _: TrendsRequest) -> Result<TrendsResponse> {
    let reply = trending().cache(FRESH, STALE).json::<Vec<Tag>>(&cx).await?;
    let trends = reply.value.into_iter().map(Tag::into_trend).collect();
    Ok(TrendsResponse { trends, source: reply.source.into(), updated: reply.updated, stale: reply.stale })
}

pub async fn check(cx: Cx) -> Result<String> {
    let count = trending().json::<Vec<Tag>>(&cx).await?.value.len();
    if cx.settings().get(&KEY)?.is_none() {
        return Ok(format!("mastodon returned {count} trends; a search for words also needs {}", KEY.key));
    }
    // Check the token on an endpoint that requires it, because the server ignores an invalid token on public endpoints.
    MASTODON.get("/api/v1/accounts/verify_credentials").json::<Account>(&cx).await?;
    Ok(format!("mastodon returned {count} trends and accepted the token"))
}

fn trending() -> ProviderRequest {
    MASTODON.get("/api/v1/trends/tags").query("limit", 20)
}

async fn lookup(cx: &Cx, username: &str) -> Result<Reply<Account>> {
    let name = required(username.trim().trim_start_matches('@'), MISSING_USERNAME, "missing username")?;
    let request = MASTODON.get("/api/v1/accounts/lookup").query("acct", name.to_lowercase()).accept(&[404, 410]);
    let request = request.cache(FRESH, STALE).per_account();
    request
        .decode(cx, |response| match response.is_success() {
            true => from_json(MASTODON.name(), &response.body),
            false => Err(USER_NOT_FOUND.because("user not found")),
        })
        .await
}

async fn posts_of(cx: &Cx, account: &Reply<Account>, limit: i32) -> Result<Posts> {
    if account.value.locked {
        return Ok(Posts { tweets: vec![], updated: account.updated, stale: account.stale });
    }
    let posts =
        posts(cx, MASTODON.get("/api/v1/accounts").segment(&account.value.id).raw_path("/statuses"), limit).await?;
    Ok(Posts { stale: posts.stale || account.stale, ..posts })
}

/// Reads pages of posts until there are `limit` public ones.
async fn posts(cx: &Cx, request: ProviderRequest, limit: i32) -> Result<Posts> {
    let limit = if limit > 0 { limit as usize } else { 20 };
    let (mut posts, mut last) = (Posts { tweets: vec![], updated: cx.node_context().now(), stale: false }, None);
    for _ in 0..PAGES_MAX {
        let request = request.clone().query("limit", PAGE_SIZE).query_if("max_id", last.as_ref());
        let reply = request.cache(POSTS_FRESH, STALE).per_account().json::<Statuses>(cx).await?;
        (posts.updated, posts.stale) = (posts.updated.min(reply.updated), posts.stale || reply.stale);
        let (Statuses::Timeline(page) | Statuses::Search { statuses: page }) = reply.value;
        let next = page.last().map(|status| status.id.clone());
        if next == last {
            break;
        }
        // The server filters out hidden posts after paging, so a short page may not be the last. Only an empty one is.
        posts.tweets.extend(page.into_iter().filter_map(Status::into_public_tweet));
        if next.is_none() || posts.tweets.len() >= limit {
            break;
        }
        last = next;
    }
    posts.tweets.truncate(limit);
    Ok(posts)
}
