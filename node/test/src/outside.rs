//! Outbound requests, which go to the test's mock servers. They fail with the errors of the node's HTTP client.

use super::chance::Fault;
use super::executor::lock;
use super::timeline::quote;
use super::world::World;
use futures::channel::oneshot;
use rand::Rng;
use sdk::fetch::{BAD_ANSWER, FetchOptions, NO_ANSWER, OUTBOUND_OFF, Policy, Redirects, Streamed, UNREACHABLE, Url};
use sdk::{Error, Fetch, Fetched, Result};
use serde_json::json;
use std::time::Duration;
use wire::Outcome;

const OIDC_PATH: &str = "/.well-known/openid-configuration";

pub async fn open(world: World, fetch: Fetch, options: FetchOptions) -> Result<Streamed> {
    let (timeout, max_body) = (fetch.timeout, fetch.max_body);
    let _permit = match options.policy == Policy::Script && world.is_strict() {
        true => Some(world.permits.take_for(&options, fetch.check_with(&options)?.host.to_string()).await),
        false => None,
    };
    let fetched = world.executor.timeout(timeout, follow(&world, fetch, &options)).await;
    let late = || NO_ANSWER.refuse(format!("no answer within {timeout:?}")).with_outcome(Outcome::Unknown);
    Ok(Streamed::complete(fetched.ok_or_else(late)??, max_body))
}

async fn follow(world: &World, mut fetch: Fetch, options: &FetchOptions) -> Result<Fetched> {
    let redirects_max = options.policy.redirects_max();
    for earlier in 0..=redirects_max {
        let url = fetch.check_with(options)?;
        let sent = match check_grant(world, &url, options) {
            Ok(()) => exchange(world, &fetch, options).await,
            Err(error) => Err(error),
        };
        let fetched = sent.map_err(|error| if earlier > 0 { error.with_outcome(Outcome::Unknown) } else { error })?;
        let location = fetched.header("location").filter(|_| options.redirects == Redirects::Follow);
        let next = location.map(|location| fetch.redirected_with(options.policy, &url, fetched.status, location));
        match next.transpose()?.flatten() {
            Some((next, _)) => fetch = next,
            None => return Ok(Fetched { url: url.to_string(), ..fetched }),
        }
    }
    Err(broken(format!("more than {redirects_max} redirects")))
}

fn check_grant(world: &World, url: &Url, options: &FetchOptions) -> Result<()> {
    let Some(installed) = world.installation(options.account.as_deref().unwrap_or_default())? else { return Ok(()) };
    let note = |error: &Error| world.note(&format!("  a fetch is refused: {}", error.detail));
    installed.check_fetch(&url.host).inspect_err(note)
}

async fn exchange(world: &World, fetch: &Fetch, options: &FetchOptions) -> Result<Fetched> {
    if options.policy != Policy::Script
        && let Some(fetched) = super::model::answer(fetch)
    {
        world.hop().await;
        return Ok(fetched);
    }
    let Some(outside) = world.outside.get() else { return while_loading(fetch) };
    let method = options.method_name(fetch).to_string();
    let what = format!("{method} {}", quote(&fetch.url));
    world.travel(|| format!("the request {what}")).await;
    if world.strikes(Fault::FetchNotSent) {
        world.note_fault(&format!("{what} fails before it reaches the server"));
        return Err(UNREACHABLE.refuse("connection refused (an injected fault)"));
    }
    let (answer, answered) = oneshot::channel();
    let _ = outside.unbounded_send((fetch.clone(), method, answer));
    // The test has ended. An error would be reported as a failure of the application.
    let Ok(answer) = answered.await else { return std::future::pending().await };
    let shown =
        answer.as_ref().map_or_else(Clone::clone, |fetched| format!("{} {}", fetched.status, text(&fetched.body)));
    world.note(&format!("  fetch {what} {} -> {shown}", text(&fetch.body)));
    world.survive(Fault::CrashAfterFetch, || "after the server received the request".into()).await;
    if world.strikes(Fault::FetchNotAnswered) {
        world.note_fault(&format!("the server received {what}, but its answer is lost"));
        return Err(broken("connection reset (an injected fault)".into()));
    }
    stall(world, &what, fetch.timeout, options.policy).await;
    world.hop().await;
    answer.map_err(broken)
}

/// May hold an answer back until a timeout has passed. That of a script is its next timer. The `limit` of a script's
/// fetch also ends the script, which only a strict test has to survive.
async fn stall(world: &World, what: &str, limit: Duration, policy: Policy) {
    let timer = lock(&world.script_timer).filter(|_| policy == Policy::Script);
    let may_reach_limit = policy != Policy::Script || world.is_strict();
    if (timer.is_some() || may_reach_limit) && world.strikes(Fault::Stall) {
        let timer = timer.filter(|_| !may_reach_limit || world.chance().random.random_ratio(2, 3));
        let time = timer.map_or(limit, |due| world.executor.now().until(due) + world.chance().jitter());
        world.note_fault(&format!("the server received {what}, but does not answer for {:.1} s", time.as_secs_f64()));
        world.recover_after(time);
        world.executor.sleep(time).await;
    }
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
