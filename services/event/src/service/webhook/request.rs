//! The HTTP request to a webhook, in the form of the Standard Webhooks specification, and the job that sends it.

use super::seal_label;
use crate::api::*;
use crate::service::groups::HELD;
use crate::service::retry::read_event;
use crate::service::settings::QUEUES;
use crate::service::upgrades;
use data_encoding::BASE64;
use hmac::{Hmac, Mac};
use sdk::fetch::{Fetch, FetchOptions, Fetched, OUTBOUND_BUSY, Redirects, Url};
use sdk::prelude::*;
use sdk::trace::{self, Kind, Subject};
use service_support_common::numbered::show_id;
use sha2::Sha256;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_AFTER_SECS_MAX: u64 = 86_400;
/// Up to this many bytes of a reply's body are read and discarded, because some servers cancel their work when the
/// client disconnects.
const DRAINED_BYTES_MAX: usize = 64 << 10;

/// Builds and signs a webhook request. This is a query of the topic, so that the signing key never leaves the entity
/// that stores it.
pub fn sign(view: &View, req: SignRequest) -> Result<SignResponse> {
    let PostRequest { topic, group, member, seq, attempt, gap } = req.post;
    let held = view.get_at(&HELD, &(group.clone(), member))?.unwrap_or_default();
    let is_current = held.open.iter().any(|open| (open.seq, open.attempt()) == (seq, attempt));
    let webhook = view.get_at(&QUEUES, &group)?.and_then(|queue| queue.webhook).filter(|_| is_current);
    let (Some(webhook), Some(event)) = (webhook, read_event(view, &group, seq)?) else {
        return Ok(SignResponse::default());
    };
    let event = event.public();
    let message = upgrades::current(view, event.at, event.message)?;
    let body = serde_json::json!({"type": topic, "timestamp": event.at, "key": event.key, "data": message.0});
    let body = wire::exact::print(body.to_string());
    let (id, timestamp) = (show_id(event.id), (view.now().0 / 1_000_000_000).to_string());
    let previous = webhook.previous.filter(|(_, until)| view.now() < *until).map(|(key, _)| key);
    let mut signatures = vec![];
    for key in [webhook.key].into_iter().chain(previous) {
        signatures.push(signature(&view.open(&seal_label(&group), &key)?, &id, &timestamp, &body));
    }
    let headers = [
        ("content-type", "application/json".into()),
        ("webhook-id", id),
        ("webhook-timestamp", timestamp),
        ("webhook-signature", signatures.join(" ")),
        ("x-commons-attempt", attempt.to_string()),
    ];
    let headers = headers.into_iter().chain(gap.then(|| ("x-commons-gap", "true".into())));
    Ok(SignResponse { url: webhook.url, headers: headers.map(|(name, value)| (name.into(), value)).collect(), body })
}

pub fn signature(key: &[u8], id: &str, timestamp: &str, body: &str) -> String {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    mac.update(format!("{id}.{timestamp}.{body}").as_bytes());
    format!("v1,{}", BASE64.encode(&mac.finalize().into_bytes()))
}

/// Posts an event and reports the result. If the job is interrupted, it posts the event again.
pub async fn post(job: Job, post: PostRequest) -> Result<()> {
    // Each run of the job can have a different result, so each run uses its own request ids.
    let cx = job.under(&format!(" post {} {}", job.id(), job.attempt()));
    let signed = cx.call(SignRequest { topic: post.topic.clone(), post: post.clone() }).await?;
    let mut result = PostedRequest { topic: post.topic.clone(), post, ..Default::default() };
    if signed.url.is_empty() {
        // An empty URL means that the event was deleted or that the attempt is over. In the second case this result is
        // ignored.
        result.why = "the event was deleted".into();
        return cx.call(result).await.map(drop);
    }
    match send(&cx, signed).await {
        Ok(reply) if reply.is_success() => result.is_done = true,
        Ok(reply) => {
            result.why = format!("the webhook answered {}", reply.status);
            let seconds = reply.header("retry-after").and_then(|value| value.trim().parse::<u64>().ok());
            result.retry_after = seconds.unwrap_or(0).min(RETRY_AFTER_SECS_MAX) as u32;
        }
        // An overload of this node must not count as a failed delivery attempt.
        Err(error) if error.is(&OUTBOUND_BUSY) => return Err(error),
        Err(error) => result.why = error.detail[..error.detail.floor_char_boundary(DETAIL_BYTES_MAX)].into(),
    }
    cx.call(result).await.map(drop)
}

/// Sends the request and returns the status and headers of the reply, even if reading the body fails.
async fn send(cx: &Cx, signed: SignResponse) -> Result<Fetched> {
    let SignResponse { url, headers, body } = signed;
    let headers = headers.into_iter().collect();
    let mut fetch = Fetch { headers, timeout: TIMEOUT, max_body: DRAINED_BYTES_MAX, ..Fetch::post(url, body) };
    let name = Url::parse(&fetch.url).map(|url| format!("POST {}", url.authority())).unwrap_or_default();
    let span = cx.span(trace::current(), Subject { kind: Kind::Fetch, name: &name, ..Subject::default() });
    span.propagate(&mut fetch.headers);
    let reply = cx.open(fetch, FetchOptions::default().redirects(Redirects::Return)).await;
    span.end(reply.as_ref().map(|reply| reply.head.status), &[]);
    let mut reply = reply?;
    while let Ok(Some(_)) = reply.next_piece().await {}
    Ok(reply.head)
}
