//! The endpoints that an end user may call for their own account. All other endpoints are closed to end users.

use super::options::Sender;
use super::{access, accounts, email, guests, links, oidc, options, passwords, sessions, visitor_mail};
use super::{keys, second_factor};
use crate::api::internal_policy::ConfirmTotpRequest;
use crate::api::{internal::ProveRequest, internal::ShowRequest, internal_sign_in::DeleteSelfRequest, *};
use sdk::Audience::{AnyToken, Anybody, SignedIn};
use sdk::end_user::{CLOSED, NOT_ALLOWED, SIGN_IN_REQUIRED};
use sdk::prelude::*;
use sdk::{EndUser, Request};
use service_support_common::inner;

pub fn open(service: Service) -> Service {
    service
        .user_handler(AnyToken, access::sign_up)
        .user_handler(AnyToken, access::sign_in)
        .user_handler(AnyToken, access::refresh)
        .user_handler(AnyToken, oidc::finish)
        .user_handler(Anybody, forward::<StartOidcRequest>)
        .user_handler(Anybody, list_oidc_providers)
        .user_handler(Anybody, visitor_mail::send_password_reset)
        // Anybody may make these calls, because each request contains a secret that proves which account it belongs to.
        .user_handler(Anybody, forward::<LogoutRequest>)
        .user_handler(Anybody, verify_email)
        .user_handler(Anybody, |cx, _, req: ResetPasswordRequest| passwords::reset_password(cx, Sender::EndUser, req))
        .user_handler(SignedIn, read)
        .user_handler(SignedIn, update)
        .user_handler(SignedIn, update_password)
        .user_handler(SignedIn, send_verification_email)
        .user_handler(SignedIn, |cx, user, req: LogoutAllRequest| for_self(cx, user, req.user_id.clone(), req))
        .user_handler(SignedIn, |cx, user, req: ListSessionsRequest| for_self(cx, user, req.user_id.clone(), req))
        .user_handler(SignedIn, |cx, user, req: RevokeSessionRequest| for_self(cx, user, req.user_id.clone(), req))
        .user_handler(SignedIn, verify_totp)
        .user_handler(SignedIn, enroll_totp)
        .user_handler(SignedIn, disable_totp)
        // Each of these needs one of the account's sign-in options.
        .user_handler(AnyToken, guests::sign_in)
        .user_handler(AnyToken, links::sign_in)
        .user_handler(Anybody, visitor_mail::send::<SendSignInLinkRequest>)
        .user_handler(Anybody, |cx, _, req: LinkProviderRequest| oidc::linking::link(cx, req))
        .user_handler(SignedIn, list_linked_providers)
        .user_handler(SignedIn, unlink_provider)
        .user_handler(Anybody, delete)
}

async fn forward<R: Request>(cx: Cx, _: EndUser, req: R) -> Result<R::Response> {
    inner::call(&cx, req).await
}

/// Forwards the request if its `id` is the calling user's own id.
async fn for_self<R: Request>(cx: Cx, user: EndUser, id: String, req: R) -> Result<R::Response> {
    check_self(&user, &id)?;
    inner::call(&cx, req).await
}

fn check_self(user: &EndUser, id: &str) -> Result<()> {
    if id.trim() == user.id { Ok(()) } else { Err(not_own()) }
}

fn not_own() -> Error {
    NOT_ALLOWED.because("a user can act only on their own account")
}

/// Whether a request's `email` is empty or the user's own address.
fn is_own_email(user: &EndUser, given: &str) -> bool {
    given.trim().is_empty() || email::key(given) == email::key(&user.email)
}

async fn read(cx: Cx, user: EndUser, req: ReadRequest) -> Result<AccountResponse> {
    let own = inner::call(&cx, ShowRequest { key: keys::of_id(&user.id), name: String::new() }).await?;
    let is_own = ["", user.id.as_str()].contains(&req.id.trim())
        && ["", own.account.username.as_str()].contains(&keys::normalize(&req.username).as_str())
        && is_own_email(&user, &req.email);
    if is_own { Ok(own) } else { Err(not_own()) }
}

/// Updates the caller's own account, except for the email address. Whoever controls the address can reset the password,
/// so an access token is not enough to change the address.
async fn update(cx: Cx, user: EndUser, req: UpdateRequest) -> Result<Done> {
    check_self(&user, &req.id)?;
    if !is_own_email(&user, &req.email) {
        return Err(NOT_ALLOWED.because("email: only the application's server can change a user's address"));
    }
    accounts::check_own_profile(&req.profile)?;
    inner::call(&cx, UpdateRequest { email: String::new(), ..req }).await
}

async fn update_password(cx: Cx, user: EndUser, req: UpdatePasswordRequest) -> Result<Done> {
    check_self(&user, &req.user_id)?;
    passwords::update_password(cx, Sender::EndUser, req).await
}

