//! The HTTP request to a webhook, in the form of the Standard Webhooks specification.

use super::seal_label;
use crate::delivery::{Attempt, Post, Report, Slot};
use crate::service::groups::{GROUPS, HELD};
use crate::service::retry::read_event;
use crate::service::settings::QUEUES;
use crate::service::{causes, upgrades};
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

/// Builds and signs the request for the event that a slot holds. This is part of a query of the topic, so that the signing
/// key never leaves the entity that stores it.
pub fn next(view: &View, topic: &str, Slot { group, name }: &Slot) -> Result<Option<Post>> {
    let held = view.get_at(&HELD, &(group.clone(), name.clone()))?.unwrap_or_default();
    let webhook = view.get_at(&QUEUES, group)?.and_then(|queue| queue.webhook);
    let (Some(open), Some(webhook)) = (held.open.first(), webhook) else { return Ok(None) };
    let gap = view.get_at(&GROUPS, group)?.is_some_and(|progress| progress.gap);
    let attempt = Attempt { seq: open.seq, id: show_id(open.id), number: open.attempt(), gap };
    let Some(event) = read_event(view, group, open.seq)? else {
        return Ok(Some(Post { attempt: attempt.gap(false), ..Post::default() }));
    };
    let event = event.public();
    let message = upgrades::current(view, event.at, event.message)?;
    let body = serde_json::json!({"type": topic, "timestamp": event.at, "key": event.key, "data": message.0});
    let body = wire::exact::print(body.to_string());
    let (id, timestamp) = (show_id(event.id), (view.now().0 / 1_000_000_000).to_string());
    let previous = webhook.previous.filter(|(_, until)| view.now() < *until).map(|(key, _)| key);
    let mut signatures = vec![];
    for key in [webhook.key].into_iter().chain(previous) {
        signatures.push(signature(&view.open(&seal_label(group), &key)?, &id, &timestamp, &body));
    }
    let headers = [
        ("content-type", "application/json".into()),
        ("webhook-id", id),
        ("webhook-timestamp", timestamp),
        ("webhook-signature", signatures.join(" ")),
        ("x-commons-attempt", attempt.number.to_string()),
    ];
    let headers = headers.into_iter().chain(gap.then(|| ("x-commons-gap", "true".into())));
    let headers = headers.map(|(name, value)| (name.into(), value)).collect();
    Ok(Some(Post { cause: causes::saved(view, &attempt.id)?, attempt, url: webhook.url, headers, body }))
}

pub fn signature(key: &[u8], id: &str, timestamp: &str, body: &str) -> String {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    mac.update(format!("{id}.{timestamp}.{body}").as_bytes());
    format!("v1,{}", BASE64.encode(&mac.finalize().into_bytes()))
}

/// Makes the request. It fails only if this node is overloaded, which must not count as an attempt.
pub async fn send(cx: &Cx, post: Post) -> Result<Report> {
    if post.url.is_empty() {
        return Ok(Report::failure("the event was deleted".into()));
    }
    match trace::within(trace::parse(&post.cause), Box::pin(fetch(cx, post))).await {
        Ok(reply) if reply.is_success() => Ok(Report::default()),
        Ok(reply) => {
            let seconds = reply.header("retry-after").and_then(|value| value.trim().parse::<u64>().ok());
            let retry_after = seconds.unwrap_or(0).min(RETRY_AFTER_SECS_MAX) as u32;
            Ok(Report::failure(format!("the webhook answered {}", reply.status)).retry_after(retry_after))
        }
        Err(error) if error.is(&OUTBOUND_BUSY) => Err(error),
        Err(error) => Ok(Report::failure(error.detail)),
    }
}

/// Returns the status and headers of the reply, even if reading the body fails.
async fn fetch(cx: &Cx, Post { url, headers, body, .. }: Post) -> Result<Fetched> {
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
