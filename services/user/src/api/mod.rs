//! The public API of the `user` service: its endpoints, error reasons, requests and responses.

mod access;
mod accounts;
pub(super) mod entity_keys;
mod import;
pub(super) mod internal;
pub(super) mod internal_erasure;
pub(super) mod internal_oidc;
pub(super) mod internal_policy;
pub(super) mod internal_sign_in;
mod mails;
mod oidc;
mod sessions;
mod sign_in;
mod templates;

pub use access::*;
pub use accounts::*;
pub use import::*;
pub use mails::*;
pub use oidc::*;
pub use service_otp::{EnrollResponse, VerifyResponse};
pub use service_support_common::changes::{BAD_POSITION, POSITION_EXPIRED};
pub use sessions::*;
pub use sign_in::*;
pub use templates::*;

use entity_keys::{of_id, of_token};
use internal::*;
use internal_erasure::*;
use internal_oidc::*;
use internal_policy::*;
use internal_sign_in::*;
use sdk::EndUser;
use sdk::public::Served;
use service_support_common::user_tables::SETTINGS;
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { user [BuiltIn, SignsIn]:
    [Grantable] sensitive Handler Create(CreateRequest) -> AccountResponse;
    [Grantable] reads Handler Read(ReadRequest) -> AccountResponse;
    [Grantable, Overwrites, IgnoresReadOnly(&["created", "updated", "verified", "verification_date", "suspended"])]
    settles Command Update(UpdateRequest) -> Done, key(|r: &UpdateRequest| of_id(&r.id), "id");
    [Grantable] frees settles Command Delete(DeleteRequest) -> Done, key(|r: &DeleteRequest| of_id(&r.id), "id");
    [Grantable] Gather List(ListRequest) -> ListResponse, page(users: Account, 25..1000, offset);
    [Grantable, RestoreStep]
    Command Suspend(SuspendRequest) -> Done, key(|r: &SuspendRequest| of_id(&r.user_id), "user_id");
    [Grantable, NeverEmpty("id")] reads Stream Events(EventsRequest) -> EventsResponse;

    [Grantable, Overwrites] sensitive Handler UpdatePassword(UpdatePasswordRequest) -> Done;
    [Grantable, RevealsCredentials] sensitive Handler Login(LoginRequest) -> LoginResponse;
    [Grantable]
    frees sensitive Command Logout(LogoutRequest) -> Done, key(|r: &LogoutRequest| of_token(&r.session_id), "the session's user");
    [Grantable]
    frees Command LogoutAll(LogoutAllRequest) -> Done, key(|r: &LogoutAllRequest| of_id(&r.user_id), "user_id");
    [Grantable]
    sensitive Query ReadSession(ReadSessionRequest) -> ReadSessionResponse, key(|r: &ReadSessionRequest| of_token(&r.session_id), "the session's user");
    [Grantable]
    Query ListSessions(ListSessionsRequest) -> ListSessionsResponse, key(|r: &ListSessionsRequest| of_id(&r.user_id), "user_id");
    [Grantable]
    frees Command RevokeSession(RevokeSessionRequest) -> Done, key(|r: &RevokeSessionRequest| of_id(&r.user_id), "user_id");
    [Grantable, RevealsCredentials]
    sensitive Command EnrollTotp(EnrollTotpRequest) -> EnrollResponse, key(|r: &EnrollTotpRequest| of_id(&r.user_id), "user_id");
    [Grantable]
    sensitive Command VerifyTotp(VerifyTotpRequest) -> VerifyResponse, key(|r: &VerifyTotpRequest| of_id(&r.user_id), "user_id");
    [Grantable, Overwrites]
    frees Command DisableTotp(DisableTotpRequest) -> Done, key(|r: &DisableTotpRequest| of_id(&r.user_id), "user_id");

    [Grantable, SpendsMoney] Handler SendVerificationEmail(SendVerificationEmailRequest) -> Done;
    [Grantable]
    sensitive Command VerifyEmail(VerifyEmailRequest) -> Done, key(|r: &VerifyEmailRequest| of_token(&r.token), "the token's user");
    [Grantable, SpendsMoney] Handler SendPasswordResetEmail(SendPasswordResetEmailRequest) -> Done;
    [Grantable, Overwrites] sensitive Handler ResetPassword(ResetPasswordRequest) -> Done;
    [Grantable, SpendsMoney] Handler SendMagicLink(SendMagicLinkRequest) -> Done;
    [Grantable, RevealsCredentials]
    sensitive Command VerifyToken(VerifyTokenRequest) -> VerifyTokenResponse, key(|r: &VerifyTokenRequest| of_token(&r.token), "the token's user");
    // This is a command because the mails hold reset codes, which a read-only token must not get.
    [Grantable, RevealsCredentials, NeverEmpty("to")]
    sensitive Command Outbox(OutboxRequest) -> OutboxResponse, key(|_| OUTBOX.into(), "the outbox");

    [Grantable, RevealsCredentials] sensitive Handler SignUp(SignUpRequest) -> SignInResponse;
    [Grantable, RevealsCredentials] sensitive Handler SignIn(SignInRequest) -> SignInResponse;
    [Grantable, RevealsCredentials] sensitive reads Handler Refresh(RefreshRequest) -> SignInResponse;

    [ChangesDefinitions, Overwrites]
    Command SetMailTemplate(SetMailTemplateRequest) -> Done, key(|_| SETTINGS.into(), "the settings");
    [Grantable]
    Query ListMailTemplates(ListMailTemplatesRequest) -> ListMailTemplatesResponse, key(|_| SETTINGS.into(), "the settings");

    [ChangesDefinitions, Overwrites] sensitive Handler SetOidcProvider(SetOidcProviderRequest) -> Done;
    [Grantable]
    Query ListOidcProviders(ListOidcProvidersRequest) -> ListOidcProvidersResponse, key(|_| SETTINGS.into(), "the settings");
    [ChangesDefinitions]
    frees Command DeleteOidcProvider(DeleteOidcProviderRequest) -> Done, key(|_| SETTINGS.into(), "the settings");
    [Grantable] Query StartOidc(StartOidcRequest) -> StartOidcResponse, key(|_| SETTINGS.into(), "the settings");
    [Grantable, RevealsCredentials] sensitive Handler FinishOidc(FinishOidcRequest) -> SignInResponse;

    [ChangesDefinitions, Overwrites]
    Command SetSignInOptions(SetSignInOptionsRequest) -> Done, key(|_| SETTINGS.into(), "the settings");
    [Grantable]
    Query GetSignInOptions(GetSignInOptionsRequest) -> GetSignInOptionsResponse, key(|_| SETTINGS.into(), "the settings");
    [Grantable, RevealsCredentials, SignsInWithoutSecret]
    sensitive Handler SignInAsGuest(SignInAsGuestRequest) -> SignInResponse;
    [Grantable, SpendsMoney] sensitive Handler SendSignInLink(SendSignInLinkRequest) -> Done;
    [Grantable, RevealsCredentials] sensitive Handler SignInWithLink(SignInWithLinkRequest) -> SignInResponse;
    [Grantable] sensitive Handler LinkProvider(LinkProviderRequest) -> Done;
    [Grantable]
    Query ListLinkedProviders(ListLinkedProvidersRequest) -> ListLinkedProvidersResponse, key(|r: &ListLinkedProvidersRequest| of_id(&r.user_id), "user_id");
    [Grantable]
    frees settles Command UnlinkProvider(UnlinkProviderRequest) -> Done, key(|r: &UnlinkProviderRequest| of_id(&r.user_id), "user_id");
    [Grantable, Overwrites] sensitive Handler Import(ImportRequest) -> ImportResponse;

    // The node allows this only with the scope `admin`.
    // Only `admin` could read password hashes before this endpoint existed, so no older token gains that right.
    [NeedsAdmin, RevealsCredentials]
    sensitive Handler ExportPasswords(ExportPasswordsRequest) -> ExportPasswordsResponse;
    internal sensitive Query ReadPassword(ReadPasswordRequest) -> ExportPasswordsResponse, key key;
    [Grantable, Overwrites] sensitive Handler SetPassword(SetPasswordRequest) -> Done;
    internal sensitive Command StorePassword(StorePasswordRequest) -> Done, key key;

    internal sensitive Command Draw(DrawRequest) -> Drawn, key new;
    internal settles Command Insert(InsertRequest) -> AccountResponse, key(|r: &InsertRequest| of_id(&r.id), "id");
    internal Query Find(FindRequest) -> Found, key name;
    internal Query Show(ShowRequest) -> AccountResponse, key key;
    internal sensitive Command Challenge(ChallengeRequest) -> Challenge, key key;
    internal sensitive Command Admit(AdmitRequest) -> Admitted, key key;
    internal sensitive Command Rekey(RekeyRequest) -> Verdict, key key;
    internal sensitive Command Reset(ResetRequest) -> Verdict, key key;
    internal Command Allow(AllowRequest) -> Found, key name;
    internal sensitive Command Issue(IssueRequest) -> Issued, key key;
    internal Query Delivery(DeliveryRequest) -> Delivery, key key;
    internal sensitive Command Posted(PostedRequest) -> Done, key key;
    internal sensitive Command Keep(KeepRequest) -> Done, key(|_| OUTBOX.into(), "the outbox");
    internal sensitive Command Click(ClickRequest) -> Served, key(|r: &ClickRequest| of_token(&r.token), "the token's user");
    internal Command RefundMail(RefundMailRequest) -> Done, key(|r: &RefundMailRequest| r.name.clone(), "name");
    internal sensitive Query Grant(GrantRequest) -> SignInResponse, key(|r: &GrantRequest| of_token(&r.session_id), "the session's user");
    internal sensitive Query Identify(IdentifyRequest) -> EndUser, key(|r: &IdentifyRequest| of_token(&r.credential), "the token's user");
    internal sensitive Command SaveProvider(SaveProviderRequest) -> Done, key(|_| SETTINGS.into(), "the settings");
    internal sensitive Query CheckState(CheckStateRequest) -> Started, key(|_| SETTINGS.into(), "the settings");
    internal Query Recall(RecallRequest) -> Identity, key attempt;
    internal Command Remember(RememberRequest) -> Drawn, key attempt;
    internal Command Resolve(ResolveRequest) -> Found, key name;
    internal settles Command InsertVerified(InsertVerifiedRequest) -> Done, key(|r: &InsertVerifiedRequest| of_id(&r.id), "id");
    internal settles Command Link(LinkRequest) -> Done, key key;
    internal sensitive Command AdmitIdentity(AdmitIdentityRequest) -> Admitted, key key;
    internal sensitive Command Prove(ProveRequest) -> Done, key(|r: &ProveRequest| of_token(&r.token), "the token's user");
    internal Command SetSessionEnd(SetSessionEndRequest) -> Done, key key;
    internal Command SessionOpened(SessionOpenedRequest) -> Done, key(|_| SETTINGS.into(), "the settings");
    internal settles Command InsertGuest(InsertGuestRequest) -> Done, key(|r: &InsertGuestRequest| of_id(&r.id), "id");
    internal sensitive Command AdmitGuest(AdmitGuestRequest) -> LoginResponse, key key;
    internal settles Command UpgradeGuest(UpgradeGuestRequest) -> Verdict, key key;
    internal Command ExpireGuest(ExpireGuestRequest) -> Done, key key;
    internal frees settles Command DeleteSelf(DeleteSelfRequest) -> Done, key key;
    internal frees Command UserDeleted(UserDeletedRequest) -> Done, key(|_| SETTINGS.into(), "the settings");
    internal sensitive Command IssueLink(IssueLinkRequest) -> Issued, key name;
    internal Command CheckLink(CheckLinkRequest) -> CheckedLink, key name;
    internal Command SpendLink(SpendLinkRequest) -> Done, key name;
    internal sensitive Command AdmitByLink(AdmitByLinkRequest) -> Admitted, key key;
    internal settles Command LinkToSession(LinkToSessionRequest) -> Done, key key;
    internal sensitive Query Callback(CallbackRequest) -> Served, key(|_| SETTINGS.into(), "the settings");
    internal Command DeriveIds(DeriveIdsRequest) -> DerivedIds, key(|_| SETTINGS.into(), "the settings");
    internal settles Command InsertImported(InsertImportedRequest) -> Verdict, key(|r: &InsertImportedRequest| of_id(&r.id), "id");
    internal Command CountGuess(CountGuessRequest) -> Done, key key;
    internal Query ReadFactors(ReadFactorsRequest) -> Factors, key key;
    internal Query StoredOptions(StoredOptionsRequest) -> StoredOptions, key(|_| SETTINGS.into(), "the settings");
    internal Command Restrict(RestrictRequest) -> Done, key key;
    internal sensitive Command ConfirmTotp(ConfirmTotpRequest) -> VerifyResponse, key key;
    internal sensitive Query IsCurrentId(IsCurrentIdRequest) -> Verdict, key(|r: &IsCurrentIdRequest| of_token(&r.session_id), "the session's user");
    internal frees sensitive Command AdoptId(AdoptIdRequest) -> Verdict, key(|r: &AdoptIdRequest| of_token(&r.session_id), "the session's user");
    internal frees Command UserCreated(UserCreatedRequest) -> Done, key(|_| SETTINGS.into(), "the settings");
    internal frees Command ListFollowers(ListFollowersRequest) -> Done, key(|_| SETTINGS.into(), "the settings");
    internal frees Command FollowersListed(FollowersListedRequest) -> Done, key(|r: &FollowersListedRequest| r.attempt.key.clone(), "the user");
    internal frees Command RetryErasure(RetryErasureRequest) -> Done, key(|r: &RetryErasureRequest| r.attempt.key.clone(), "the user");
    internal frees Command CheckRecord(CheckRecordRequest) -> Done, key(|r: &CheckRecordRequest| of_id(&r.id), "id");
}

