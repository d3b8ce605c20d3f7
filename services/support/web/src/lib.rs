//! What the services that read the web share: feeds, HTML, wiki searches and the handling of a caller's query.

pub mod feed;
pub mod html;
pub mod wiki;

use md5::{Digest, Md5};
use sdk::provider::{PROVIDER_FAILED, PROVIDER_UNAUTHORIZED, Provider};
use sdk::settings::Setting;
use sdk::{Cx, Error, Reason, Result};
use serde::{Deserialize, Deserializer};
use url::Url;

/// Trims `text` and replaces each run of white space with one space.
pub fn collapse(text: &str) -> String {
    text.split(|c: char| c.is_whitespace() || c == '\u{feff}')
        .filter(|word| !word.is_empty())
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns a caller's text with its white space collapsed, or the given error if nothing is left.
pub fn required(text: &str, reason: Reason, detail: &str) -> Result<String> {
    Some(collapse(text)).filter(|text| !text.is_empty()).ok_or_else(|| reason.because(detail))
}

/// Shortens `text` to at most `bytes`, at a character boundary.
pub fn truncate(mut text: String, bytes: usize) -> String {
    text.truncate(text.floor_char_boundary(bytes));
    text
}

/// Returns the MD5 of `text`. It names public items and has no security purpose.
pub fn digest(text: &str) -> u128 {
    u128::from_be_bytes(Md5::digest(text).into())
}

/// Returns the [`digest`] of `text` as 32 hex digits.
pub fn hex_id(text: &str) -> String {
    format!("{:032x}", digest(text))
}

/// Returns the host of an `http` or `https` URL.
pub fn host(url: &str) -> Option<String> {
    let url = Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
    url.host_str().map(String::from)
}

/// Returns whether `provider` is to be used. That is so if the setting `choice` names it, or if the setting is `auto`
/// and the provider is configured.
pub fn is_chosen(cx: &Cx, choice: &Setting, provider: &Provider) -> Result<bool> {
    match cx.settings().require(choice)?.as_str() {
        "auto" => provider.is_configured(cx),
        name => Ok(name == provider.name()),
    }
}

/// Returns the error for a reply that is valid JSON but does not have the shape that the provider documents.
pub fn unexpected(provider: &str) -> Error {
    PROVIDER_FAILED.refuse(format!("the reply of {provider} has an unexpected shape"))
}

/// Returns the error for a provider that reports a bad key with a status other than 401 and 403.
pub fn rejected_key(provider: &str, key: &Setting) -> Error {
    PROVIDER_UNAUTHORIZED
        .refuse(format!("{provider} rejected this cluster's key: an operator must correct {}", key.key))
}

/// Reads `null` as the default value. Use it with `#[serde(default, deserialize_with = "nullable")]`.
pub fn nullable<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(deserializer: D) -> Result<T, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}
