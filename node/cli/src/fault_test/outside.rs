//! Outbound requests, which go to the test's mock servers. They fail with the errors of the node's HTTP client.

use super::chance::Fault;
use super::timeline::quote;
use super::world::World;
use futures::channel::oneshot;
use sdk::fetch::{BAD_ANSWER, FetchOptions, NO_ANSWER, OUTBOUND_OFF, REDIRECTS_MAX, Redirects, Streamed, UNREACHABLE};
use sdk::{Error, Fetch, Fetched, Result};
use serde_json::json;
use wire::Outcome;

const OIDC_PATH: &str = "/.well-known/openid-configuration";

pub async fn open(world: World, fetch: Fetch, options: FetchOptions) -> Result<Streamed> {
    let (timeout, max_body) = (fetch.timeout, fetch.max_body);
    let fetched = world.executor.timeout(timeout, follow(&world, fetch, options.redirects)).await;
    let late = || NO_ANSWER.refuse(format!("no answer within {timeout:?}")).with_outcome(Outcome::Unknown);
    Ok(Streamed::complete(fetched.ok_or_else(late)??, max_body))
}

async fn follow(world: &World, mut fetch: Fetch, redirects: Redirects) -> Result<Fetched> {
    for earlier in 0..=REDIRECTS_MAX {
        let (url, sent) = (fetch.check()?, exchange(world, &fetch).await);
        let fetched = sent.map_err(|error| if earlier > 0 { error.with_outcome(Outcome::Unknown) } else { error })?;
        let location = fetched.header("location").filter(|_| redirects == Redirects::Follow);
        match location.map(|location| fetch.redirected(&url, fetched.status, location)).transpose()?.flatten() {
            Some((next, _)) => fetch = next,
            None => return Ok(Fetched { url: url.to_string(), ..fetched }),
        }
    }
    Err(broken(format!("more than {REDIRECTS_MAX} redirects")))
}

async fn exchange(world: &World, fetch: &Fetch) -> Result<Fetched> {
    let Some(outside) = world.outside.get() else { return while_loading(fetch) };
    let what = format!("{} {}", fetch.method.name(), quote(&fetch.url));
    world.travel(|| format!("the request {what}")).await;
    if world.strikes(Fault::FetchNotSent) {
        world.note_fault(&format!("{what} fails before it reaches the server"));
        return Err(UNREACHABLE.refuse("connection refused (an injected fault)"));
    }
    let (answer, answered) = oneshot::channel();
    // If the test has ended, the answer is dropped with the request.
    let _ = outside.unbounded_send((fetch.clone(), answer));
    let answer = answered.await.unwrap_or_else(|_| Err("the test has ended".into()));
    let shown =
        answer.as_ref().map_or_else(Clone::clone, |fetched| format!("{} {}", fetched.status, text(&fetched.body)));
    world.note(&format!("  fetch {what} {} -> {shown}", text(&fetch.body)));
    world.survive(Fault::CrashAfterFetch, || "after the server received the request".into()).await;
    if world.strikes(Fault::FetchNotAnswered) {
        world.note_fault(&format!("the server received {what}, but its answer is lost"));
        return Err(broken("connection reset (an injected fault)".into()));
    }
    world.hop().await;
    answer.map_err(broken)
}

/// Answers a fetch while the project is being loaded. Only OpenID discovery succeeds, with a fake document, because a
/// project may name an OpenID provider.
fn while_loading(fetch: &Fetch) -> Result<Fetched> {
    let offline = || OUTBOUND_OFF.refuse(format!("a test has no network, so it cannot fetch {}", fetch.url));
    let issuer = fetch.url.strip_suffix(OIDC_PATH).ok_or_else(offline)?;
    let [authorize, token, keys] = ["authorize", "token", "jwks"].map(|path| format!("{issuer}/{path}"));
    let document =
        json!({ "issuer": issuer, "authorization_endpoint": authorize, "token_endpoint": token, "jwks_uri": keys });
    Ok(Fetched { status: 200, body: document.to_string().into(), ..Fetched::default() })
}

fn broken(why: String) -> Error {
    BAD_ANSWER.refuse(why).with_outcome(Outcome::Unknown)
}

fn text(body: &[u8]) -> String {
    quote(&String::from_utf8_lossy(body))
}
