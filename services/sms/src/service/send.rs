//! The endpoints that send a message and show what happened to it.

use super::channel::Sms;
use super::provider::{self, Provider};
use super::{limits, number, text};
use crate::api::*;
use sdk::prelude::*;
use service_support_delivery::{self as delivery, Attempts, RECORD, Record, State, outbox};
use std::time::Duration;
use wire::Outcome;

/// How long a call waits for delivery. This is less than a call's default deadline, so that the caller gets the message
/// id even if the provider is slow.
const WAIT: Duration = Duration::from_secs(8);

pub async fn send(cx: Cx, fallback: Option<Provider>, req: SendRequest) -> Result<SendResponse> {
    let message = text::compose(&req)?;
    let (id, earlier) = delivery::reserve::<Sms>(&cx, &req).await?;
    let record = match earlier {
        Some(record) => record,
        None => {
            text::refuse_blocked(&cx.settings(), &req)?;
            let segments = text::segments(&message.text).len();
            provider::choose(&cx, fallback).await?;
            limits::spend(&cx, &id, &message.to, segments as u64).await?;
            let last_digits = message.to[message.to.len() - 4..].to_string();
            delivery::enqueue::<Sms>(&cx, &id, last_digits, &message, Attempts::One).await?
        }
    };
    let Record { state, detail, .. } = delivery::first_result::<Sms>(&cx, &id, record, WAIT).await;
    let info = match state {
        State::Sent => "",
        State::Stored => "not sent: development outbox",
        State::Failed => return Err(NOT_SENT.because(format!("failed to send message {id}: {detail}"))),
        State::Unknown => {
            let detail = format!("message {id} may have been sent, and is not sent again: {detail}");
            return Err(DELIVERY_UNKNOWN.because(detail).with_outcome(Outcome::Unknown));
        }
        State::Queued => {
            let detail = format!("the provider has not answered for message {id} yet");
            return Err(STILL_SENDING.because(detail).with_outcome(Outcome::Unknown));
        }
    };
    Ok(SendResponse { status: "ok".into(), info: info.into(), id })
}

pub fn status(view: &View, _: StatusRequest) -> Result<StatusResponse> {
    let record = view.get(&RECORD)?.ok_or_else(|| NOT_FOUND.because("no message of the last 90 days has this id"))?;
    let Record { to, state, detail, provider_id, created, .. } = record;
    Ok(StatusResponse { status: state.name().into(), detail, to, provider_id, created })
}

pub async fn stored(cx: Cx, req: OutboxRequest) -> Result<OutboxResponse> {
    let mut messages = outbox::list::<Sms>(&cx).await?;
    let to = number::e164(&req.to).unwrap_or(req.to);
    messages.retain(|message| to.is_empty() || message.to == to);
    Ok(OutboxResponse { messages })
}
