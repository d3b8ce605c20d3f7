//! Webhooks, which are one kind of [target](super::delivery).
//!
//! A webhook has one *slot* for each request that may be in flight. To its group, a slot is a consumer that holds one
//! event, so keys, back-off and dead letters work as they do for any consumer. If the slot's job never reports a
//! result, the event's deadline fails the attempt.

pub mod request;

use super::groups::GroupTx;
use super::retry::{Failure, NextAttempt};
use super::settings::Webhook;
use super::targets::{self, TARGETED};
use super::{log, names};
use crate::api::*;
use crate::delivery::{Attempt, Report};
use data_encoding::BASE64;
use sdk::fetch::Url;
use sdk::prelude::*;
use std::time::Duration;

const WEBHOOKS_MAX: usize = 16;
const CONCURRENCY_DEFAULT: u32 = 4;
/// The time limit of one attempt in seconds, including any restarts of its job on other nodes.
const ACK_WAIT: u32 = 300;
const SECRET_PREFIX: &str = "whsec_";
/// How long requests are still signed with a secret after it has been replaced.
const OVERLAP: Duration = Duration::from_secs(86_400);

pub fn set(tx: &mut Tx, req: SetWebhookRequest) -> Result<SetWebhookResponse> {
    Url::parse(&req.url).map_err(|why| BAD_WEBHOOK.because(format!("url: {why}")))?;
    let targeted = tx.get_or_default(&TARGETED)?;
    if targeted.iter().filter(|group| **group != req.group && !names::is_trigger(group)).count() >= WEBHOOKS_MAX {
        return Err(TOO_MANY_WEBHOOKS.because(format!("a topic can have at most {WEBHOOKS_MAX} webhooks")));
    }
    log::create(tx)?;
    let mut work = GroupTx::on_any(tx, &req.topic, &req.group)?;
    work.need_no_consumers()?;
    work.set_targeted(true)?;
    work.start_at(req.offset.unwrap_or_default(), "", false)?;
    let (old, label) = (work.queue.webhook.take(), seal_label(&req.group));
    let old_key = old.as_ref().map(|old| work.tx.open(&label, &old.key)).transpose()?;
    let key = choose_key(work.tx, &req, old_key.as_deref())?;
    let concurrency = match req.concurrency {
        0 => old.as_ref().map_or(CONCURRENCY_DEFAULT, |old| old.concurrency),
        given => given.unsigned_abs(),
    };
    let previous = match old {
        Some(old) if old_key.as_ref() != Some(&key) => Some((old.key, work.tx.now().plus(OVERLAP))),
        old => old.and_then(|old| old.previous),
    };
    work.queue.webhook = Some(Webhook { url: req.url, concurrency, key: work.tx.seal(&label, &key), previous });
    work.end()?;
    Ok(SetWebhookResponse { secret: format!("{SECRET_PREFIX}{}", BASE64.encode(&key)) })
}

fn choose_key(tx: &mut Tx, req: &SetWebhookRequest, old: Option<&[u8]>) -> Result<Vec<u8>> {
    match (req.secret.as_str(), req.rotate_secret, old) {
        ("", false, Some(old)) => Ok(old.to_vec()),
        ("", ..) => {
            let mut key = vec![0; 32];
            tx.fill(&mut key);
            Ok(key)
        }
        (_, true, _) => Err(BAD_WEBHOOK.because("secret and rotate_secret: give only one of them")),
        (secret, false, _) => {
            let key = secret.strip_prefix(SECRET_PREFIX).and_then(|text| BASE64.decode(text.as_bytes()).ok());
            key.filter(|key| (24..=64).contains(&key.len()))
                .ok_or_else(|| BAD_WEBHOOK.because("secret: must be whsec_ and the base64 of 24 to 64 bytes"))
        }
    }
}

pub fn delete(tx: &mut Tx, req: DeleteWebhookRequest) -> Result<DeleteResponse> {
    if let Some(mut work) = GroupTx::on(tx, &req.topic, &req.group)? {
        work.remove_webhook()?;
        work.end()?;
    }
    Ok(DeleteResponse {})
}

impl GroupTx<'_, '_> {
    /// Gives an event to each idle slot of the group's webhook, if it has one. Returns the slots that hold an event.
    pub fn fill_slots(&mut self) -> Result<Vec<String>> {
        let Some(concurrency) = self.queue.webhook.as_ref().map(|webhook| webhook.concurrency) else {
            return Ok(vec![]);
        };
        let (mut filled, mut has_events) = (vec![], true);
        for member in (0..concurrency).map(slot) {
            if has_events && self.held(&member)?.open.is_empty() {
                has_events = self.fill(&member)?;
            }
            if !self.held(&member)?.open.is_empty() {
                filled.push(member);
            }
        }
        Ok(filled)
    }

    /// Gives an event to an idle slot, and returns whether there was one.
    fn fill(&mut self, member: &str) -> Result<bool> {
        let free = self.progress.free;
        let given = self.deliver(member, ACK_WAIT, 1)?;
        // The gap stays until a request has reported it.
        self.progress.gap |= given.events.iter().any(|event| event.gap);
        if given.events.is_empty() && self.progress.free < free {
            // It has found only events that the topic has already deleted. More events may follow them.
            targets::wake(self.tx, self.group.clone())?;
        }
        Ok(!given.events.is_empty())
    }

    /// Records the result of a request, unless its attempt has passed its deadline.
    pub fn settle_post(&mut self, member: &str, attempt: &Attempt, report: Report) -> Result<()> {
        let Some(open) = self.find(member, attempt.seq)?.filter(|open| open.attempt() == attempt.number) else {
            return Ok(());
        };
        let Some(detail) = &report.error else { return self.finish(member, &open) };
        let next = NextAttempt::NotWithin(Duration::from_secs(report.retry_after.into()));
        self.failed(member, open, Failure { reason: FailureReason::WebhookFailed, detail, next })
    }

    /// Removes the group's webhook, if it has one, and frees the events in its slots.
    pub fn remove_webhook(&mut self) -> Result<()> {
        if self.queue.webhook.take().is_none() {
            return Ok(());
        }
        for member in (0..WEBHOOK_CONCURRENCY_MAX).map(slot) {
            self.held(&member)?.open.clone().into_iter().try_for_each(|open| self.free(&member, open))?;
        }
        self.set_targeted(false)
    }
}

fn slot(number: u32) -> String {
    format!("~webhook{number}")
}

fn seal_label(group: &str) -> String {
    format!("webhook/{group}")
}
