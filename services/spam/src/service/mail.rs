//! Parsing of an email into its headers, texts and attachments.
//!
//! The `mail-parser` crate decodes headers and encodings, but this module walks the MIME parts. That crate's own tree
//! has no depth limit and is dropped recursively, so a hostile message could overflow the stack and crash the node.

use crate::api::*;
use mail_parser::decoders::base64::base64_decode;
use mail_parser::decoders::charsets::map::charset_decoder;
use mail_parser::decoders::quoted_printable::quoted_printable_decode;
use mail_parser::{DateTime, Message, MessageParser, MimeHeaders};
use sdk::{Result, Time};
use service_support_common::prose;

const SCANNED_BYTES_MAX: usize = 512 << 10;
const DEPTH_MAX: usize = 10;
/// The most bytes of headers in one MIME part. Parsing time is quadratic in the number of a header's parameter
/// continuations (`name*1=`).
const HEAD_BYTES_MAX: usize = 64 << 10;

#[derive(Default)]
pub struct Mail {
    /// The message's headers, without its body.
    pub head: Message<'static>,
    pub plain: String,
    pub html: String,
    /// The visible text of `html`.
    pub html_text: String,
    /// The names of attachments, in lower case.
    pub files: Vec<String>,
    /// True if plain ASCII was sent as base64.
    pub is_disguised: bool,
    /// True if some parts were nested too deeply to be read.
    pub is_too_deep: bool,
    /// True if some headers were too long to be read.
    pub is_cut: bool,
}

impl Mail {
    pub fn of(req: &ClassifyRequest, now: Time) -> Result<Mail> {
        let mut mail =
            if req.email_body.is_empty() { Mail::of_parts(req, now)? } else { Mail::of_raw(&req.email_body)? };
        for body in [&mut mail.plain, &mut mail.html] {
            body.truncate(body.floor_char_boundary(SCANNED_BYTES_MAX));
        }
        mail.html_text = prose::of_html(&mail.html);
        Ok(mail)
    }

    /// Returns the From address in lower case, or an empty string if there is none that SMTP would accept.
    pub fn sender(&self) -> String {
        let address = self.head.from().and_then(|from| from.first()?.address());
        address.filter(|address| address.len() <= 254).unwrap_or_default().to_ascii_lowercase()
    }

    /// Returns all text that a reader sees.
    pub fn texts(&self) -> [&str; 3] {
        [self.head.subject().unwrap_or_default(), &self.plain, &self.html_text]
    }

    fn of_parts(req: &ClassifyRequest, now: Time) -> Result<Mail> {
        match req.text_body.len() + req.html_body.len() {
            0 => return Err(MISSING_BODY.because("Missing one of email_body, html_body, text_body")),
            bytes if bytes > MESSAGE_BYTES_MAX => return Err(TOO_LARGE.because(OVER_THE_LIMIT)),
            _ => {}
        }
        let date = DateTime::from_timestamp(now.0 / 1_000_000_000).to_rfc822();
        let mut head = String::new();
        for (name, value) in [("To", &req.to), ("From", &req.from), ("Subject", &req.subject), ("Date", &date)] {
            if !value.is_empty() {
                // A line break would let the sender inject a header.
                head += &format!("{name}: {}\n", value.replace(['\r', '\n'], " "));
            }
        }
        Ok(Mail { head: split(&head).0, plain: req.text_body.clone(), html: req.html_body.clone(), ..Mail::default() })
    }

    fn of_raw(raw: &str) -> Result<Mail> {
        let raw = raw.trim_start().replace("\r\n", "\n");
        // Skip the `From ` line that an mbox file puts before each message.
        let raw = raw.strip_prefix("From ").and_then(|rest| rest.split_once('\n')).map_or(&*raw, |(_, rest)| rest);
        let name = raw.split_once(':').unwrap_or_default().0;
        if name.is_empty() || !name.bytes().all(|sign| sign.is_ascii_graphic()) {
            return Err(INVALID_MESSAGE.because("email_body must begin with a header; plain text goes into text_body"));
        }
        let (head, body, is_cut) = split(raw);
        let mut mail = Mail { is_cut, ..Mail::default() };
        mail.take(&head, body, 0);
        Ok(Mail { head, ..mail })
    }

    /// Adds a part and the parts nested in it.
    fn take(&mut self, head: &Message, body: &str, depth: usize) {
        self.files.extend(head.attachment_name().map(str::to_lowercase));
        let kind = head.content_type();
        let inner: Vec<&str> =
            match (kind.map_or("text", |kind| kind.ctype()), kind.and_then(|kind| kind.attribute("boundary"))) {
                ("multipart", Some(boundary)) if body.contains(&format!("--{boundary}")) => parts(body, boundary),
                ("message", _) => vec![body],
                ("text" | "multipart", _) => return self.take_text(head, body),
                _ => return,
            };
        if depth == DEPTH_MAX {
            self.is_too_deep = true;
            return;
        }
        for (head, body, is_cut) in inner.into_iter().map(split) {
            self.is_cut |= is_cut;
            self.take(&head, body, depth + 1);
        }
    }

    fn take_text(&mut self, head: &Message, body: &str) {
        let decoded = match head.content_transfer_encoding().map(str::to_ascii_lowercase).as_deref() {
            Some("base64") => base64_decode(body.as_bytes())
                .inspect(|bytes| self.is_disguised |= bytes.is_ascii() && head.attachment_name().is_none()),
            Some("quoted-printable") => quoted_printable_decode(body.as_bytes()),
            _ => None,
        };
        let charset = head.content_type().and_then(|kind| charset_decoder(kind.attribute("charset")?.as_bytes()));
        let text = decoded
            .map(|bytes| charset.map_or_else(|| String::from_utf8_lossy(&bytes).into(), |decode| decode(&bytes)));
        let all = if head.is_content_type("text", "html") { &mut self.html } else { &mut self.plain };
        all.extend([text.as_deref().unwrap_or(body), "\n"]);
    }
}

/// Returns the headers, which may be empty, the body, and whether the headers were truncated because they were too
/// long.
fn split(part: &str) -> (Message<'static>, &str, bool) {
    let (head, body) =
        part.strip_prefix('\n').map(|body| ("", body)).or_else(|| part.split_once("\n\n")).unwrap_or((part, ""));
    let (head, unread) = head.split_at(head.floor_char_boundary(HEAD_BYTES_MAX));
    let head = MessageParser::default().parse_headers(&format!("{head}\n\n")).map(Message::into_owned);
    (
        head.unwrap_or_else(|| Message { parts: vec![Default::default()], ..Default::default() }),
        body,
        !unread.is_empty(),
    )
}

/// Returns the parts between the boundary lines. The last boundary may be missing.
fn parts<'a>(body: &'a str, boundary: &str) -> Vec<&'a str> {
    let (mut parts, mut start, mut at) = (vec![], None, 0);
    for line in body.split_inclusive('\n') {
        if let Some(end @ ("" | "--")) =
            line.strip_prefix("--").and_then(|line| line.strip_prefix(boundary)).map(str::trim_end)
        {
            parts.extend(start.map(|start| &body[start..at]));
            start = end.is_empty().then_some(at + line.len());
        }
        at += line.len();
    }
    parts.extend(start.map(|start| &body[start..]));
    parts
}
