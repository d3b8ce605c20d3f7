//! Tests settings and the provider layer against simulated providers.

use crate::fetch::{Fetch, Fetched, NO_ANSWER, OUTBOUND_OFF};
use crate::provider::*;
use crate::settings::{NOT_CONFIGURED, SETTINGS_PENDING, Setting, Settings};
use crate::{Result, Sandbox, Service};
use futures::executor::block_on;
use std::sync::Arc;
use std::time::Duration;
use wire::Outcome;

static API: Setting = Setting::url("tide.api", "The server.").default("https://tide.test");
static KEY: Setting = Setting::text("tide.key", "The key.").secret();
static CALLS: Setting = Setting::number("tide.daily_calls", "The daily cap.").default("2");
static TIDE: Provider = Provider::new("tide", &API).auth(Auth::Query("key", &KEY));
static SLOW: Provider = Provider::new("slow", &API).public_rate(1, Duration::from_secs(10));
static DAILY: Allowance = Allowance::daily("tide", &CALLS);

const MINUTE: Duration = Duration::from_secs(60);

fn sandbox(status: u16, body: &'static str) -> Sandbox {
    let sandbox = Sandbox::new(Service::new("tide", "Tides").provider(&TIDE).allowance(&DAILY));
    sandbox.configure("tide.key", "s3cret");
    answer(&sandbox, status, body, "");
    sandbox
}

fn answer(sandbox: &Sandbox, status: u16, body: &'static str, retry_after: &'static str) {
    let headers = vec![("retry-after".to_string(), retry_after.to_string())];
    sandbox
        .answer_fetches(move |_| Ok(Fetched { status, headers: headers.clone(), body: body.into(), url: "".into() }));
}

fn send(sandbox: &Sandbox, request: ProviderRequest) -> Result<Reply<u32>> {
    block_on(request.json(&sandbox.cx()))
}

fn cached() -> ProviderRequest {
    TIDE.get("/level").cache(MINUTE, 10 * MINUTE)
}

#[test]
fn a_call_fails_without_contacting_the_provider_if_a_setting_is_missing_or_not_loaded_yet() {
    let sandbox = sandbox(200, "1");
    sandbox.unconfigure("tide.key");
    let error = send(&sandbox, cached()).unwrap_err();
    assert!(error.is(&NOT_CONFIGURED) && error.detail.contains("commons config set tide.key"), "{error}");
    sandbox.provide(Arc::new(Settings::pending()));
    assert!(send(&sandbox, SLOW.get("/")).unwrap_err().is(&SETTINGS_PENDING));
    assert!(sandbox.fetches().is_empty());
}

#[test]
fn caller_text_is_escaped_and_credentials_are_sent_only_to_the_provider() {
    let sandbox = sandbox(200, "1");
    send(&sandbox, TIDE.get("/ports").segment("../a b?").query("q", "x&key=y#é")).unwrap();
    send(&sandbox, TIDE.get("/other").at("https://else.test")).unwrap();
    let urls: Vec<String> = sandbox.fetches().into_iter().map(|fetch| fetch.url).collect();
    assert_eq!(
        urls,
        ["https://tide.test/ports/..%2Fa%20b%3F?q=x%26key%3Dy%23%C3%A9&key=s3cret", "https://else.test/other"]
    );
    assert_eq!(send(&sandbox, TIDE.get("/ports").segment("..")).unwrap_err().code, 400);
}

#[test]
fn provider_failures_map_to_error_reasons_and_errors_never_quote_the_response_body() {
    let cases = [
        (400, PROVIDER_REFUSED, 1),
        (401, PROVIDER_UNAUTHORIZED, 1),
        (404, PROVIDER_NOT_FOUND, 1),
        (429, PROVIDER_LIMITED, 1),
        (500, PROVIDER_FAILED, 1),
        (503, PROVIDER_FAILED, 3),
        (200, PROVIDER_FAILED, 1),
    ];
    for (status, reason, requests) in cases {
        let sandbox = sandbox(status, "\"bad key s3cret\"");
        let error = send(&sandbox, cached()).unwrap_err();
        assert!(error.is(&reason) && !error.detail.contains("s3cret"), "{status}: {error}");
        assert_eq!(sandbox.fetches().len(), requests, "{status}");
    }
    let sandbox = sandbox(200, "123456");
    assert_eq!(send(&sandbox, cached().max_body(5)).unwrap_err().code, 502);
}

