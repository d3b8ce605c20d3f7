//! The handlers that check a mail and enqueue it.

use super::channel::{Email, recipients};
use super::class::Class;
use super::provider::{self, Fallback};
use super::screening::refuse_spam;
use super::senders::Senders;
use super::{address, log, mime, record_files, unsubscribe};
use crate::api::*;
use lettre::message::header::ContentType;
use sdk::prelude::*;
use service_support_common::inner;
use service_support_delivery::{self as delivery, Attempts, Record, State};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::Outcome;

const SEND_WAIT: Duration = Duration::from_secs(5);
/// How long `Submit` waits for the result. It is shorter than a call's default deadline, which leaves the calling
/// service time to record the result.
const SUBMIT_WAIT: Duration = Duration::from_secs(8);

pub async fn send(cx: Cx, fallback: &Fallback, req: SendRequest) -> Result<SendResponse> {
    if req.from.trim().is_empty() {
        return Err(MISSING_FIELD.because("Missing from name"));
    }
    let mut mail = checked(req)?;
    unsubscribe::check(&mail)?;
    let links = record_files::take_links(&mut mail);
    let sender =
        provider::choose(&cx, fallback).await.and_then(|chosen| Senders::load(&cx, chosen.sender())?.check(&mail.from));
    let (id, earlier) = delivery::reserve::<Email>(&cx, &mail).await?;
    let record = match earlier {
        Some(record) => record,
        None => {
            sender.clone()?;
            if !links.is_empty() {
                record_files::attach(&cx, &mut mail, links).await?;
                mail = checked(mail)?;
            }
            refuse_spam(&cx, &mail).await?;
            enqueue(&cx, &id, &mail, Attempts::Several).await?
        }
    };
    let mut record = delivery::first_result::<Email>(&cx, &id, record, SEND_WAIT).await;
    if let Ok(Some(warning)) = sender
        && record.detail.is_empty()
    {
        record.detail = warning;
    }
    response(id, record)
}

pub async fn submit(cx: Cx, fallback: &Fallback, req: SubmitRequest) -> Result<SendResponse> {
    let SubmitRequest { from, to, subject, text } = req;
    let mail = checked(SendRequest { from, to, subject, text_body: text, ..SendRequest::default() })?;
    let (id, earlier) = delivery::reserve::<Email>(&cx, &mail).await?;
    let record = match earlier {
        Some(record) => record,
        None => {
            provider::choose(&cx, fallback).await?;
            enqueue(&cx, &id, &mail, Attempts::One).await?
        }
    };
    let record = delivery::first_result::<Email>(&cx, &id, record, SUBMIT_WAIT).await;
    response(id, record)
}

/// Validates a mail, and returns it with its addresses in ASCII and without repeated recipients.
fn checked(mut mail: SendRequest) -> Result<SendRequest> {
    let convert = |field: &str, address: &mut String| {
        let invalid = |why| BAD_ADDRESS.because(format!("Invalid {field} address: {why}"));
        address::recipient(address).map(|recipient| *address = recipient).map_err(invalid)
    };
    convert("to", &mut mail.to)?;
    mail.reply_to = mail.reply_to.trim().into();
    if !mail.reply_to.is_empty() {
        convert("reply_to", &mut mail.reply_to)?;
    }
    let mut seen = BTreeSet::from([address::comparable(address::split(&mail.to).1)]);
    for (field, copies) in [("cc", &mut mail.cc), ("bcc", &mut mail.bcc)] {
        copies.iter_mut().try_for_each(|address| convert(field, address))?;
        copies.retain(|address| seen.insert(address::comparable(address::split(address).1)));
    }
    one_line("from", &mail.from)?;
    one_line("subject", &mail.subject)?;
    if mail.subject.trim().is_empty() {
        return Err(MISSING_FIELD.because("Missing subject"));
    }
    let bodies = mail.text_body.len() + mail.html_body.len();
    if bodies == 0 {
        return Err(MISSING_FIELD.because("Missing email body"));
    }
    if bodies > BODIES_BYTES_MAX {
        return Err(TOO_LARGE.because("the bodies have more than 512 KiB"));
    }
    if bodies + mail.attachments.iter().map(|file| file.content.0.len()).sum::<usize>() > MAIL_BYTES_MAX {
        return Err(TOO_LARGE.because("the bodies and attachments have more than 8 MiB"));
    }
    for (index, file) in mail.attachments.iter_mut().enumerate() {
        check_attachment(&format!("attachments[{index}]"), file)?;
    }
    Ok(mail)
}

fn check_attachment(field: &str, file: &mut Attachment) -> Result<()> {
    if record_files::is_of_record(file) {
        return record_files::check(field, file);
    }
    if file.name.trim().is_empty() || file.content.0.is_empty() {
        return Err(MISSING_FIELD.because(format!("{field}: needs a name and content")));
    }
    one_line(&format!("{field}.name"), &file.name)?;
    if file.content_type.is_empty() {
        file.content_type = "application/octet-stream".into();
    }
    let is_printable = file.content_type.bytes().all(|byte| matches!(byte, b' '..=b'~'));
    let is_multipart = file.content_type.to_ascii_lowercase().starts_with("multipart/");
    if !is_printable || is_multipart || ContentType::parse(&file.content_type).is_err() {
        return Err(BAD_HEADER.because(format!("{field}.content_type: must be like application/pdf")));
    }
    Ok(())
}

fn one_line(field: &str, text: &str) -> Result<()> {
    if text.contains(mime::breaks_line) {
        return Err(BAD_HEADER.because(format!("{field}: must be one line without control characters")));
    }
    Ok(())
}

async fn enqueue(cx: &Cx, id: &str, mail: &SendRequest, attempts: Attempts) -> Result<Record> {
    let screened = inner::call(cx, ScreenRequest { addresses: recipients(mail).map(String::from).collect() }).await?;
    let (count, to) = (recipients(mail).count() - screened.suppressed.len(), address::split(&mail.to).1.to_string());
    if count == 0 {
        let detail = format!("recipient suppressed: mail to {to} bounced; call email.Unsuppress to allow it");
        return Err(SUPPRESSED.because(detail));
    }
    Class::of(mail, attempts).spend(cx, count as u64).await.map_err(inner::as_own)?;
    delivery::enqueue::<Email>(cx, id, to, mail, attempts).await
}

fn response(id: String, Record { state, detail, recipients, .. }: Record) -> Result<SendResponse> {
    match state {
        State::Failed => Err(NOT_SENT.because(format!("Error sending email {id}: {detail}"))),
        State::Unknown => Err(DELIVERY_UNKNOWN
            .because(format!("email {id} may have been sent, and is not sent again: {detail}"))
            .with_outcome(Outcome::Unknown)),
        State::Queued | State::Sent | State::Stored => {
            Ok(SendResponse { id, status: state.name().into(), detail, recipients: log::statuses(recipients) })
        }
    }
}
