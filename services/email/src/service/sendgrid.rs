//! SendGrid's Mail Send API.

use super::address::split;
use super::channel;
use super::senders::Sender;
use super::unsubscribe::Headers;
use crate::api::*;
use base64::prelude::{BASE64_STANDARD, Engine};
use sdk::fetch::{Fetch, FetchOptions, Fetched, Redirects};
use sdk::prelude::*;
use sdk::provider::{Auth, PROVIDER_FAILED, PROVIDER_REFUSED, PROVIDER_UNAUTHORIZED, Provider, status_error};
use sdk::settings::Setting;
use serde_json::{Value, json};
use service_support_delivery::Receipt;

static API: Setting = Setting::url("email.api", "The base URL of SendGrid's API.").default("https://api.sendgrid.com");
pub static KEY: Setting = Setting::text("email.key", "The SendGrid API key, with the permission Mail Send.").secret();
pub static IP_POOL: Setting = Setting::text("email.ip_pool_name", "The SendGrid IP pool from which mail is sent.");
pub static SENDGRID: Provider = Provider::new("sendgrid", &API).auth(Auth::Bearer(&KEY));

/// The source of SendGrid's URL and API key.
pub enum Account<'a> {
    Settings,
    Flags { url: &'a str, key: &'a str },
}

pub async fn send(
    cx: &Cx,
    account: Account<'_>,
    sender: &Sender,
    headers: Headers,
    mail: &SendRequest,
    recipients: &[String],
) -> Result<Receipt> {
    let mut body = body(sender, mail);
    // SendGrid sends to everybody in the headers, so each recipient gets a mail of their own if some must be left out.
    if recipients.len() < channel::recipients(mail).count() {
        body["personalizations"] = recipients.iter().map(|address| json!({"to": [{"email": address}]})).collect();
    }
    for (name, value) in headers {
        body["headers"][name] = value.into();
    }
    if let Some(pool) = cx.settings().get(&IP_POOL)? {
        body["ip_pool_name"] = pool.into();
    }
    let now = cx.node_context().now();
    match account {
        Account::Settings => {
            let request = SENDGRID.post("/v3/mail/send").json_body(&body).accept(&[301, 302, 303, 307, 308, 503]);
            Ok(request.decode(cx, |response| receipt(response, now)).await?.value)
        }
        Account::Flags { url, key } => {
            let fetch = Fetch::post(url, body.to_string())
                .header("authorization", format!("Bearer {key}"))
                .header("content-type", "application/json");
            let response = cx.open(fetch, FetchOptions::default().redirects(Redirects::Return)).await?;
            receipt(&response.head, now)
        }
    }
}

fn receipt(response: &Fetched, now: Time) -> Result<Receipt> {
    let is_page = response.header("content-type").is_some_and(|kind| kind.starts_with("text/html"));
    match response.status {
        status @ 200..300 if status != 202 && is_page => {
            Err(PROVIDER_REFUSED.refuse(format!("sendgrid answered {status} with a web page")))
        }
        200..300 => Ok(Receipt::sent(response.header("x-message-id").unwrap_or_default())),
        300..400 => Err(PROVIDER_REFUSED.refuse("sendgrid answered with a redirect, which is not followed")),
        // 503 is the only server error that guarantees that the request was not processed.
        503 => Err(PROVIDER_FAILED.refuse("sendgrid is unavailable")),
        _ => Err(status_error(SENDGRID.name(), response, now)),
    }
}

fn body(sender: &Sender, mail: &SendRequest) -> Value {
    let mailbox = |mailbox: &str| match split(mailbox) {
        ("", address) => json!({"email": address}),
        // SendGrid does not allow commas or semicolons in a recipient's name.
        (name, address) => json!({"email": address, "name": name.replace([',', ';'], "")}),
    };
    let mut recipients = json!({"to": [mailbox(&mail.to)]});
    for (field, addresses) in [("cc", &mail.cc), ("bcc", &mail.bcc)] {
        if !addresses.is_empty() {
            recipients[field] = addresses.iter().map(|address| mailbox(address)).collect();
        }
    }
    let bodies = [("text/plain", &mail.text_body), ("text/html", &mail.html_body)].into_iter();
    let content = bodies.filter(|(_, body)| !body.is_empty()).map(|(kind, body)| json!({"type": kind, "value": body}));
    let mut body = json!({
        "personalizations": [recipients],
        "from": {"email": sender.address, "name": sender.name},
        "reply_to": mailbox(if mail.reply_to.is_empty() { &sender.address } else { &mail.reply_to }),
        "subject": mail.subject,
        "content": content.collect::<Value>(),
        // Click tracking would send links and their tokens through the provider's servers.
        "tracking_settings": {"click_tracking": {"enable": false, "enable_text": false}},
    });
    if !mail.attachments.is_empty() {
        let attachment = |file: &Attachment| {
            // SendGrid rejects a content type that has parameters.
            let (kind, content) = (file.content_type.split(';').next(), BASE64_STANDARD.encode(&file.content.0));
            json!({"filename": file.name, "type": kind, "content": content})
        };
        body["attachments"] = mail.attachments.iter().map(attachment).collect();
    }
    body
}

pub async fn check(cx: &Cx, account: Account<'_>) -> Result<String> {
    #[derive(Deserialize)]
    struct Scopes {
        scopes: Vec<String>,
    }
    if let Account::Flags { .. } = account {
        return Ok("mail goes to the server set by this node's --mail flags; this check did not contact it".into());
    }
    let Scopes { scopes } = SENDGRID.get("/v3/scopes").json(cx).await?.value;
    if !scopes.iter().any(|scope| scope == "mail.send") {
        let detail = "the key in email.key lacks the permission Mail Send";
        return Err(PROVIDER_UNAUTHORIZED.refuse(detail));
    }
    Ok("sendgrid accepted the key, and the key has permission to send mail".into())
}
