//! Validation of a link's destination, and its conversion to the ASCII form that a `Location` header needs.
//!
//! An address that is already valid ASCII is stored exactly as given. Any other address is converted as a browser
//! converts it (the WHATWG URL Standard): the host becomes Punycode, and other characters are percent-encoded.

use crate::api::DESTINATION_BYTES_MAX;
use sdk::fetch::{URL_MAX, Url};

/// Returns the text to store and its parsed form, or the reason why the address is refused. The parsed form covers
/// only the first [`URL_MAX`] bytes, which always include the host and the port.
pub fn parse(given: &str) -> Result<(String, Url), String> {
    let given = given.trim();
    let text = if given.chars().all(is_allowed) { given.to_string() } else { to_ascii(given)? };
    if text.len() > DESTINATION_BYTES_MAX {
        return Err(format!("has more than {DESTINATION_BYTES_MAX} bytes once it is percent-encoded"));
    }
    if authority(&text)?.len() + "https://".len() > URL_MAX {
        return Err("the host is too long".into());
    }
    let parsed = Url::parse(&text[..text.len().min(URL_MAX)])?;
    Ok((text, parsed))
}

fn to_ascii(given: &str) -> Result<String, String> {
    // A browser drops line breaks and reads a backslash as a slash, so the link would not lead where it appears to.
    let backslash = authority(given)?.chars().find(|c| *c == '\\');
    if let Some(c) = given.chars().find(|c| c.is_control()).or(backslash) {
        return Err(format!("{c:?} must be percent-encoded (a host name must use punycode)"));
    }
    let url = url::Url::parse(given).map_err(|error| error.to_string())?;
    // The WHATWG URL Standard leaves a few ASCII characters unescaped in a query or fragment, although they are not
    // valid in a URI.
    let encode = |c: char| if is_allowed(c) { c.to_string() } else { format!("%{:02X}", u32::from(c)) };
    Ok(url.as_str().chars().map(encode).collect())
}

/// Returns the part between the scheme and the path.
fn authority(text: &str) -> Result<&str, String> {
    match text.split_once("://") {
        Some((scheme, rest)) if ["http", "https"].iter().any(|known| scheme.eq_ignore_ascii_case(known)) => {
            Ok(&rest[..rest.find(['/', '?', '#']).unwrap_or(rest.len())])
        }
        _ => Err("must begin with http:// or https://".into()),
    }
}

fn is_allowed(c: char) -> bool {
    c.is_ascii_graphic() && !matches!(c, '\\' | '<' | '>' | '"' | '`')
}
