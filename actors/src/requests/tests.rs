//! Tests what the request log keeps.

use super::*;
use crate::clock::monotonic_now;
use sdk::trace::{Kind, NONE, Trace};
use std::time::Duration;

const BUDGET: usize = 256 << 10;

fn record(kind: Kind, id: u128) -> Record {
    Record::new(kind, "db", Trace { trace: id.to_be_bytes(), span: [1; 8] }, NONE, monotonic_now())
}

fn count(log: &RequestLog, account: &str, id: u128) -> usize {
    log.trace(account, id.to_be_bytes()).0.len()
}

#[test]
fn a_failed_trace_is_kept_whole_on_every_node_for_a_day_whatever_else_arrives() {
    let nodes = [RequestLog::new(BUDGET), RequestLog::new(BUDGET)];
    for log in &nodes {
        log.push("shop", record(Kind::Call, 1), None, None);
        log.push("shop", record(Kind::Request, 2), None, Some(0));
        log.push("quiet", record(Kind::Request, 1), None, None);
    }
    nodes[0].push("shop", record(Kind::Step, 1), Some(Rank::Failed), None);
    nodes[1].mark(nodes[0].take_marks(), monotonic_now());
    assert!(nodes.iter().all(|log| log.take_marks().is_empty()));
    for (log, spans) in nodes.iter().zip([2, 1]) {
        for id in 10..4000 {
            let rank = [None, Some(Rank::Refused), Some(Rank::Ongoing), Some(Rank::Slow)][id as usize % 4];
            log.push("shop", record(Kind::Request, id), rank, Some(0));
            log.push("noisy", record(Kind::Request, id), Some(Rank::Failed), None);
            assert!(log.bytes.load(Relaxed) <= BUDGET);
        }
        assert_eq!([count(log, "shop", 2), count(log, "quiet", 1), count(log, "noisy", 1)], [0, 1, 0]);
        assert_eq!(log.newest("shop", 9, |_, has_failed| has_failed()).len(), spans);
        log.expire(monotonic_now() + Duration::from_secs(23 * 3600), 23 * 60);
        assert_eq!(count(log, "shop", 1), spans);
        log.expire(monotonic_now() + Duration::from_secs(25 * 3600), 25 * 60);
        assert_eq!((log.account_names().len(), log.bytes.load(Relaxed)), (0, 0));
    }
}

#[test]
fn an_endless_trace_is_cut_but_keeps_its_request_and_its_failure() {
    let log = RequestLog::new(4 * account::TRACE_BYTES_MAX);
    let mut failure = record(Kind::Call, 1);
    failure.code = 500;
    for notable in [record(Kind::Request, 1), failure] {
        log.push("shop", notable, Some(Rank::Failed), None);
        (0..10_000).for_each(|_| log.push("shop", record(Kind::Call, 1), None, None));
    }
    let (records, is_truncated) = log.trace("shop", 1_u128.to_be_bytes());
    assert!(is_truncated && records.len() < 5000);
    assert_eq!((records[0].code, records[1].kind), (500, Kind::Request));
}

#[test]
fn long_texts_are_cut_and_only_plain_reasons_are_kept() {
    let mut record = record(Kind::Request, 1);
    record.set(Field::Path, &"é".repeat(200));
    record.set(Field::User, "ann");
    record.set_reason("wrong password hunter2");
    let texts = [Field::Path, Field::User, Field::Reason, Field::Table].map(|field| record.get(field));
    assert_eq!(texts, ["é".repeat(127).as_str(), "ann", "*", ""]);
}

#[test]
fn tokens_and_addresses_are_removed_from_paths() {
    for plain in ["/", "/api/orders/1234", "/articles/how-to-train-your-dragon-2024", "/internationalization.html"] {
        assert_eq!(redact(plain), plain);
    }
    let uuid = "3f2b8c1e-9d4a-4e6f-8a7b-1c2d3e4f5a6b";
    for secret in [uuid, "cmn_shop_abc", "eyJhbGciOiJIUzI1NiJ9.e30.x", "ann%40example.com", "483920", "a;sid=b"] {
        assert_eq!(redact(&format!("/reset/{secret}/confirm")), "/reset/*/confirm");
    }
    assert_eq!(redact_path("/settings/aB3xK9pQ/abcdeFgh/oauth2/createOrder"), "/settings/*/*/oauth2/createOrder");
    assert_eq!(redact("sendMail"), "sendMail");
}

#[test]
fn percentiles_are_within_an_eighth() {
    let mut minute = Minute::new(0);
    (1..100).for_each(|ms| minute.count(200, Duration::from_millis(ms)));
    minute.count(503, Duration::from_secs(100_000));
    for percent in [50, 95, 99] {
        assert!(minute.percentile_us(percent).abs_diff(1000 * percent) <= 125 * percent, "{percent}");
    }
    assert_eq!((minute.calls, minute.refused, minute.failed), (100, 0, 1));
}
