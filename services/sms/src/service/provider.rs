//! The choice of the provider, and the adapters for Twilio and Kannel.

use super::channel::Sms;
use super::text;
use crate::api::Message;
use sdk::prelude::*;
use sdk::provider::{self, Auth, PROVIDER_FAILED, PROVIDER_REFUSED, ProviderRequest, from_json};
use sdk::settings::{NOT_CONFIGURED, Setting};
use service_support_delivery::{Receipt, outbox};
use wire::Outcome;

pub static PROVIDER: Setting = Setting::choice(
    "sms.provider",
    &["twilio", "kannel", "outbox"],
    "Where text messages go. The default is `kannel` if `kannel.api` is set, and otherwise `twilio` if `twilio.sid` is set.",
);

static TWILIO_API: Setting =
    Setting::url("twilio.api", "The base URL of Twilio's API.").default("https://api.twilio.com");
static TWILIO_SID: Setting = Setting::text("twilio.sid", "The Twilio account's SID, which starts with `AC`.");
static TWILIO_TOKEN: Setting = Setting::text("twilio.token", "The Twilio account's auth token.").secret();
pub static TWILIO_NUMBER: Setting =
    Setting::text("twilio.number", "The Twilio number or sender id from which messages are sent.");
pub static TWILIO: provider::Provider =
    provider::Provider::new("twilio", &TWILIO_API).auth(Auth::Basic(&TWILIO_SID, &TWILIO_TOKEN));

static KANNEL_API: Setting =
    Setting::url("kannel.api", "The base URL of Kannel's smsbox, such as `http://localhost:13013`.");
pub static KANNEL_USER: Setting = Setting::text("kannel.user", "The `username` of Kannel's `sendsms-user` group.");
static KANNEL_PASSWORD: Setting =
    Setting::text("kannel.password", "The `password` of Kannel's `sendsms-user` group.").secret();
pub static KANNEL_NUMBER: Setting =
    Setting::text("kannel.number", "The number from which messages are sent. The default is Kannel's `global-sender`.");
pub static KANNEL: provider::Provider =
    provider::Provider::new("kannel", &KANNEL_API).auth(Auth::Header("x-kannel-password", &KANNEL_PASSWORD));

#[derive(Clone, Copy)]
pub enum Provider {
    Twilio,
    Kannel,
    Outbox,
}

/// Returns the provider that the settings name, or else the fallback. It fails if a setting is missing.
pub async fn choose(cx: &Cx, fallback: Option<Provider>) -> Result<Provider> {
    if service_support_common::preview::is_preview(cx).await? {
        return Ok(Provider::Outbox);
    }
    let settings = cx.settings();
    let provider = match settings.get(&PROVIDER)?.as_deref() {
        Some("outbox") => Provider::Outbox,
        Some("kannel") => Provider::Kannel,
        Some(_) => Provider::Twilio,
        None if settings.get(&KANNEL_API)?.is_some() => Provider::Kannel,
        None if settings.get(&TWILIO_SID)?.is_some() => Provider::Twilio,
        None => fallback.ok_or_else(|| {
            NOT_CONFIGURED.refuse("there is no SMS provider: an operator can add one with `commons config set twilio.sid` or `kannel.api`")
        })?,
    };
    let needed: &[&Setting] = match provider {
        Provider::Twilio => &[&TWILIO_SID, &TWILIO_TOKEN, &TWILIO_NUMBER],
        Provider::Kannel => &[&KANNEL_API, &KANNEL_USER, &KANNEL_PASSWORD],
        Provider::Outbox => &[],
    };
    needed.iter().try_for_each(|setting| settings.require(setting).map(drop))?;
    Ok(provider)
}

pub async fn transmit(cx: Cx, fallback: Option<Provider>, message: Message) -> Result<Receipt> {
    match choose(&cx, fallback).await? {
        Provider::Twilio => send_by_twilio(&cx, &message).await,
        Provider::Kannel => send_by_kannel(&cx, &message).await,
        Provider::Outbox => outbox::keep::<Sms>(&cx, &message).await,
    }
}

