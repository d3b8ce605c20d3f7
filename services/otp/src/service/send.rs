//! `Send`, which delivers a new code through the `email` or `sms` service.
//!
//! The code is stored only after the message has been passed to that service, so a refused message leaves the previous
//! code valid.

use super::codes;
use crate::api::{internal::*, *};
use sdk::prelude::*;
use service_support_common::inner;
use wire::Outcome;

const PLACEHOLDER: &str = "$code";
/// This is longer than the default of `Generate`, because a message takes time to arrive.
const EXPIRY_DEFAULT_SECS: i64 = 300;

pub async fn send(cx: Cx, req: SendRequest) -> Result<SendResponse> {
    let SendRequest { id, to, from, subject, text, size, expiry, purpose, alphabet } = req;
    let to = if to.trim().is_empty() { id.trim() } else { to.trim() }.to_string();
    if !to.contains(['@', '+', '＋']) && !to.starts_with("00") {
        return Err(BAD_RECIPIENT.because("to: must be an email address, or a phone number that starts with + or 00"));
    }
    let text = if text.is_empty() { format!("Your code is {PLACEHOLDER}") } else { text };
    if !text.contains(PLACEHOLDER) {
        return Err(BAD_TEXT.because(format!("text: must contain {PLACEHOLDER}")));
    }
    let expiry = if expiry > 0 { expiry } else { EXPIRY_DEFAULT_SECS };
    let options = GenerateRequest { id: id.clone(), size, expiry, purpose: purpose.clone(), alphabet };
    let GenerateResponse { code, expires_at, attempts_left } = inner::call(&cx, DrawRequest { options }).await?;
    let text = text.replace(PLACEHOLDER, &code);
    let sent = if to.contains('@') {
        let subject = if subject.is_empty() { "Your code".into() } else { subject };
        let mail = service_email::SubmitRequest::default().from(from).to(to).subject(subject).text(text);
        inner::call(&cx, mail).await.map(|sent| (sent.id, sent.status))
    } else {
        let message = service_sms::SendRequest::default().from(from).to(to).message(text);
        inner::call(&cx, message)
            .await
            .map(|sent| (sent.id, if sent.info.is_empty() { "sent" } else { "stored" }.into()))
    };
    // If the outcome of sending is unknown, the message may still arrive, so its code must be valid.
    if sent.as_ref().err().is_none_or(|error| error.outcome == Outcome::Unknown) {
        let stored = inner::call(&cx, StoreRequest { id, purpose, code, expires_at }).await;
        stored.map_err(|error| error.with_outcome(Outcome::Unknown))?;
    }
    let (message_id, status) = sent?;
    Ok(SendResponse { message_id, status, expires_at, attempts_left })
}

pub fn draw(tx: &mut Tx, req: DrawRequest) -> Result<GenerateResponse> {
    codes::new_code(tx, &req.options)
}

pub fn store(tx: &mut Tx, req: StoreRequest) -> Result<StoreResponse> {
    codes::store(tx, &req.purpose, &req.code, req.expires_at)?;
    Ok(StoreResponse {})
}
