//! Access tokens, with which a user calls the API from a web page or an app.
//!
//! An access token is not stored. Its credential is `USER_KEY.HANDLE.EXPIRES.TOKEN.SIGNATURE`, where `HANDLE` names a
//! session and `TOKEN` is the id of the token under which the user signed in, in Base64. It is valid until it expires
//! or its session ends. The handle does not reveal the session's id, so an access token cannot renew itself.

use super::options::Sender;
use super::sign_up_hook::{self, Applicant};
use super::{accounts, credentials, email, keys, options, passwords, proof_state, sessions, signatures, users};
use super::{session_ids, session_rules, strength};
use crate::api::{entity_keys::of_token, internal::*, internal_sign_in::*, *};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use sdk::EndUser;
use sdk::end_user::{self, ACCESS_EXPIRED, AuthenticateRequest};
use sdk::prelude::*;
use service_support_common::inner;

const LIFETIME_SECS: i64 = 15 * 60;
const PURPOSE: &str = "access token";

pub async fn sign_up(cx: Cx, caller: EndUser, req: SignUpRequest) -> Result<SignInResponse> {
    let email = email::parse_new(&req.email)?;
    let chosen = (!req.username.trim().is_empty()).then(|| keys::username(&req.username)).transpose()?;
    let sender = if caller.is_server { Sender::Server } else { Sender::EndUser };
    let options = options::load_for_password(&cx, sender).await?;
    let username = chosen.as_deref().unwrap_or_default();
    strength::check(&options, "password", &req.password, &[&email, username])?;
    accounts::check_own_profile(&req.profile)?;
    let Drawn { id, salt } = inner::call(&cx, DrawRequest {}).await?;
    let profile = req.profile.clone();
    let applicant = Applicant { method: "password", email: &email, username, profile, provider: "", proof: &req.proof };
    sign_up_hook::check(&cx, &options, &id, applicant).await?;
    let hash = passwords::hash(&cx, req.password, salt).await?;
    let upgrade = UpgradeGuestRequest::default().email(email.clone()).username(chosen.clone().unwrap_or_default());
    let upgrade = upgrade.profile(req.profile.clone()).hash(hash.clone());
    let key = match try_upgrade(&cx, &req.guest_session, &id, upgrade).await? {
        Some(key) => key,
        None => {
            let (key, username) = (keys::of_id(&id), chosen.unwrap_or_else(|| keys::generated_username(&id)));
            inner::call(&cx, InsertRequest { id, username, email, profile: req.profile, hash: hash.clone() }).await?;
            key
        }
    };
    let session = passwords::first_session(&cx, key, &hash).await?.session;
    grant_for(&cx, caller, session.id).await
}

pub async fn sign_in(cx: Cx, caller: EndUser, req: SignInRequest) -> Result<SignInResponse> {
    let SignInRequest { email, password, code, device } = req;
    let login = LoginRequest { email, password, code, device, ..LoginRequest::default() };
    let session = passwords::authenticate(cx.clone(), login).await?.session;
    grant_for(&cx, caller, session.id).await
}

pub async fn refresh(cx: Cx, caller: EndUser, req: RefreshRequest) -> Result<SignInResponse> {
    session_rules::present(&cx, &req.session_id).await?;
    let mut granted = grant_for(&cx, caller.clone(), req.session_id.clone()).await?;
    // The session stays valid while the options cannot be read, and the next Refresh applies them.
    let Ok(options) = options::load(&cx).await else { return Ok(granted) };
    if session_rules::apply_to_renewed(&cx, &options, &granted).await? {
        granted = grant_for(&cx, caller, req.session_id).await?;
    }
    // A guest keeps their id, because ending their session by mistake would lose their data.
    if options.sliding_sessions && !users::is_guest(&granted.user) {
        granted.session_id = session_ids::successor(&granted.session_id, &session_rules::nonce(&cx));
    }
    Ok(granted)
}

/// Applies the account's options to a session that a command has just opened, and returns an access token for it.
pub async fn grant_for_new(cx: &Cx, caller: EndUser, session: Session) -> Result<SignInResponse> {
    grant_for(cx, caller, session_rules::apply_to_new(cx, session).await?.session.id).await
}

/// Returns an access token for a session. It has the scopes of the token with which this call was made.
async fn grant_for(cx: &Cx, caller: EndUser, session_id: String) -> Result<SignInResponse> {
    let granted = inner::call(cx, GrantRequest { session_id, token: caller.token }).await?;
    Ok(SignInResponse { access_token: end_user::access_token(&cx.account(), &granted.access_token), ..granted })
}

