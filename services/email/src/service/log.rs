//! The endpoints that show what happened to an account's mail.

use super::address::comparable;
use super::channel::{Email, recipients};
use crate::api::*;
use sdk::prelude::*;
use service_support_delivery::{BY_TIME, RECORD, Recipient, Record, outbox};

pub fn status(view: &View, req: StatusRequest) -> Result<StatusResponse> {
    let record = view.get(&RECORD)?.ok_or_else(|| NOT_FOUND.because("no mail of the last 30 days has this id"))?;
    Ok(StatusResponse { message: delivery(&req.id, record) })
}

pub fn messages() -> Listing<MessagesRequest, Record> {
    Listing::of(&RECORD, |id, record, _| Some(delivery(id, record))).by(&BY_TIME).backwards()
}

pub async fn stored(cx: Cx, req: OutboxRequest) -> Result<OutboxResponse> {
    let (mut mails, to) = (outbox::list::<Email>(&cx).await?, comparable(&req.to));
    mails.retain(|mail| to.is_empty() || recipients(mail).any(|address| comparable(address) == to));
    Ok(OutboxResponse { mails })
}

fn delivery(id: &str, Record { to, state, detail, provider_id, created, updated, recipients }: Record) -> Delivery {
    let (status, recipients) = (state.name().into(), statuses(recipients));
    Delivery { id: id.into(), to, status, detail, provider_id, created, updated, recipients }
}

pub fn statuses(recipients: Vec<Recipient>) -> Vec<RecipientStatus> {
    let status =
        |Recipient { address, state, detail }| RecipientStatus { address, status: state.name().into(), detail };
    recipients.into_iter().map(status).collect()
}
