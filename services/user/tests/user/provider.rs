//! What happens to a mail, its code and the rate limit when the provider fails.

use super::mails::{reset, reset_mail};
use super::*;
use sdk::Fetched;
use sdk::fetch::{BAD_ANSWER, NO_ANSWER, UNREACHABLE};
use service_user::internals::with_provider;
use std::sync::LazyLock;
use wire::Outcome;

const URL: &str = "https://Mail.example:443/send";

static PROVIDER: LazyLock<MailProvider> =
    LazyLock::new(|| MailProvider::SendGrid { url: URL.into(), key: "KEY".into(), from: "us@example.com".into() });

fn answer(status: u16, url: &str) -> Result<Fetched> {
    Ok(Fetched { status, url: url.into(), ..Fetched::default() })
}

fn last_sent(on: &Sandbox) -> serde_json::Value {
    serde_json::from_slice(&on.fetches().pop().unwrap().body).unwrap()
}

#[test]
fn a_code_is_cancelled_only_if_its_mail_was_certainly_not_accepted() {
    let headers = vec![("content-type".into(), "text/html; charset=utf-8".into())];
    let page = Fetched { status: 200, headers, body: b"<p>Welcome".to_vec(), ..Fetched::default() };
    for (reply, failure) in [
        (answer(202, URL), None),
        (answer(200, "https://mail.example/send"), None),
        (answer(302, URL), Some(Outcome::Ran)),
        (answer(307, URL), Some(Outcome::Ran)),
        (Ok(page), Some(Outcome::Ran)),
        (Err(UNREACHABLE.refuse("refused")), Some(Outcome::Ran)),
        (Err(NO_ANSWER.refuse("late").with_outcome(Outcome::Unknown)), Some(Outcome::Unknown)),
        (Err(BAD_ANSWER.refuse("closed").with_outcome(Outcome::Unknown)), Some(Outcome::Unknown)),
        (answer(504, URL), Some(Outcome::Unknown)),
    ] {
        let (on, case) = (with_joe(with_provider(&PROVIDER)), format!("{reply:?}"));
        on.answer_fetches(move |_| reply.clone());
        let error = on.call(reset_mail(0)).err();
        assert!(error.iter().all(|error| error.is(&MAIL_NOT_SENT)), "{case}");
        assert_eq!(error.map(|error| error.outcome), failure, "{case}");
        let is_valid = reset(&on, JOE, last_sent(&on)["content"][0]["value"].as_str().unwrap()).is_ok();
        assert_eq!(is_valid, failure != Some(Outcome::Ran), "{case}");
    }
}

#[test]
fn only_accepted_mail_counts_towards_the_limit() {
    let on = with_joe(with_provider(&PROVIDER));
    let timeout = NO_ANSWER.refuse("late").with_outcome(Outcome::Unknown);
    for failure in [answer(500, URL), answer(429, URL), answer(401, URL), Err(UNREACHABLE.refuse("no")), Err(timeout)] {
        on.answer_fetches(move |_| failure.clone());
        (0..6).for_each(|_| drop(refused(on.call(reset_mail(0)), MAIL_NOT_SENT)));
        on.answer_fetches(|_| answer(202, URL));
        on.call(reset_mail(0)).unwrap();
    }
    refused(on.call(reset_mail(0)), TOO_MANY_MAILS);
}

#[test]
fn the_provider_gets_an_international_domain_as_punycode() {
    let on = with_joe(with_provider(&PROVIDER));
    update(&on, "1", "", "jo@bücher.example").unwrap();
    on.answer_fetches(|_| answer(202, URL));
    on.call(SendMagicLinkRequest { email: "jo@bücher.example".into(), ..magic_link() }).unwrap();
    assert_eq!(last_sent(&on)["personalizations"][0]["to"][0]["email"], "jo@xn--bcher-kva.example");
}

#[test]
fn the_logged_text_is_bounded_and_has_no_secrets() {
    let logged = |text: &str| service_user::internals::provider::loggable(text.into(), ["SG.key", "Jy1Fg7UQ"]);
    assert_eq!(logged("bad key SG.key in 'Code: Jy1Fg7UQ'"), "bad key [redacted] in 'Code: [redacted]'");
    assert_eq!(logged(&"€".repeat(1000)).len(), 1023);
}

/// Returns sandboxes for `user`, whose `--mail` provider is the outbox, and for `email`. Their shared settings
/// configure SendGrid.
fn with_email_service() -> (Sandbox, Sandbox) {
    let email = Sandbox::new(service_email::service());
    email.configure("email.key", "KEY");
    email.configure("email.email_from", "us@example.com");
    let on = with_joe(service()).beside(&email);
    on.provide(email.cx().settings());
    (on, email)
}

#[test]
fn mail_settings_override_the_command_line_flags() {
    let (on, email) = with_email_service();
    email.answer_fetches(|_| answer(202, URL));
    let send = || {
        on.call(reset_mail(0)).unwrap();
        (on.call(OutboxRequest::default()).unwrap().mails.len(), email.fetches().len())
    };
    assert_eq!(send(), (0, 1));
    email.configure("email.provider", "outbox");
    assert_eq!(send(), (1, 1));
}

#[test]
fn the_email_service_makes_one_attempt_and_a_definite_failure_cancels_the_code() {
    for (status, failure) in [(202, None), (503, Some(Outcome::Ran)), (504, Some(Outcome::Unknown))] {
        let (on, email) = with_email_service();
        email.answer_fetches(move |_| answer(status, URL));
        let error = on.call(reset_mail(0)).err();
        assert!(error.iter().all(|error| error.is(&MAIL_NOT_SENT)));
        assert_eq!(error.map(|error| error.outcome), failure);
        email.advance(secs(3600));
        assert_eq!(email.fetches().len(), 1);
        let is_valid = reset(&on, JOE, last_sent(&email)["content"][0]["value"].as_str().unwrap()).is_ok();
        assert_eq!(is_valid, failure != Some(Outcome::Ran), "{status}");
    }
}
