//! Builds and parses public URLs of the form `/ROUTE/ACCOUNT/PATH?expires=SECONDS&signature=MAC`.
//!
//! `ACCOUNT` is the account's name, encrypted for that route under the cluster's data key. Every node can read it
//! without a lookup, and nobody else can read it, forge it or move it to another route. The signature is HMAC-SHA256
//! over the route (which implies the method), account, path and expiry.

use super::{ANYBODY, Access, LINK_EXPIRED, NO_SUCH_LINK, PublicRequest, Route};
use crate::runtime::seal::{NONCE_BYTES, Seal, derive, frame};
use crate::{Result, Time};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use hmac::{Hmac, Mac};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use sha2::Sha256;
use std::sync::Arc;

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_').remove(b'~');
/// URLs must be stable. With a fixed nonce, GCM-SIV reveals only whether two names are equal, which is intended.
const NONCE: [u8; NONCE_BYTES] = [0; NONCE_BYTES];
const SECOND_NS: i64 = 1_000_000_000;

/// The cluster's public URL and the key that protects its links. Only runtimes use this type.
#[doc(hidden)]
#[derive(Clone)]
pub struct Site {
    key: [u8; 32],
    url: Arc<str>,
}

/// Builds the public URLs of the calling account. Get it from `cx.links()`, `tx.links()` or `view.links()`.
pub struct Links {
    site: Site,
    account: Arc<str>,
}

impl Links {
    pub(crate) fn account(self) -> Arc<str> {
        self.account
    }

    /// Returns the permanent URL of `path`, which has no leading slash.
    pub fn to(&self, route: &Route, path: &str) -> String {
        let (url, name, path) = (&self.site.url, route.name, utf8_percent_encode(path, ESCAPED));
        if route.access == Access::Shared {
            return format!("{url}/{name}/{path}");
        }
        let sealed = self.site.seal().seal(name.as_bytes(), self.account.as_bytes(), NONCE);
        format!("{url}/{name}/{}/{path}", URL_SAFE_NO_PAD.encode(&sealed[NONCE_BYTES..]))
    }

    /// Returns a signed URL for exactly `path`. It expires at `until`, rounded down to a whole second.
    pub fn signed(&self, route: &Route, path: &str, until: Time) -> String {
        assert!(route.is_signed(), "nobody checks signatures of /{}: make it a Route::signed", route.name);
        let expires = until.0 / SECOND_NS;
        let signature = self.site.mac(route, &self.account, path, expires).finalize().into_bytes();
        format!("{}?expires={expires}&signature={}", self.to(route, path), URL_SAFE_NO_PAD.encode(signature))
    }
}

impl Site {
    /// Takes the cluster's data key and its public URL without a trailing slash.
    pub fn new(key: [u8; 32], url: Arc<str>) -> Site {
        Site { key, url }
    }

    pub fn url(&self) -> &Arc<str> {
        &self.url
    }

    pub fn links(&self, account: Arc<str>) -> Links {
        Links { site: self.clone(), account }
    }

    /// Returns the account and the request that a URL stands for. `rest` is the raw text after `/ROUTE/`, with the
    /// query.
    pub fn open(&self, route: &Route, rest: &str, now: Time) -> Result<(Arc<str>, PublicRequest)> {
        let read = self.read(route, rest);
        if !route.is_signed() {
            return read.ok_or_else(|| NO_SUCH_LINK.refuse("not found"));
        }
        let valid = read.filter(|(account, request)| self.is_valid(route, account, request, now));
        let (account, request) = valid.ok_or_else(|| LINK_EXPIRED.refuse("link expired, or its signature is wrong"))?;
        let params = request.params.into_iter().filter(|(name, _)| route.unsigned_params.contains(&name.as_str()));
        Ok((account, PublicRequest { params: params.collect(), ..request }))
    }

    fn read(&self, route: &Route, rest: &str) -> Option<(Arc<str>, PublicRequest)> {
        let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (account, path) = if route.access == Access::Shared {
            (ANYBODY.into(), path)
        } else {
            let (sealed, path) = path.split_once('/').unwrap_or((path, ""));
            let sealed = [&NONCE[..], &URL_SAFE_NO_PAD.decode(sealed).ok()?].concat();
            (String::from_utf8(self.seal().open(route.name.as_bytes(), &sealed)?).ok()?.into(), path)
        };
        let path = percent_decode_str(path).decode_utf8().ok()?.into_owned();
        Route::carries(&path)
            .then(|| (account, PublicRequest { path, params: params(query), ..PublicRequest::default() }))
    }

    fn is_valid(&self, route: &Route, account: &str, request: &PublicRequest, now: Time) -> bool {
        let Ok(expires) = request.param("expires").parse() else { return false };
        let Ok(signature) = URL_SAFE_NO_PAD.decode(request.param("signature")) else { return false };
        // Compares in constant time.
        self.mac(route, account, &request.path, expires).verify_slice(&signature).is_ok() && now.0 / SECOND_NS < expires
    }

    fn seal(&self) -> Seal {
        Seal::new(&derive(&self.key, b"accounts in links"))
    }

    fn mac(&self, route: &Route, account: &str, path: &str, expires: i64) -> Hmac<Sha256> {
        let mac = Hmac::<Sha256>::new_from_slice(&derive(&self.key, b"signed links")).expect("HMAC takes any key");
        mac.chain_update(frame(&[route.name.as_bytes(), account.as_bytes(), path.as_bytes(), &expires.to_le_bytes()]))
    }
}

impl Route {
    /// Returns whether a link can have this path. It must have no control characters, and no `.` or `..` segments,
    /// which browsers and proxies rewrite.
    pub fn carries(path: &str) -> bool {
        !path.contains(char::is_control) && !path.split('/').any(|segment| matches!(segment, "." | ".."))
    }
}

fn params(query: &str) -> Vec<(String, String)> {
    let decoded = |text: &str| percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned();
    query
        .split('&')
        .filter_map(|pair| pair.split_once('='))
        .map(|(name, value)| (decoded(name), decoded(value)))
        .collect()
}
