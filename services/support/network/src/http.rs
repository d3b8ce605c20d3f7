//! HTTP requests for services that decide about each redirect themselves.

use crate::{Target, UNKNOWN_HOST, sockets, within};
use sdk::fetch::{BAD_ANSWER, Fetch, FetchOptions, Method, Redirects, Streamed, UNREACHABLE, Url};
use sdk::{Cx, Error, Result};
use std::time::Duration;
use wire::Outcome;

const METHODS: [Method; 7] =
    [Method::Get, Method::Head, Method::Post, Method::Put, Method::Patch, Method::Delete, Method::Options];
/// The timeout of the DNS lookup that distinguishes an unknown host from one that is down.
const LOOKUP: Duration = Duration::from_secs(1);

/// Parses a method in any case. An empty one is `GET`.
pub fn method(name: &str) -> Result<Method, String> {
    let name = Some(name.trim()).filter(|name| !name.is_empty()).unwrap_or("GET");
    let found = METHODS.into_iter().find(|method| method.name().eq_ignore_ascii_case(name));
    found.ok_or_else(|| format!("method: expected one of {}", METHODS.map(Method::name).join(", ")))
}

/// Returns a status with its standard phrase, such as `200 OK`.
pub fn status_line(status: u16) -> String {
    let phrase = ::http::StatusCode::from_u16(status).ok().and_then(|status| status.canonical_reason());
    phrase.map_or(status.to_string(), |phrase| format!("{status} {phrase}"))
}

/// Sends a request and follows up to `redirects_max` redirects. With 0 a redirect is returned as the response. Every URL
/// must pass `check`, and a name that does not resolve fails with [`UNKNOWN_HOST`].
pub async fn follow(
    cx: &Cx,
    mut fetch: Fetch,
    options: FetchOptions,
    redirects_max: usize,
    check: impl Fn(&Url) -> Result<()>,
) -> Result<Streamed> {
    let (options, deadline) = (options.redirects(Redirects::Return), cx.node_context().now().plus(fetch.timeout));
    let mut url = fetch.check()?;
    for hop in 0..=redirects_max {
        // An earlier request in the redirect chain may have had an effect, even if this request fails.
        let failed = |error: Error| if hop > 0 { error.with_outcome(Outcome::Unknown) } else { error };
        check(&url).map_err(failed)?;
        fetch.timeout = cx.node_context().now().until(deadline);
        let reply = match cx.open(fetch.clone(), options.clone()).await {
            Ok(reply) => reply,
            Err(error) => return Err(failed(explain(cx, &url, error).await)),
        };
        let location = reply.head.header("location").filter(|_| redirects_max > 0);
        match location.map(|location| fetch.redirected(&url, reply.head.status, location)).transpose()?.flatten() {
            Some(next) => (fetch, url) = next,
            None => return Ok(reply),
        }
    }
    Err(BAD_ANSWER.refuse(format!("more than {redirects_max} redirects")).with_outcome(Outcome::Unknown))
}

/// Replaces an "unreachable" error by "unknown host" if the name does not resolve. The HTTP client does not distinguish
/// the two, so this looks the host up again.
async fn explain(cx: &Cx, url: &Url, error: Error) -> Error {
    let target = Target::of_caller(cx, url.host.clone(), url.port);
    if error.is(&UNREACHABLE)
        && let Ok(sockets) = sockets(cx)
        && let Some(Err(unknown)) = within(cx, LOOKUP, sockets.resolve(&target)).await
        && unknown.is(&UNKNOWN_HOST)
    {
        return unknown;
    }
    error
}
