//! The definition of the `user` service: its rows, endpoints, errors and examples.

mod access;
mod accounts;
mod announcements;
pub mod credentials;
pub mod email;
mod end_users;
mod erasure;
pub mod examples;
mod export;
mod followers;
mod guests;
pub mod hashes;
mod identity_rows;
mod import;
mod imported;
pub mod keys;
mod limits;
mod links;
mod mails;
mod oidc;
mod options;
mod passwords;
mod policy;
mod proof;
mod proof_state;
pub mod provider;
mod redemption;
mod reservations;
mod restores;
mod second_factor;
mod session_ids;
mod session_length;
mod session_rules;
mod sessions;
mod sign_up_hook;
mod signatures;
mod strength;
mod templates;
mod tokens;
mod unlinking;
mod users;
mod visitor_mail;
mod waits;

pub use provider::MailProvider;

use crate::api::internal::ClickRequest;
use crate::api::*;
use options::Sender;
use sdk::end_user::SECOND_FACTOR_REQUIRED;
use sdk::{EndUser, Reason, Service};
use service_otp::apps;
use service_support_common::changes;

/// Returns the `user` service, with the outbox as its mail provider.
pub fn service() -> Service {
    with_provider(&MailProvider::Outbox)
}

/// Makes the catalogue's `user` service send mail through `provider`, which then lives as long as the process.
pub fn with_mail(mut catalogue: Vec<Service>, provider: MailProvider) -> Vec<Service> {
    if let Some(user) = catalogue.iter_mut().find(|service| service.name() == "user") {
        *user = with_provider(Box::leak(Box::new(provider)));
    }
    catalogue
}

pub fn with_provider(provider: &'static MailProvider) -> Service {
    let service = rows(Service::new("user", "Accounts for your users: sign-up, login, sessions, password reset"))
        .category("auth")
        .hints(HINTS)
        .handler(accounts::create)
        .handler(accounts::read)
        .command(accounts::update)
        .command(accounts::delete)
        .gather(accounts::list())
        .command(accounts::suspend)
        .stream(accounts::events)
        .handler(|cx, req: UpdatePasswordRequest| passwords::update_password(cx, Sender::Server, req))
        .handler(passwords::login)
        .command(sessions::logout)
        .command(sessions::logout_all)
        .query(sessions::read)
        .query(sessions::list)
        .command(sessions::revoke)
        .command(second_factor::enroll)
        .command(second_factor::verify)
        .command(second_factor::disable)
        .handler(move |cx, req: SendVerificationEmailRequest| templates::verification(cx, provider, req))
        .command(redemption::verify_email)
        .handler(move |cx, req: SendPasswordResetEmailRequest| templates::password_reset(cx, provider, req))
        .handler(|cx, req: ResetPasswordRequest| passwords::reset_password(cx, Sender::Server, req))
        .handler(move |cx, req: SendMagicLinkRequest| mails::magic_link(cx, provider, req))
        .command(redemption::verify_token)
        .command(provider::outbox)
        // These handlers serve calls from other services, which `EndUser::default()` represents. Calls with a token run
        // the functions in `end_users` instead.
        .handler(|cx, req: SignUpRequest| access::sign_up(cx, EndUser::default().is_server(true), req))
        .handler(|cx, req: SignInRequest| access::sign_in(cx, EndUser::default(), req))
        .handler(|cx, req: RefreshRequest| access::refresh(cx, EndUser::default(), req))
        .command(templates::set)
        .query(templates::list)
        .handler(oidc::providers::set)
        .query(oidc::providers::list)
        .command(oidc::providers::delete)
        .query(oidc::state::start)
        .handler(|cx, req: FinishOidcRequest| oidc::finish(cx, EndUser::default(), req))
        .command(options::set)
        .query(options::get)
        .handler(|cx, req: SignInAsGuestRequest| guests::sign_in(cx, EndUser::default(), req))
        .handler(move |cx, req: SendSignInLinkRequest| links::send(cx, provider, req))
        .handler(|cx, req: SignInWithLinkRequest| links::sign_in(cx, EndUser::default(), req))
        .handler(oidc::linking::link)
        .query(oidc::linking::list)
        .command(oidc::linking::unlink)
        .handler(import::import)
        .handler(export::passwords)
        .query(export::read)
        .handler(passwords::set_password)
        .command(passwords::store)
        .audited(|req: SetPasswordRequest| Some(format!("user={}", req.user_id)))
        .audited(|req: ExportPasswordsRequest| Some(format!("users={}", req.ids.len())));
    let service = end_users::open(followers::register(internal(service)));
    examples::add(optional_refusals(sign_in_refusals(refusals(service))))
}

