//! The definition of the `sms` service: its settings, endpoints, errors and examples.

mod channel;
mod limits;
mod number;
mod provider;
mod send;
pub mod text;

use crate::api::*;
use channel::Sms;
use provider::Provider;
use sdk::Service;

/// Returns the `sms` service, which stores messages in its outbox until the settings name a provider.
pub fn service() -> Service {
    build(Some(Provider::Outbox))
}

/// Makes the catalogue's `sms` service answer 503 until the settings name a provider.
pub fn without_outbox(mut catalogue: Vec<Service>) -> Vec<Service> {
    if let Some(sms) = catalogue.iter_mut().find(|service| service.name() == "sms") {
        *sms = build(None);
    }
    catalogue
}

fn build(fallback: Option<Provider>) -> Service {
    let service = Service::new("sms", "Send text messages")
        .category("messaging")
        .display_name("SMS")
        .setting(&provider::PROVIDER)
        .provider(&provider::TWILIO)
        .setting(&provider::TWILIO_NUMBER)
        .provider(&provider::KANNEL)
        .setting(&provider::KANNEL_USER)
        .setting(&provider::KANNEL_NUMBER)
        .setting(&text::BLOCKED_SENDERS)
        .setting(&text::BLOCKED_WORDS)
        .setting(&limits::PER_NUMBER)
        .setting(&limits::INTERVAL)
        .allowance(&limits::MESSAGES)
        .provider_check(move |cx| provider::check(cx, fallback))
        .table(&limits::RECENT);
    let transmit =
        move |cx, attempt: service_support_delivery::Attempt<_>| provider::transmit(cx, fallback, attempt.message);
    let (id, to) = (|| "12056e59-5d56-40f6-aef0-90f0cd25a209".to_string(), || "+447700900123".to_string());
    service_support_delivery::add::<Sms, _, _>(service, transmit)
        .handler(move |cx, req: SendRequest| send::send(cx, fallback, req))
        .query(send::status)
        .handler(send::stored)
        .command(limits::count)
        .refuses::<SendRequest>(&[MISSING_FIELD, BAD_NUMBER, BAD_SENDER, TOO_LONG, BLOCKED, TOO_MANY, NOT_SENT])
        .refuses::<StatusRequest>(&[MISSING_FIELD, NOT_FOUND])
        .example(
            "Send a message",
            SendRequest { from: "Example Shop".into(), to: to(), message: "Your order has shipped.".into() },
            SendResponse { status: "ok".into(), info: "not sent: development outbox".into(), id: id() },
        )
        .example(
            "Read what happened to a message",
            StatusRequest { id: id() },
            StatusResponse { status: "stored".into(), to: "0123".into(), ..Default::default() },
        )
        .example(
            "Read the development outbox",
            OutboxRequest { to: to() },
            OutboxResponse {
                messages: vec![Message { to: to(), text: "Your order has shipped.  Sent from Example Shop".into() }],
            },
        )
}