#[test]
fn a_failed_request_with_side_effects_is_not_retried_and_its_outcome_is_unknown() {
    let sandbox = sandbox(503, "");
    assert_eq!(send(&sandbox, TIDE.post("/buy")).unwrap_err().outcome, Outcome::Unknown);
    assert_eq!(sandbox.fetches().len(), 1);
}

#[test]
fn a_short_retry_after_delays_the_retry_and_a_long_one_is_returned_to_the_caller() {
    let sandbox = sandbox(200, "1");
    let started = sandbox.cx().node_context().now();
    answer(&sandbox, 429, "", "3");
    send(&sandbox, cached()).unwrap_err();
    assert_eq!((sandbox.fetches().len(), started.until(sandbox.cx().node_context().now()).as_secs()), (3, 6));
    sandbox.advance(MINUTE);
    answer(&sandbox, 429, "", "Thu, 01 Jan 1970 00:02:06 GMT");
    assert_eq!(send(&sandbox, cached()).unwrap_err().retry_after_ms, 60_000);
    assert!(send(&sandbox, cached()).unwrap_err().is(&PROVIDER_LIMITED));
    assert_eq!(sandbox.fetches().len(), 4, "the provider should not be called before its Retry-After time");
}

#[test]
fn an_outage_serves_stale_replies_opens_the_circuit_and_recovers() {
    let sandbox = sandbox(200, "1");
    let first = send(&sandbox, cached()).unwrap();
    assert_eq!((send(&sandbox, cached()).unwrap(), sandbox.fetches().len()), (first.clone(), 1));
    sandbox.advance(2 * MINUTE);
    sandbox.answer_fetches(|_| Err(NO_ANSWER.refuse("timeout")));
    for _ in 0..20 {
        assert_eq!(send(&sandbox, cached()).unwrap(), Reply { stale: true, ..first });
    }
    assert_eq!(sandbox.fetches().len(), 1 + 5);
    assert!(send(&sandbox, TIDE.get("/other")).unwrap_err().is(&PROVIDER_DOWN));
    answer(&sandbox, 200, "2", "");
    sandbox.advance(Duration::from_secs(15));
    let recovered = send(&sandbox, cached()).unwrap();
    assert_eq!((recovered.value, recovered.stale), (2, false));
    sandbox.advance(12 * MINUTE);
    answer(&sandbox, 200, "garbage", "");
    assert!(send(&sandbox, cached()).unwrap_err().is(&PROVIDER_FAILED), "the cached reply is too old");
}

#[test]
fn requests_blocked_by_outbound_off_do_not_count_for_the_circuit_breaker_or_rate_limit() {
    let sandbox = sandbox(200, "1");
    sandbox.answer_fetches(|_| Err(OUTBOUND_OFF.refuse("off")));
    assert!((0..10).all(|_| send(&sandbox, cached()).unwrap_err().is(&OUTBOUND_OFF)));
    assert!((0..10).all(|_| send(&sandbox, SLOW.get("/")).unwrap_err().is(&OUTBOUND_OFF)));
}

#[test]
fn concurrent_cache_misses_share_one_provider_call_even_if_it_fails() {
    for status in [200, 500] {
        let sandbox = sandbox(200, "1");
        // The first request fails, so that the call is still in flight, waiting to retry, when the others arrive.
        let counter = sandbox.clone();
        sandbox.answer_fetches(move |_: &Fetch| {
            let status = if counter.fetches().len() == 1 { 503 } else { status };
            Ok(Fetched { status, body: "7".into(), ..Fetched::default() })
        });
        let cx = sandbox.cx();
        let replies = block_on(futures::future::join_all((0..25).map(|_| cached().json::<u32>(&cx))));
        assert!(replies.iter().all(|reply| reply.is_ok() == (status == 200)));
        assert_eq!(sandbox.fetches().len(), 2);
    }
}

