use sdk::fetch::{NO_ANSWER, UNREACHABLE};
use sdk::provider::ALLOWANCE_USED;
use sdk::settings::NOT_CONFIGURED;
use sdk::{Fetched, Result, Sandbox};
use service_sms::internals::{text, without_outbox};
use service_sms::*;
use std::collections::BTreeSet;
use std::time::Duration;
use wire::Outcome;

const TO: &str = "+447700900123";

fn reply(status: u16, body: &str) -> Result<Fetched> {
    Ok(Fetched { status, body: body.into(), ..Fetched::default() })
}

fn twilio(reply: Result<Fetched>) -> Sandbox {
    let on = Sandbox::new(service());
    for (key, value) in [("twilio.sid", "AC1"), ("twilio.token", "token"), ("twilio.number", "+15005550006")] {
        on.configure(key, value);
    }
    on.answer_fetches(move |_| reply.clone());
    on
}

fn sms(message: &str) -> SendRequest {
    SendRequest::default().from("Shop".into()).to(TO.into()).message(message.into())
}

/// Returns the id that a reply or an error names.
fn id_in(result: &Result<SendResponse>) -> String {
    let in_error =
        |error: &sdk::Error| error.detail.split([' ', ':', ',']).find(|word| word.len() == 36).unwrap().into();
    result.as_ref().map_or_else(in_error, |sent| sent.id.clone())
}

#[test]
fn documented_examples_match_the_responses() {
    Sandbox::new(service()).run_examples();
}

#[test]
fn validation_rules_apply_in_order_of_precedence() {
    let on = Sandbox::new(without_outbox(vec![service()]).remove(0));
    for (request, reason) in [
        (sms(" "), MISSING_FIELD),
        (sms("a").to("07700900123".into()), BAD_NUMBER),
        (sms("a").to("+0770090012".into()), BAD_NUMBER),
        (sms("a").to("+44 7700 900123 ext. 4".into()), BAD_NUMBER),
        (sms("a").to("0011 44 7700 900123".into()), BAD_NUMBER),
        (sms("a").to("+447700900, +447700901".into()), BAD_NUMBER),
        (sms("a").from("a\nb".into()), BAD_SENDER),
        (sms(&"a".repeat(1585)), TOO_LONG),
        (sms(&"😀".repeat(793)), TOO_LONG),
        (sms("a").from("Uber Eats".into()), BLOCKED),
        (sms("a").from("AMAZON24".into()), BLOCKED),
        (sms("a").from("MyPayPal".into()), BLOCKED),
        (sms("A PAYDAY  loan!"), BLOCKED),
        (sms("Our heroine"), NOT_CONFIGURED),
        (sms("a").from("Huber Bau".into()), NOT_CONFIGURED),
        (sms("a").from("PINEAPPLE CAFÉ".into()), NOT_CONFIGURED),
        (sms("a").from("Amazonas Tours".into()), NOT_CONFIGURED),
        (sms(&"é".repeat(1584)), NOT_CONFIGURED),
    ] {
        assert_eq!(on.call(request.clone()).unwrap_err().reason, reason.word, "{request:?}");
    }
    on.configure("sms.blocked_words", "None");
    assert!(on.call(sms("none at the casino")).unwrap_err().is(&NOT_CONFIGURED));
}

#[test]
fn limits_apply_to_each_number_and_to_the_account() {
    let on = Sandbox::new(service());
    on.configure("sms.per_day", "11");
    on.call(sms("a")).unwrap();
    let early = on.call(sms("a")).unwrap_err();
    assert!(early.is(&TOO_MANY) && early.retry_after_ms == 2000, "{early:?}");
    for _ in 0..9 {
        on.advance(Duration::from_secs(10));
        on.call(sms("a")).unwrap();
    }
    on.advance(Duration::from_secs(10));
    assert!(on.call(sms("a")).unwrap_err().is(&TOO_MANY));
    on.account("other").call(sms("a")).unwrap();
    on.advance(Duration::from_secs(3600));
    on.call(sms("a")).unwrap();
    assert!(on.call(sms("a").to("+447700900124".into())).unwrap_err().is(&ALLOWANCE_USED));
}

