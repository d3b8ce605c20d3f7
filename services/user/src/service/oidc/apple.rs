//! Sign in with Apple.
//!
//! Apple's client secret is a token that the application signs with its private key. Apple also returns the code in a
//! form that the browser posts, which a static page cannot receive. The form therefore goes to [`CALLBACK`], which
//! redirects to the page with the usual query. The person's name is only in that form, and only at the first sign-in,
//! so the redirect appends it to the code.

use super::{form, presets, providers, state};
use crate::api::{internal_oidc::OidcClient, internal_sign_in::CallbackRequest, *};
use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD as BASE64};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use sdk::prelude::*;
use sdk::public::{PublicRequest, Route, Served};
use serde_json::{Value, json};

/// The route to which the browser posts Apple's form. The HTTP server accepts forms on the route with this name. App
/// ids contain no underscore, so the name cannot collide with an app's host name.
pub static CALLBACK: Route = Route::owned("sign_in");
const NAME_SEPARATOR: char = '~';
const SECRET_LIFETIME_SECS: i64 = 300;
const CLOCK_SKEW_SECS: i64 = 60;

/// Returns the callback URL to register with Apple. It is `None` for other providers, which send the browser straight
/// back to the web page.
pub fn callback_url(view: &View, client: &OidcClient) -> Option<String> {
    (client.preset == presets::APPLE).then(|| view.links().to(&CALLBACK, presets::APPLE))
}

/// Returns the client secret for one request, or `None` if the client's key cannot be used.
pub fn client_secret(client: &OidcClient, now_secs: i64) -> Option<String> {
    // A key that was pasted into an environment variable often has `\n` in place of its line breaks.
    let pem = client.client_secret.replace("\\n", "\n");
    let der = BASE64_STANDARD.decode(pem.split("-----").nth(2)?.split_whitespace().collect::<String>()).ok()?;
    let random = SystemRandom::new();
    let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &der, &random).ok()?;
    let (start, end) = (now_secs - CLOCK_SKEW_SECS, now_secs + SECRET_LIFETIME_SECS);
    let claims =
        json!({"iss": client.team_id, "sub": client.client_id, "aud": client.issuer, "iat": start, "exp": end});
    let signed =
        [json!({"alg": "ES256", "kid": client.key_id}), claims].map(|part| BASE64.encode(part.to_string())).join(".");
    Some(format!("{signed}.{}", BASE64.encode(key.sign(&random, signed.as_bytes()).ok()?)))
}

pub fn callback_request(visit: &PublicRequest) -> Result<CallbackRequest> {
    let [state, code, error, user] = ["state", "code", "error", "user"].map(|name| visit.param(name).to_owned());
    Ok(CallbackRequest { state, code, error, user })
}

/// Redirects only to one of the provider's `redirect_urls`. That page can finish the sign-in only if it has the PKCE
/// verifier that belongs to the `state`.
pub fn callback(view: &View, req: CallbackRequest) -> Result<Served> {
    let not_ours = || BAD_STATE.because("state: does not belong to a sign-in with Apple");
    let client = providers::get(view, state::provider_of(&req.state))?.filter(|client| client.preset == presets::APPLE);
    let page = client.zip(state::page_of(&req.state)).and_then(|(client, at)| client.redirect_urls.get(at).cloned());
    let page = page.ok_or_else(not_ours)?;
    let user: Value = serde_json::from_str(&req.user).unwrap_or_default();
    let name = ["firstName", "lastName"].map(|part| user["name"][part].as_str().unwrap_or_default()).join(" ");
    let code = format!("{}{NAME_SEPARATOR}{}", req.code, BASE64.encode(name.trim()));
    let result = if req.error.is_empty() { ("code", code.as_str()) } else { ("error", req.error.as_str()) };
    let separator = if page.contains('?') { '&' } else { '?' };
    Ok(Served::redirect(format!("{page}{separator}{}", form(&[("state", &req.state), result]))))
}

/// Splits a code from [`callback`] into Apple's code and the person's name.
pub fn split_code(code: &str) -> (&str, String) {
    let (code, name) = code.rsplit_once(NAME_SEPARATOR).unwrap_or((code, ""));
    (code, BASE64.decode(name).ok().and_then(|name| String::from_utf8(name).ok()).unwrap_or_default())
}