const OUTBOX: &str = "outbox";

/// A required field is empty. The detail names it.
pub const MISSING_FIELD: Reason = Reason::bad_request("missing_field");
pub const BAD_EMAIL: Reason = Reason::bad_request("bad_email");
pub const BAD_USERNAME: Reason = Reason::bad_request("bad_username");
pub const SHORT_PASSWORD: Reason = Reason::bad_request("short_password");
/// `confirm_password` is not `new_password`.
pub const PASSWORDS_DIFFER: Reason = Reason::bad_request("passwords_differ");
/// `password_hash` is malformed, costs too much to check, or was given together with a password.
pub const BAD_HASH: Reason = Reason::bad_request("bad_hash");
pub const ID_TAKEN: Reason = Reason::bad_request("id_taken");
pub const EMAIL_TAKEN: Reason = Reason::bad_request("email_taken");
pub const USERNAME_TAKEN: Reason = Reason::bad_request("username_taken");
/// Another call is changing this user's email address or username, or the records of the id's last user are still being
/// deleted. Try again.
pub const IN_FLIGHT: Reason = Reason::conflict("in_flight");
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The password is wrong or there is no such user. The error does not say which.
pub const WRONG_CREDENTIALS: Reason = Reason::unauthorized("wrong_credentials");
/// The password is right, and the code of the user's authenticator app is missing or wrong.
pub const SECOND_FACTOR: Reason = Reason::unauthorized("second_factor");
/// A magic link would remove the user's password, and `password` is missing or wrong.
pub const PASSWORD_NEEDED: Reason = Reason::unauthorized("password_needed");
pub const SUSPENDED: Reason = Reason::forbidden("user_suspended");
/// Five logins have failed within a minute or, with `growing_waits`, in a row.
pub const TOO_MANY_LOGINS: Reason = Reason::too_many("too_many_logins");
/// Five mails have been sent to this address within an hour, or the visitor has used their share of the allowance.
pub const TOO_MANY_MAILS: Reason = Reason::too_many("too_many_mails");
pub const UNKNOWN_EMAIL: Reason = Reason::bad_request("unknown_email");
/// A token or reset code is wrong, used or expired.
pub const BAD_TOKEN: Reason = Reason::bad_request("bad_token");
/// A header, the text or a URL of the mail cannot be sent. The detail names the field.
pub const BAD_MAIL: Reason = Reason::bad_request("bad_mail");
/// The cluster has no mail provider, and the node was started without `--mail`.
pub const MAIL_NOT_CONFIGURED: Reason = Reason::unavailable("mail_not_configured");
/// The provider did not accept the mail, and its token is cancelled. If the outcome is `unknown`, the provider may have
/// accepted it, and the token stays valid.
pub const MAIL_NOT_SENT: Reason = Reason { code: 502, word: "mail_not_sent" };
/// The session has expired or was ended, or its user is suspended or deleted.
pub const SESSION_ENDED: Reason = Reason::unauthorized("session_ended");
/// The access token is damaged, or was issued by another account or cluster.
pub const BAD_ACCESS_TOKEN: Reason = Reason::unauthorized("bad_access_token");
/// A profile that an end user sets is larger than 8 KiB.
pub const PROFILE_TOO_LARGE: Reason = Reason::bad_request("profile_too_large");
/// The call needs a verified email address.
pub const EMAIL_NOT_VERIFIED: Reason = Reason::forbidden("email_not_verified");
/// An end user can change their second factor or providers, or delete themselves, only within 10 minutes of signing in.
pub const SIGN_IN_AGAIN: Reason = Reason::forbidden("sign_in_again");
/// A provider's settings or its discovery document cannot be used. The detail says why.
pub const BAD_PROVIDER: Reason = Reason::bad_request("bad_provider");
/// The account has no OpenID Connect provider of this name.
pub const UNKNOWN_PROVIDER: Reason = Reason::not_found("unknown_provider");
/// `redirect_url` is not one of the provider's `redirect_urls`, or of the `magic_link_urls`.
pub const BAD_REDIRECT_URL: Reason = Reason::bad_request("bad_redirect_url");
/// `code_challenge` or `code_verifier` is malformed.
pub const BAD_PKCE: Reason = Reason::bad_request("bad_pkce");
/// `state` has expired or belongs to another `code_verifier`, or its provider has been changed.
pub const BAD_STATE: Reason = Reason::bad_request("bad_state");
/// The provider's authorization code is wrong, used or expired.
pub const BAD_AUTHORIZATION_CODE: Reason = Reason::bad_request("bad_authorization_code");
/// The OpenID Connect provider could not be reached, refused the client's credentials or sent an invalid ID token.
pub const PROVIDER_FAILED: Reason = Reason { code: 502, word: "oidc_provider_failed" };
/// The call needs a sign-in option that is off. The detail names it.
pub const NOT_ENABLED: Reason = Reason::forbidden("not_enabled");
/// A sign-in option has a value that cannot be used. The detail names it.
pub const BAD_OPTION: Reason = Reason::bad_request("bad_option");
/// The account at the provider is linked to another user.
pub const IDENTITY_TAKEN: Reason = Reason::conflict("identity_taken");
/// The user has 32 linked providers.
pub const TOO_MANY_IDENTITIES: Reason = Reason::conflict("too_many_identities");
/// An imported user's `created` is negative or in the future.
pub const BAD_CREATED: Reason = Reason::bad_request("bad_created");
/// The user is a guest, and gets a password by signing up.
pub const IS_GUEST: Reason = Reason::conflict("user_is_guest");
/// The new password is common, resembles the user's name or contains a forbidden word. The detail says which.
pub const WEAK_PASSWORD: Reason = Reason::bad_request("weak_password");
/// The code that `before_sign_up` names has refused the user. The detail is its message.
pub const SIGN_UP_REFUSED: Reason = Reason::forbidden("sign_up_refused");
/// The code that `before_sign_up` names has failed or gave no answer.
pub const SIGN_UP_CHECK_FAILED: Reason = Reason { code: 502, word: "sign_up_check_failed" };

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (ID_TAKEN, "Another user has this id. Leave `id` out to get a new one."),
    (EMAIL_TAKEN, "Another user has this email address. Log in with user.Login, or reset the password."),
    (USERNAME_TAKEN, "Another user has this username. Choose a different one."),
    (NOT_FOUND, "The user or session does not exist. A session also disappears when it expires or its user logs out."),
    (SUSPENDED, "The user is suspended. Lift the suspension with user.Suspend."),
    (BAD_TOKEN, "A code works once and for a limited time. Request a new email and use the code in it."),
    (NOT_ENABLED, "Turn it on with user.SetSignInOptions."),
    (MAIL_NOT_CONFIGURED, "Add a mail server with `commons config set email.smtp_url`."),
];

const fn given(bytes: usize, detail: &'static str) -> Bound {
    Bound::bytes(1, bytes).missing(MISSING_FIELD, detail)
}

const ID: Bound = given(256, "missing user id");
const EMAIL: Bound = given(320, "missing email");
const TOKEN: Bound = given(512, "missing token");
const NEW_PASSWORD: Bound = given(256, "missing new_password");
const CONFIRM_PASSWORD: Bound = given(256, "missing confirm_password");
const ANY_EMAIL: Bound = Bound::bytes(0, 320);
const SHORT: Bound = Bound::bytes(0, 256);
const CODE: Bound = Bound::bytes(0, 64);
const URL: Bound = Bound::bytes(0, 1024);
const PROOF: Bound = Bound::bytes(0, 8 << 10);
const PROFILE: Bound = Bound::entries(0, 64).names(&Bound::chars(0, 64)).each(&Bound::bytes(0, 1024));