#[test]
fn each_provider_response_maps_to_one_outcome_and_is_never_retried() {
    for (answer, status, detail) in [
        (reply(201, r#"{"sid":"SM1","status":"queued","error_code":null}"#), "sent", ""),
        (reply(400, r#"{"code":21211,"message":"+447700900123 is invalid"}"#), "failed", "21211"),
        (reply(201, r#"{"sid":"SM1","status":"failed","error_code":30006}"#), "failed", "30006"),
        (reply(401, ""), "failed", "credentials"),
        (Err(UNREACHABLE.refuse("refused")), "failed", "refused"),
        (reply(500, ""), "unknown", "500"),
        (reply(200, "<html>"), "unknown", "not JSON"),
        (Err(NO_ANSWER.refuse("late").with_outcome(Outcome::Unknown)), "unknown", "late"),
    ] {
        let on = twilio(answer);
        let result = on.call(sms("secret words"));
        let error = result.as_ref().err().map(|error| (error.code, error.outcome));
        let expected = [("failed", (502, Outcome::Ran)), ("unknown", (409, Outcome::Unknown))];
        assert_eq!(error, expected.into_iter().find(|(name, _)| *name == status).map(|(_, error)| error));
        on.advance(Duration::from_secs(1800));
        let record = on.call(StatusRequest::default().id(id_in(&result))).unwrap();
        assert!(record.status == status && record.detail.contains(detail), "{record:?}");
        assert_eq!(on.fetches().len(), 1);
        assert!(on.account("other").call(StatusRequest::default().id(id_in(&result))).unwrap_err().is(&NOT_FOUND));
        for private in ["secret words", "7700900"] {
            assert!(!on.dump().concat().contains(&sdk::hex(private.as_bytes())));
        }
    }
}

#[test]
fn a_message_is_sent_at_most_once_whenever_its_node_crashes() {
    let mut seen = BTreeSet::new();
    for calls in 0..8 {
        let on = twilio(reply(201, r#"{"sid":"SM1"}"#));
        on.lose_node_after(calls);
        let id = id_in(&on.call(sms("a")));
        (0..5).for_each(|_| on.advance(Duration::from_secs(600)));
        assert_eq!(on.fetches().len(), 1, "after {calls} calls");
        seen.insert(on.call(StatusRequest::default().id(id)).unwrap().status);
    }
    assert_eq!(seen, ["sent", "unknown"].map(String::from).into());
}

#[test]
fn numbers_are_accepted_as_people_write_them_and_share_one_limit() {
    let on = Sandbox::new(service());
    for written in [
        "+44 7700 900123",
        " +44 (0)7700 900-123",
        "+44 07700 900123",
        "(+44) 7700.900.123",
        "0044 7700/900123",
        "tel:+44-7700-900123",
        "\u{202a}+44\u{a0}7700\u{2011}900123\u{202c}",
        "＋４４ 7700 ٩٠٠١٢٣",
    ] {
        on.call(sms("a").to(written.into())).unwrap();
        assert!(on.call(sms("a")).unwrap_err().is(&TOO_MANY), "{written}");
        assert_eq!(on.call(OutboxRequest::default().to(written.into())).unwrap().messages[0].to, TO);
        on.advance(Duration::from_secs(10));
    }
}

#[test]
fn each_segment_of_a_long_message_counts_towards_the_daily_limit() {
    for (message, segments) in [
        ("Tu código de verificación es 481516. No lo compartas con nadie.".into(), 2),
        ("a".repeat(144), 1),
        ("a".repeat(145), 2),
        ("a".repeat(291), 3),
        ("€".repeat(72), 1),
        ("€".repeat(145), 3),
        ("ж".repeat(54), 1),
        ("😀".repeat(28), 2),
    ] {
        let on = Sandbox::new(service());
        on.configure("sms.per_day", &segments.to_string());
        on.call(sms(&message)).unwrap();
        assert!(on.call(sms("a").to("+447700900124".into())).unwrap_err().is(&ALLOWANCE_USED), "{message}");
    }
}

#[test]
fn the_sender_name_is_inserted_before_a_final_autofill_line() {
    for (message, text) in [
        (
            "Your code is 481516\n\n@shop.example #481516",
            "Your code is 481516  Sent from Shop\n\n@shop.example #481516",
        ),
        ("1234\r\n@a.example #1234 @b.example\r\n", "1234  Sent from Shop\r\n@a.example #1234 @b.example"),
        ("@shop.example #481516", "Sent from Shop\n@shop.example #481516"),
        ("<#> Code: 1234\nFA+9qCX9VSu", "<#> Code: 1234  Sent from Shop\nFA+9qCX9VSu"),
        ("Thanks\nChristopher", "Thanks\nChristopher  Sent from Shop"),
    ] {
        assert_eq!(text::compose(&sms(message)).unwrap().text, text);
    }
}

#[test]
fn kannel_gets_numbered_segments_and_a_partly_sent_message_has_an_unknown_status() {
    let on = Sandbox::new(service());
    for (key, value) in [("kannel.api", "http://localhost:9"), ("kannel.user", "u"), ("kannel.password", "p")] {
        on.configure(key, value);
    }
    on.answer_fetches(|fetch| reply(if fetch.body.starts_with(b"b") { 403 } else { 202 }, ""));
    on.call(sms(&"a".repeat(200))).unwrap();
    let header = |fetch: &sdk::Fetch| fetch.headers.iter().find(|(name, _)| name == "x-kannel-udh").unwrap().1.clone();
    let [first, second] = &on.fetches()[..] else { panic!("there must be two requests") };
    assert_eq!((first.body.len(), second.body.len()), (153, 63));
    assert_eq!(
        (&header(first)[..12], &header(first)[12..], &header(second)[12..]),
        (&header(second)[..12], "%02%01", "%02%02")
    );
    on.advance(Duration::from_secs(10));
    assert!(on.call(sms(&("a".repeat(153) + "b"))).unwrap_err().is(&DELIVERY_UNKNOWN));
}
