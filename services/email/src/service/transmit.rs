//! Hands a mail to the provider that is configured now, which may differ from the one at the time of `Send`.

use super::channel::Email;
use super::class::Class;
use super::provider::{self, Chosen, Fallback};
use super::senders::Senders;
use super::{mime, sendgrid, unsubscribe};
use crate::api::*;
use sdk::prelude::*;
use service_support_delivery::{Attempt, CONTENT_BYTES_MAX, Receipt, Recipient, State, outbox};
use service_support_smtp::{Envelope, Refusal, Server};
use wire::Outcome;
use wire::error::reasons::NOT_RUN;

const BOUNCED: &str = "an earlier mail to the recipient bounced; call email.Unsuppress to allow it";

pub async fn transmit(cx: Cx, fallback: &Fallback, attempt: Attempt<SendRequest>) -> Result<Receipt> {
    let Attempt { id, message: mail, attempts, mut recipients } = attempt;
    let class = Class::of(&mail, attempts);
    let headers = unsubscribe::headers(&cx, &mail, class)?;
    let chosen = provider::choose(&cx, fallback).await?;
    let sender = Senders::load(&cx, chosen.sender())?.choose(&mail.from, class);
    // `Send` refuses a mail whose only recipient is suppressed.
    let suppressed =
        if mail.cc.is_empty() && mail.bcc.is_empty() { vec![] } else { suppressed(&cx, &recipients).await? };
    recipients.retain(|address| !suppressed.contains(address));
    let mut receipt = match chosen {
        _ if recipients.is_empty() => Receipt::default(),
        Chosen::Outbox { .. } => keep(&cx, mail).await?,
        Chosen::SendGrid { account, .. } => sendgrid::send(&cx, account, &sender, headers, &mail, &recipients).await?,
        Chosen::Smtp { server, .. } => {
            let message_id = format!("<{id}@{}>", server.client_name);
            let message = mime::format(cx.node_context(), &sender, &message_id, headers, &mail)?;
            by_smtp(&cx, server, Envelope { from: sender.address, recipients, message }, &message_id).await?
        }
    };
    let failed = |address| Recipient { address, state: State::Failed, detail: BOUNCED.into() };
    receipt.recipients.extend(suppressed.into_iter().map(failed));
    Ok(receipt)
}

async fn suppressed(cx: &Cx, addresses: &[String]) -> Result<Vec<String>> {
    let screened = cx.call(ScreenRequest { addresses: addresses.into() }).await;
    screened.map(|screened| screened.suppressed).map_err(|error| NOT_RUN.refuse(error.detail))
}

async fn keep(cx: &Cx, mut mail: SendRequest) -> Result<Receipt> {
    if wire::endpoint::encode(&mail)?.len() > CONTENT_BYTES_MAX {
        mail.attachments.iter_mut().for_each(|file| file.content = Bytes::default());
    }
    outbox::keep::<Email>(cx, &mail).await
}

async fn by_smtp(cx: &Cx, server: Server, envelope: Envelope, message_id: &str) -> Result<Receipt> {
    let count = envelope.recipients.len();
    let refusals = provider::submit(cx, server, Some(envelope)).await?;
    let mut receipt = Receipt::sent(if refusals.len() < count { message_id } else { "" });
    for Refusal { recipient: address, error, is_unknown } in refusals {
        if is_unknown {
            // Errors are ignored. The next mail to this address would bounce too, and it would be suppressed then.
            let _ = cx.call(SuppressRequest { address: address.clone() }).await;
        }
        let state = match error.outcome {
            Outcome::NotRun if error.code >= 500 => State::Queued,
            Outcome::NotRun => State::Failed,
            Outcome::Ran | Outcome::Unknown => State::Unknown,
        };
        receipt.recipients.push(Recipient { address, state, detail: error.detail });
    }
    Ok(receipt)
}
