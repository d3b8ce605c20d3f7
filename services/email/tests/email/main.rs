mod classes;
mod delivery;
mod messages;
mod recipients;
mod record_files;
mod screening;

use futures::future::BoxFuture;
use sdk::{Error, Result, Sandbox};
use service_email::internals::provider::Fallback;
use service_email::internals::with_fallback;
use service_email::*;
use service_support_smtp::{Envelope, Refusal, Server, Smtp, SmtpClient};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

/// An SMTP server that records every attempt. It answers with the queued answers first, and then accepts.
#[derive(Clone, Default)]
struct FakeSmtp {
    attempts: Arc<Mutex<Vec<Envelope>>>,
    answers: Arc<Mutex<VecDeque<Result<Vec<Refusal>>>>>,
}

impl SmtpClient for FakeSmtp {
    fn submit(&self, _: Server, mail: Option<Envelope>) -> BoxFuture<'static, Result<Vec<Refusal>>> {
        self.attempts.lock().unwrap().extend(mail);
        let answer = self.answers.lock().unwrap().pop_front();
        Box::pin(async { answer.unwrap_or(Ok(vec![])) })
    }
}

impl FakeSmtp {
    fn fail(&self, times: usize, error: Error) {
        self.answers.lock().unwrap().extend(vec![Err(error); times]);
    }

    /// Makes one attempt refuse these recipients with these status codes.
    fn refuse(&self, recipients: &[(&str, u16)]) {
        let refusal = |(name, code): &(&str, u16)| {
            let reason = if *code < 500 { sdk::provider::PROVIDER_FAILED } else { sdk::provider::PROVIDER_REFUSED };
            Refusal {
                recipient: format!("{name}@example.com"),
                error: reason.refuse(code.to_string()),
                is_unknown: *code == 550,
            }
        };
        self.answers.lock().unwrap().push_back(Ok(recipients.iter().map(refusal).collect()));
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
