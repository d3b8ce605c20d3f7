//! The MIME form of a mail.

use super::address::split;
use super::senders::Sender;
use super::unsubscribe::Headers;
use crate::api::*;
use base64::prelude::{BASE64_STANDARD, Engine};
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Mailbox, Message, MultiPart, MultiPartBuilder, SinglePart};
use sdk::prelude::*;
use std::time::UNIX_EPOCH;

/// The bytes of text in one encoded word, so that a line stays within the 76 characters of RFC 2047.
const WORD_BYTES: usize = 39;
/// The longest word that is written without encoding. A longer word could not be folded into a line of the recommended
/// length.
const PLAIN_WORD_MAX: usize = 76;

/// Returns the headers and body of a mail that has been validated. `Bcc` is left out.
pub fn format(
    node: &NodeContext,
    sender: &Sender,
    message_id: &str,
    headers: Headers,
    mail: &SendRequest,
) -> Result<Vec<u8>> {
    let mut message =
        build(node, &sender.address, message_id, mail).ok_or_else(|| BAD_HEADER.refuse("the mail is malformed"))?;
    let mut set = |name, value: String| {
        let name = HeaderName::new_from_ascii_str(name);
        message.headers_mut().insert_raw(HeaderValue::dangerous_new_pre_encoded(name, value.clone(), value));
    };
    // lettre passes on text that looks like an encoded word, which the recipient's program would then decode.
    if needs_encoding(&mail.subject) {
        set("Subject", encoded_words(&mail.subject));
    }
    set("From", named((sender.name.trim(), &sender.address)));
    set("To", named(split(&mail.to)));
    if !mail.reply_to.is_empty() {
        set("Reply-To", named(split(&mail.reply_to)));
    }
    if !mail.cc.is_empty() {
        set("Cc", mail.cc.iter().map(|mailbox| named(split(mailbox))).collect::<Vec<_>>().join(",\r\n "));
    }
    for (name, value) in headers {
        set(name, value);
    }
    Ok(message.formatted())
}

/// Returns a name and an address as they are written in a header.
fn named((name, address): (&str, &str)) -> String {
    match name {
        "" => address.into(),
        name if needs_encoding(name) => format!("{}\r\n <{address}>", encoded_words(name)),
        name => format!("\"{}\" <{address}>", name.replace('\\', "\\\\").replace('"', "\\\"")),
    }
}

fn build(node: &NodeContext, from: &str, message_id: &str, mail: &SendRequest) -> Option<Message> {
    let mailbox = |address: &str| Some(Mailbox::new(None, address.parse().ok()?));
    let headers = Message::builder()
        .date(UNIX_EPOCH + Time::default().until(node.now()))
        .message_id(Some(message_id.into()))
        .from(mailbox(from)?)
        .reply_to(mailbox(from)?)
        .to(mailbox(split(&mail.to).1)?)
        .subject(&mail.subject);
    let multipart = |kind: MultiPartBuilder| kind.boundary(sdk::hex(&node.random::<16>())).build();
    let text = (!mail.text_body.is_empty()).then(|| SinglePart::plain(with_crlf(&mail.text_body)));
    let html = (!mail.html_body.is_empty()).then(|| SinglePart::html(with_crlf(&mail.html_body)));
    let mixed = multipart(MultiPart::mixed());
    let mut mixed = match (text, html) {
        (Some(text), Some(html)) => {
            let both = multipart(MultiPart::alternative()).singlepart(text).singlepart(html);
            if mail.attachments.is_empty() {
                return headers.multipart(both).ok();
            }
            mixed.multipart(both)
        }
        (text, html) if mail.attachments.is_empty() => return headers.singlepart(text.or(html)?).ok(),
        (text, html) => mixed.singlepart(text.or(html)?),
    };
    for file in &mail.attachments {
        let attachment = lettre::message::Attachment::new(file.name.clone());
        mixed = mixed.singlepart(attachment.body(file.content.0.clone(), ContentType::parse(&file.content_type).ok()?));
    }
    headers.multipart(mixed).ok()
}

/// Makes every line end in CRLF. Some servers take a dot after a bare CR for the end of the mail.
fn with_crlf(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n").replace('\n', "\r\n")
}

fn needs_encoding(text: &str) -> bool {
    !text.is_ascii()
        || text.contains("=?")
        || text.contains("   ")
        || text.split(' ').any(|word| word.len() > PLAIN_WORD_MAX)
}

fn encoded_words(mut text: &str) -> String {
    let mut words = vec![];
    while !text.is_empty() {
        let (word, rest) = text.split_at(text.floor_char_boundary(WORD_BYTES));
        words.push(format!("=?utf-8?b?{}?=", BASE64_STANDARD.encode(word)));
        text = rest;
    }
    words.join("\r\n ")
}

/// Returns whether a character cannot be part of a header.
pub fn breaks_line(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}' | '\u{2029}')
}
