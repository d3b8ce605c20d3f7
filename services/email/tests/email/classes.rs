//! Tests of the classes of mail: their allowances, headers and sender addresses.

use super::*;
use sdk::Fetched;
use sdk::provider::ALLOWANCE_USED;
use serde_json::{Value, json};
use std::time::Duration;

const URL: &str = "https://shop.example/stop?token=a";
const CLASSES: [&str; 3] = ["sign_in", "transactional", "subscribed"];

fn send(on: &Sandbox, class: &str, from: &str) -> Result<SendResponse> {
    let mail = mail().from(from.into());
    match class {
        "sign_in" => {
            on.call(SubmitRequest::default().from(mail.from).to(mail.to).subject(mail.subject).text(mail.text_body))
        }
        "subscribed" => on.call(mail.unsubscribe_url(URL.into())),
        _ => on.call(mail),
    }
}

fn headers(sent: &Envelope, prefix: &str) -> Vec<String> {
    String::from_utf8_lossy(&sent.message).lines().filter(|line| line.starts_with(prefix)).map(String::from).collect()
}

#[test]
fn each_class_has_its_own_allowance() {
    let (on, _) = with_smtp();
    let sent = || CLASSES.map(|class| (0..9).filter(|_| send(&on, class, "Shop").is_ok()).count());
    on.configure("email.per_hour", "2");
    assert_eq!(sent(), [2, 2, 0], "the limit of the operator covers all of email.Send");
    on.configure("email.sign_in_per_hour", "3");
    on.configure("email.subscribed_per_hour", "5");
    assert_eq!(sent(), [1, 0, 5]);
    let error = send(&on, "subscribed", "Shop").unwrap_err();
    assert!(error.is(&ALLOWANCE_USED) && error.detail.contains("email.subscribed_per_hour"), "{error}");
}

#[test]
fn a_visitor_gets_half_of_the_sign_in_mail_that_is_left() {
    let (on, _) = with_smtp();
    let is_admitted = |network: &str| {
        on.call(CountVisitorRequest::default().network(network.into()).limit(17)).unwrap().wait_ms.is_none()
    };
    // All requests of a burst are counted before the first of its mails.
    let burst = |network: &str| {
        let admitted = (0..20).filter(|_| is_admitted(network)).count();
        (0..admitted).for_each(|_| drop(send(&on, "sign_in", "Shop").unwrap()));
        admitted
    };
    assert!(is_admitted("early"));
    assert_eq!(["a", "a", "b", "early", "c", "d", "e"].map(burst), [8, 0, 4, 2, 1, 1, 1]);
    on.advance(Duration::from_secs(3600));
    assert_eq!(burst("a"), 8);
    on.advance(Duration::from_secs(31 * 86_400));
    on.sweep().unwrap();
    assert_eq!(on.row_count(), 0);
}

#[test]
fn only_subscribed_mail_offers_one_click_unsubscribing() {
    let (on, smtp) = with_smtp();
    on.configure("email.list_unsubscribe", "mailto:stop@example.org");
    let [sign_in, transactional, subscribed] = CLASSES.map(|class| {
        send(&on, class, "Shop").unwrap();
        headers(&smtp.last(), "List-").join("\n")
    });
    assert_eq!(sign_in, "");
    assert_eq!(transactional, "List-Unsubscribe: <mailto:stop@example.org>");
    assert_eq!(subscribed, format!("List-Unsubscribe: <{URL}>\nList-Unsubscribe-Post: List-Unsubscribe=One-Click"));
}

#[test]
fn an_unsubscribe_url_that_cannot_be_used_is_refused() {
    let (on, smtp) = with_smtp();
    let with = |url: &str| mail().unsubscribe_url(url.into());
    let malformed = [
        "mailto:a@example.org",
        "/stop",
        "https://a.example/\r\nBcc: b",
        "https://a.example/>,<b",
        "https://a.example/é",
    ];
    let copied = [with(URL).cc(vec!["ann@example.com".into()]), with(URL).bcc(vec!["ann@example.com".into()])];
    for request in malformed.map(with).into_iter().chain(copied) {
        assert!(on.call(request.clone()).unwrap_err().is(&BAD_HEADER), "{}", request.unsubscribe_url);
    }
    assert_eq!(smtp.count(), 0);
}

#[test]
fn an_account_sends_only_from_its_own_addresses() {
    let (on, smtp) = with_smtp();
    on.configure(
        "email.senders",
        "tea:subscribed=news@tea.example, tea=hi@tea.example\ntea=bill@tea.example teak=a@teak.example",
    );
    for (account, class, from, name, address) in [
        ("tea", "sign_in", "Tea", "Tea", "hi@tea.example"),
        ("tea", "transactional", "Tea", "Tea", "hi@tea.example"),
        ("tea", "subscribed", "Tea", "Tea", "news@tea.example"),
        ("tea", "subscribed", "Billing <Bill@tea.example>", "Billing", "bill@tea.example"),
        ("tea", "sign_in", "a@teak.example", "a@teak.example", "hi@tea.example"),
        ("other", "transactional", "Us <shop@example.org>", "Us", "shop@example.org"),
        ("other", "transactional", "Tea <hi@tea.example>", "Tea <hi@tea.example>", "shop@example.org"),
    ] {
        let reply = send(&on.account(account), class, from).unwrap();
        assert_eq!(reply.detail.contains("email.senders"), name.contains('<'), "{from}");
        let sent = smtp.last();
        assert_eq!(headers(&sent, "From:"), [format!("From: \"{name}\" <{address}>")]);
        assert_eq!(headers(&sent, "Reply-To:"), [format!("Reply-To: {address}")]);
        assert_eq!(sent.from, address);
    }
    assert!(send(&on.account("tea"), "transactional", "Teak <a@teak.example>").unwrap_err().is(&SENDER_NOT_ALLOWED));
    let setting = *service().settings().iter().find(|setting| setting.key == "email.senders").unwrap();
    for list in ["hi@tea.example", "tea=hi", "Tea=hi@tea.example", "tea:news=hi@tea.example", "=hi@tea.example"] {
        assert!(setting.parse(list).is_err(), "{list}");
    }
}

#[test]
fn sendgrid_gets_the_sender_and_both_headers() {
    let on = sandbox(Fallback::None).account("tea");
    on.configure("email.key", "SG.key");
    on.configure("email.email_from", "shop@example.org");
    on.configure("email.senders", "tea:subscribed=news@tea.example");
    on.answer_fetches(|_| Ok(Fetched { status: 202, ..Fetched::default() }));
    send(&on, "subscribed", "Tea").unwrap();
    let body: Value = serde_json::from_slice(&on.fetches()[0].body).unwrap();
    assert_eq!(body["from"], json!({"email": "news@tea.example", "name": "Tea"}));
    let expected =
        json!({"List-Unsubscribe": format!("<{URL}>"), "List-Unsubscribe-Post": "List-Unsubscribe=One-Click"});
    assert_eq!(body["headers"], expected);
}
