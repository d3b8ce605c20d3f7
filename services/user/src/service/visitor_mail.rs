//! The mails that an end user asks for.

use crate::api::*;
use sdk::prelude::*;
use sdk::trace::{self, Subject};
use sdk::{EndUser, Request};
use service_support_common::inner;

/// Forwards a request for a mail, unless the caller has used their share of the account's allowance.
pub async fn send<R: Request>(cx: Cx, user: EndUser, req: R) -> Result<R::Response> {
    admit(&cx, &user).await?;
    inner::call(&cx, req).await
}

/// Hides the errors that depend on whether the address has a user, and records them in the request log.
pub async fn send_password_reset(cx: Cx, user: EndUser, req: SendPasswordResetEmailRequest) -> Result<Done> {
    admit(&cx, &user).await?;
    let error = match inner::call(&cx, SendPasswordResetEmailRequest::default().email(req.email)).await {
        Err(error) if [MAIL_NOT_SENT, UNKNOWN_EMAIL, TOO_MANY_MAILS].iter().any(|reason| error.is(reason)) => error,
        reply => return reply,
    };
    if error.is(&MAIL_NOT_SENT) {
        tracing::warn!(
            error = error.detail,
            "an end user's password reset mail failed, and the failure was not reported to them"
        );
    }
    let subject = Subject { service: "user", target: "password_reset", ..Subject::default() };
    let line = format!("hidden from the visitor: {}", error.detail);
    // The log neither keeps nor lists a request for the sake of a span with a 4xx status.
    let failure = MAIL_NOT_SENT.because(error.detail);
    cx.span(trace::current(), subject).end(Err(&failure), &[("error".into(), line)]);
    Ok(Done {})
}

async fn admit(cx: &Cx, user: &EndUser) -> Result<()> {
    let Some(wait_ms) = service_email::count_visitor(cx, &user.ip).await? else { return Ok(()) };
    Err(TOO_MANY_MAILS.because("too many mails were requested from your network in this hour").retry_after_ms(wait_ms))
}
