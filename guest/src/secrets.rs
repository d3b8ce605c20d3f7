//! Identifies a fetch by the names of the secrets that it contains, so that a retry recognises it after a rotation.

use crate::http::HttpRequest;
use crate::journal::entry::{Digest, digest};
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// How often one secret is cut out of one text, at most.
const CUTS_MAX: usize = 1000;

/// The values of the environment variables that refer to secrets, by the variables' names.
#[derive(Default)]
pub struct Secrets(BTreeMap<String, Vec<String>>);

/// A text from which the secrets have been cut out, with the position and the name of each.
#[derive(Default, Serialize)]
struct Masked<'a> {
    rest: sdk::Bytes,
    cuts: Vec<(usize, &'a str)>,
}

impl Secrets {
    pub fn insert(&mut self, name: &str, value: &str) {
        if !value.is_empty() {
            let mut spellings = vec![value.to_string(), percent_encoded(value)];
            spellings.dedup();
            self.0.insert(name.into(), spellings);
        }
    }

    /// Returns a digest that does not depend on the secrets' values, or `None` if the request contains no secret.
    pub fn digest(&self, request: &HttpRequest, follows_redirects: bool) -> Option<Digest> {
        if self.0.is_empty() {
            return None;
        }
        let mut texts = vec![self.mask(request.url.as_bytes()), self.mask(&request.body.0)];
        let mut headers = vec![];
        for header in &request.headers {
            let decoded = basic_credentials(&header.value).map(|credentials| self.mask(&credentials));
            let decoded = decoded.filter(|credentials| !credentials.cuts.is_empty());
            headers.push((&header.name, decoded.is_some()));
            texts.push(decoded.unwrap_or_else(|| self.mask(header.value.as_bytes())));
        }
        let has_secret = texts.iter().any(|text| !text.cuts.is_empty());
        has_secret.then(|| digest(&(&request.method, headers, texts, follows_redirects)))
    }

    fn mask(&self, bytes: &[u8]) -> Masked<'_> {
        let Ok(text) = str::from_utf8(bytes) else { return Masked { rest: sdk::Bytes(bytes.to_vec()), cuts: vec![] } };
        let mut found = vec![];
        for (name, spellings) in &self.0 {
            let matches = spellings.iter().flat_map(|spelling| text.match_indices(spelling).take(CUTS_MAX));
            found.extend(matches.map(|(at, spelling)| (at, Reverse(spelling.len()), name.as_str())));
        }
        found.sort_unstable();
        let (mut masked, mut copied) = (Masked::default(), 0);
        for (at, Reverse(length), name) in found {
            if at >= copied {
                masked.rest.0.extend(&bytes[copied..at]);
                masked.cuts.push((masked.rest.0.len(), name));
                copied = at + length;
            }
        }
        masked.rest.0.extend(&bytes[copied..]);
        masked
    }
}

/// Spells a value as `encodeURIComponent` does.
fn percent_encoded(value: &str) -> String {
    let spell = |byte: u8| match byte.is_ascii_alphanumeric() || b"-_.!~*'()".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    value.bytes().map(spell).collect()
}

/// Returns the user and password of HTTP's basic authentication.
fn basic_credentials(value: &str) -> Option<Vec<u8>> {
    // In JSON, `Bytes` is base64.
    let decoded: sdk::Bytes = serde_json::from_value(value.strip_prefix("Basic ")?.into()).ok()?;
    Some(decoded.0)
}