fn rows(service: Service) -> Service {
    service
        .row(&users::ACCOUNT)
        .row(&reservations::PENDING)
        .row(&credentials::PASSWORD)
        .row(&credentials::FAILURES.row)
        .table(&sessions::SESSIONS)
        .row(&proof_state::PROOF)
        .row(&proof_state::UNPROVED_SIGN_UP)
        .row(&credentials::REMOVED_BY)
        .table(&proof::WITH_PASSWORD)
        .row(&apps::APP)
        .row(&apps::NEXT)
        .row(&apps::WRONG)
        .table(&tokens::VERIFICATIONS)
        .table(&tokens::MAGIC_LINKS)
        .row(&tokens::RESET_CODE)
        .row(&mails::MAILS.row)
        .table(&mails::DELIVERIES)
        .table(&provider::OUTBOX)
        .table(&templates::TEMPLATES)
        .table(&oidc::providers::PROVIDERS)
        .row(&oidc::EXCHANGED)
        .table(&identity_rows::IDENTITIES)
        .table(&identity_rows::FINISHED)
        .table(&identity_rows::DETAILS)
        .row(&options::OPTIONS)
        .table(&tokens::LINKS)
        .row(&imported::IMPORTED)
        .row(&imported::DELETED)
        .row(&waits::WRONG)
        .row(&waits::SUSPENDED_WAITS)
        .table(&sessions::RESTRICTED)
        .table(&session_ids::CURRENT)
        .table(&tokens::LINK_PROOFS)
}

fn internal(service: Service) -> Service {
    changes::add::<Account>(service)
        .names::<reservations::UserNames>()
        .reconcile(users::ACCOUNT.name(), reservations::report_shared_names)
        .restore_keeps_access(restores::access)
        .command(passwords::draw)
        .command(accounts::insert)
        .query(accounts::find)
        .query(accounts::show)
        .command(passwords::challenge)
        .command(passwords::admit)
        .command(passwords::rekey)
        .command(passwords::reset)
        .command(mails::allow)
        .command(tokens::issue)
        .query(mails::delivery)
        .command(mails::posted)
        .on_retain(mails::retain)
        .command(provider::keep)
        .command(redemption::click)
        .command(mails::refund)
        .query(access::grant)
        .query(access::identify)
        .handler(access::authenticate)
        .command(oidc::providers::save)
        .query(oidc::state::check)
        .query(oidc::recall)
        .command(oidc::remember)
        .command(oidc::resolve)
        .command(accounts::insert_verified)
        .command(oidc::identities::link)
        .command(oidc::identities::admit)
        .command(proof::prove)
        .command(session_length::set_end)
        .command(session_rules::session_opened)
        .command(guests::insert)
        .command(guests::admit)
        .command(guests::upgrade)
        .command(guests::expire)
        .command(accounts::delete_self)
        .command(announcements::user_deleted)
        .command(links::issue)
        .command(links::check)
        .command(links::spend)
        .command(links::admit)
        .command(oidc::linking::link_to_session)
        .query(oidc::apple::callback)
        .command(import::derive_ids)
        .command(import::insert)
        .command(waits::count)
        .query(second_factor::read_factors)
        .query(options::stored)
        .command(second_factor::restrict)
        .command(second_factor::confirm)
        .query(sessions::is_current_id)
        .command(sessions::adopt_id)
        .command(announcements::user_created)
        .route(&oidc::apple::CALLBACK, oidc::apple::callback_request)
        .route(&mails::VERIFY, |visit| Ok(ClickRequest { token: visit.param("token").into(), is_head: visit.is_head }))
}

