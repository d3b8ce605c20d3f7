//! How mail leaves the cluster: the operator's choice, `commons start --mail`.

use super::api::{internal::KeepRequest, *};
use super::keys;
use sdk::Fetch;
use sdk::prelude::*;
use serde_json::json;
use service_support_common::hidden;
use service_support_common::inner;
use std::time::Duration;
use wire::endpoint::{decode, encode};

const OUTBOX_MAILS: u64 = 100;
const OUTBOX_KEEPS: Duration = Duration::from_secs(86_400);

/// Sealed, for there are live tokens in them.
pub static OUTBOX: Table<u64, Bytes> = Table::new("outbox").expiring();

/// Who takes the mails.
#[derive(Clone)]
pub enum MailProvider {
    /// Nobody: what would send one answers [`MAIL_NOT_CONFIGURED`].
    None,
    /// Nothing leaves; [`OutboxRequest`] lists them.
    Outbox,
    /// SendGrid's `v3/mail/send` at `url`, or a server that speaks it; `from` is the sender's address.
    SendGrid { url: String, key: String, from: String },
}

hidden!(MailProvider);

impl MailProvider {
    pub(super) fn check(&self) -> Result<()> {
        let how = "mail not sent: no provider is configured. Start the nodes with --mail sendgrid, or --mail outbox to try it out";
        if matches!(self, MailProvider::None) { Err(MAIL_NOT_CONFIGURED.because(how)) } else { Ok(()) }
    }

    /// [`MAIL_NOT_SENT`] tells the provider's status and never its words, which are the operator's.
    pub(super) async fn send(&self, cx: &Cx, mail: Mail) -> Result<()> {
        let fetch = match self {
            MailProvider::None => return self.check(),
            MailProvider::Outbox => return inner::call(cx, KeepRequest { mail }).await.map(drop),
            MailProvider::SendGrid { url, key, from } => to_sendgrid(url, key, from, &mail),
        };
        let why = match cx.fetch(fetch).await {
            Ok(answer) if (200..300).contains(&answer.status) => return Ok(()),
            Ok(answer) => format!("answered {}", answer.status),
            Err(error) => format!("was not reached ({})", error.reason),
        };
        Err(MAIL_NOT_SENT.because(format!("mail not sent: the provider {why}")))
    }
}

fn to_sendgrid(url: &str, key: &str, from: &str, mail: &Mail) -> Fetch {
    let body = json!({
        "personalizations": [{"to": [{"email": mail.to}]}],
        "from": {"email": from, "name": mail.from_name},
        "subject": mail.subject,
        "content": [{"type": "text/plain", "value": mail.text}],
        // It would lead links with their tokens through the provider's servers.
        "tracking_settings": {"click_tracking": {"enable": false, "enable_text": false}},
    });
    Fetch::post(url, body.to_string())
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
    let to = keys::normal(&req.to);
    mails.retain(|mail| to.is_empty() || mail.to == to);
    Ok(OutboxResponse { mails })
}
