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

/// Returns the form in which addresses are compared.
pub fn comparable(text: &str) -> String {
    sendable(text.trim()).unwrap_or_else(|_| text.into()).to_lowercase()
}
