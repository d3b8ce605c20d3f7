//! The API types for email verification, password reset and magic links.

use super::{ANY_EMAIL, CODE, CONFIRM_PASSWORD, EMAIL, NEW_PASSWORD, SHORT, Session, TOKEN, URL, given};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use wire::Rfc3339;
use wire::limits::Bound;

const SUBJECT: Bound = given(998, "missing subject");
const TEXT: Bound = given(16 << 10, "missing text_content");
const ANY_SUBJECT: Bound = Bound::bytes(0, 998);
const ANY_TEXT: Bound = Bound::bytes(0, 16 << 10);
const RESET_CODE: Bound = given(64, "missing code");
const ADDRESS: Bound = given(256, "missing address");

wire::api_types! {
    /// Mail a user a link that verifies their address. The link works for 24 hours.
    ///
    /// Without `subject` and `text_content`, empty fields are taken from the `verification` template. An end user's
    /// mail always comes from the template, and goes to their own address.
    pub struct SendVerificationEmailRequest {
        /// The user's email address. An end user can leave it empty.
        #[schemars(transform = ANY_EMAIL.on())]
        pub email: String,
        /// The mail's subject.
        #[schemars(transform = ANY_SUBJECT.on())]
        pub subject: String,
        /// The plain text. `$micro_verification_link` is replaced by the link, and `$verification_token` by the token
        /// that VerifyEmail takes. Each may occur up to five times.
        #[schemars(transform = ANY_TEXT.on())]
        pub text_content: String,
        /// The URL to which the browser is sent on success. If it is empty, a line of text is shown.
        #[schemars(transform = URL.on())]
        pub redirect_url: String,
        /// The URL to which the browser is sent if the link is no longer valid. If it is empty, an error is shown.
        #[schemars(transform = URL.on())]
        pub failure_redirect_url: String,
        /// The sender's name.
        #[schemars(transform = SHORT.on())]
        pub from_name: String,
    }
}

/// Verify an address with the token from its link. This uses up the token.
///
/// If it is called with the user's own access token, it also proves that the user owns the address, so that database
/// access rules can use the address.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VerifyEmailRequest {
    /// The link's `token`.
    #[schemars(transform = TOKEN.on())]
    pub token: String,
}

wire::api_types! {
    /// Mail a user a code for ResetPassword. This cancels any earlier code.
    ///
    /// Without `subject` and `text_content`, empty fields are taken from the `password_reset` template. For an end user
    /// only `email` is read, and the reply does not say whether a mail was sent.
    pub struct SendPasswordResetEmailRequest {
        /// The user's email address.
        #[schemars(transform = EMAIL.on())]
        pub email: String,
        /// The mail's subject.
        #[schemars(transform = ANY_SUBJECT.on())]
        pub subject: String,
        /// The plain text. Every `$code` is replaced by the code.
        #[schemars(transform = ANY_TEXT.on())]
        pub text_content: String,
        /// The sender's name.
        #[schemars(transform = SHORT.on())]
        pub from_name: String,
        /// The lifetime of the code in seconds. The default is 1800.
        #[schemars(transform = Bound::up_to(86_400).on())]
        pub expiration: i64,
    }
}

/// Set a new password with a mailed code. All sessions of the user end.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResetPasswordRequest {
    /// The user's email address.
    #[schemars(transform = EMAIL.on())]
    pub email: String,
    /// The mailed code. It works once. If `growing_waits` is off, five wrong attempts cancel it.
    #[schemars(transform = RESET_CODE.on())]
    pub code: String,
    /// The new password, with at least 8 characters.
    #[schemars(transform = NEW_PASSWORD.on())]
    pub new_password: String,
    /// The new password again.
    #[schemars(transform = CONFIRM_PASSWORD.on())]
    pub confirm_password: String,
}

/// Mail a user a link to your site that logs them in once, within 10 minutes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SendMagicLinkRequest {
    /// The user's email address.
    #[schemars(transform = EMAIL.on())]
    pub email: String,
    /// The mail's subject.
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// The plain text. `$micro_verification_link` is replaced by `https://ADDRESS/ENDPOINT/TOKEN`, and may occur up to
    /// five times.
    #[schemars(transform = TEXT.on())]
    pub text_content: String,
    /// The sender's name.
    #[schemars(transform = SHORT.on())]
    pub from_name: String,
    /// Your site, such as `www.example.com` or `http://localhost:3000`.
    #[schemars(transform = ADDRESS.on())]
    pub address: String,
    /// The path on your site that passes the token to VerifyToken.
    #[schemars(transform = SHORT.on())]
    pub endpoint: String,
}

/// Log in with the token from a magic link. A bad token is not an error, so check `is_valid`.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VerifyTokenRequest {
    /// The last segment of the link.
    #[schemars(transform = TOKEN.on())]
    pub token: String,
    /// The code from the user's authenticator app, or a recovery code. It is needed only if the user has an app.
    #[schemars(transform = CODE.on())]
    pub code: String,
}

/// Whether the user is logged in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VerifyTokenResponse {
    /// Whether the token was valid. If so, it is now used up.
    pub is_valid: bool,
    /// The new session, if the token was valid.
    pub session: Option<Session>,
    /// The reason why the login failed, or empty.
    pub message: String,
}

/// Read the mails that were stored instead of sent, as in `commons dev`.
///
/// The outbox keeps the last 100 mails for a day.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OutboxRequest {
    /// List only mails to this address. Leave it empty to list all mails.
    #[schemars(transform = ANY_EMAIL.on())]
    pub to: String,
}

/// A mail to a user.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Mail {
    /// The recipient.
    #[schemars(transform = ANY_EMAIL.on())]
    pub to: String,
    /// The sender's name.
    #[schemars(transform = SHORT.on())]
    pub from_name: String,
    /// The subject.
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// The plain text, with the link or code inserted.
    #[schemars(transform = Bound::bytes(0, 60 << 10).on())]
    pub text: String,
    /// The time at which the mail was stored.
    pub sent: Rfc3339,
}

/// The mails in the outbox.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OutboxResponse {
    /// The mails, newest first.
    pub mails: Vec<Mail>,
}

hidden!(VerifyEmailRequest, ResetPasswordRequest, VerifyTokenRequest, Mail);
