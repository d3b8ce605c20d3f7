//! Lets a signed-in user link a provider at which they may use another email address, and list and unlink their
//! providers.
//!
//! A linked provider gives lasting access to the account. Linking therefore needs the session's secret and not only an
//! access token, a session that began minutes ago, and a verified address. A password reset unlinks the providers at
//! which the user has another address.

use super::identities;
use crate::api::{entity_keys::of_token, internal::Found, internal_oidc::*, internal_sign_in::*, *};
use crate::service::identity_rows::{self, DETAILS, IDENTITIES_MAX, KEY_PREFIX};
use crate::service::{email, keys, options, proof, session_rules, sessions, unlinking, users};
use sdk::prelude::*;
use service_support_common::inner;

pub async fn link(cx: Cx, req: LinkProviderRequest) -> Result<Done> {
    options::require(options::load(&cx).await?.linking, "linking")?;
    let LinkProviderRequest { state, code, code_verifier, session_id } = req;
    let (identity, ..) =
        super::identify(&cx, &FinishOidcRequest { state, code, code_verifier, ..Default::default() }).await?;
    let session_id = session_rules::present(&cx, &session_id).await?;
    let (key, session) = (of_token(&session_id), keys::digest(&session_id));
    let Found { key: holder } = inner::call(&cx, ResolveRequest { name: identity.name.clone() }).await?;
    if !holder.is_empty() && holder != key {
        return Err(IDENTITY_TAKEN.because("another user signs in with this account at the provider"));
    }
    inner::call(&cx, LinkToSessionRequest { key, session, identity }).await
}

pub fn link_to_session(tx: &mut Tx, req: LinkToSessionRequest) -> Result<Done> {
    sessions::check_recent(tx, &req.session)?;
    let account = users::need(tx)?;
    if !account.verified {
        return Err(EMAIL_NOT_VERIFIED.because("verify the email address before linking a provider"));
    }
    if email::key(&req.identity.email) == email::key(&account.email) {
        identities::update_proof(tx, &req.identity, &req.session)?;
    }
    if tx.get_at(&identity_rows::IDENTITIES, &req.identity.name)?.is_none() {
        identities::add(tx, &req.identity, TOO_MANY_IDENTITIES)?;
    }
    Ok(Done {})
}

pub fn list(view: &View, _: ListLinkedProvidersRequest) -> Result<ListLinkedProvidersResponse> {
    users::need(view)?;
    let listed = |(name, ()): (String, ())| {
        Ok(view.get_at(&DETAILS, &name)?.unwrap_or_default().id(name.trim_start_matches(KEY_PREFIX).into()))
    };
    let names = view.scan(&identity_rows::IDENTITIES).take(IDENTITIES_MAX)?;
    let mut providers = names.into_iter().map(listed).collect::<Result<Vec<LinkedProvider>>>()?;
    providers.sort_by_key(|provider| provider.created);
    Ok(ListLinkedProvidersResponse { providers })
}

pub fn unlink(tx: &mut Tx, req: UnlinkProviderRequest) -> Result<Done> {
    proof::store_inferred(tx)?;
    proof::forget_provider_sessions(tx)?;
    unlinking::unlink(tx, &format!("{KEY_PREFIX}{}", req.id))?;
    Ok(Done {})
}
