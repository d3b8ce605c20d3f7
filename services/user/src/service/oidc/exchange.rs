//! The requests to a provider. Its URLs are chosen by an account, so they go through the guard that blocks private
//! network addresses.

use super::id_token::{self, Expected};
use super::{apple, authority, escape, form, identities, presets, state};
use crate::api::{internal_oidc::*, *};
use crate::service::email;
use crate::service::keys;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use sdk::fetch::{Fetch, FetchOptions, Redirects};
use sdk::prelude::*;
use serde_json::{Value, json};
use std::time::Duration;

/// This leaves time to report a provider that does not answer within a call's default deadline.
const TIMEOUT: Duration = Duration::from_secs(8);
const BODY_BYTES_MAX: usize = 256 << 10;
const PROFILE_VALUE_BYTES_MAX: usize = 1024;
/// The claims that describe a person.
pub const CLAIMS: [&str; 5] = ["sub", "email", "email_verified", "name", "picture"];

/// Exchanges an authorization code for the identity of the person who signed in.
pub async fn redeem(cx: &Cx, started: &Started, req: &FinishOidcRequest) -> Result<Identity> {
    let client = &started.client;
    let tokens = tokens(cx, started, req).await?;
    let (issuer, mut claims) = match client.jwks_uri.is_empty() {
        true => (client.issuer.clone(), oauth_claims(cx, client, &tokens).await.map_err(failed("userinfo endpoint"))?),
        false => openid_claims(cx, client, &tokens, &req.state).await?,
    };
    match client.preset.as_str() {
        presets::MICROSOFT => claims["email_verified"] = claims["xms_edov"].clone(),
        presets::APPLE => claims["name"] = apple::split_code(&req.code).1.into(),
        _ => {}
    }
    let name = identities::name(&issuer, claims["sub"].as_str().unwrap_or_default());
    let identity = Identity::default().name(name).email(verified_email(&claims).unwrap_or_default());
    // Keep the name and picture only if they were asked for. A standard OpenID Connect provider sends them only on
    // request, so whatever it sends is kept. Other providers always send them.
    let is_wanted = client.profile || (client.preset.is_empty() && !client.jwks_uri.is_empty());
    let field = |name: &str| {
        let value = claims[name].as_str().filter(|value| (1..=PROFILE_VALUE_BYTES_MAX).contains(&value.len()))?;
        is_wanted.then(|| (name.to_string(), value.to_string()))
    };
    let profile = ["name", "picture"].into_iter().filter_map(field).collect();
    let is_authoritative = authority::covers(client, &claims, &identity.email);
    Ok(identity.profile(profile).provider(state::provider_of(&req.state).into()).is_authoritative(is_authoritative))
}

fn now_secs(cx: &Cx) -> i64 {
    cx.node_context().now().0 / 1_000_000_000
}

async fn tokens(cx: &Cx, started: &Started, req: &FinishOidcRequest) -> Result<Value> {
    let client = &started.client;
    let ask = |posts_secret| send(cx, token_request(started, req, posts_secret, now_secs(cx)));
    // `bad_verification_code` is the error code that GitHub uses.
    let is_bad_code = |body: &Value| body["error"] == "invalid_grant" || body["error"] == "bad_verification_code";
    let (mut status, mut tokens) = ask(client.posts_secret).await.map_err(failed("token endpoint"))?;
    // Without a discovery document, it is not known whether the provider expects the secret in a header or in the body.
    // If the header is refused, try the body.
    let may_want_body = client.jwks_uri.is_empty() && !client.posts_secret && !client.client_secret.is_empty();
    if may_want_body && status < 500 && tokens["access_token"].is_null() && !is_bad_code(&tokens) {
        (status, tokens) = ask(true).await.map_err(failed("token endpoint"))?;
    }
    if is_bad_code(&tokens) {
        return Err(BAD_AUTHORIZATION_CODE.because("code: the provider says that it is wrong, used or expired"));
    }
    success(status, tokens).map_err(failed("token endpoint"))
}

fn token_request(started: &Started, req: &FinishOidcRequest, posts_secret: bool, now_secs: i64) -> Fetch {
    let client = &started.client;
    let (code, verifier, secret) = match client.preset == presets::APPLE {
        true => (apple::split_code(&req.code).0, None, apple::client_secret(client, now_secs).unwrap_or_default()),
        false => (req.code.as_str(), Some(req.code_verifier.as_str()), client.client_secret.clone()),
    };
    let mut fields =
        vec![("grant_type", "authorization_code"), ("code", code), ("redirect_uri", &started.redirect_url)];
    fields.extend(verifier.map(|verifier| ("code_verifier", verifier)));
    let mut fetch = Fetch::post(&client.token_endpoint, "").header("content-type", "application/x-www-form-urlencoded");
    if secret.is_empty() {
        fields.push(("client_id", &client.client_id));
    } else if posts_secret {
        fields.extend([("client_id", client.client_id.as_str()), ("client_secret", &secret)]);
    } else {
        // RFC 6749, section 2.3.1, requires the id and the secret to be escaped before they are joined.
        let credentials = BASE64_STANDARD.encode(format!("{}:{}", escape(&client.client_id), escape(&secret)));
        fetch = fetch.header("authorization", format!("Basic {credentials}"));
    }
    Fetch { body: form(&fields).into_bytes(), ..fetch }
}

