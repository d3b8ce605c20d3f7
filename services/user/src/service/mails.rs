//! The mails that an application's server can request. Each endpoint issues a token, inserts it into the caller's text
//! and sends the mail.
//!
//! A call that is repeated with the same request id finds the recorded result and does not send the mail again. The
//! `email` service never sends a mail twice. With `--mail sendgrid`, a mail is sent twice if no result is recorded: a
//! node failed before recording it, the provider did not answer, or the repeat overlaps the first call.

use super::limits::Rate;
use super::policy::{LINK_SECS, Policy};
use super::provider::{self, Destination, MailProvider};
use super::{email, options, second_factor, tokens};
use crate::api::{internal::*, internal_sign_in::IssueLinkRequest, *};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use sdk::fetch::Url;
use sdk::prelude::*;
use sdk::public::Route;
use sdk::retain::Retained;
use service_support_common::inner;
use std::time::Duration;
use wire::Outcome;

pub const LINK: &str = "$micro_verification_link";
pub const TOKEN: &str = "$verification_token";
pub const CODE: &str = "$code";
/// The most links in one mail. The limit exists because each link may be 7 KiB long.
const LINKS_MAX: usize = 5;
/// How long the result of sending a mail is kept. Request ids are remembered for the same time.
const DELIVERIES_KEPT: Duration = Duration::from_secs(86_400);

/// The route of verification links.
pub static VERIFY: Route = Route::owned("verify");
/// Whether the provider accepted each mail, by the mail's id.
pub static DELIVERIES: Table<String, bool> = Table::new("deliveries").expiring();
/// The rate limit on mails to one address. The count is stored in the address's entity, so that signing up again does
/// not reset it. A mail is counted before it is sent, and subtracted again if the provider does not accept it.
pub static MAILS: Rate = Rate {
    row: Row::new("mails").expiring(),
    most: 5,
    window: Duration::from_secs(3600),
    refusal: (TOO_MANY_MAILS, "too many mails to this address: at most 5 an hour"),
};

pub async fn verification(cx: Cx, provider: &MailProvider, req: SendVerificationEmailRequest) -> Result<Done> {
    let SendVerificationEmailRequest { email, subject, text_content, redirect_url, failure_redirect_url, from_name } =
        req;
    let mail = draft(&email, from_name, subject, text_content)?;
    check_url("redirect_url", &redirect_url)?;
    check_url("failure_redirect_url", &failure_redirect_url)?;
    let [success, failure] =
        [&redirect_url, &failure_redirect_url].map(|url| utf8_percent_encode(url, NON_ALPHANUMERIC).to_string());
    let page = cx.links().to(&VERIFY, "");
    let fill = |text: &str, token: &str| {
        let text = text.replacen(TOKEN, token, LINKS_MAX);
        text.replace(LINK, &format!("{page}?token={token}&redirectUrl={success}&failureRedirectUrl={failure}"))
    };
    let issue = IssueRequest { redirect_url, failure_redirect_url, ..token_for(Purpose::Verification, 86_400) };
    send(&cx, provider, mail, issue, &fill).await
}

pub async fn password_reset(cx: Cx, provider: &MailProvider, req: SendPasswordResetEmailRequest) -> Result<Done> {
    let mail = draft(&req.email, req.from_name, req.subject, req.text_content)?;
    let lifetime_secs = u32::try_from(req.expiration).ok().filter(|secs| *secs > 0).unwrap_or(1800);
    let policy = Policy::of(&options::load_unnumbered(&cx).await?);
    let purpose = if policy.has_growing_waits { Purpose::LongReset } else { Purpose::Reset };
    send(&cx, provider, mail, token_for(purpose, lifetime_secs), &|text, code| text.replace(CODE, code)).await
}

pub async fn magic_link(cx: Cx, provider: &MailProvider, req: SendMagicLinkRequest) -> Result<Done> {
    let mail = draft(&req.email, req.from_name, req.subject, req.text_content)?;
    let scheme = if req.address.contains("://") { "" } else { "https://" };
    let page = format!("{scheme}{}/{}", req.address.trim_end_matches('/'), req.endpoint.trim_start_matches('/'));
    check_url("address and endpoint", &page)?;
    let fill = |text: &str, token: &str| text.replace(LINK, &format!("{}/{token}", page.trim_end_matches('/')));
    let options = options::load_unnumbered(&cx).await?;
    // `VerifyToken` is a command and cannot read the options, so a user without a required factor gets no link.
    if options.require_second_factor {
        let Found { key } = inner::call(&cx.under(" user"), FindRequest { name: email::key(&mail.to) }).await?;
        if second_factor::factors(&cx, key).await?.lacks_app {
            return Err(second_factor::required());
        }
    }
    send(&cx, provider, mail, token_for(Purpose::MagicLink, LINK_SECS), &fill).await
}

fn token_for(purpose: Purpose, lifetime_secs: u32) -> IssueRequest {
    IssueRequest { purpose, lifetime_secs, ..IssueRequest::default() }
}

fn draft(email: &str, from_name: String, subject: String, text: String) -> Result<Mail> {
    let to = email::parse_existing(email)?;
    check_text(&from_name, &subject, &text)?;
    Ok(Mail { to, from_name, subject, text, ..Mail::default() })
}