fn refusals(service: Service) -> Service {
    const NO_USER: &[Reason] = &[MISSING_FIELD, NOT_FOUND];
    const NO_MAIL: &[Reason] =
        &[MISSING_FIELD, BAD_EMAIL, BAD_MAIL, MAIL_NOT_CONFIGURED, UNKNOWN_EMAIL, TOO_MANY_MAILS, MAIL_NOT_SENT];
    service
        .refuses::<CreateRequest>(&[
            MISSING_FIELD,
            BAD_USERNAME,
            BAD_EMAIL,
            SHORT_PASSWORD,
            WEAK_PASSWORD,
            BAD_HASH,
            ID_TAKEN,
            IN_FLIGHT,
            EMAIL_TAKEN,
            USERNAME_TAKEN,
            SIGN_UP_REFUSED,
            SIGN_UP_CHECK_FAILED,
        ])
        .refuses::<ReadRequest>(NO_USER)
        .refuses::<UpdateRequest>(&[
            MISSING_FIELD,
            BAD_USERNAME,
            BAD_EMAIL,
            NOT_FOUND,
            IN_FLIGHT,
            EMAIL_TAKEN,
            USERNAME_TAKEN,
        ])
        .refuses::<DeleteRequest>(NO_USER)
        .refuses::<SuspendRequest>(NO_USER)
        .refuses::<EventsRequest>(&[BAD_POSITION, POSITION_EXPIRED])
        .refuses::<UpdatePasswordRequest>(&[
            MISSING_FIELD,
            PASSWORDS_DIFFER,
            SHORT_PASSWORD,
            WEAK_PASSWORD,
            TOO_MANY_LOGINS,
            WRONG_CREDENTIALS,
        ])
        .refuses::<LoginRequest>(&[
            MISSING_FIELD,
            TOO_MANY_LOGINS,
            WRONG_CREDENTIALS,
            SUSPENDED,
            SECOND_FACTOR,
            SECOND_FACTOR_REQUIRED,
        ])
        .refuses::<LogoutRequest>(&[MISSING_FIELD])
        .refuses::<LogoutAllRequest>(&[MISSING_FIELD])
        .refuses::<ReadSessionRequest>(&[MISSING_FIELD, NOT_FOUND, SECOND_FACTOR_REQUIRED])
        .refuses::<ListSessionsRequest>(NO_USER)
        .refuses::<RevokeSessionRequest>(&[MISSING_FIELD])
        .refuses::<EnrollTotpRequest>(&[MISSING_FIELD, NOT_FOUND, EMAIL_NOT_VERIFIED])
        .refuses::<VerifyTotpRequest>(NO_USER)
        .refuses::<DisableTotpRequest>(NO_USER)
        .refuses::<SendVerificationEmailRequest>(NO_MAIL)
        .refuses::<VerifyEmailRequest>(&[MISSING_FIELD, BAD_TOKEN])
        .refuses::<SendPasswordResetEmailRequest>(NO_MAIL)
        .refuses::<ResetPasswordRequest>(&[MISSING_FIELD, PASSWORDS_DIFFER, SHORT_PASSWORD, WEAK_PASSWORD, BAD_TOKEN])
        .refuses::<SendMagicLinkRequest>(&[
            MISSING_FIELD,
            BAD_EMAIL,
            BAD_MAIL,
            MAIL_NOT_CONFIGURED,
            UNKNOWN_EMAIL,
            TOO_MANY_MAILS,
            MAIL_NOT_SENT,
            SECOND_FACTOR_REQUIRED,
        ])
        .refuses::<VerifyTokenRequest>(&[MISSING_FIELD])
        .refuses::<SetMailTemplateRequest>(&[MISSING_FIELD, BAD_MAIL])
        .refuses::<ListMailTemplatesRequest>(&[])
}

