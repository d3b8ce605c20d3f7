//! The public API of the `otp` service: its endpoints, error reasons, requests and responses.

use internal::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { otp [BuiltIn]:
    [Grantable, RevealsCredentials, ReplyExpires]
    sensitive Command Generate(GenerateRequest) -> GenerateResponse, key(|r: &GenerateRequest| trimmed(&r.id), "id, trimmed");
    [Grantable]
    sensitive Command Validate(ValidateRequest) -> ValidateResponse, key(|r: &ValidateRequest| trimmed(&r.id), "id, trimmed");
    [Grantable, RevealsCredentials, ReplyKeptFor(3600)]
    sensitive Command Enroll(EnrollRequest) -> EnrollResponse, key(|r: &EnrollRequest| trimmed(&r.id), "id, trimmed");
    [Grantable]
    sensitive Command Verify(VerifyRequest) -> VerifyResponse, key(|r: &VerifyRequest| trimmed(&r.id), "id, trimmed");
    [Grantable]
    frees sensitive Command Unenroll(UnenrollRequest) -> UnenrollResponse, key(|r: &UnenrollRequest| trimmed(&r.id), "id, trimmed");
    [Grantable, SpendsMoney, ReplyExpires] sensitive Handler Send(SendRequest) -> SendResponse;
    internal sensitive Command Draw(DrawRequest) -> GenerateResponse, key(|r: &DrawRequest| trimmed(&r.options.id), "id, trimmed");
    internal sensitive Command Store(StoreRequest) -> StoreResponse, key(|r: &StoreRequest| trimmed(&r.id), "id, trimmed");
}

fn trimmed(id: &str) -> String {
    id.trim().to_string()
}

/// The number of wrong attempts that cancels a code.
pub const ATTEMPTS: u8 = 5;
/// The most codes that can be generated for one id within a minute.
pub const PER_MINUTE: usize = 10;

/// The id is empty or blank.
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
/// The code is empty or blank.
pub const MISSING_CODE: Reason = Reason::bad_request("missing_code");
/// The size is not from 4 to 10.
pub const BAD_SIZE: Reason = Reason::bad_request("bad_size");
/// The expiry is less than 10 seconds or more than a day.
pub const BAD_EXPIRY: Reason = Reason::bad_request("bad_expiry");
/// There is no such alphabet.
pub const BAD_ALPHABET: Reason = Reason::bad_request("bad_alphabet");
/// The recipient is neither an email address nor a phone number.
pub const BAD_RECIPIENT: Reason = Reason::bad_request("bad_recipient");
/// The text of a message has no `$code`.
pub const BAD_TEXT: Reason = Reason::bad_request("bad_text");
/// [`PER_MINUTE`] codes were generated within a minute. The error says when to try again.
pub const TOO_MANY: Reason = Reason::too_many("too_many_codes");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] =
    &[(MISSING_ID, "Set `id` to the user, email address or phone number that the code is for.")];

const ID: Bound = Bound::bytes(1, 256).missing(MISSING_ID, "missing id");
const CODE: Bound = Bound::bytes(1, 64).missing(MISSING_CODE, "missing code");
const SIZE: Bound = Bound::up_to(10).refused(BAD_SIZE, BAD_SIZE_DETAIL);
const EXPIRY: Bound = Bound::up_to(86_400).refused(BAD_EXPIRY, BAD_EXPIRY_DETAIL);
const PURPOSE: Bound = Bound::bytes(0, 64);
const ALPHABET: Bound = Bound::bytes(0, 16);
const LABEL: Bound = Bound::bytes(0, 64);
pub(super) const BAD_SIZE_DETAIL: &str = "size must be 4-10";
pub(super) const BAD_EXPIRY_DETAIL: &str = "expiry must be 10-86400 seconds";

/// Generate a one-time code for you to deliver. It replaces the id's previous code.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GenerateRequest {
    /// The id, email address or user that the code is for. Surrounding spaces are ignored, but case matters.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The number of characters, from 4 to 10. The default is 6.
    #[schemars(transform = SIZE.on())]
    pub size: i64,
    /// The lifetime in seconds, from 10 to 86,400. The default is 60.
    #[schemars(transform = EXPIRY.on())]
    pub expiry: i64,
    /// What the code is for, such as `login`. An id can have one code for each purpose.
    #[schemars(transform = PURPOSE.on())]
    pub purpose: String,
    /// The alphabet: `digits` (the default), `letters` (A-Z) or `base32` (digits and letters without I, L, O and U).
    #[schemars(transform = ALPHABET.on())]
    pub alphabet: String,
}

/// The code.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GenerateResponse {
    /// The code, including any leading zeros.
    pub code: String,
    /// The time at which the code expires.
    pub expires_at: Rfc3339,
    /// The number of wrong attempts that cancels the code.
    pub attempts_left: i32,
}

