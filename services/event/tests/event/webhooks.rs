//! Tests of delivery to a webhook.

use super::retries::{MS, configure, dead_letters, group, replay_all, state, take};
use super::*;
use data_encoding::BASE64;
use hmac::{Hmac, Mac};
use sdk::fetch::{Fetch, Fetched, UNREACHABLE};
use serde_json::{Value, json};

fn webhook() -> SetWebhookRequest {
    SetWebhookRequest::default().topic(topic()).group(group()).url("https://example.com/hook".into())
}

fn answer(events: &Sandbox, status: u16) {
    events.answer_fetches(move |_| Ok(Fetched { status, ..Default::default() }));
}

fn header<'f>(fetch: &'f Fetch, name: &str) -> &'f str {
    &fetch.headers.iter().find(|(known, _)| known == name).unwrap().1
}

/// Returns the value and attempt of each request so far, such as `a1 a2`.
fn posted(events: &Sandbox) -> String {
    let show = |fetch: &Fetch| {
        let body: Value = serde_json::from_slice(&fetch.body).unwrap();
        format!("{}{}", body["data"]["v"].as_str().unwrap(), header(fetch, "x-commons-attempt"))
    };
    events.fetches().iter().map(show).collect::<Vec<_>>().join(" ")
}

fn key_of(secret: &str) -> Vec<u8> {
    BASE64.decode(secret.strip_prefix("whsec_").unwrap().as_bytes()).unwrap()
}

fn verifies(fetch: &Fetch, secret: &str) -> bool {
    let mut mac = Hmac::<sha2::Sha256>::new_from_slice(&key_of(secret)).unwrap();
    mac.update(format!("{}.{}.", header(fetch, "webhook-id"), header(fetch, "webhook-timestamp")).as_bytes());
    mac.update(&fetch.body);
    let expected = format!("v1,{}", BASE64.encode(&mac.finalize().into_bytes()));
    header(fetch, "webhook-signature").split(' ').any(|signature| signature == expected)
}