async fn send_verification_email(cx: Cx, user: EndUser, req: SendVerificationEmailRequest) -> Result<Done> {
    if !is_own_email(&user, &req.email) {
        return Err(not_own());
    }
    let own = SendVerificationEmailRequest::default().email(user.email.clone());
    visitor_mail::send(cx, user, own).await
}

async fn verify_email(cx: Cx, user: EndUser, req: VerifyEmailRequest) -> Result<Done> {
    let token = req.token.clone();
    inner::call(&cx, req).await?;
    if user.is_signed_in() {
        inner::call(&cx, ProveRequest { token, session: user.session }).await?;
    }
    Ok(Done {})
}

async fn list_oidc_providers(cx: Cx, _: EndUser, req: ListOidcProvidersRequest) -> Result<ListOidcProvidersResponse> {
    let all = inner::call(&cx, req).await?.providers;
    let providers = all.into_iter().map(|provider| OidcProvider::default().name(provider.name)).collect();
    Ok(ListOidcProvidersResponse { providers })
}

/// Adds an authenticator app. Somebody who has signed up with another person's address could lock that person out with
/// one, even after a password reset. Only a proved address prevents that, because a mail scanner can verify one.
async fn enroll_totp(cx: Cx, user: EndUser, req: EnrollTotpRequest) -> Result<EnrollResponse> {
    check_self(&user, &req.user_id)?;
    // `user` can be two seconds old, and a page enrols straight after the proof.
    if !second_factor::factors(&cx, keys::of_id(&user.id)).await?.is_proved {
        return Err(EMAIL_NOT_VERIFIED.because(
            "prove the email address before adding an authenticator app: pass a mailed token to VerifyEmail with \
             the user's access token",
        ));
    }
    check_recent(&cx, &user).await?;
    inner::call(&cx, req).await
}

async fn verify_totp(cx: Cx, user: EndUser, req: VerifyTotpRequest) -> Result<VerifyResponse> {
    check_self(&user, &req.user_id)?;
    // The option is tested too, so that a retry makes the same call although the restriction has been lifted.
    if user.needs_second_factor || options::load_unnumbered(&cx).await?.require_second_factor {
        let key = keys::of_id(&user.id);
        return inner::call(&cx, ConfirmTotpRequest { key, session: user.session, code: req.code }).await;
    }
    inner::call(&cx, req).await
}

async fn disable_totp(cx: Cx, user: EndUser, req: DisableTotpRequest) -> Result<Done> {
    check_self(&user, &req.user_id)?;
    if options::load_unnumbered(&cx).await?.require_second_factor {
        return Err(NOT_ALLOWED.because("a second factor is required: replace the app with EnrollTotp instead"));
    }
    check_recent(&cx, &user).await?;
    inner::call(&cx, req).await
}

async fn list_linked_providers(
    cx: Cx,
    user: EndUser,
    req: ListLinkedProvidersRequest,
) -> Result<ListLinkedProvidersResponse> {
    options::require(options::load(&cx).await?.linking, "linking")?;
    for_self(cx, user, req.user_id.clone(), req).await
}

async fn unlink_provider(cx: Cx, user: EndUser, req: UnlinkProviderRequest) -> Result<Done> {
    options::require(options::load(&cx).await?.linking, "linking")?;
    check_self(&user, &req.user_id)?;
    check_recent(&cx, &user).await?;
    inner::call(&cx, req).await
}

/// While the option `self_deletion` is off, every end user gets the same error as in releases without that option.
async fn delete(cx: Cx, user: EndUser, req: DeleteRequest) -> Result<Done> {
    if !options::load(&cx).await?.self_deletion {
        return Err(CLOSED.because("user.Delete is closed to end users while the sign-in option self_deletion is off"));
    }
    if !user.is_signed_in() {
        return Err(SIGN_IN_REQUIRED.because("this endpoint needs a user's access token: call user.SignIn first"));
    }
    check_self(&user, &req.id)?;
    inner::call(&cx, DeleteSelfRequest { key: keys::of_id(&user.id), session: user.session }).await
}

/// Fails unless the caller signed in recently, so that a session that was stolen or left open cannot be used to change
/// the second factor or the providers.
async fn check_recent(cx: &Cx, user: &EndUser) -> Result<()> {
    let ListSessionsResponse { sessions } = inner::call(cx, ListSessionsRequest { user_id: user.id.clone() }).await?;
    let earliest = cx.node_context().now().0 / 1_000_000_000 - sessions::RECENT_SECS;
    match sessions.iter().any(|session| session.handle == user.session && session.created >= earliest) {
        true => Ok(()),
        false => Err(sessions::not_recent()),
    }
}
