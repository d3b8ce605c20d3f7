//! The definition of the `email` service: its settings, endpoints, errors and examples.

mod address;
mod channel;
mod class;
mod log;
mod mime;
pub mod provider;
mod record_files;
mod screening;
mod send;
mod senders;
mod sendgrid;
mod suppression;
mod transmit;
mod unsubscribe;
mod visitors;

pub use provider::{Fallback, Route, has_sign_in_settings, route};
pub use visitors::count_visitor;

use crate::api::*;
use channel::Email;
use class::Class;
use sdk::Service;

/// Returns the `email` service, which stores mail in its outbox until the settings name a provider.
pub fn service() -> Service {
    build(&Fallback::Outbox)
}

/// Replaces the fallback provider of the catalogue's `email` service. The fallback is leaked, so it lives as long as
/// the process.
pub fn with_fallback(mut catalogue: Vec<Service>, fallback: Fallback) -> Vec<Service> {
    if let Some(email) = catalogue.iter_mut().find(|service| service.name() == "email") {
        *email = build(Box::leak(Box::new(fallback)));
    }
    catalogue
}

pub(super) fn build(fallback: &'static Fallback) -> Service {
    let service = Service::new("email", "Send email, and parse and validate addresses")
        .category("messaging")
        .setting(&provider::PROVIDER)
        .setting(&provider::SMTP_URL)
        .setting(&provider::FROM)
        .setting(&senders::SENDERS)
        .setting(&unsubscribe::SHARED_URL)
        .provider(&sendgrid::SENDGRID)
        .setting(&sendgrid::IP_POOL)
        .setting(&screening::SPAM_CHECK)
        .allowance(Class::Transactional.allowance())
        .allowance(Class::SignIn.allowance())
        .allowance(Class::Subscribed.allowance())
        .provider_check(move |cx| provider::check(cx, fallback))
        .table(&suppression::ADDRESSES)
        .table(&visitors::SHARES);
    let transmit = move |cx, attempt| transmit::transmit(cx, fallback, attempt);
    let service = service_support_delivery::add::<Email, _, _>(service, transmit)
        .handler(move |cx, req: SendRequest| send::send(cx, fallback, req))
        .local(address::parse)
        .local(address::validate)
        .query(log::status)
        .gather(log::messages())
        .handler(log::stored)
        .command(suppression::unsuppress)
        .handler(move |cx, req: SubmitRequest| send::submit(cx, fallback, req))
        .command(suppression::suppress)
        .query(suppression::screen)
        .command(visitors::count)
        .refuses::<SendRequest>(&[
            MISSING_FIELD,
            BAD_ADDRESS,
            BAD_HEADER,
            BAD_ATTACHMENT,
            TOO_LARGE,
            SPAM,
            SENDER_NOT_ALLOWED,
            SUPPRESSED,
            NOT_SENT,
        ])
        .refuses::<ParseRequest>(&[MISSING_FIELD, BAD_ADDRESS])
        .refuses::<ValidateRequest>(&[MISSING_FIELD])
        .refuses::<StatusRequest>(&[MISSING_FIELD, NOT_FOUND]);
    examples(service)
}

fn examples(service: Service) -> Service {
    let (id, joe) = (|| "12056e59-5d56-40f6-aef0-90f0cd25a209".to_string(), || "joe@example.com".to_string());
    let mail = SendRequest {
        from: "Example Shop".into(),
        to: joe(),
        subject: "Your order has shipped".into(),
        text_body: "It arrives on Tuesday.".into(),
        ..Default::default()
    };
    let status = || "stored".to_string();
    let updated = wire::Rfc3339(5_000_000_000);
    let record = Delivery { id: id(), to: joe(), status: status(), updated, ..Default::default() };
    service
        .example("Send a mail", mail.clone(), SendResponse { id: id(), status: status(), ..Default::default() })
        .example(
            "Split a name from its address",
            ParseRequest { address: "Joe Blogs <joe@example.com>".into() },
            ParseResponse { name: "Joe Blogs".into(), address: joe() },
        )
        .example("Check an address", ValidateRequest { address: joe() }, ValidateResponse { is_valid: true })
        .example("Read what happened to a mail", StatusRequest { id: id() }, StatusResponse { message: record.clone() })
        .example(
            "List the latest mails",
            MessagesRequest::default(),
            MessagesResponse { messages: vec![record], cursor: String::new() },
        )
        .example("Read the development outbox", OutboxRequest { to: joe() }, OutboxResponse { mails: vec![mail] })
        .example("Allow an address again", UnsuppressRequest { address: joe() }, UnsuppressResponse {})
}
