//! What is proved by mail: an address, the right to a new password, a login.

use super::{ANY_EMAIL, CODE, CONFIRM_PASSWORD, EMAIL, NEW_PASSWORD, SHORT, Session, TOKEN, URL, given};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use wire::Rfc3339;
use wire::limits::Bound;

const SUBJECT: Bound = given(998, "missing subject");
const TEXT: Bound = given(16 << 10, "missing text_content");
const RESET_CODE: Bound = given(64, "missing code");
const ADDRESS: Bound = given(256, "missing address");

/// Mail a user a link that verifies the address. It works once, for 24 hours.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SendVerificationEmailRequest {
    /// the user's email
    #[schemars(transform = EMAIL.on())]
    pub email: String,
    /// the mail's subject
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// plain text; `$micro_verification_link` becomes the link, up to five times
    #[schemars(transform = TEXT.on())]
    pub text_content: String,
    /// where the browser goes on success; empty = a line of text
    #[schemars(transform = URL.on())]
    pub redirect_url: String,
    /// where it goes if the link is used or expired; empty = an error
    #[schemars(transform = URL.on())]
    pub failure_redirect_url: String,
    /// the sender's name
    #[schemars(transform = SHORT.on())]
    pub from_name: String,
}

/// Verify an address by the token of its link, as following the link does.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VerifyEmailRequest {
    /// the link's `token`
    #[schemars(transform = TOKEN.on())]
    pub token: String,
}

/// Mail a user a code for ResetPassword. The code before it is void.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SendPasswordResetEmailRequest {
    /// the user's email
    #[schemars(transform = EMAIL.on())]
    pub email: String,
    /// the mail's subject
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// plain text; every `$code` becomes the code
    #[schemars(transform = TEXT.on())]
    pub text_content: String,
    /// the sender's name
    #[schemars(transform = SHORT.on())]
    pub from_name: String,
    /// seconds the code lives; 0 = 1800
    #[schemars(transform = Bound::up_to(86_400).on())]
    pub expiration: i64,
}

/// Set a new password with a mailed code. All sessions of the user end.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResetPasswordRequest {
    /// the user's email
    #[schemars(transform = EMAIL.on())]
    pub email: String,
    /// it works once; five wrong tries void it
    #[schemars(transform = RESET_CODE.on())]
    pub code: String,
    /// at least 8 characters
    #[schemars(transform = NEW_PASSWORD.on())]
    pub new_password: String,
    /// the new password again
    #[schemars(transform = CONFIRM_PASSWORD.on())]
    pub confirm_password: String,
}

/// Mail a user a link to your site that logs in without a password: once, within 15 minutes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SendMagicLinkRequest {
    /// the user's email
    #[schemars(transform = EMAIL.on())]
    pub email: String,
    /// the mail's subject
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// plain text; `$micro_verification_link` becomes `https://ADDRESS/ENDPOINT/TOKEN`, up to five times
    #[schemars(transform = TEXT.on())]
    pub text_content: String,
    /// the sender's name
    #[schemars(transform = SHORT.on())]
    pub from_name: String,
    /// your site, as `www.example.com` or `http://localhost:3000`
    #[schemars(transform = ADDRESS.on())]
    pub address: String,
    /// the path there that hands the token to VerifyToken
    #[schemars(transform = SHORT.on())]
    pub endpoint: String,
}

/// Log in by the token of a magic link. A bad token is no error: see `is_valid`.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VerifyTokenRequest {
    /// the link's last part
    #[schemars(transform = TOKEN.on())]
    pub token: String,
    /// for a user with an authenticator app: its code, or a recovery code
    #[schemars(transform = CODE.on())]
    pub code: String,
}

/// Whether the user is logged in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VerifyTokenResponse {
    /// the token was good, and is used now
    pub is_valid: bool,
    /// the new session, if so
    pub session: Option<Session>,
    /// why not, otherwise
    pub message: String,
}

/// Read the mails that were kept instead of sent, as `commons dev` does: the last 100, for a day.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OutboxRequest {
    /// only mails to this address; empty = all
    #[schemars(transform = ANY_EMAIL.on())]
    pub to: String,
}

/// A mail to a user.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Mail {
    /// the recipient
    #[schemars(transform = ANY_EMAIL.on())]
    pub to: String,
    /// the sender's name
    #[schemars(transform = SHORT.on())]
    pub from_name: String,
    /// its subject
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// plain text, with link or code filled in
    #[schemars(transform = Bound::bytes(0, 60 << 10).on())]
    pub text: String,
    /// when it was written
    pub sent: Rfc3339,
}

/// The kept mails.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OutboxResponse {
    /// newest first
    pub mails: Vec<Mail>,
}

hidden!(VerifyEmailRequest, ResetPasswordRequest, VerifyTokenRequest, Mail);
