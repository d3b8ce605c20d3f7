//! Sends outgoing mail through the `email` service if the cluster's settings name a provider, senders or an allowance,
//! and otherwise through the provider of `commons start --mail`.

use super::email;
use crate::api::{internal::KeepRequest, *};
use sdk::fetch::{Fetch, FetchOptions, Fetched, Redirects};
use sdk::prelude::*;
use serde_json::json;
use service_email::{Route, SubmitRequest};
use service_support_common::hidden;
use service_support_common::inner;
use std::time::Duration;
use wire::Outcome;
use wire::endpoint::{decode, encode};

/// A second less than a call's default deadline, which leaves time to handle a provider that does not answer.
const TIMEOUT: Duration = Duration::from_secs(9);
const LOGGED_BYTES_MAX: usize = 1024;
const OUTBOX_MAILS: u64 = 100;
const OUTBOX_KEEPS: Duration = Duration::from_secs(86_400);

/// The mails are encrypted, because they contain valid tokens.
pub static OUTBOX: Table<u64, Bytes> = Table::new("outbox").expiring();

/// The destination of the service's mail.
#[derive(Clone)]
pub enum MailProvider {
    /// There is no provider. Endpoints that send mail fail with [`MAIL_NOT_CONFIGURED`].
    None,
    /// Mail is stored instead of sent, and [`OutboxRequest`] lists it.
    Outbox,
    /// SendGrid's `v3/mail/send` at `url`, or a compatible server. `from` is the sender's address.
    SendGrid { url: String, key: String, from: String },
}

hidden!(MailProvider);

/// Where the mail of one call goes.
pub enum Destination<'a> {
    EmailService,
    Outbox,
    SendGrid { url: &'a str, key: &'a str, from: &'a str },
}

impl MailProvider {
    pub(super) async fn destination(&self, cx: &Cx) -> Result<Destination<'_>> {
        let route = service_email::route(cx).await?;
        let has_settings = service_email::has_sign_in_settings(cx)?;
        match (route, self) {
            (Some(Route::Outbox), _) | (None, MailProvider::Outbox) => Ok(Destination::Outbox),
            (Some(_), _) => Ok(Destination::EmailService),
            (None, MailProvider::SendGrid { .. }) if has_settings => Ok(Destination::EmailService),
            (None, MailProvider::SendGrid { url, key, from }) => Ok(Destination::SendGrid { url, key, from }),
            (None, MailProvider::None) => Err(MAIL_NOT_CONFIGURED.because(
                "mail not sent: no provider is configured. Run `commons config set email.smtp_url`, or start the nodes \
                 with --mail outbox to try it out",
            )),
        }
    }
}

impl Destination<'_> {
    /// Hands a mail that contains `token` to the provider.
    ///
    /// The error [`MAIL_NOT_SENT`] has the outcome `unknown` if the provider may have accepted the mail. It names only
    /// the provider's status. The provider's own text is for the operator and goes to the log.
    pub async fn send(self, cx: &Cx, mail_id: &str, mail: Mail, token: &str) -> Result<()> {
        let (fetch, key) = match self {
            Destination::EmailService => return submit(cx, mail_id, mail).await,
            Destination::Outbox => return inner::call(cx, KeepRequest { mail }).await.map(drop),
            Destination::SendGrid { url, key, from } => (to_sendgrid(url, key, from, &mail), key),
        };
        let answer = async { cx.open(fetch, FetchOptions::default().redirects(Redirects::Return)).await?.read().await };
        let (why, text, is_unknown) = match answer.await {
            Ok(answer) => {
                let Some(why) = refusal(&answer) else { return Ok(()) };
                // A gateway that timed out may have passed the mail on.
                (why, String::from_utf8_lossy(&answer.body).into_owned(), answer.status == 504)
            }
            Err(error) if error.outcome == Outcome::NotRun => {
                (format!("was not reached ({})", error.reason), error.detail, false)
            }
            Err(error) => (format!("did not answer ({})", error.reason), error.detail, true),
        };
        tracing::warn!(provider_text = ?loggable(text, [key, token]), "mail failed: the provider {why}");
        Err(match is_unknown {
            true => MAIL_NOT_SENT
                .because(format!("mail may have been sent: the provider {why}"))
                .with_outcome(Outcome::Unknown),
            false => MAIL_NOT_SENT.because(format!("mail not sent: the provider {why}")),
        })
    }
}