#[test]
fn an_event_is_posted_with_a_signature_whose_key_is_not_stored_in_the_clear() {
    let events = events();
    answer(&events, 204);
    publish(&events, "earlier");
    let secret = events.call(webhook()).unwrap().secret;
    let message = wire::exact::parse(r#"{"n":25000000000000000001}"#).unwrap();
    let id =
        events.call_json("Publish", json!({"topic": "user", "key": "k", "message": message})).unwrap()["id"].clone();
    let [fetch] = &events.fetches()[..] else { panic!("{:?}", events.fetches()) };
    let body = String::from_utf8(fetch.body.clone()).unwrap();
    let fields =
        [r#""type":"user""#, r#""key":"k""#, r#""data":{"n":25000000000000000001}"#, r#""timestamp":"2024-10-04T"#];
    assert!(fields.iter().all(|field| body.contains(field)), "{body}");
    assert_eq!((json!(header(fetch, "webhook-id")), header(fetch, "webhook-timestamp")), (id, "1728000000"));
    assert!(verifies(fetch, &secret));
    assert_eq!(state(&events).lag, 0);
    let plain = [sdk::hex(&key_of(&secret)), sdk::hex(secret.as_bytes())];
    assert!(events.dump().iter().all(|row| plain.iter().all(|plain| !row.contains(plain))));
}

#[test]
fn requests_are_still_signed_with_a_replaced_secret_for_one_day() {
    let events = events();
    answer(&events, 200);
    let old = events.call(webhook()).unwrap().secret;
    let new = events.call(webhook().rotate_secret(true)).unwrap().secret;
    assert_eq!(events.call(webhook()).unwrap().secret, new);
    for (wait, old_signs) in [(DAY - MS, true), (MS, false)] {
        events.advance(wait);
        publish(&events, "a");
        let fetch = events.fetches().pop().unwrap();
        assert_eq!((verifies(&fetch, &new), verifies(&fetch, &old)), (true, old_signs));
    }
}

#[test]
fn a_failed_post_is_retried_before_later_events_with_its_key_until_it_becomes_a_dead_letter() {
    let events = events();
    configure(&events, 3, 100, 1000);
    events.call(webhook()).unwrap();
    events.answer_fetches(|_| Err(UNREACHABLE.refuse("connection refused")));
    publish_as(&events, "a", "x");
    publish_as(&events, "b", "x");
    events.answer_fetches(|_| {
        Ok(Fetched { status: 429, headers: vec![("retry-after".into(), "2".into())], ..Default::default() })
    });
    for (ms, expected) in [(99, "a1"), (1, "a1 a2"), (1999, "a1 a2")] {
        events.advance(MS * ms);
        assert_eq!(posted(&events), expected);
    }
    answer(&events, 302);
    events.advance(MS);
    assert_eq!(posted(&events), "a1 a2 a3 b1");
    let letter = dead_letters(&events).remove(0);
    assert_eq!((letter.reason, &*letter.detail), (FailureReason::WebhookFailed, "the webhook answered 302"));
    answer(&events, 200);
    events.advance(MS * 100);
    replay_all(&events);
    assert_eq!((posted(&events), state(&events).lag), ("a1 a2 a3 b1 b2 a1".into(), 0));
}

#[test]
fn a_webhook_is_retried_for_a_day_unless_its_attempts_are_set() {
    // The other fields of `ConfigureGroup` leave the default alone.
    for (max_attempts, dead_letters) in [(None, 0), (Some(5), 1)] {
        let events = events();
        events.call(ConfigureGroupRequest::default().topic(topic()).group(group()).max_attempts(max_attempts)).unwrap();
        events.call(webhook()).unwrap();
        answer(&events, 503);
        publish(&events, "a");
        (0..24 * 60).for_each(|_| events.advance(MS * 60_000));
        answer(&events, 200);
        events.advance(DAY);
        assert_eq!((state(&events).lag, state(&events).dead_letters), (0, dead_letters));
    }
}

#[test]
fn a_webhook_continues_after_events_that_were_blocked_by_their_key_have_expired() {
    let events = events();
    configure(&events, 3, 6 * 86_400_000, 6 * 86_400_000);
    events.call(webhook()).unwrap();
    answer(&events, 500);
    let news = vec![News { message: message("v", "a"), key: "x".into() }; 1000];
    events.call(PublishBatchRequest { topic: topic(), events: news, ..Default::default() }).unwrap();
    publish_as(&events, "a", "x");
    events.advance(DAY * 6);
    publish(&events, "b");
    answer(&events, 200);
    events.advance(DAY * 2);
    assert_eq!((posted(&events), state(&events).dead_letters), ("a1 a2 b1".into(), 1000));
    events.advance(DAY * 4);
    assert_eq!((posted(&events), state(&events).lag), ("a1 a2 b1 a3".into(), 0));
    assert_eq!(header(&events.fetches()[2], "x-commons-gap"), "true");
}

#[test]
fn no_more_requests_are_in_flight_than_allowed() {
    let events = events();
    (0..10).for_each(|_| drop(publish(&events, "a")));
    let inner = events.clone();
    events.answer_fetches(move |_| {
        assert!(state(&inner).given <= 3);
        Ok(Fetched { status: 200, ..Default::default() })
    });
    events.call(webhook().concurrency(3).offset(Some(Time(1)))).unwrap();
    assert_eq!((events.fetches().len(), state(&events).lag), (10, 0));
}

#[test]
fn an_event_is_delivered_no_matter_when_the_posting_node_dies() {
    for calls in 0..5 {
        let events = events();
        answer(&events, 200);
        events.call(webhook()).unwrap();
        events.lose_node_after(calls);
        publish(&events, "a");
        events.advance(MS * 10_000);
        assert!(["a1", "a1 a1"].contains(&&*posted(&events)), "{calls}: {}", posted(&events));
        assert_eq!(state(&events).lag, 0);
        events.call(DeleteGroupRequest::default().topic(topic()).group(group())).unwrap();
        events.advance(DAY * 8);
        events.sweep().unwrap();
        assert_eq!(events.row_count(), 0, "{calls}");
    }
}

#[test]
fn consumers_take_over_the_in_flight_events_of_a_deleted_webhook() {
    let events = events();
    events.call(webhook()).unwrap();
    let request = ConsumeRequest { group: group(), ..Default::default() };
    refused(consume(&events, request), "event.consume", GROUP_HAS_WEBHOOK);
    events.lose_node_after(0);
    publish(&events, "a");
    events.call(DeleteWebhookRequest::default().topic(topic()).group(group())).unwrap();
    publish(&events, "b");
    events.advance(MS * 10_000);
    assert_eq!((take(&events), posted(&events)), ("a1 b1".into(), String::new()));
}

#[test]
fn a_topic_has_at_most_sixteen_webhooks() {
    let events = events();
    (0..16).for_each(|n| drop(events.call(webhook().group(n.to_string())).unwrap()));
    refused(events.call(webhook()), "event.setwebhook", TOO_MANY_WEBHOOKS);
    events.call(DeleteGroupRequest::default().topic(topic()).group("3".into())).unwrap();
    events.call(webhook()).unwrap();
}
