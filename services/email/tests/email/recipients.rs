//! Each recipient of a mail has a result of their own.

use super::delivery::{latest, wait_for_all_retries};
use super::*;
use sdk::Fetched;

fn with_copies() -> SendRequest {
    mail().cc(vec!["gone@example.com".into()]).bcc(vec!["slow@example.com".into()])
}

fn statuses(recipients: &[RecipientStatus]) -> Vec<&str> {
    recipients.iter().map(|recipient| recipient.status.as_str()).collect()
}

#[test]
fn a_delayed_recipient_is_tried_alone_until_the_last_attempt() {
    for (delays, last) in [(2, "sent"), (5, "failed")] {
        let (on, smtp) = with_smtp();
        smtp.refuse(&[("gone", 550), ("slow", 451)]);
        (0..delays).for_each(|_| smtp.refuse(&[("slow", 451)]));
        let sent = on.call(with_copies()).unwrap();
        assert_eq!((&*sent.status, statuses(&sent.recipients)), ("queued", vec!["sent", "failed", "queued"]));
        assert_eq!((&*sent.recipients[1].address, &*sent.recipients[1].detail), ("gone@example.com", "550"));
        wait_for_all_retries(&on);
        let record = latest(&on);
        assert_eq!((&*record.status, statuses(&record.recipients)), ("sent", vec!["sent", "failed", last]));
        let attempts = smtp.attempts.lock().unwrap();
        assert_eq!(attempts.len(), (delays + 2).min(6));
        assert!(attempts[1..].iter().all(|attempt| attempt.recipients == ["slow@example.com"]));
    }
}

#[test]
fn nobody_gets_a_mail_twice_no_matter_when_its_node_dies() {
    for calls in 0..16 {
        let (on, smtp) = with_smtp();
        smtp.refuse(&[("slow", 451)]);
        on.lose_node_after(calls);
        on.call(with_copies()).unwrap();
        wait_for_all_retries(&on);
        let counts: Vec<_> = smtp.attempts.lock().unwrap().iter().map(|attempt| attempt.recipients.len()).collect();
        assert!([3, 1].starts_with(&counts), "{calls}: {counts:?}");
        assert!(!statuses(&latest(&on).recipients).contains(&"queued"), "{calls}");
    }
}

#[test]
fn another_provider_gets_only_the_open_recipients() {
    let (on, smtp) = with_smtp();
    smtp.refuse(&[("slow", 451)]);
    on.call(with_copies()).unwrap();
    for (key, value) in [("email.provider", "sendgrid"), ("email.key", "SG.key"), ("email.email_from", "a@example.org")]
    {
        on.configure(key, value);
    }
    on.answer_fetches(|_| Ok(Fetched { status: 202, ..Fetched::default() }));
    wait_for_all_retries(&on);
    let body = String::from_utf8(on.fetches().remove(0).body).unwrap();
    assert!(body.contains("slow@") && !body.contains("joe@") && !body.contains("gone@"), "{body}");
}