fn sign_in_refusals(service: Service) -> Service {
    service
        .refuses::<SignUpRequest>(&[
            MISSING_FIELD,
            BAD_USERNAME,
            BAD_EMAIL,
            SHORT_PASSWORD,
            WEAK_PASSWORD,
            PROFILE_TOO_LARGE,
            IN_FLIGHT,
            EMAIL_TAKEN,
            USERNAME_TAKEN,
            SESSION_ENDED,
            SIGN_UP_REFUSED,
            SIGN_UP_CHECK_FAILED,
        ])
        .refuses::<SignInRequest>(&[
            MISSING_FIELD,
            TOO_MANY_LOGINS,
            WRONG_CREDENTIALS,
            SUSPENDED,
            SECOND_FACTOR,
            SESSION_ENDED,
        ])
        .refuses::<RefreshRequest>(&[MISSING_FIELD, SESSION_ENDED])
        .refuses::<SetOidcProviderRequest>(&[MISSING_FIELD, BAD_PROVIDER])
        .refuses::<ListOidcProvidersRequest>(&[])
        .refuses::<DeleteOidcProviderRequest>(&[MISSING_FIELD])
        .refuses::<StartOidcRequest>(&[MISSING_FIELD, UNKNOWN_PROVIDER, BAD_REDIRECT_URL, BAD_PKCE])
        .refuses::<FinishOidcRequest>(&[
            MISSING_FIELD,
            BAD_PKCE,
            BAD_STATE,
            BAD_AUTHORIZATION_CODE,
            PROVIDER_FAILED,
            EMAIL_NOT_VERIFIED,
            EMAIL_TAKEN,
            IN_FLIGHT,
            SUSPENDED,
            SECOND_FACTOR,
            SESSION_ENDED,
            SIGN_UP_REFUSED,
            SIGN_UP_CHECK_FAILED,
        ])
}

fn optional_refusals(service: Service) -> Service {
    service
        .refuses::<SetSignInOptionsRequest>(&[BAD_OPTION])
        .refuses::<GetSignInOptionsRequest>(&[])
        .refuses::<SignInAsGuestRequest>(&[NOT_ENABLED, SESSION_ENDED, SIGN_UP_REFUSED, SIGN_UP_CHECK_FAILED])
        .refuses::<SendSignInLinkRequest>(&[
            MISSING_FIELD,
            NOT_ENABLED,
            BAD_REDIRECT_URL,
            BAD_EMAIL,
            MAIL_NOT_CONFIGURED,
            TOO_MANY_MAILS,
            MAIL_NOT_SENT,
        ])
        .refuses::<SignInWithLinkRequest>(&[
            MISSING_FIELD,
            NOT_ENABLED,
            BAD_TOKEN,
            PASSWORD_NEEDED,
            TOO_MANY_LOGINS,
            EMAIL_TAKEN,
            IN_FLIGHT,
            SUSPENDED,
            SECOND_FACTOR,
            SESSION_ENDED,
            SIGN_UP_REFUSED,
            SIGN_UP_CHECK_FAILED,
        ])
        .refuses::<LinkProviderRequest>(&[
            MISSING_FIELD,
            NOT_ENABLED,
            BAD_PKCE,
            BAD_STATE,
            BAD_AUTHORIZATION_CODE,
            PROVIDER_FAILED,
            IDENTITY_TAKEN,
            SESSION_ENDED,
            SIGN_IN_AGAIN,
            EMAIL_NOT_VERIFIED,
            TOO_MANY_IDENTITIES,
            IN_FLIGHT,
        ])
        .refuses::<ListLinkedProvidersRequest>(&[MISSING_FIELD, NOT_FOUND])
        .refuses::<UnlinkProviderRequest>(&[MISSING_FIELD])
        .refuses::<ImportRequest>(&[IN_FLIGHT])
        .refuses::<ExportPasswordsRequest>(&[])
        .refuses::<SetPasswordRequest>(&[MISSING_FIELD, SHORT_PASSWORD, WEAK_PASSWORD, NOT_FOUND, IS_GUEST])
}