/// Check a code. A code works only once.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ValidateRequest {
    /// The id that the code was generated for.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The code to check. Surrounding spaces and case are ignored.
    #[schemars(transform = CODE.on())]
    pub code: String,
    /// The purpose that the code was generated for.
    #[schemars(transform = PURPOSE.on())]
    pub purpose: String,
}

/// The result of the check. It gives no reason, so that callers cannot learn which ids have codes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ValidateResponse {
    /// Whether the code is right and still valid.
    pub success: bool,
}

/// Set up an authenticator app for an id.
///
/// The app takes effect once Verify has accepted one of its codes. Until then, the previous app stays in effect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EnrollRequest {
    /// The id that will own the app. Surrounding spaces are ignored, but case matters.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The name of your product, for the app to show.
    #[schemars(transform = LABEL.on())]
    pub issuer: String,
    /// The account name for the app to show. The default is the id.
    #[schemars(transform = LABEL.on())]
    pub account: String,
}

/// The secret for the app, and recovery codes for its owner. They are shown only once.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EnrollResponse {
    /// The shared secret in base32, for typing into the app.
    pub secret: String,
    /// The secret as an otpauth URI, for showing as a QR code. It specifies TOTP with SHA-1, 6 digits and 30 seconds.
    pub uri: String,
    /// Ten codes that Verify accepts instead of the app's, once each.
    pub recovery_codes: Vec<String>,
    /// The time by which Verify must accept a first code.
    pub expires_at: Rfc3339,
}

/// Check a code from the authenticator app, or a recovery code. Each works only once.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VerifyRequest {
    /// The id that owns the app.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The code to check. Spaces, hyphens and case are ignored.
    #[schemars(transform = CODE.on())]
    pub code: String,
}

/// The result of the check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VerifyResponse {
    /// Whether the code is right and unused, and the app is not locked by too many wrong codes.
    pub success: bool,
    /// Whether the code was a recovery code.
    pub recovery: bool,
    /// The number of recovery codes left, after a success.
    pub recovery_left: i32,
}

/// Remove an id's authenticator app and recovery codes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UnenrollRequest {
    /// The id that owns the app. It is not an error if it has none.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The app is removed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnenrollResponse {}

api_types! {
    /// Generate a one-time code and send it by email or SMS. It replaces the id's previous code.
    ///
    /// The reply does not contain the code. If it is certain that the message was not sent, the previous code stays
    /// valid, and the call returns the error of the `email` or `sms` service.
    pub struct SendRequest {
        /// The id, email address or user that the code is for. Surrounding spaces are ignored, but case matters.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// An email address, or a phone number such as `+44 7700 900123`. The default is the id.
        #[schemars(transform = Bound::bytes(0, 320).on())]
        pub to: String,
        /// The sender's name, which an SMS requires.
        #[schemars(transform = LABEL.on())]
        pub from: String,
        /// The subject of a mail. The default is `Your code`.
        #[schemars(transform = Bound::bytes(0, 998).on())]
        pub subject: String,
        /// The text, in which `$code` is replaced by the code. The default is `Your code is $code`.
        #[schemars(transform = Bound::bytes(0, 16 << 10).on())]
        pub text: String,
        /// The number of characters, from 4 to 10. The default is 6.
        #[schemars(transform = SIZE.on())]
        pub size: i64,
        /// The lifetime in seconds, from 10 to 86,400. The default is 300.
        #[schemars(transform = EXPIRY.on())]
        pub expiry: i64,
        /// What the code is for, such as `login`. An id can have one code for each purpose.
        #[schemars(transform = PURPOSE.on())]
        pub purpose: String,
        /// The alphabet: `digits` (the default), `letters` (A-Z) or `base32` (digits and letters without I, L, O and U).
        #[schemars(transform = ALPHABET.on())]
        pub alphabet: String,
    }

    /// The code is on its way.
    pub struct SendResponse {
        /// The id for `email.Status` or `sms.Status`.
        pub message_id: String,
        /// `sent`, `queued` if the mail provider has not answered yet, or `stored` for the development outbox.
        pub status: String,
        /// The time at which the code expires.
        pub expires_at: Rfc3339,
        /// The number of wrong attempts that cancels the code.
        pub attempts_left: i32,
    }
}

pub(super) mod internal {
    use super::*;

    api_types! {
        /// Generate a code without making it valid.
        pub struct DrawRequest {
            /// What kind of code to generate.
            pub options: GenerateRequest,
        }

        /// Make a code valid.
        pub struct StoreRequest {
            /// The id that the code is for.
            #[schemars(transform = ID.on())]
            pub id: String,
            /// The purpose that the code is for.
            #[schemars(transform = PURPOSE.on())]
            pub purpose: String,
            /// The code.
            #[schemars(transform = CODE.on())]
            pub code: String,
            /// The time at which the code expires.
            pub expires_at: Rfc3339,
        }

        /// The code is valid.
        pub struct StoreResponse {}
    }
}

hidden!(GenerateResponse, ValidateRequest, EnrollResponse, VerifyRequest);
