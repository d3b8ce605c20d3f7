//! Tests of which addresses and mails are accepted, and of what the provider receives.

use super::*;
use mail_parser::{MessageParser, MimeHeaders};
use sdk::settings::NOT_CONFIGURED;
use sdk::{Bytes, Fetched};
use serde_json::json;

fn file(name: &str, content_type: &str, content: &[u8]) -> Vec<Attachment> {
    vec![Attachment::default().name(name.into()).content_type(content_type.into()).content(Bytes(content.into()))]
}

#[test]
fn addresses_are_parsed_as_people_write_them() {
    let on = sandbox(Fallback::None);
    for (text, parts) in [
        (" joe@example.com\r\n", Some(("", "joe@example.com"))),
        ("<joe+a@example.com>", Some(("", "joe+a@example.com"))),
        (r#""Blogs, \"Joe\"" <joe@example.com>"#, Some((r#"Blogs, "Joe""#, "joe@example.com"))),
        ("Jörg J. Müller <jo@bücher.example>", Some(("Jörg J. Müller", "jo@bücher.example"))),
        ("=?utf-8?q?J=C3=B6rg?= <jo@example.com>", Some(("Jörg", "jo@example.com"))),
        ("joe@example.com (Joe Blogs)", Some(("Joe Blogs", "joe@example.com"))),
        ("joe", None),
        ("joe@", None),
        ("joe..b@example.com", None),
        ("a@example.com, b@example.com", None),
        ("Joe <joe@example.com", None),
        ("joe@example.com\r\nBcc: a@example.com", None),
    ] {
        let parsed = on.call(ParseRequest::default().address(text.into())).ok();
        assert_eq!(parsed.as_ref().map(|it| (it.name.as_str(), it.address.as_str())), parts, "{text}");
        assert_eq!(on.call(ValidateRequest::default().address(text.into())).unwrap().is_valid, parts.is_some());
    }
    assert!(on.call(ValidateRequest::default().address(" ".into())).unwrap_err().is(&MISSING_FIELD));
}

#[test]
fn validation_errors_are_reported_in_order_of_precedence() {
    let on = sandbox(Fallback::None);
    let half = || "a".repeat((256 << 10) + 1);
    for (index, (request, reason)) in [
        (mail().from(" ".into()), MISSING_FIELD),
        (mail().to(String::new()), BAD_ADDRESS),
        (mail().to("joe @example.com".into()), BAD_ADDRESS),
        (mail().to("A <a@example.com>, B <b@example.com>".into()), BAD_ADDRESS),
        (mail().to("a@example.com; B <b@example.com>".into()), BAD_ADDRESS),
        (mail().to("A\r\nBcc: b <a@example.com>".into()), BAD_ADDRESS),
        (mail().to("=?utf-8?q?a=0D=0Ab?= <a@example.com>".into()), BAD_ADDRESS),
        (mail().to("a@example.com,b@example.com".into()), BAD_ADDRESS),
        (mail().to(format!("{}@example.com", "a".repeat(65))), BAD_ADDRESS),
        (mail().to("=?utf-8?q?a?=@example.com".into()), BAD_ADDRESS),
        (mail().reply_to("a@example.com\r\nBcc:b".into()), BAD_ADDRESS),
        (mail().bcc(vec!["a@example.com>".into()]), BAD_ADDRESS),
        (mail().from("a\rb".into()), BAD_HEADER),
        (mail().subject("a\nBcc: b@example.com".into()), BAD_HEADER),
        (mail().text_body(String::new()), MISSING_FIELD),
        (mail().text_body(half()).html_body(half()), TOO_LARGE),
        (mail().attachments(file("a", "", &vec![0; 8 << 20])), TOO_LARGE),
        (mail().attachments(file("a\r\nb", "", b"a")), BAD_HEADER),
        (mail().attachments(file("a", "text/plain\r\nA: b", b"a")), BAD_HEADER),
        (mail(), NOT_CONFIGURED),
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(on.call(request).unwrap_err().reason, reason.word, "row {index}");
    }
    assert_eq!(on.row_count(), 0);
}

#[test]
fn spam_is_refused_and_so_is_mail_that_cannot_be_checked() {
    let spam = mail().text_body("XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X".into());
    let on = sandbox(Fallback::Outbox);
    let alone = Sandbox::new(service());
    [&on, &alone].iter().for_each(|on| on.configure("email.spam_check", "on"));
    assert!(on.call(spam.clone()).unwrap_err().is(&SPAM));
    assert!(alone.call(mail()).unwrap_err().is(&SPAM_CHECK_FAILED));
    on.configure("email.spam_check", "off");
    on.call(spam).unwrap();
}

#[test]
fn a_timeout_during_the_spam_check_is_reported_as_a_timeout() {
    use wire::error::reasons::DEADLINE;
    let late = sdk::Service::new("spam", "It never answers in time.")
        .handler(|_, _: service_spam::ClassifyRequest| async { Err(DEADLINE.refuse("the time is over")) });
    let on = Sandbox::new(with_fallback(vec![service()], Fallback::Outbox).remove(0)).beside(&Sandbox::new(late));
    on.configure("email.spam_check", "on");
    assert!(on.call(mail()).unwrap_err().is(&DEADLINE));
}

#[test]
fn text_from_the_caller_cannot_inject_headers_or_addresses() {
    let (on, smtp) = with_smtp();
    let texts = ["Acme, \"Inc\" \\ <a@evil.example>", "=?utf-8?q?a=0D=0ABcc:_b?=", "Grüße 😀 ", "a; b: (c)"];
    for text in texts.map(|text| text.repeat(3).trim().to_string()).into_iter().chain(["x".repeat(128)]) {
        on.call(mail().from(text.clone()).subject(text.repeat(7))).unwrap();
        let raw = smtp.last().message;
        assert!(raw.is_ascii() && raw.split(|byte| *byte == b'\n').all(|line| line.len() < 300));
        let parsed = MessageParser::new().parse(&raw).unwrap();
        let senders: Vec<_> = parsed.from().unwrap().iter().map(|it| (it.name(), it.address())).collect();
        assert_eq!(senders, [(Some(&*text), Some("shop@example.org"))]);
        assert_eq!((parsed.subject(), parsed.bcc()), (Some(&*text.repeat(7)), None));
    }
}

#[test]
fn recipients_are_accepted_as_people_write_them_and_keep_their_names() {
    let (on, smtp) = with_smtp();
    for (written, name) in [
        ("Ana Ruiz <ana@example.com>", Some("Ana Ruiz")),
        ("Ruiz, Ana <ana@example.com>;", Some("Ruiz, Ana")),
        (r#""Ruiz, \"Ana\" <a@b.example>" <ana@example.com>"#, Some(r#"Ruiz, "Ana" <a@b.example>"#)),
        ("Añá Ruiz<ana@Example.com>", Some("Añá Ruiz")),
        ("Ana [Sales] < ana@example.com >", Some("Ana [Sales]")),
        ("ana@example.com (Ana Ruiz)", Some("Ana Ruiz")),
        ("ana@example.com <ana@example.com>", None),
        ("\u{feff} <ana@example.com>\r\n", None),
        ("mailto:ana@example.com", None),
    ] {
        let copies = vec!["ANA@example.com".into(), "Bo <bo@example.com>".into(), "cy@example.com".into()];
        let sent = on.call(mail().to(written.into()).reply_to(written.into()).cc(copies));
        let id = sent.unwrap_or_else(|error| panic!("{written}: {error}")).id;
        assert_eq!(on.call(StatusRequest::default().id(id)).unwrap().message.to, "ana@example.com");
        let Envelope { recipients, message, .. } = smtp.last();
        assert_eq!(recipients, ["ana@example.com", "bo@example.com", "cy@example.com"]);
        let parsed = MessageParser::new().parse(&message).unwrap();
        for header in [parsed.to(), parsed.reply_to()] {
            let mailboxes: Vec<_> = header.unwrap().iter().map(|it| (it.name(), it.address())).collect();
            assert_eq!(mailboxes, [(name, Some("ana@example.com"))], "{written}");
        }
        assert_eq!(parsed.cc().unwrap().iter().map(|it| it.name()).collect::<Vec<_>>(), [Some("Bo"), None]);
    }
}

#[test]
fn a_display_name_does_not_bypass_suppression() {
    let (on, named) = (sandbox(Fallback::Outbox), || mail().to("Ana <ana@example.com>".into()));
    on.call(named()).unwrap();
    let mails = on.call(OutboxRequest::default().to("ana@example.com".into())).unwrap().mails;
    assert_eq!(mails.iter().map(|mail| &mail.to).collect::<Vec<_>>(), ["Ana <ana@example.com>"]);
    on.call(SuppressRequest::default().address("ana@example.com".into())).unwrap();
    assert!(on.call(named()).unwrap_err().is(&SUPPRESSED));
}

fn full_mail() -> SendRequest {
    let request = mail().to("jo@bücher.example".into()).text_body("a\r.\nb".into()).html_body("<p>é</p>".into());
    let request =
        request.cc(vec!["cc@example.com".into(), "CC@example.com".into()]).bcc(vec!["hidden@example.com".into()]);
    request.attachments(file("ü \"1\".bin", "", b"\0\n\xff"))
}

#[test]
fn smtp_gets_both_bodies_the_files_and_no_bcc_header() {
    let (on, smtp) = with_smtp();
    on.configure("email.list_unsubscribe", "https://example.org/stop");
    let id = on.call(full_mail()).unwrap().id;
    let Envelope { from, recipients, message } = smtp.last();
    assert_eq!(from, "shop@example.org");
    assert_eq!(recipients, ["jo@xn--bcher-kva.example", "cc@example.com", "hidden@example.com"]);
    let raw = String::from_utf8(message).unwrap();
    assert!(!raw.contains("hidden") && !raw.replace("\r\n", "").contains(['\r', '\n']));
    assert!(raw.contains("List-Unsubscribe: <https://example.org/stop>") && raw.contains("Reply-To: shop@example.org"));
    assert!(raw.find("text/plain") < raw.find("text/html"));
    let parsed = MessageParser::new().parse(&raw).unwrap();
    assert_eq!(parsed.message_id().unwrap(), format!("{id}@example.org"));
    assert_eq!((&*parsed.body_text(0).unwrap(), &*parsed.body_html(0).unwrap()), ("a\r\n.\r\nb", "<p>é</p>"));
    let attached = parsed.attachment(0).unwrap();
    assert_eq!((attached.attachment_name(), attached.contents()), (Some("ü \"1\".bin"), &b"\0\n\xff"[..]));
}

#[test]
fn sendgrid_is_configured_by_the_flags_until_the_settings_configure_it() {
    let (url, key, from) = ("https://flags.example/send".to_string(), "k".into(), "flags@example.org".into());
    let on = sandbox(Fallback::SendGrid { url: url.clone(), key, from });
    let headers = vec![("x-message-id".into(), "sg1".into())];
    on.answer_fetches(move |_| Ok(Fetched { status: 202, headers: headers.clone(), ..Fetched::default() }));
    on.call(mail()).unwrap();
    assert_eq!(on.fetches()[0].url, url);
    on.configure("email.key", "SG.key");
    assert!(on.call(mail()).unwrap_err().detail.contains("email.email_from"));
    on.configure("email.email_from", "shop@example.org");
    let id = on.call(full_mail()).unwrap().id;
    assert_eq!(on.call(StatusRequest::default().id(id)).unwrap().message.provider_id, "sg1");
    let sent = on.fetches().pop().unwrap();
    assert_eq!(sent.url, "https://api.sendgrid.com/v3/mail/send");
    let [to, cc, bcc] =
        ["jo@xn--bcher-kva.example", "cc@example.com", "hidden@example.com"].map(|it| json!([{"email": it}]));
    let expected = json!({
        "personalizations": [{"to": to, "cc": cc, "bcc": bcc}],
        "from": {"email": "shop@example.org", "name": "Shop"},
        "reply_to": {"email": "shop@example.org"},
        "subject": "Your order",
        "content": [{"type": "text/plain", "value": "a\r.\nb"}, {"type": "text/html", "value": "<p>é</p>"}],
        "attachments": [{"filename": "ü \"1\".bin", "type": "application/octet-stream", "content": "AAr/"}],
        "tracking_settings": {"click_tracking": {"enable": false, "enable_text": false}},
    });
    assert_eq!(serde_json::from_slice::<serde_json::Value>(&sent.body).unwrap(), expected);
    on.call(mail().to("Ruiz, Ana <ana@example.com>".into())).unwrap();
    let sent: serde_json::Value = serde_json::from_slice(&on.fetches().pop().unwrap().body).unwrap();
    assert_eq!(sent["personalizations"][0]["to"], json!([{"email": "ana@example.com", "name": "Ruiz Ana"}]));
}