pub async fn check(cx: Cx, fallback: Option<Provider>) -> Result<String> {
    match choose(&cx, fallback).await? {
        Provider::Twilio => {
            #[derive(Deserialize)]
            struct Account {
                status: String,
            }
            let request = TWILIO.get("/2010-04-01/Accounts").segment(cx.settings().require(&TWILIO_SID)?);
            match request.raw_path(".json").json::<Account>(&cx).await?.value.status.as_str() {
                "active" => Ok("twilio accepted the credentials".into()),
                _ => Err(PROVIDER_FAILED.refuse("the Twilio account is suspended or closed")),
            }
        }
        Provider::Kannel => {
            // Kannel checks the login first, and then answers 400 because there is no recipient.
            sendsms(&cx)?.body("text/plain", "check").accept(&[400]).decode(&cx, |_| Ok(())).await?;
            Ok("kannel accepted the credentials".into())
        }
        Provider::Outbox => Ok("messages are stored in the development outbox and are not sent".into()),
    }
}

async fn send_by_twilio(cx: &Cx, message: &Message) -> Result<Receipt> {
    #[derive(Deserialize)]
    struct Created {
        sid: String,
        status: Option<String>,
        error_code: Option<i64>,
    }
    #[derive(Deserialize)]
    struct Refusal {
        code: Option<i64>,
    }
    let refused = |code: Option<i64>| {
        let code = code.map(|code| format!(" with its error code {code}")).unwrap_or_default();
        PROVIDER_REFUSED.refuse(format!("twilio refused the message{code}"))
    };
    let (sid, from) = (cx.settings().require(&TWILIO_SID)?, cx.settings().require(&TWILIO_NUMBER)?);
    let request = TWILIO.post("/2010-04-01/Accounts").segment(sid).raw_path("/Messages.json").accept(&[400]);
    let request = request.form_body(&[("To", &message.to), ("From", &from), ("Body", &message.text)]);
    let reply = request.decode(cx, |response| {
        if response.status == 400 {
            return Err(refused(from_json::<Refusal>("twilio", &response.body).ok().and_then(|refusal| refusal.code)));
        }
        let Created { sid, status, error_code } = from_json("twilio", &response.body)?;
        match status.as_deref() {
            Some("failed" | "canceled") => Err(refused(error_code)),
            _ => Ok(Receipt::sent(&sid)),
        }
    });
    Ok(reply.await?.value)
}

/// Sends each segment separately, with the header that the phone needs to join them. Kannel can split a text too, but
/// by default it drops everything after the first segment and still reports success.
async fn send_by_kannel(cx: &Cx, message: &Message) -> Result<Receipt> {
    let request = sendsms(cx)?.header("x-kannel-to", &message.to);
    let request = match cx.settings().get(&KANNEL_NUMBER)? {
        Some(from) => request.header("x-kannel-from", from),
        None => request,
    };
    let request = request.header("x-kannel-coding", if text::septets(&message.text).is_some() { "0" } else { "2" });
    let (segments, [reference]) = (text::segments(&message.text), cx.node_context().random::<1>());
    let count = segments.len();
    for (sent, segment) in segments.into_iter().enumerate() {
        let mut request = request.clone().body("text/plain; charset=utf-8", segment);
        if count > 1 {
            request = request.header("x-kannel-udh", format!("%05%00%03%{reference:02X}%{count:02X}%{:02X}", sent + 1));
        }
        submit_to_kannel(cx, request).await.map_err(|error| match sent {
            0 => error,
            _ => Error {
                detail: format!("{}, after {sent} of {count} segments", error.detail),
                outcome: Outcome::Unknown,
                ..error
            },
        })?;
    }
    Ok(Receipt::sent(""))
}

async fn submit_to_kannel(cx: &Cx, request: ProviderRequest) -> Result<()> {
    let reply = request.decode(cx, |response| match response.status {
        202 => Ok(()),
        status => {
            let detail = format!("kannel answered with status {status} instead of 202");
            Err(PROVIDER_FAILED.refuse(detail).with_outcome(Outcome::Unknown))
        }
    });
    reply.await.map(drop)
}

/// Uses Kannel's POST form, because a GET would be retried and would put the password and text into access logs.
fn sendsms(cx: &Cx) -> Result<ProviderRequest> {
    Ok(KANNEL.post("/cgi-bin/sendsms").header("x-kannel-username", cx.settings().require(&KANNEL_USER)?))
}