/// Creates an access token for a session. The reply's `access_token` holds only the credential, without the token
/// prefix.
pub fn grant(view: &View, req: GrantRequest) -> Result<SignInResponse> {
    if !session_ids::is_valid(view, &req.session_id)? {
        return Err(sessions::ended());
    }
    let handle = session_ids::handle(&req.session_id);
    let (user, session_end) = signed_in(view, &handle)?;
    let needs_second_factor = sessions::is_restricted(view, &handle)?;
    // Nodes cache what they know about a token, so a restricted one must differ from the one that follows it.
    let expires = session_end.min(users::now_secs(view) + LIFETIME_SECS) - i64::from(needs_second_factor);
    let claims = format!("{}.{handle}.{expires}.{}", view.key(), BASE64.encode(req.token));
    let access_token = format!("{claims}.{}", signatures::sign(view, &[PURPOSE, &claims]));
    let password_removed = view.get(&credentials::REMOVED_BY)? == Some(handle);
    Ok(SignInResponse {
        user,
        access_token,
        expires,
        session_id: req.session_id,
        password_removed,
        needs_second_factor,
    })
}

pub async fn authenticate(cx: Cx, req: AuthenticateRequest) -> Result<EndUser> {
    if let Some(user) = req.known {
        return inner::call(&cx, IdentifyRequest { credential: keys::of_id(&user.id), known: Some(user) }).await;
    }
    if req.credential.is_empty() || req.credential.len() > CREDENTIAL_BYTES_MAX {
        return Err(not_valid());
    }
    inner::call(&cx, IdentifyRequest { credential: req.credential, known: None }).await
}

pub fn identify(view: &View, req: IdentifyRequest) -> Result<EndUser> {
    if let Some(user) = req.known {
        return user_of_session(view, &user.session, user.token);
    }
    let (claims, signature) = req.credential.rsplit_once('.').ok_or_else(not_valid)?;
    if !signatures::verify(view, &[PURPOSE, claims], signature) {
        return Err(not_valid());
    }
    let (handle, expires, token) = parse(claims).ok_or_else(not_valid)?;
    if expires <= users::now_secs(view) {
        return Err(ACCESS_EXPIRED.because("the access token has expired: call user.Refresh"));
    }
    user_of_session(view, handle, token)
}

fn user_of_session(view: &View, handle: &str, token: String) -> Result<EndUser> {
    let (Account { id, email, verified, .. }, _) = signed_in(view, handle)?;
    let proved_email = if proof_state::is_proved(view)? { email.clone() } else { String::new() };
    let user = EndUser::default().id(id).email(email).verified(verified).proved_email(proved_email);
    Ok(user.session(handle.into()).token(token).needs_second_factor(sessions::is_restricted(view, handle)?))
}

/// Returns the session's handle, the expiry and the token's id.
fn parse(claims: &str) -> Option<(&str, i64, String)> {
    let [_, handle, expires, token] = claims.split('.').collect::<Vec<_>>()[..] else { return None };
    Some((handle, expires.parse().ok()?, String::from_utf8(BASE64.decode(token).ok()?).ok()?))
}

/// Returns the user and the end of the session. Suspending or deleting a user ends their sessions.
fn signed_in(view: &View, handle: &str) -> Result<(Account, i64)> {
    let end = sessions::end_of(view, handle)?.ok_or_else(sessions::ended)?;
    Ok((users::need(view)?, end))
}

fn not_valid() -> Error {
    BAD_ACCESS_TOKEN.because("the access token was not issued by this account")
}

/// Signs up the guest who has this session, and returns the key of their entity. It returns `None` if the session is
/// not a guest's, and the caller then creates a user with `new_id`.
///
/// The call has a request id of its own. A handler's calls are deduplicated by their position in its sequence of calls,
/// and this optional call must not shift the others.
pub async fn try_upgrade(cx: &Cx, session_id: &str, new_id: &str, req: UpgradeGuestRequest) -> Result<Option<String>> {
    if session_id.is_empty() {
        return Ok(None);
    }
    let (key, cx) = (of_token(session_id), cx.under(&format!(" upgrade {new_id}")));
    let Verdict { accepted } = inner::call(&cx, req.key(key.clone()).session(keys::digest(session_id))).await?;
    Ok(accepted.then_some(key))
}