pub fn check_text(from_name: &str, subject: &str, text: &str) -> Result<()> {
    for (field, header) in [("from_name", from_name), ("subject", subject)] {
        if header.contains(char::is_control) {
            return Err(BAD_MAIL.because(format!("{field}: must be one line without control characters")));
        }
    }
    if text.matches(LINK).count() > LINKS_MAX {
        return Err(BAD_MAIL.because(format!("text_content: may contain {LINK} at most {LINKS_MAX} times")));
    }
    Ok(())
}

pub fn check_url(field: &str, url: &str) -> Result<()> {
    let is_fine = url.is_empty() || (url.bytes().all(|sign| sign.is_ascii_graphic()) && Url::parse(url).is_ok());
    if is_fine { Ok(()) } else { Err(BAD_MAIL.because(format!("{field}: must be an http or https URL, in ASCII"))) }
}

/// A function that inserts a token into the text of a mail.
pub type Fill<'a> = &'a (dyn Fn(&str, &str) -> String + Sync);

async fn send(cx: &Cx, provider: &MailProvider, mail: Mail, issue: IssueRequest, fill: Fill<'_>) -> Result<Done> {
    let destination = provider.destination(cx).await?;
    let name = email::key(&mail.to);
    let Found { key } = inner::call(cx, AllowRequest { name: name.clone() }).await?;
    let issued = inner::call(cx, IssueRequest { key: key.clone(), name, ..issue }).await?;
    deliver(cx, destination, mail, key, issued, fill).await
}

/// Sends a mail that has been counted towards the rate limit, and records the result in the entity `key`, which issued
/// the mail's token.
pub async fn deliver(
    cx: &Cx,
    destination: Destination<'_>,
    mail: Mail,
    key: String,
    issued: Issued,
    fill: Fill<'_>,
) -> Result<Done> {
    let (Issued { token, mail_id }, name) = (issued, email::key(&mail.to));
    match inner::call(cx, DeliveryRequest { key: key.clone(), mail_id: mail_id.clone() }).await?.sent {
        Some(true) => return Ok(Done {}),
        Some(false) => return Err(MAIL_NOT_SENT.because("mail not sent: try again under a new request id")),
        None => {}
    }
    let sent = match destination.send(cx, &mail_id, Mail { text: fill(&mail.text, &token), ..mail }, &token).await {
        Err(error) if !error.is(&MAIL_NOT_SENT) => return Err(error),
        sent => sent,
    };
    if sent.is_err() {
        // Subtract the mail from the rate limit's count. This call has the same position in the call sequence of every
        // retry, so it takes effect at most once. If it fails, the mail still counts towards the limit, and the
        // provider's error is returned because it is more useful to the caller.
        let _ = inner::call(cx, RefundMailRequest { name }).await;
    }
    if sent.as_ref().is_err_and(|error| error.outcome == Outcome::Unknown) {
        // The mail may still arrive, so its token stays valid. No result is recorded, so a retry submits the mail
        // again.
        return sent.map(|()| Done {});
    }
    let posted = inner::call(cx, PostedRequest { key, mail_id, token, sent: sent.is_ok() }).await;
    match sent {
        // The mail was sent, so report success even if recording the result failed. An error would make the caller send
        // it again.
        Ok(()) => Ok(Done {}),
        Err(error) => posted.and(Err(error)),
    }
}

pub fn allow(tx: &mut Tx, _: AllowRequest) -> Result<Found> {
    let key = sdk::names::holder(tx)?.ok_or_else(tokens::unknown_email)?;
    MAILS.check(tx)?;
    MAILS.count(tx)?;
    Ok(Found { key })
}

pub fn refund(tx: &mut Tx, _: RefundMailRequest) -> Result<Done> {
    MAILS.refund(tx)?;
    Ok(Done {})
}

pub fn delivery(view: &View, req: DeliveryRequest) -> Result<Delivery> {
    Ok(Delivery { sent: view.get_at(&DELIVERIES, &req.mail_id)? })
}

pub fn posted(tx: &mut Tx, req: PostedRequest) -> Result<Done> {
    if !req.sent {
        tokens::void(tx, &req.token)?;
    }
    tx.put_at_until(&DELIVERIES, &req.mail_id, &req.sent, tx.now().plus(DELIVERIES_KEPT))?;
    Ok(Done {})
}

/// Remembers a mail for as long as the request id under which its token was issued.
pub fn retain(tx: &mut Tx, retained: &Retained) -> Result<Vec<String>> {
    let issued = retained.reply_of::<IssueRequest>()?.or(retained.reply_of::<IssueLinkRequest>()?);
    let Some(Issued { mail_id, .. }) = issued else { return Ok(vec![]) };
    if tx.due_at(&DELIVERIES, &mail_id)? < Some(retained.until)
        && let Some(sent) = tx.get_at(&DELIVERIES, &mail_id)?
    {
        tx.put_at_until(&DELIVERIES, &mail_id, &sent, retained.until)?;
    }
    Ok(vec![provider::request_id(&mail_id)])
}
