//! The syntax of limits, and their counts over time.

use guest::rates::{Client, LIMIT_REACHED, LimitedService, Usage, check, count, declare};
use sdk::Sandbox;
use sdk::prelude::*;
use std::time::Duration;

#[derive(Clone, Default)]
struct Demo;

impl LimitedService for Demo {
    const NAME: &'static str = "demo";
}

api_types! {
    /// Counts a usage.
    pub struct WorkRequest {
        /// The usage.
        pub usage: Usage,
    }

    /// It was admitted.
    pub struct WorkResponse {}
}

endpoints! { demo:
    Handler Work(WorkRequest) -> WorkResponse;
}

async fn work(cx: Cx, req: WorkRequest) -> Result<WorkResponse> {
    count::<Demo>(&cx, req.usage).await.map(|_| WorkResponse {})
}

fn sandbox() -> Sandbox {
    Sandbox::new(declare::<Demo>(Service::new("demo", "Counts usage")).handler(work))
}

fn usage(limits: &[&str], user: &str, ip: &str) -> Usage {
    let limits: Vec<String> = limits.iter().map(|text| text.to_string()).collect();
    Usage::one("form".into(), &limits, Some(Client::default().user(user.into()).ip(ip.into())))
}

/// Returns the seconds to wait, or 0 if the usage is admitted.
fn wait(on: &Sandbox, usage: &Usage) -> u32 {
    let Err(error) = on.call(WorkRequest { usage: usage.clone() }) else { return 0 };
    assert!(error.is(&LIMIT_REACHED) && error.retry_after_ms > 0, "{error:?}");
    error.retry_after_ms.div_ceil(1000)
}

/// Returns how many of ten equal usages are admitted.
fn admitted(on: &Sandbox, usage: &Usage) -> usize {
    (0..10).filter(|_| wait(on, usage) == 0).count()
}

#[test]
fn a_mistake_in_a_limit_is_explained() {
    for text in ["1/s", "20/h per user", "5/10m per address", "4294967295/31d"] {
        assert_eq!(check(&[text.into()]), Ok(()));
    }
    for (text, expected) in [
        ("", "write a limit like"),
        ("20", "write a limit like"),
        ("20/h per team", "write a limit like"),
        ("0/h", "the count"),
        ("1.5/h", "the count"),
        ("4294967296/h", "the count"),
        ("5/", "the period must"),
        ("5/0s", "the period must"),
        ("5/month", "the period must"),
        ("5/é", "the period must"),
        ("5/32d", "at most 31d"),
        ("5/4294967295d", "at most 31d"),
    ] {
        assert!(check(&[text.into()]).unwrap_err().contains(expected), "{text}");
    }
    assert!(check(&vec!["1/s".into(); 5]).is_err());
}

#[test]
fn a_usage_counts_against_all_of_its_limits_or_against_none() {
    let (on, limits) = (sandbox(), ["2/h per user", "3/h per address", "14/h"]);
    for (user, ip, expected) in [
        ("ann", "192.0.2.1", 2),
        ("ann", "192.0.2.2", 0),
        ("bob", "::ffff:192.0.2.1", 1),
        ("bob", "192.0.2.2", 1),
        ("", "2001:db8::1", 2),
        ("", "2001:db8::2", 0),
        ("", "2001:db8:0:1::1", 2),
        ("", "", 2),
    ] {
        assert_eq!(admitted(&on, &usage(&limits, user, ip)), expected, "{user:?} at {ip}");
    }
    assert_eq!(admitted(&on, &usage(&limits, "", "").client(None)), 4);
    assert_eq!(admitted(&on, &usage(&limits, "ann", "").subject("other".into())), 2);
}

#[test]
fn a_count_expires_with_its_period_and_outlasts_a_change_of_the_number() {
    let (on, two) = (sandbox(), usage(&["2/m", "4/h"], "", ""));
    assert_eq!(wait(&on, &two), 0);
    on.advance(Duration::from_secs(59));
    assert_eq!([wait(&on, &two), wait(&on, &two)], [0, 1]);
    on.advance(Duration::from_secs(1));
    assert_eq!(admitted(&on, &two), 2);
    assert_eq!(wait(&on, &two), 3540);
    assert_eq!(admitted(&on, &usage(&["5/h", "6/60m"], "", "")), 1);
}

#[test]
fn three_retries_of_an_admitted_call_are_free_for_a_day() {
    let (on, call) = (sandbox(), |id: u8| usage(&["3/7d"], "", "").call(Bytes(vec![id])));
    assert_eq!(wait(&on, &call(1)), 0);
    assert_eq!(admitted(&on, &call(2)), 2 + 3);
    assert_eq!(admitted(&on, &call(3)), 0);
    on.advance(Duration::from_secs(86_399));
    assert_eq!(wait(&on, &call(1)), 0);
    on.advance(Duration::from_secs(1));
    assert_eq!(wait(&on, &call(1)), 6 * 86_400);
}
