//! The choice of the provider.

use super::class::{SIGN_IN_PER_HOUR, is_set};
use super::senders::Senders;
use super::{address, sendgrid};
use sdk::fetch::{Host, OUTBOUND_OFF, Url};
use sdk::prelude::*;
use sdk::settings::Setting;
use service_support_common::hidden;
use service_support_common::preview::is_preview;
use service_support_smtp::{Envelope, Refusal, Server, Smtp};

pub static PROVIDER: Setting = Setting::choice(
    "email.provider",
    &["smtp", "sendgrid", "outbox"],
    "Where mail goes. The default is `smtp` if `email.smtp_url` is set, and otherwise `sendgrid` if `email.key` is set.",
);
pub static SMTP_URL: Setting = Setting::text(
    "email.smtp_url",
    "The SMTP server, as `smtp://USER:PASSWORD@HOST:587` for STARTTLS or `smtps://USER:PASSWORD@HOST:465` for TLS.",
)
.secret()
.validated(|url| Server::parse(url).map(drop).map_err(String::from));
pub static FROM: Setting = Setting::text(
    "email.email_from",
    "The sender's address. With SMTP the default is the user name if that is an address, and otherwise `noreply@` and \
     the host of the cluster's public URL.",
)
.validated(|from| address::sendable(from).map(drop).map_err(|why| format!("the address {why}")));

/// The provider that applies while the cluster's settings name none. It comes from the node's `--mail` flags.
#[derive(Clone)]
#[non_exhaustive]
pub enum Fallback {
    /// Sending fails with 503.
    None,
    /// Mail is stored for [`OutboxRequest`].
    Outbox,
    /// SendGrid's `v3/mail/send` at `url`. `from` is the sender's address.
    SendGrid { url: String, key: String, from: String },
}

hidden!(Fallback);

/// Where the cluster's settings send mail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Route {
    Smtp,
    SendGrid,
    Outbox,
}

/// The selected provider, with all the settings that it needs.
pub enum Chosen<'a> {
    Outbox { from: String },
    Smtp { server: Server, from: String },
    SendGrid { account: sendgrid::Account<'a>, from: String },
}

impl Chosen<'_> {
    /// Returns the sender address that all accounts share.
    pub fn sender(&self) -> &str {
        let (Chosen::Outbox { from } | Chosen::Smtp { from, .. } | Chosen::SendGrid { from, .. }) = self;
        from
    }
}

/// Returns where the account's mail goes, or `None` if the cluster's settings name no provider. It fails if a setting that
/// the provider needs is missing.
pub async fn route(cx: &Cx) -> Result<Option<Route>> {
    if is_preview(cx).await? {
        return Ok(Some(Route::Outbox));
    }
    let settings = cx.settings();
    let route = match settings.get(&PROVIDER)?.as_deref() {
        Some("outbox") => Route::Outbox,
        Some("sendgrid") => Route::SendGrid,
        Some(_) => Route::Smtp,
        None if settings.get(&SMTP_URL)?.is_some() => Route::Smtp,
        None if settings.get(&sendgrid::KEY)?.is_some() => Route::SendGrid,
        None => return Ok(None),
    };
    let needed: &[&Setting] = match route {
        Route::Smtp => &[&SMTP_URL],
        Route::SendGrid => &[&sendgrid::KEY, &FROM],
        Route::Outbox => &[],
    };
    needed.iter().try_for_each(|setting| settings.require(setting).map(drop))?;
    Ok(Some(route))
}

/// Returns whether the operator has set an allowance for sign-in mail, or senders for the calling account. Then `user`
/// sends through this service even if only the node's flags name the provider.
pub fn has_sign_in_settings(cx: &Cx) -> Result<bool> {
    Ok(is_set(cx, &SIGN_IN_PER_HOUR)? || Senders::load(cx, "")?.has_own())
}

pub async fn choose<'a>(cx: &Cx, fallback: &'a Fallback) -> Result<Chosen<'a>> {
    let settings = cx.settings();
    let from = settings.get(&FROM)?.and_then(|from| address::sendable(&from).ok());
    Ok(match (route(cx).await?, fallback) {
        (Some(Route::Outbox), _) | (None, Fallback::Outbox) => Chosen::Outbox { from: from.unwrap_or_default() },
        (Some(Route::Smtp), _) => {
            let server = Server::parse(&settings.require(&SMTP_URL)?).map_err(|_| SMTP_URL.missing())?;
            let from = from.unwrap_or_else(|| default_sender(cx, &server));
            let client_name = from.rsplit('@').next().unwrap_or_default().into();
            Chosen::Smtp { server: Server { client_name, ..server }, from }
        }
        (Some(Route::SendGrid), _) => {
            Chosen::SendGrid { account: sendgrid::Account::Settings, from: from.ok_or_else(|| FROM.missing())? }
        }
        (None, Fallback::SendGrid { url, key, from }) => {
            Chosen::SendGrid { account: sendgrid::Account::Flags { url, key }, from: from.clone() }
        }
        (None, Fallback::None) => return Err(SMTP_URL.missing()),
    })
}

fn default_sender(cx: &Cx, server: &Server) -> String {
    let user = server.login.as_ref().and_then(|login| address::sendable(&login.user).ok());
    let site = || match Url::parse(cx.node_context().public_url()).ok()?.host {
        Host::Name(name) => address::sendable(&format!("noreply@{name}")).ok(),
        Host::Address(_) => None,
    };
    user.or_else(site).unwrap_or_else(|| "noreply@localhost".into())
}

pub async fn check(cx: Cx, fallback: &Fallback) -> Result<String> {
    match choose(&cx, fallback).await? {
        Chosen::Outbox { .. } => Ok("mail is stored in the development outbox and is not sent".into()),
        Chosen::SendGrid { account, .. } => sendgrid::check(&cx, account).await,
        Chosen::Smtp { server, from } => {
            let accepted = if server.login.is_some() { "login" } else { "connection" };
            submit(&cx, server, None).await?;
            Ok(format!("the SMTP server accepted the {accepted}; mail is sent from {from}"))
        }
    }
}

pub async fn submit(cx: &Cx, server: Server, mail: Option<Envelope>) -> Result<Vec<Refusal>> {
    let smtp = cx.node_context().resource::<Smtp>();
    smtp.ok_or_else(|| OUTBOUND_OFF.refuse("this node has no SMTP client"))?.0.submit(server, mail).await
}