#[test]
fn the_cache_is_bounded_and_can_be_kept_per_account() {
    let sandbox = sandbox(200, "1");
    for account in ["a", "b", "a"] {
        send(&sandbox.account(account), cached().per_account()).unwrap();
    }
    assert_eq!(sandbox.fetches().len(), 2);
    let providers = sandbox.cx().node_context().resource::<Providers>().unwrap();
    providers.set_cache_bytes(2000);
    for port in 0..20 {
        send(&sandbox, cached().segment(port)).unwrap();
    }
    assert!((1..=2000).contains(&providers.cache_bytes()));
    assert_eq!((providers.stats()["tide"].requests, providers.stats()["tide"].cache_hits), (22, 1));
}

#[test]
fn the_public_rate_limit_applies_to_the_default_server_unless_the_operator_sets_one() {
    let sandbox = sandbox(200, "1");
    send(&sandbox, SLOW.get("/")).unwrap();
    assert_eq!(send(&sandbox, SLOW.get("/")).unwrap_err().retry_after_ms, 10_000);
    sandbox.configure("tide.api", "http://own.test");
    assert!((0..5).all(|_| send(&sandbox, SLOW.get("/")).is_ok()));
    sandbox.configure("outbound.rate_limits", "other=1/s, slow = 2/1h");
    assert_eq!((0..5).filter(|_| send(&sandbox, SLOW.get("/")).is_ok()).count(), 2);
}

#[test]
fn a_daily_allowance_counts_only_the_uncached_calls_of_its_own_account() {
    let sandbox = sandbox(200, "1");
    let paid = |sandbox: &Sandbox, port: u32| send(sandbox, cached().segment(port).costs(&DAILY, 1));
    assert!([1, 1, 1, 2].iter().all(|port| paid(&sandbox, *port).is_ok()));
    let error = paid(&sandbox, 3).unwrap_err();
    assert!(error.is(&ALLOWANCE_USED) && error.detail.contains("tide.daily_calls"), "{error}");
    assert_eq!(error.retry_after_ms, 86_400_000);
    paid(&sandbox.account("other"), 4).unwrap();
    sandbox.advance(24 * 60 * MINUTE);
    paid(&sandbox, 3).unwrap();
}

#[test]
fn setting_values_are_normalised_and_invalid_ones_are_rejected() {
    let mode = Setting::choice("a.mode", &["smtp", "outbox"], "");
    let (flag, wait) = (Setting::flag("a.flag", ""), Setting::duration("a.wait", ""));
    for (setting, typed, stored) in [
        (&API, "\u{feff} http://a.test/v1/\r\n", "http://a.test/v1"),
        (&mode, "SMTP", "smtp"),
        (&flag, "Yes", "true"),
        (&wait, "15M", "15m"),
        (&CALLS, "007", "7"),
    ] {
        assert_eq!(setting.parse(typed).as_deref(), Ok(stored));
    }
    for (setting, typed) in [(&API, "http://u:p@a.test"), (&mode, "fax"), (&flag, "2"), (&wait, "15"), (&KEY, " ")] {
        assert!(setting.parse(typed).is_err(), "{typed}");
    }
}

#[test]
fn a_paid_request_is_retried_only_if_it_did_not_run() {
    for (status, retry_after, requests) in [(502, "", 1), (503, "1", 1), (504, "", 1), (429, "1", 3)] {
        let sandbox = sandbox(200, "1");
        answer(&sandbox, status, "", retry_after);
        send(&sandbox, cached().costs(&DAILY, 1)).unwrap_err();
        assert_eq!(sandbox.fetches().len(), requests, "{status}");
    }
}

#[test]
fn a_rate_limit_pause_or_open_circuit_breaker_affects_only_the_resource_that_failed() {
    for (status, reason) in [(429, PROVIDER_LIMITED), (500, PROVIDER_DOWN)] {
        let sandbox = sandbox(status, "");
        let to = |resource: &str| send(&sandbox, TIDE.post("/ask").resource(resource));
        assert!((0..5).all(|_| to("large").is_err()));
        answer(&sandbox, 200, "1", "");
        assert!(to("large").unwrap_err().is(&reason));
        assert_eq!(to("small").unwrap().value, 1);
    }
}

#[test]
fn the_explain_hook_can_set_the_error_detail_from_the_response_body() {
    let sandbox = sandbox(429, "no credit");
    let request =
        cached().explain(|error, it| crate::Error { detail: String::from_utf8_lossy(&it.body).into(), ..error });
    let error = send(&sandbox, request).unwrap_err();
    assert!(error.is(&PROVIDER_LIMITED) && error.detail == "no credit", "{error}");
}
