//! Sign-in through OpenID Connect and OAuth 2.0 providers, with the authorization code flow and PKCE.
//!
//! The page keeps the PKCE verifier, and the service keeps the client secret. Nothing is stored until a provider has
//! signed somebody in, so a visitor cannot fill the disk by starting sign-ins.
//!
//! A provider accepts a code once. The resulting identity is therefore stored for a short time, so that `FinishOidc`
//! can be retried, or repeated with the code of the second factor.

pub mod apple;
mod authority;
mod exchange;
mod id_token;
pub mod identities;
pub mod linking;
mod presets;
pub mod providers;
pub mod state;

use super::sign_up_hook::{self, Applicant};
use super::{access, email, identity_rows, keys, options, second_factor, session_rules};
use crate::api::{internal::*, internal_oidc::*, internal_sign_in::UpgradeGuestRequest, *};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner;

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

/// The identity for which a code was exchanged. There is one entity for each pair of `state` and code.
pub static EXCHANGED: Row<Identity> = Row::new("oidc_exchanged").expiring();

pub async fn finish(cx: Cx, caller: EndUser, req: FinishOidcRequest) -> Result<SignInResponse> {
    let (identity, attempt, new_id) = identify(&cx, &req).await?;
    let session_id = session_rules::present(&cx, &req.session_id).await?;
    let key = user_of(&cx, identity.clone(), new_id, &session_id, &req.proof).await?;
    let (name, owned_email) = (identity.name, if identity.is_authoritative { identity.email } else { String::new() });
    let admit = AdmitIdentityRequest { key, name, attempt, code: req.totp_code, device: req.device, owned_email };
    let session = inner::call(&cx, admit).await?.session.ok_or_else(second_factor::totp_code_needed)?;
    access::grant_for_new(&cx, caller, session).await
}

/// Returns the person whom the provider has signed in, the key of the sign-in's entity, and an id for a new user.
async fn identify(cx: &Cx, req: &FinishOidcRequest) -> Result<(Identity, String, String)> {
    let check = CheckStateRequest { state: req.state.clone(), code_verifier: req.code_verifier.clone() };
    let started = inner::call(cx, check).await?;
    let attempt = format!("attempt:{}", keys::digest(&format!("{} {}", req.state, req.code)));
    let mut identity = inner::call(cx, RecallRequest { attempt: attempt.clone() }).await?;
    if identity.name.is_empty() {
        identity = exchange::redeem(cx, &started, req).await?;
    }
    let Drawn { id, .. } =
        inner::call(cx, RememberRequest { attempt: attempt.clone(), identity: identity.clone() }).await?;
    Ok((identity, attempt, id))
}

/// Returns the key of the identity's user. A new identity is linked to the user who has its email address, if
/// [`identities::link`] allows that. If no user has that address, it is given to the guest who has the session, or else
/// to a new user with `new_id`.
async fn user_of(cx: &Cx, mut identity: Identity, new_id: String, session_id: &str, proof: &str) -> Result<String> {
    let Found { key } = inner::call(cx, ResolveRequest { name: identity.name.clone() }).await?;
    if !key.is_empty() {
        return Ok(key);
    }
    if identity.email.is_empty() {
        return Err(EMAIL_NOT_VERIFIED.because("the provider gave no email address that it has verified"));
    }
    let Found { mut key } = inner::call(cx, ResolveRequest { name: email::key(&identity.email) }).await?;
    if key.is_empty() {
        let Identity { email, profile, provider, .. } = identity.clone();
        let applicant = Applicant {
            method: "provider",
            email: &email,
            username: "",
            profile: profile.clone(),
            provider: &provider,
            proof,
        };
        sign_up_hook::check(cx, &options::load_unnumbered(cx).await?, &new_id, applicant).await?;
        let upgrade = UpgradeGuestRequest::default().email(email.clone()).profile(profile.clone());
        if let Some(guest) = access::try_upgrade(cx, session_id, &new_id, upgrade).await? {
            key = guest;
        } else {
            key = keys::of_id(&new_id);
            inner::call(cx, InsertVerifiedRequest { id: new_id, email, profile }).await?;
        }
    } else if identity.is_authoritative && may_be_second_subject(cx, &key, &identity, &new_id).await? {
        identity.is_authoritative = false;
    }
    inner::call(cx, LinkRequest { key: key.clone(), identity, session: keys::digest(session_id) }).await?;
    Ok(key)
}

/// Whether the user may already have another identity of this issuer, which suggests that the address has been given to
/// a new person. A link records only its provider's name, so the issuer is unknown if that provider has been deleted or
/// the link predates format 5.
async fn may_be_second_subject(cx: &Cx, key: &str, identity: &Identity, new_id: &str) -> Result<bool> {
    // These optional calls must not shift the positions by which the handler's other calls are deduplicated.
    let cx = cx.under(&format!(" issuers {new_id}"));
    let in_flight = |error: Error| if error.is(&NOT_FOUND) { identity_rows::in_flight() } else { error };
    let user = inner::call(&cx, ShowRequest { key: key.into(), name: String::new() }).await.map_err(in_flight)?;
    let linked = inner::call(&cx, ListLinkedProvidersRequest { user_id: user.account.id }).await.map_err(in_flight)?;
    let providers = inner::call(&cx, ListOidcProvidersRequest {}).await?.providers;
    let issuer = |name: &str| providers.iter().find(|provider| provider.name == name).map(presets::issuer_group);
    let own_id = identity.name.trim_start_matches(identity_rows::KEY_PREFIX);
    let mut others = linked.providers.iter().filter(|link| link.id != own_id);
    Ok(others.any(|link| issuer(&link.provider).zip(issuer(&identity.provider)).is_none_or(|(old, new)| old == new)))
}

pub fn recall(view: &View, _: RecallRequest) -> Result<Identity> {
    view.get_or_default(&EXCHANGED)
}

pub fn remember(tx: &mut Tx, req: RememberRequest) -> Result<Drawn> {
    tx.put_until(&EXCHANGED, &req.identity, tx.now().plus(state::LIFETIME))?;
    Ok(Drawn { id: tx.new_id(), salt: String::new() })
}

/// Finds the user who has an email address or a provider identity. This is a command, whose reply is stored, so that a
/// retried sign-in gets the same reply and then makes the same writes.
pub fn resolve(tx: &mut Tx, _: ResolveRequest) -> Result<Found> {
    Ok(Found { key: sdk::names::holder(tx)?.unwrap_or_default() })
}

fn escape(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).to_string()
}

/// Encodes a query string or the body of a form.
fn form(fields: &[(&str, &str)]) -> String {
    fields.iter().map(|(name, value)| format!("{name}={}", escape(value))).collect::<Vec<_>>().join("&")
}