/// Returns the issuer and the claims of the ID token.
async fn openid_claims(cx: &Cx, client: &OidcClient, tokens: &Value, state: &str) -> Result<(String, Value)> {
    let key_set = get_json(cx, Fetch::get(&client.jwks_uri)).await.map_err(failed("key set"))?;
    let expected = Expected { client, nonce: &state::nonce(state), now_secs: now_secs(cx) };
    let id_token = tokens["id_token"].as_str().unwrap_or_default();
    let mut claims = id_token::verify(id_token, &key_set, &expected).map_err(failed("ID token"))?;
    let issuer = claims["iss"].as_str().unwrap_or_default().to_owned();
    // In the code flow, a provider may leave the address out of the ID token.
    if claims["email"].is_null() && !client.userinfo_endpoint.is_empty() {
        let hosted_domain = claims["hd"].clone();
        claims = user_info(cx, client, tokens, &claims["sub"]).await.map_err(failed("userinfo endpoint"))?;
        if !hosted_domain.is_null() {
            claims["hd"] = hosted_domain;
        }
    }
    Ok((issuer, claims))
}

fn as_user(url: &str, tokens: &Value) -> Fetch {
    Fetch::get(url).header("authorization", format!("Bearer {}", tokens["access_token"].as_str().unwrap_or_default()))
}

async fn user_info(cx: &Cx, client: &OidcClient, tokens: &Value, subject: &Value) -> Result<Value, String> {
    let claims = get_json(cx, as_user(&client.userinfo_endpoint, tokens)).await?;
    if claims["sub"] == *subject { Ok(claims) } else { Err("describes a different subject from the ID token".into()) }
}

/// Reads the user from a provider that has no ID tokens, and returns them as standard claims.
async fn oauth_claims(cx: &Cx, client: &OidcClient, tokens: &Value) -> Result<Value, String> {
    let user = get_json(cx, as_user(&client.userinfo_endpoint, tokens)).await?;
    let claim = |name: &str| {
        let path = client.claims.get(name).map_or(name, String::as_str);
        user.pointer(&format!("/{}", path.replace('.', "/"))).cloned().unwrap_or_default()
    };
    let mut claims = match client.preset == presets::GITHUB {
        true => github_claims(cx, client, tokens, &user).await?,
        false => Value::Object(CLAIMS.into_iter().map(|name| (name.into(), claim(name))).collect()),
    };
    claims["sub"] = match &claims["sub"] {
        Value::String(id) if !id.is_empty() => id.as_str().into(),
        Value::Number(id) if !id.is_f64() => id.to_string().into(),
        _ => return Err("gave no id for the user: name its field as `sub` in the provider's `claims`".into()),
    };
    Ok(claims)
}

/// Returns the claims of a GitHub user. The `email` field of their profile is only the address that they show in
/// public, so the address is read from their list of addresses instead.
async fn github_claims(cx: &Cx, client: &OidcClient, tokens: &Value, user: &Value) -> Result<Value, String> {
    let (status, list) =
        send(cx, as_user(&format!("{}/emails?per_page=100", client.userinfo_endpoint), tokens)).await?;
    let list = list.as_array().ok_or_else(|| format!("answered {status} when it was asked for the email addresses"))?;
    let primary = list.iter().find(|address| address["primary"] == true).unwrap_or(&Value::Null);
    let name = if user["name"].is_string() { &user["name"] } else { &user["login"] };
    Ok(json!({
        "sub": user["id"],
        "email": primary["email"],
        "email_verified": primary["verified"],
        "name": name,
        "picture": user["avatar_url"],
    }))
}

/// Some providers write `email_verified` as a string.
fn verified_email(claims: &Value) -> Option<String> {
    let flag = &claims["email_verified"];
    email::parse_new(claims["email"].as_str().filter(|_| *flag == true || flag == "true" || flag == "1")?).ok()
}

/// Returns the JSON of a successful response. The error completes a sentence whose subject is the URL.
pub async fn get_json(cx: &Cx, fetch: Fetch) -> Result<Value, String> {
    let (status, body) = send(cx, fetch).await?;
    success(status, body)
}

/// Returns the status and the body, which is null if it is not JSON. A redirect could take the secrets of a request to
/// another server, so it is not followed.
async fn send(cx: &Cx, fetch: Fetch) -> Result<(u16, Value), String> {
    let fetch = Fetch { timeout: TIMEOUT, max_body: BODY_BYTES_MAX, ..fetch }.header("accept", "application/json");
    let response = async { cx.open(fetch, FetchOptions::default().redirects(Redirects::Return)).await?.read().await };
    let response = response.await.map_err(|error| format!("could not be read ({})", error.reason))?;
    Ok((response.status, serde_json::from_slice(&response.body).unwrap_or_default()))
}

/// Returns the body of a successful response. End users see the errors, so an error includes only the provider's error
/// code and none of its text.
fn success(status: u16, body: Value) -> Result<Value, String> {
    match body["error"].as_str().filter(|code| code.len() <= 32 && keys::is_word(code, "_")) {
        Some(code) => Err(format!("answered {status} {code}")),
        None if status != 200 => Err(format!("answered {status}")),
        None if !body.is_object() => Err("did not answer with a JSON object".into()),
        None => Ok(body),
    }
}

fn failed<Why: std::fmt::Display>(part: &'static str) -> impl Fn(Why) -> Error {
    move |why| PROVIDER_FAILED.because(format!("the provider's {part} {why}"))
}
