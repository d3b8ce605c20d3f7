//! Validation of ID tokens (OpenID Connect Core 1.0, section 3.1.3.7).

use super::presets;
use crate::api::internal_oidc::OidcClient;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use ring::signature::{ECDSA_P256_SHA256_FIXED, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents, UnparsedPublicKey};
use serde_json::Value;

/// How far the provider's clock may be from ours.
const CLOCK_SKEW_SECS: f64 = 60.0;
/// The most keys that are tried, which bounds the work that a provider can cause.
const KEYS_MAX: usize = 8;
/// The first byte of an uncompressed point on an elliptic curve.
const UNCOMPRESSED: u8 = 4;

/// Takes a JSON Web Key, a message and a signature, and returns `Some` if the signature is right.
type Check = fn(&Value, &[u8], &[u8]) -> Option<()>;

/// What an ID token must say.
pub struct Expected<'a> {
    pub client: &'a OidcClient,
    pub nonce: &'a str,
    pub now_secs: i64,
}

/// Returns the claims of a valid token. The error completes a sentence whose subject is the token.
pub fn verify(token: &str, key_set: &Value, expected: &Expected) -> Result<Value, &'static str> {
    let (signed, header, claims, signature) = parse(token).ok_or("is missing or malformed")?;
    let algorithm = header["alg"].as_str().unwrap_or_default();
    let (key_type, is_signed_by): (_, Check) = match algorithm {
        "RS256" => ("RSA", check_rs256),
        "ES256" => ("EC", check_es256),
        _ => return Err("is signed with neither RS256 nor ES256"),
    };
    if !header["crit"].is_null() {
        return Err("needs an extension that is not supported");
    }
    let fits = |key: &&Value| {
        key["kty"] == key_type
            && (header["kid"].is_null() || key["kid"] == header["kid"])
            && (key["use"].is_null() || key["use"] == "sig")
            && (key["alg"].is_null() || key["alg"] == algorithm)
            && presets::may_sign(expected.client, key, &claims)
    };
    let mut keys = key_set["keys"].as_array().into_iter().flatten().filter(fits).take(KEYS_MAX);
    keys.find_map(|key| is_signed_by(key, signed.as_bytes(), &signature)).ok_or("is not signed by a published key")?;
    check_claims(&claims, expected).map(|()| claims)
}

/// Returns the signed text, the header, the claims and the signature.
fn parse(token: &str) -> Option<(&str, Value, Value, Vec<u8>)> {
    let (signed, signature) = token.rsplit_once('.')?;
    let (header, claims) = signed.split_once('.')?;
    let json = |part: &str| serde_json::from_slice(&BASE64.decode(part).ok()?).ok();
    Some((signed, json(header)?, json(claims)?, BASE64.decode(signature).ok()?))
}

fn check_claims(claims: &Value, expected: &Expected) -> Result<(), &'static str> {
    let (client_id, now) = (expected.client.client_id.as_str(), expected.now_secs as f64);
    let audiences = claims["aud"].as_array().map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
    let is_party = claims["azp"] == client_id || (claims["azp"].is_null() && audiences.len() == 1);
    let rules = [
        (
            presets::expected_issuer(expected.client, claims).is_some_and(|issuer| claims["iss"] == issuer),
            "has another issuer",
        ),
        (audiences.iter().any(|audience| audience == client_id), "is for another client"),
        (is_party, "was issued to another party"),
        (claims["exp"].as_f64().is_some_and(|end| now < end + CLOCK_SKEW_SECS), "has expired"),
        (claims["nbf"].as_f64().is_none_or(|start| start <= now + CLOCK_SKEW_SECS), "is not valid yet"),
        (claims["nonce"] == expected.nonce, "belongs to another sign-in"),
        (claims["sub"].as_str().is_some_and(|subject| !subject.is_empty()), "has no subject"),
    ];
    rules.into_iter().find(|(holds, _)| !holds).map_or(Ok(()), |(_, broken)| Err(broken))
}

fn check_rs256(key: &Value, message: &[u8], signature: &[u8]) -> Option<()> {
    // Some providers publish a leading zero byte, which `ring` refuses.
    let number = |name| Some(bytes(key, name)?.into_iter().skip_while(|byte| *byte == 0).collect::<Vec<u8>>());
    let key = RsaPublicKeyComponents { n: number("n")?, e: number("e")? };
    key.verify(&RSA_PKCS1_2048_8192_SHA256, message, signature).ok()
}

fn check_es256(key: &Value, message: &[u8], signature: &[u8]) -> Option<()> {
    let point = [vec![UNCOMPRESSED], bytes(key, "x")?, bytes(key, "y")?].concat();
    UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point).verify(message, signature).ok()
}

fn bytes(key: &Value, name: &str) -> Option<Vec<u8>> {
    BASE64.decode(key[name].as_str()?.trim_end_matches('=')).ok()
}
