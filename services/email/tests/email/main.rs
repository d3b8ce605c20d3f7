mod classes;
mod delivery;
mod messages;
mod screening;

use futures::future::BoxFuture;
use sdk::{Result, Sandbox};
use service_email::internals::provider::Fallback;
use service_email::internals::with_fallback;
use service_email::*;
use service_support_smtp::{Envelope, Failure, Server, Smtp, SmtpClient};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

/// An SMTP server that records every attempt. It answers with the queued failures first, and then accepts.
#[derive(Clone, Default)]
struct FakeSmtp {
    attempts: Arc<Mutex<Vec<Envelope>>>,
    failures: Arc<Mutex<VecDeque<Failure>>>,
}

impl SmtpClient for FakeSmtp {
    fn submit(&self, _: Server, mail: Option<Envelope>) -> BoxFuture<'static, Result<(), Failure>> {
        self.attempts.lock().unwrap().extend(mail);
        let failure = self.failures.lock().unwrap().pop_front();
        Box::pin(async { failure.map_or(Ok(()), Err) })
    }
}

impl FakeSmtp {
    fn fail(&self, times: usize, failure: impl Into<Failure>) {
        self.failures.lock().unwrap().extend(vec![failure.into(); times]);
    }

    fn count(&self) -> usize {
        self.attempts.lock().unwrap().len()
    }

    fn last(&self) -> Envelope {
        self.attempts.lock().unwrap().pop().unwrap()
    }
}

fn sandbox(fallback: Fallback) -> Sandbox {
    Sandbox::new(with_fallback(vec![service()], fallback).remove(0)).beside(&Sandbox::new(service_spam::service()))
}

fn with_smtp() -> (Sandbox, FakeSmtp) {
    let (on, smtp) = (sandbox(Fallback::None), FakeSmtp::default());
    on.configure("email.smtp_url", "smtp://shop@example.org:password@mail.example");
    on.provide(Arc::new(Smtp(Box::new(smtp.clone()))));
    (on, smtp)
}

fn mail() -> SendRequest {
    let [from, to, subject, text_body] = ["Shop", "joe@example.com", "Your order", "It has shipped."].map(String::from);
    SendRequest::default().from(from).to(to).subject(subject).text_body(text_body)
}

#[test]
fn the_documented_examples_pass() {
    sandbox(Fallback::Outbox).run_examples();
}
