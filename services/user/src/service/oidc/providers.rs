//! The account's OpenID Connect and OAuth 2.0 providers.
//!
//! A provider's discovery document is read when the provider is set. A mistake is then reported to whoever made it, and
//! starting a sign-in sends no request to the provider.

use super::{apple, exchange, presets};
use crate::api::{internal_oidc::*, *};
use crate::service::keys;
use crate::service::options::is_secure;
use sdk::fetch::Fetch;
use sdk::prelude::*;
use serde_json::Value;
use service_support_common::inner;
use wire::endpoint::{decode, encode};

const PROVIDERS_MAX: usize = 20;

/// Each value is an encrypted [`OidcClient`], under the provider's name.
pub static PROVIDERS: Table<String, Bytes> = Table::new("oidc_providers");

pub async fn set(cx: Cx, req: SetOidcProviderRequest) -> Result<Done> {
    check(&req)?;
    let is_oauth = !req.authorization_url.is_empty();
    let given = OidcClient {
        issuer: req.issuer,
        client_id: req.client_id,
        client_secret: req.client_secret,
        redirect_urls: req.redirect_urls,
        authorization_endpoint: req.authorization_url,
        token_endpoint: req.token_url,
        userinfo_endpoint: req.userinfo_url,
        profile: req.profile,
        preset: req.preset,
        scopes: req.scopes,
        claims: req.claims,
        team_id: req.team_id,
        key_id: req.key_id,
        ..OidcClient::default()
    };
    let client = match given.preset.as_str() {
        "" if is_oauth => given,
        "" => discover(&cx, given).await?,
        presets::APPLE if apple::client_secret(&given, 0).is_none() => {
            return Err(BAD_PROVIDER.because("client_secret: must be the whole text of the .p8 key from Apple"));
        }
        _ => presets::with_endpoints(given).map_err(|why| BAD_PROVIDER.because(why))?,
    };
    inner::call(&cx, SaveProviderRequest { name: req.name, client }).await
}

async fn discover(cx: &Cx, given: OidcClient) -> Result<OidcClient> {
    let url = format!("{}/.well-known/openid-configuration", given.issuer.trim_end_matches('/'));
    let document = exchange::get_json(cx, Fetch::get(&url)).await;
    let client = document.and_then(|document| with_endpoints(given, &document));
    client.map_err(|why| BAD_PROVIDER.because(format!("issuer: {url} {why}")))
}

fn check(req: &SetOidcProviderRequest) -> Result<()> {
    let refuse = |detail: &str| Err(BAD_PROVIDER.because(detail));
    if !keys::is_word(&req.name, "_-") || req.name != req.name.to_ascii_lowercase() {
        return refuse("name: must consist of a-z, 0-9, '_' and '-'");
    }
    if req.issuer.is_empty() && req.preset.is_empty() {
        return Err(MISSING_FIELD.because("missing issuer"));
    }
    if !req.issuer.is_empty() && (!is_secure(&req.issuer) || req.issuer.contains('?')) {
        return refuse("issuer: must be an https URL without a query or fragment");
    }
    check_kind(req)?;
    if req.redirect_urls.is_empty() {
        return Err(MISSING_FIELD.because("missing redirect_urls"));
    }
    match req.redirect_urls.iter().find(|url| !is_secure(url)) {
        Some(url) => refuse(&format!("redirect_urls: {url:?} must be an https URL without a fragment")),
        None => Ok(()),
    }
}

/// Checks the fields that only some kinds of provider have.
fn check_kind(req: &SetOidcProviderRequest) -> Result<()> {
    let refuse = |detail: String| Err(BAD_PROVIDER.because(detail));
    let urls = [
        ("authorization_url", &req.authorization_url),
        ("token_url", &req.token_url),
        ("userinfo_url", &req.userinfo_url),
    ];
    if urls.iter().any(|(_, url)| !url.is_empty()) || !req.scopes.is_empty() || !req.claims.is_empty() {
        if !req.preset.is_empty() {
            return refuse("preset: leave out authorization_url, token_url, userinfo_url, scopes and claims".into());
        }
        if let Some((field, _)) = urls.iter().find(|(_, url)| !is_secure(url)) {
            return refuse(format!("{field}: must be an https URL without a fragment for an OAuth 2.0 provider"));
        }
    }
    if let Some(claim) = req.claims.keys().find(|claim| !exchange::CLAIMS.contains(&claim.as_str())) {
        return refuse(format!("claims: {claim:?} is not one of {}", exchange::CLAIMS.join(", ")));
    }
    if [&req.team_id, &req.key_id].iter().any(|id| id.is_empty() == (req.preset == presets::APPLE)) {
        return refuse("team_id and key_id: the preset apple needs both, and other providers take neither".into());
    }
    if !req.preset.is_empty() && req.client_secret.is_empty() {
        return Err(MISSING_FIELD.because("missing client_secret"));
    }
    Ok(())
}

