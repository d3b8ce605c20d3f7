//! Retention probes for cached provider replies. Each probe runs an endpoint's first example against the provider's
//! recorded responses.

use super::{Probe, call, read, sandbox};
use sdk::Sandbox;
use sdk::fetch::Fetched;
use serde_json::Value;
use std::sync::LazyLock;
use std::time::Duration;

static API: LazyLock<Value> = LazyLock::new(|| serde_json::from_str(&read("services/openapi.json")).unwrap());

/// Makes the probe for one row of the retention table. It runs the same check on each of the endpoints.
macro_rules! probe {
    ($service:literal, $what:literal, $check:ident, $($endpoint:literal),+) => {
        ($service, $what, |_, age| agreed(&[$($check($service, $endpoint, age)),+]))
    };
}

pub const PROBES: &[Probe] = &[
    probe!("address", "A cached reply", is_cached, "LookupPostcode"),
    probe!("address", "A stale reply", is_served_stale, "LookupPostcode"),
    probe!("ai", "A cached reply of `Complete` or `Edit`", is_cached, "Complete", "Edit"),
    probe!("answer", "A cached reply", is_cached, "Question"),
    probe!("answer", "A stale reply", is_served_stale, "Question"),
    probe!("bitcoin", "A cached price, balance or address", is_cached, "Price", "Balance", "Lookup"),
    probe!("bitcoin", "A cached transaction", is_cached, "Transaction"),
    probe!("crypto", "A cached price", is_cached, "Price"),
    probe!("crypto", "A stale price", is_served_stale, "Price"),
    probe!("crypto", "A cached quote", is_cached, "Quote"),
    probe!("crypto", "A stale quote", is_served_stale, "Quote"),
    probe!("currency", "Cached rates", is_cached, "Rates", "Convert"),
    probe!("dns", "A cached registration", is_cached, "Whois"),
    probe!("ethereum", "A cached balance", is_cached, "Balance"),
    probe!("ethereum", "A cached transaction", is_cached, "Transaction"),
    probe!("geocoding", "A cached reply", is_cached, "Lookup", "Reverse"),
    probe!("geocoding", "A stale reply", is_served_stale, "Lookup", "Reverse"),
    probe!("gifs", "A cached reply", is_cached, "Search"),
    probe!("gifs", "A stale reply", is_served_stale, "Search"),
    probe!("google", "A cached reply", is_cached, "Search"),
    probe!("google", "A stale reply", is_served_stale, "Search"),
    probe!("movie", "A cached reply", is_cached, "Search"),
    probe!("movie", "A stale reply", is_served_stale, "Search"),
    probe!("news", "A cached feed", is_cached, "Headlines"),
    probe!("nft", "A cached reply of OpenSea", is_cached, "Assets", "Collection"),
    probe!("place", "A cached reply", is_cached, "Search", "Nearby"),
    probe!("postcode", "A cached reply", is_cached, "Lookup"),
    probe!("postcode", "A stale reply", is_served_stale, "Lookup"),
    probe!("price", "A cached price of a coin or metal", is_cached, "Get"),
    probe!("quran", "A stale reply", is_served_stale, "Summary"),
    probe!("routing", "A cached reply", is_cached, "Route"),
    probe!("sunnah", "A cached reply", is_cached, "Collections"),
    probe!("sunnah", "A stale reply", is_served_stale, "Collections"),
    probe!("translate", "A cached reply", is_cached, "Text"),
    probe!("twitter", "Cached posts", is_cached, "Search", "Timeline"),
    probe!("twitter", "Stale posts", is_served_stale, "Search", "Timeline"),
    probe!("twitter", "Cached profiles and trends", is_cached, "Trends"),
    probe!("twitter", "Stale profiles and trends", is_served_stale, "Trends"),
    probe!("vehicle", "A cached reply", is_cached, "Lookup"),
    probe!("weather", "The cached current weather", is_cached, "Now"),
    probe!("weather", "The stale current weather", is_served_stale, "Now"),
    probe!("weather", "A cached forecast", is_cached, "Forecast"),
    probe!("weather", "A stale forecast", is_served_stale, "Forecast"),
    probe!("youtube", "A cached reply", is_cached, "Search"),
    probe!("youtube", "A stale reply", is_served_stale, "Search"),
];

fn agreed(results: &[bool]) -> bool {
    assert!(results.iter().all(|result| *result == results[0]), "the endpoints differ: {results:?}");
    results[0]
}

/// Runs the endpoint's first example, so that its reply is cached. Returns the sandbox, the request and the reply.
fn fetched(service: &str, endpoint: &str) -> (Sandbox, Value, Value) {
    let on = if service == "weather" { sandbox(service).beside(&sandbox("time")) } else { sandbox(service) };
    on.replay(&read(&format!("services/{service}/fixtures/examples.json")));
    let body = &API["paths"][format!("/v1/{service}/{endpoint}")]["post"]["requestBody"];
    let request = body["content"]["application/json"]["examples"]["example1"]["value"].clone();
    let reply = call(&on, endpoint, request.clone());
    assert!(!on.fetches().is_empty(), "the example of {service}.{endpoint} calls no provider");
    (on, request, reply)
}

fn is_cached(service: &str, endpoint: &str, age: Duration) -> bool {
    let (on, request, _) = fetched(service, endpoint);
    let fetches = on.fetches().len();
    on.advance(age);
    call(&on, endpoint, request);
    on.fetches().len() == fetches
}

fn is_served_stale(service: &str, endpoint: &str, age: Duration) -> bool {
    let (on, request, first) = fetched(service, endpoint);
    // This failure is not retried, so the clock does not move during the call.
    on.answer_fetches(|fetch| Ok(Fetched { status: 429, headers: vec![], body: vec![], url: fetch.url.clone() }));
    on.advance(age);
    // Compare `source` too, because some services fall back to built-in data instead of the cached reply.
    on.call_json(endpoint, request).is_ok_and(|reply| reply["stale"] == true && reply["source"] == first["source"])
}
