//! The endpoints, errors, requests and responses of the `sms` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { sms [BuiltIn]:
    [Grantable, SpendsMoney] sensitive Handler Send(SendRequest) -> SendResponse;
    [Grantable] Query Status(StatusRequest) -> StatusResponse, key id;
    [Grantable, RevealsCredentials, NeverEmpty("to")] sensitive Handler Outbox(OutboxRequest) -> OutboxResponse;
    internal sensitive Command Count(CountRequest) -> CountResponse, key(|_| "limits".into(), "the account's limits");
}

/// A required field is empty. The detail names it.
pub const MISSING_FIELD: Reason = Reason::bad_request("missing_field");
/// The number is not an international phone number.
pub const BAD_NUMBER: Reason = Reason::bad_request("bad_number");
/// The sender's name is not one line.
pub const BAD_SENDER: Reason = Reason::bad_request("bad_sender");
/// The sender's name or the message has a word that the operator blocks.
pub const BLOCKED: Reason = Reason::bad_request("blocked");
/// The text has more than 1,600 characters, including `Sent from` and the sender's name.
pub const TOO_LONG: Reason = Reason::bad_request("too_long");
/// The account has sent too many messages to this number. The error says when to try again.
pub const TOO_MANY: Reason = Reason::too_many("too_many_messages");
/// The provider did not accept the message.
pub const NOT_SENT: Reason = Reason { code: 502, word: "not_sent" };
/// The provider may have accepted the message. It will not be sent again under this request id.
pub const DELIVERY_UNKNOWN: Reason = Reason::conflict("delivery_unknown");
/// The provider has not answered yet. Repeat the call under the same request id, or call `Status`.
pub const STILL_SENDING: Reason = Reason::timeout("still_sending");
/// The account has no such message, or its record has expired.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

/// Twilio's limit, which applies to every provider.
pub(super) const CHARS_MAX: usize = 1600;

const NUMBER: Bound = Bound::bytes(0, 64);
const MESSAGE: Bound =
    Bound::chars(1, CHARS_MAX).missing(MISSING_FIELD, "message is blank").refused(TOO_LONG, "message is too long");

api_types! {
    /// Send a text message.
    ///
    /// It is sent at most once for each request id. The recipient sees the message, two spaces, `Sent from` and the
    /// sender's name. Together these may have 1,600 characters. If the last line is for autofill, such as
    /// `@example.com #123456`, the sender's name goes before it. A text is sent in segments if it has more than 160
    /// characters, or more than 70 if any character is outside the GSM alphabet.
    pub struct SendRequest {
        /// The sender's name. The sending phone number is configured by the operator.
        #[schemars(transform = Bound::chars(1, 32).missing(MISSING_FIELD, "require from field").on())]
        pub from: String,
        /// The recipient's number with `+` or `00` and the country code, such as `+44 7700 900123`.
        #[schemars(transform = Bound::bytes(1, 64).missing(MISSING_FIELD, "require to field").on())]
        pub to: String,
        /// The message.
        #[schemars(transform = MESSAGE.on())]
        pub message: String,
    }

    /// The provider has accepted the message.
    pub struct SendResponse {
        /// Always `ok`.
        pub status: String,
        /// Empty, or `not sent: development outbox`.
        pub info: String,
        /// The id for `Status`.
        pub id: String,
    }

    /// Read what happened to a message. Its record is kept for 90 days.
    pub struct StatusRequest {
        /// The id that `Send` returned.
        #[schemars(transform = Bound::bytes(1, 64).missing(MISSING_FIELD, "missing id").on())]
        pub id: String,
    }

    /// The record of a message.
    pub struct StatusResponse {
        /// `queued`, `sent`, `stored`, `failed`, or `unknown` if the provider may have accepted the message.
        pub status: String,
        /// The reason why it failed.
        pub detail: String,
        /// The last four digits of the recipient's number.
        pub to: String,
        /// Twilio's id of the message.
        pub provider_id: String,
        /// When `Send` was called.
        pub created: Rfc3339,
    }

    /// Read the messages that were stored instead of sent, as in `commons dev`.
    ///
    /// The outbox keeps the last 100 messages for a day.
    pub struct OutboxRequest {
        /// List only messages to this number. Leave it empty to list all messages.
        #[schemars(transform = NUMBER.on())]
        pub to: String,
    }

    /// The messages in the outbox.
    pub struct OutboxResponse {
        /// The messages, newest first.
        pub messages: Vec<Message>,
    }

    /// A text message.
    pub struct Message {
        /// The recipient's number.
        pub to: String,
        /// The text that the recipient sees.
        pub text: String,
    }

    /// Count one message against the rate limits of a phone number, or fail if a limit has been reached.
    pub struct CountRequest {
        /// The recipient's number.
        #[schemars(transform = NUMBER.on())]
        pub to: String,
        /// The most messages in an hour.
        #[schemars(transform = Bound::any().on())]
        pub per_hour: i64,
        /// The least time between two messages, in seconds.
        #[schemars(transform = Bound::any().on())]
        pub interval: i64,
    }

    /// The message is counted.
    pub struct CountResponse {}
}
