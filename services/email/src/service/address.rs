//! Parsing and validation of addresses.

use crate::api::*;
use lettre::message::Mailbox;
use sdk::prelude::*;

pub fn parse(_: &NodeContext, req: ParseRequest) -> Result<ParseResponse> {
    mailbox(not_blank(&req.address)?).map_err(|why| BAD_ADDRESS.because(format!("address: {why}")))
}

pub fn validate(_: &NodeContext, req: ValidateRequest) -> Result<ValidateResponse> {
    Ok(ValidateResponse { is_valid: mailbox(not_blank(&req.address)?).is_ok() })
}

fn not_blank(text: &str) -> Result<&str> {
    Some(text.trim()).filter(|text| !text.is_empty()).ok_or_else(|| MISSING_FIELD.because("address is blank"))
}

fn mailbox(text: &str) -> Result<ParseResponse, &'static str> {
    if text.contains(|c: char| c.is_control() && c != '\t') {
        return Err("must be one line without control characters");
    }
    // lettre does not read the older form `joe@example.com (Joe Blogs)`.
    let (text, comment) = text.strip_suffix(')').and_then(|text| text.rsplit_once('(')).unwrap_or((text, ""));
    let mailbox: Mailbox =
        text.trim_end().parse().map_err(|_| "must be like joe@example.com or Joe Blogs <joe@example.com>")?;
    let name = mailbox.name.as_deref().unwrap_or(comment).trim();
    Ok(ParseResponse { name: decode_words(name).unwrap_or_else(|| name.into()), address: mailbox.email.to_string() })
}

/// Decodes the encoded words of RFC 2047, if the name has any.
fn decode_words(name: &str) -> Option<String> {
    let header = name.contains("=?").then(|| format!("Subject: {name}\r\n\r\n"))?;
    Some(mail_parser::MessageParser::new().parse_headers(&header)?.subject()?.into())
}

/// Returns the form in which a bare address is sent, with an international domain as Punycode.
///
/// Quoted local parts, address literals and encoded words are refused, because mail programs disagree on how to read
/// them.
pub fn sendable(text: &str) -> Result<String, &'static str> {
    const FORM: &str = "must be like joe@example.com, without a name or spaces";
    let (local, domain) = text.split_once('@').filter(|_| !text.contains(char::is_whitespace)).ok_or(FORM)?;
    if !local.is_ascii() {
        return Err("the part before the @ must be ASCII");
    }
    let domain = idna::domain_to_ascii_strict(domain).map_err(|_| FORM)?;
    let is_plain = !local.contains('"') && !local.contains("=?");
    lettre::Address::new(local, domain).ok().filter(|_| is_plain).map(|address| address.to_string()).ok_or(FORM)
}

/// Parses a recipient leniently, and returns it as `ADDRESS` or `NAME <ADDRESS>`. The address is [`sendable`], and the
/// name is plain text without quoting.
pub fn recipient(text: &str) -> Result<String, &'static str> {
    // A pasted address often includes invisible characters, or the separator of the list that it was copied from.
    let is_padding =
        |c: char| c.is_whitespace() || matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{feff}');
    let text = text.trim_start_matches(is_padding).trim_end_matches(|c| is_padding(c) || c == ',' || c == ';');
    let text = without_mailto(text);
    let bare = sendable(text);
    if bare.is_ok() {
        return bare;
    }
    let parsed = mailbox(text).map(|parsed| (parsed.name, parsed.address));
    let (name, address) = parsed.or_else(|why| with_unquoted_name(text).ok_or(why)).map_err(|why| {
        if text.matches('@').count() > 1 && !text.contains(char::is_control) {
            "must be one address; put further recipients into cc or bcc, one in each item"
        } else {
            why
        }
    })?;
    let (name, address) = (name.replace('\t', " "), sendable(&address)?);
    if name.contains(|c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}')) {
        return Err("must be one line without control characters");
    }
    Ok(if name.is_empty() { address } else { format!("{name} <{address}>") })
}

fn without_mailto(text: &str) -> &str {
    text.split_at_checked(7).filter(|(scheme, _)| scheme.eq_ignore_ascii_case("mailto:")).map_or(text, |(_, rest)| rest)
}

/// Parses `Ruiz, Ana <ana@example.com>` and other mailboxes whose name the standard requires to be quoted. The name
/// must not contain another address, or a list of addresses would be taken for one recipient.
fn with_unquoted_name(text: &str) -> Option<(String, String)> {
    let (name, address) = text.strip_suffix('>')?.rsplit_once('<')?;
    let (name, address) = (name.trim(), without_mailto(address.trim()));
    let name = if name.eq_ignore_ascii_case(address) { "" } else { name };
    (!name.contains(['@', '<', '>'])).then(|| (name.into(), address.into()))
}

/// Splits a mailbox that [`recipient`] returned into its name, which may be empty, and its address.
pub fn split(mailbox: &str) -> (&str, &str) {
    mailbox.strip_suffix('>').and_then(|mailbox| mailbox.rsplit_once(" <")).unwrap_or(("", mailbox))
}

/// Returns the form in which addresses are compared.
pub fn comparable(text: &str) -> String {
    split(&recipient(text).unwrap_or_else(|_| text.into())).1.to_lowercase()
}
