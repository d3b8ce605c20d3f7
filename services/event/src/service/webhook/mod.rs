//! Delivery of a group's events to a webhook.
//!
//! A webhook has one *slot* for each request that may be in flight. To its group, a slot is a consumer that holds one
//! event, so keys, back-off and dead letters work as they do for any consumer. A durable job posts the event and
//! reports the result. If that report never comes, the event's deadline fails the attempt.

pub mod request;

pub use request::{post, sign};

use super::groups::GroupTx;
use super::log;
use super::retry::{Failure, NextAttempt};
use super::settings::Webhook;
use crate::api::*;
use data_encoding::BASE64;
use sdk::Retry;
use sdk::fetch::Url;
use sdk::prelude::*;
use std::time::Duration;

const WEBHOOKS_MAX: usize = 16;
const CONCURRENCY_DEFAULT: u32 = 4;
/// The time limit of one attempt in seconds, including any restarts of its job on other nodes.
const ACK_WAIT: u32 = 300;
/// The waits before retrying a job that failed within the cluster. A failed HTTP request is a normal result, which
/// [`posted`] handles.
const JOB_WAITS: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(5), Duration::from_secs(30)];
const SECRET_PREFIX: &str = "whsec_";
/// How long requests are still signed with a secret after it has been replaced.
const OVERLAP: Duration = Duration::from_secs(86_400);

/// The names of the groups that have a webhook.
pub static HOOKED: Row<Vec<String>> = Row::new("hooked");

pub fn set(tx: &mut Tx, req: SetWebhookRequest) -> Result<SetWebhookResponse> {
    Url::parse(&req.url).map_err(|why| BAD_WEBHOOK.because(format!("url: {why}")))?;
    let mut hooked = tx.get_or_default(&HOOKED)?;
    if !hooked.contains(&req.group) {
        if hooked.len() >= WEBHOOKS_MAX {
            return Err(TOO_MANY_WEBHOOKS.because(format!("a topic can have at most {WEBHOOKS_MAX} webhooks")));
        }
        hooked.push(req.group.clone());
        tx.put(&HOOKED, &hooked)?;
    }
    log::create(tx)?;
    let mut work = GroupTx::on_any(tx, &req.topic, &req.group)?;
    work.need_no_consumers()?;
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

/// Makes the topic's webhooks look for new events. Timers do the work, so that publishing stays cheap.
/// Returns whether it has any.
pub fn wake_all(tx: &mut Tx) -> Result<bool> {
    let Some(hooked) = tx.get(&HOOKED)? else { return Ok(false) };
    hooked.into_iter().try_for_each(|group| wake(tx, group)).map(|()| true)
}

fn wake(tx: &mut Tx, group: String) -> Result<()> {
    let (topic, timer) = (tx.key().to_string(), format!("dispatch/{group}"));
    if tx.timer(&timer)?.is_some() {
        return Ok(());
    }
    tx.set_timer(&timer, tx.now(), DispatchRequest { topic, group })
}

pub fn dispatch(tx: &mut Tx, req: DispatchRequest) -> Result<LeaveResponse> {
    GroupTx::on(tx, &req.topic, &req.group)?.map(GroupTx::end).transpose()?;
    Ok(LeaveResponse {})
}

pub fn posted(tx: &mut Tx, req: PostedRequest) -> Result<LeaveResponse> {
    let PostedRequest { topic, post, is_done, why, retry_after } = req;
    let name = job_name(&post);
    // The runtime sends this request when the job has failed permanently. Cancel the job, or the runtime would keep it
    // for ever.
    if tx.fired().is_some() && matches!(tx.job(&name)?, Some(sdk::JobState::Failed(_))) {
        tx.cancel_job(&name)?;
    }
    let Some(mut work) = GroupTx::on(tx, &topic, &post.group)? else { return Ok(LeaveResponse {}) };
    match work.find(&post.member, post.seq)?.filter(|open| open.attempt() == post.attempt) {
        Some(open) if is_done => work.finish(&post.member, &open)?,
        Some(open) => {
            let next = NextAttempt::NotWithin(Duration::from_secs(retry_after.into()));
            work.failed(&post.member, open, Failure { reason: FailureReason::WebhookFailed, detail: &why, next })?;
        }
        None => {}
    }
    work.end()?;
    Ok(LeaveResponse {})
}

impl GroupTx<'_, '_> {
    /// Gives an event to each idle slot of the group's webhook, if it has one, and starts posting them.
    pub fn dispatch(&mut self) -> Result<()> {
        let concurrency = self.queue.webhook.as_ref().map_or(0, |webhook| webhook.concurrency);
        for member in (0..concurrency).map(slot) {
            if !self.held(&member)?.open.is_empty() {
                continue;
            }
            let free = self.progress.free;
            let given = self.deliver(&member, ACK_WAIT, 1)?;
            if given.events.is_empty() && self.progress.free < free {
                // The delivery found only events that the topic has already deleted. More events may follow them, so
                // try again.
                return wake(self.tx, self.group.clone());
            }
            let ([event], [seq], [attempt]) = (&given.events[..], &given.seqs[..], &given.attempts[..]) else { break };
            let (topic, group) = (self.topic.clone(), self.group.clone());
            let post =
                PostRequest { topic: topic.clone(), group, member, seq: *seq, attempt: *attempt, gap: event.gap };
            let failed = PostedRequest { topic, post: post.clone(), ..Default::default() };
            let (cause, name) = (super::causes::of(&*self.tx, &event.id)?, job_name(&post));
            sdk::trace::with(cause, || self.tx.start(&name, post, Retry::after(&JOB_WAITS))?.if_failed(failed))?;
        }
        Ok(())
    }

    /// Removes the group's webhook, if it has one, and frees the events in its slots.
    pub fn remove_webhook(&mut self) -> Result<()> {
        if self.queue.webhook.take().is_none() {
            return Ok(());
        }
        for member in (0..WEBHOOK_CONCURRENCY_MAX).map(slot) {
            self.held(&member)?.open.clone().into_iter().try_for_each(|open| self.free(&member, open))?;
        }
        let mut hooked = self.tx.get_or_default(&HOOKED)?;
        hooked.retain(|group| *group != self.group);
        if hooked.is_empty() { self.tx.delete(&HOOKED) } else { self.tx.put(&HOOKED, &hooked) }
    }
}

fn slot(number: u32) -> String {
    format!("~webhook{number}")
}

fn job_name(post: &PostRequest) -> String {
    format!("post/{}/{}/{}", post.seq, post.attempt, post.group)
}

fn seal_label(group: &str) -> String {
    format!("webhook/{group}")
}
