//! Tests of retries, node failures, limits and stored data.

use super::*;
use sdk::fetch::NO_ANSWER;
use sdk::provider::{ALLOWANCE_USED, PROVIDER_FAILED, PROVIDER_REFUSED, PROVIDER_UNAUTHORIZED};
use sdk::{Bytes, Fetched};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::Outcome;

pub fn latest(on: &Sandbox) -> Delivery {
    on.call(MessagesRequest::default()).unwrap().messages.remove(0)
}

pub fn wait_for_all_retries(on: &Sandbox) {
    (0..12).for_each(|_| on.advance(Duration::from_secs(86_400)));
}

#[test]
fn only_temporary_failures_are_retried() {
    for (failure, times, first, last, attempts) in [
        (PROVIDER_FAILED.refuse("451"), 5, "queued", "sent", 6),
        (PROVIDER_FAILED.refuse("451"), 6, "queued", "failed", 6),
        (PROVIDER_REFUSED.refuse("550"), 1, "not_sent", "failed", 1),
        (PROVIDER_UNAUTHORIZED.refuse("535"), 1, "not_sent", "failed", 1),
        (NO_ANSWER.refuse("late").with_outcome(Outcome::Unknown), 1, "delivery_unknown", "unknown", 1),
    ] {
        let (on, smtp) = with_smtp();
        smtp.fail(times, failure.clone());
        assert_eq!(on.call(mail()).map_or_else(|error| error.reason.into(), |sent| sent.status), first);
        assert_eq!(latest(&on).detail, failure.detail);
        wait_for_all_retries(&on);
        assert_eq!((latest(&on).status.as_str(), smtp.count()), (last, attempts));
    }
}

#[test]
fn sendgrid_is_retried_only_if_it_certainly_did_not_accept_the_mail() {
    for (status, state) in
        [(429, "queued"), (503, "queued"), (500, "unknown"), (504, "unknown"), (307, "failed"), (400, "failed")]
    {
        let on = sandbox(Fallback::None);
        on.configure("email.key", "SG.key");
        on.configure("email.email_from", "shop@example.org");
        on.answer_fetches(move |_| Ok(Fetched { status, ..Fetched::default() }));
        assert_eq!(on.call(mail()).is_ok(), state == "queued");
        assert_eq!((latest(&on).status.as_str(), on.fetches().len()), (state, 1), "{status}");
    }
}

#[test]
fn a_mail_is_sent_at_most_once_no_matter_when_its_node_dies() {
    let mut seen = BTreeSet::new();
    for (refusals, calls) in (0..2).flat_map(|refusals| (0..8).map(move |calls| (refusals, calls))) {
        let (on, smtp) = with_smtp();
        smtp.fail(refusals, PROVIDER_FAILED.refuse("451"));
        on.lose_node_after(calls);
        on.call(mail()).unwrap();
        wait_for_all_retries(&on);
        seen.insert((latest(&on).status, smtp.count() - refusals));
        on.advance(Duration::from_secs(30 * 86_400));
        on.sweep().unwrap();
        assert_eq!(on.row_count(), 0);
    }
    assert_eq!(seen, [("sent".into(), 1), ("unknown".into(), 0), ("unknown".into(), 1)].into());
}

#[test]
fn the_content_is_encrypted_while_it_waits_and_deleted_afterwards() {
    let (on, smtp) = with_smtp();
    smtp.fail(1, PROVIDER_FAILED.refuse("451"));
    let file = Attachment::default().name("a".into()).content(Bytes(vec![7; (2 << 20) + 15]));
    let id = on.call(mail().attachments(vec![file])).unwrap().id;
    let rows = on.dump().concat();
    assert!(!rows.contains(&sdk::hex(b"Your order")) && !rows.contains(&sdk::hex(b"It has shipped")));
    on.advance(Duration::from_secs(60));
    assert!(latest(&on).status == "sent" && on.dump().concat().len() < 4000);
    assert!(smtp.last().message.len() > (2 << 20) / 3 * 4);
    assert!(on.account("other").call(StatusRequest::default().id(id)).unwrap_err().is(&NOT_FOUND));
}

#[test]
fn an_address_that_does_not_exist_is_suppressed_for_its_account() {
    let (on, smtp) = with_smtp();
    smtp.refuse(&[("joe", 550)]);
    assert!(on.call(mail()).unwrap_err().is(&NOT_SENT));
    assert!(on.call(mail().to("JOE@example.com".into())).unwrap_err().is(&SUPPRESSED));
    let copied = on.call(mail().to("ann@example.com".into()).bcc(vec!["JOE@example.com".into()])).unwrap();
    assert_eq!(smtp.last().recipients, ["ann@example.com"]);
    assert!(copied.status == "sent" && copied.recipients[1].detail.contains("Unsuppress"), "{copied:?}");
    on.account("other").call(mail()).unwrap();
    on.call(UnsuppressRequest::default().address(" Joe@Example.com".into())).unwrap();
    on.call(mail()).unwrap();
}

#[test]
fn the_hourly_limit_counts_recipients_and_the_outbox_belongs_to_its_account() {
    let on = sandbox(Fallback::Outbox);
    on.configure("email.per_hour", "3");
    on.call(mail().cc(vec!["ann@example.com".into()])).unwrap();
    on.call(mail()).unwrap();
    assert!(on.call(mail()).unwrap_err().is(&ALLOWANCE_USED));
    let stored = |on: &Sandbox, to: &str| on.call(OutboxRequest::default().to(to.into())).unwrap().mails.len();
    assert_eq!([stored(&on, ""), stored(&on, "Ann@example.com"), stored(&on.account("other"), "")], [2, 1, 0]);
}
