//! The host operations behind `URL`, `TextEncoder`, `TextDecoder`, `crypto` and `Intl`. Each returns nothing for bad
//! input, and the prelude then throws the standard's error.
//!
//! They run on the call's thread, so their CPU time counts towards its limit. None can be interrupted, so each bounds
//! its input, and the prelude splits longer work into several operations.

mod ciphers;
mod crypto;
mod intl;
mod rsa_keys;
mod signatures;

use super::session::Returned;
use serde_json::{from_slice, json};
use url::{Url, quirks};
use wasmtime::{Result, bail};

/// Longer URLs are refused, because parsing them cannot be interrupted.
const URL_BYTES_MAX: usize = 64 << 10;

pub fn operate(operation: &str, json: &[u8], data: Vec<u8>) -> Result<Returned> {
    let returned = match operation {
        "encode" => Some(Returned::Buffer(data)),
        "encoding" => encoding_rs::Encoding::for_label(&data).map(|known| Returned::Text(known.name().to_lowercase())),
        "decode" => decode(from_slice(json)?, &data).map(Returned::Text),
        "url" if json.len() > URL_BYTES_MAX => None,
        "url" => from_slice(json).ok().and_then(url).map(Returned::Text),
        "crypto" => crypto::compute(from_slice(json)?, &data).map(Returned::Buffer),
        "sign" => crypto::sign(from_slice(json)?, &data).map(Returned::Buffer),
        "zone" => from_slice(json).ok().and_then(intl::zone).map(Returned::Text),
        "locale" => std::str::from_utf8(&data).ok().and_then(intl::section).map(Returned::Text),
        _ => bail!("there is no host operation {operation}"),
    };
    Ok(returned.unwrap_or(Returned::Nothing))
}

fn decode((label, is_fatal, keeps_bom): (String, bool, bool), bytes: &[u8]) -> Option<String> {
    let encoding = encoding_rs::Encoding::for_label(label.as_bytes())?;
    let (text, is_malformed) =
        if keeps_bom { encoding.decode_without_bom_handling(bytes) } else { encoding.decode_with_bom_removal(bytes) };
    (!(is_fatal && is_malformed)).then(|| text.into_owned())
}

/// Parses a URL, sets one of its parts if `part` names one, and returns all parts as JSON.
fn url((input, base, part, value): (String, Option<String>, String, String)) -> Option<String> {
    let base = base.map(|base| Url::parse(&base)).transpose().ok()?;
    let url = &mut Url::options().base_url(base.as_ref()).parse(&input).ok()?;
    // The standard's setters ignore a value that is not valid.
    match part.as_str() {
        "protocol" => quirks::set_protocol(url, &value).unwrap_or(()),
        "username" => quirks::set_username(url, &value).unwrap_or(()),
        "password" => quirks::set_password(url, &value).unwrap_or(()),
        "host" => quirks::set_host(url, &value).unwrap_or(()),
        "hostname" => quirks::set_hostname(url, &value).unwrap_or(()),
        "port" => quirks::set_port(url, &value).unwrap_or(()),
        "pathname" => quirks::set_pathname(url, &value),
        "search" => quirks::set_search(url, &value),
        "hash" => quirks::set_hash(url, &value),
        _ => {}
    }
    let parts = json!({
        "href": quirks::href(url),
        "origin": quirks::origin(url),
        "protocol": quirks::protocol(url),
        "username": quirks::username(url),
        "password": quirks::password(url),
        "host": quirks::host(url),
        "hostname": quirks::hostname(url),
        "port": quirks::port(url),
        "pathname": quirks::pathname(url),
        "search": quirks::search(url),
        "hash": quirks::hash(url),
    });
    Some(parts.to_string())
}