/// Returns the request id under which a mail is handed to the `email` service.
pub fn request_id(mail_id: &str) -> String {
    format!(" mail {mail_id}")
}

/// Sends a mail through the `email` service, which sends it at most once for each `mail_id`.
async fn submit(cx: &Cx, mail_id: &str, mail: Mail) -> Result<()> {
    let request =
        SubmitRequest::default().from(mail.from_name).to(email::ascii(&mail.to)).subject(mail.subject).text(mail.text);
    let unknown = |why| MAIL_NOT_SENT.because(format!("mail may have been sent: {why}")).with_outcome(Outcome::Unknown);
    match inner::call(&cx.under(&request_id(mail_id)), request).await {
        Ok(sent) if sent.status == "queued" => {
            Err(unknown(format!("the provider has not answered for email {}", sent.id)))
        }
        Ok(_) => Ok(()),
        Err(error) if error.outcome == Outcome::Unknown => Err(unknown(error.detail)),
        Err(error) if error.is_refusal() || error.is(&sdk::provider::ALLOWANCE_USED) => {
            Err(MAIL_NOT_SENT.because(format!("mail not sent: {}", error.detail)).retry_after_ms(error.retry_after_ms))
        }
        // An earlier attempt at this call may have sent the mail, so its token is not cancelled.
        Err(error) => Err(error),
    }
}

/// Describes why the provider did not accept the mail, or returns `None` if it did.
///
/// SendGrid accepts with 202, and compatible servers may use another 2xx status. Such a status does not count as
/// acceptance if the body is a web page.
fn refusal(answer: &Fetched) -> Option<String> {
    let is_page = answer.header("content-type").is_some_and(|kind| kind.starts_with("text/html"));
    match answer.status {
        202 => None,
        status @ 200..300 => (is_page && !answer.body.is_empty()).then(|| format!("answered {status} with a web page")),
        status => Some(format!("answered {status}")),
    }
}

/// Shortens the provider's text for the log, and removes the secrets that it may quote from the request.
pub fn loggable(mut text: String, secrets: [&str; 2]) -> String {
    for secret in secrets.into_iter().filter(|secret| !secret.is_empty()) {
        text = text.replace(secret, "[redacted]");
    }
    text.truncate(text.floor_char_boundary(LOGGED_BYTES_MAX));
    text
}

fn to_sendgrid(url: &str, key: &str, from: &str, mail: &Mail) -> Fetch {
    let body = json!({
        "personalizations": [{"to": [{"email": email::ascii(&mail.to)}]}],
        "from": {"email": from, "name": mail.from_name},
        "subject": mail.subject,
        "content": [{"type": "text/plain", "value": mail.text}],
        // Click tracking would send the links and their tokens through the provider's servers.
        "tracking_settings": {"click_tracking": {"enable": false, "enable_text": false}},
    });
    Fetch { timeout: TIMEOUT, ..Fetch::post(url, body.to_string()) }
        .header("authorization", format!("Bearer {key}"))
        .header("content-type", "application/json")
}

pub fn keep(tx: &mut Tx, req: KeepRequest) -> Result<Done> {
    let number = tx.scan(&OUTBOX).backwards().first()?.map_or(0, |(number, _)| number + 1);
    let mail = encode(&Mail { sent: tx.now(), ..req.mail })?;
    let sealed = tx.seal("mail", &mail);
    tx.put_at_until(&OUTBOX, &number, &sealed, tx.now().plus(OUTBOX_KEEPS))?;
    if let Some(oldest) = number.checked_sub(OUTBOX_MAILS) {
        tx.delete_at(&OUTBOX, &oldest)?;
    }
    Ok(Done {})
}

pub fn outbox(tx: &mut Tx, req: OutboxRequest) -> Result<OutboxResponse> {
    let kept = tx.scan(&OUTBOX).backwards().take(OUTBOX_MAILS as usize)?;
    let mut mails: Vec<Mail> =
        kept.iter().map(|(_, sealed)| decode(&tx.open("mail", sealed)?)).collect::<Result<_>>()?;
    let to = email::ascii(&req.to);
    mails.retain(|mail| to.is_empty() || email::ascii(&mail.to) == to);
    Ok(OutboxResponse { mails })
}
