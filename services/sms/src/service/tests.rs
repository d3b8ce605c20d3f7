use super::*;
use sdk::fetch::{NO_ANSWER, UNREACHABLE};
use sdk::provider::ALLOWANCE_USED;
use sdk::settings::NOT_CONFIGURED;
use sdk::{Fetched, Result, Sandbox};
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
    SendRequest { from: "Shop".into(), to: TO.into(), message: message.into() }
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
        (sms("a").to("+44 7700900123".into()), BAD_NUMBER),
        (sms("a").from("a\nb".into()), BAD_SENDER),
        (sms(&"a".repeat(145)), TOO_LONG),
        (sms(&"€".repeat(73)), TOO_LONG),
        (sms(&"ж".repeat(55)), TOO_LONG),
        (sms(&"😀".repeat(28)), TOO_LONG),
        (sms("a").from("MyPayPal".into()), BLOCKED),
        (sms("A PAYDAY  loan!"), BLOCKED),
        (sms("Our heroine"), NOT_CONFIGURED),
        (sms(&"é".repeat(144)), NOT_CONFIGURED),
        (sms(&"€".repeat(72)), NOT_CONFIGURED),
        (sms(&"😀".repeat(27)), NOT_CONFIGURED),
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
        let record = on.call(StatusRequest { id: id_in(&result) }).unwrap();
        assert!(record.status == status && record.detail.contains(detail), "{record:?}");
        assert_eq!(on.fetches().len(), 1);
        assert!(on.account("other").call(StatusRequest { id: id_in(&result) }).unwrap_err().is(&NOT_FOUND));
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
        seen.insert(on.call(StatusRequest { id }).unwrap().status);
    }
    assert_eq!(seen, ["sent", "unknown"].map(String::from).into());
}