/// Fills in the provider's endpoints from its discovery document, or says what is wrong with the document.
fn with_endpoints(client: OidcClient, document: &Value) -> Result<OidcClient, String> {
    if document["issuer"] != client.issuer.as_str() {
        let named = document["issuer"].as_str().unwrap_or_default();
        return Err(format!("names the issuer \"{named:.512}\", so `issuer` must have that value"));
    }
    let endpoint = |name: &str| {
        let url = document[name].as_str().filter(|url| is_secure(url));
        url.map(String::from).ok_or_else(|| format!("has no https URL as {name}"))
    };
    let methods = document["token_endpoint_auth_methods_supported"].as_array();
    Ok(OidcClient {
        authorization_endpoint: endpoint("authorization_endpoint")?,
        token_endpoint: endpoint("token_endpoint")?,
        jwks_uri: endpoint("jwks_uri")?,
        userinfo_endpoint: endpoint("userinfo_endpoint").unwrap_or_default(),
        posts_secret: methods.is_some_and(|methods| methods.iter().all(|method| method != "client_secret_basic")),
        ..client
    })
}

pub fn save(tx: &mut Tx, req: SaveProviderRequest) -> Result<Done> {
    let others = tx.scan(&PROVIDERS).take(PROVIDERS_MAX)?.iter().filter(|(name, _)| *name != req.name).count();
    if others == PROVIDERS_MAX {
        return Err(BAD_PROVIDER.because(format!("an account has at most {PROVIDERS_MAX} providers: delete one")));
    }
    let sealed = tx.seal(&req.name, &encode(&req.client)?);
    tx.put_at(&PROVIDERS, &req.name, &sealed)?;
    Ok(Done {})
}

pub fn get(view: &View, name: &str) -> Result<Option<OidcClient>> {
    view.get_at(&PROVIDERS, &name.to_owned())?.map(|sealed| decode(&view.open(name, &sealed)?)).transpose()
}

pub fn list(view: &View, _: ListOidcProvidersRequest) -> Result<ListOidcProvidersResponse> {
    let listed = |(name, sealed): (String, Bytes)| {
        let client: OidcClient = decode(&view.open(&name, &sealed)?)?;
        let is_oauth = client.preset.is_empty() && client.jwks_uri.is_empty();
        let if_oauth = |url: String| if is_oauth { url } else { String::new() };
        Ok(OidcProvider {
            name,
            callback_url: apple::callback_url(view, &client).unwrap_or_default(),
            has_secret: !client.client_secret.is_empty(),
            issuer: if client.has_default_issuer { String::new() } else { client.issuer },
            client_id: client.client_id,
            redirect_urls: client.redirect_urls,
            profile: client.profile,
            preset: client.preset,
            authorization_url: if_oauth(client.authorization_endpoint),
            token_url: if_oauth(client.token_endpoint),
            userinfo_url: if_oauth(client.userinfo_endpoint),
            scopes: client.scopes,
            claims: client.claims,
            team_id: client.team_id,
            key_id: client.key_id,
        })
    };
    let providers = view.scan(&PROVIDERS).take(PROVIDERS_MAX)?.into_iter().map(listed).collect::<Result<_>>()?;
    Ok(ListOidcProvidersResponse { providers })
}

pub fn delete(tx: &mut Tx, req: DeleteOidcProviderRequest) -> Result<Done> {
    tx.delete_at(&PROVIDERS, &req.name)?;
    Ok(Done {})
}
