//! The endpoints, errors, requests and responses of the `email` service.

use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, api_types, endpoints};

endpoints! { email [BuiltIn]:
    [Grantable, SpendsMoney] sensitive body(11 << 20) Handler Send(SendRequest) -> SendResponse;
    [Grantable] Local Parse(ParseRequest) -> ParseResponse;
    [Grantable] Local Validate(ValidateRequest) -> ValidateResponse;
    [Grantable] Query Status(StatusRequest) -> StatusResponse, key id;
    [Grantable] Gather Messages(MessagesRequest) -> MessagesResponse, page(messages: Delivery, 25..1000);
    [Grantable, RevealsCredentials, NeverEmpty("to")] sensitive Handler Outbox(OutboxRequest) -> OutboxResponse;
    [Grantable]
    frees Command Unsuppress(UnsuppressRequest) -> UnsuppressResponse, key(suppressed, "the account's list");
    internal sensitive Handler Submit(SubmitRequest) -> SendResponse;
    internal sensitive Command Suppress(SuppressRequest) -> UnsuppressResponse, key(suppressed, "the account's list");
    internal sensitive Query Screen(ScreenRequest) -> ScreenResponse, key(suppressed, "the account's list");
    internal sensitive Command CountVisitor(CountVisitorRequest) -> CountVisitorResponse,
        key(sign_in_allowance, "the account's allowance");
}

fn sign_in_allowance<R>(_: &R) -> String {
    "~email.sign_in_per_hour".into()
}

fn suppressed<R>(_: &R) -> String {
    "suppressed".into()
}

/// A required field is empty. The detail names it.
pub const MISSING_FIELD: Reason = Reason::bad_request("missing_field");
/// An address is malformed. The detail names the field.
pub const BAD_ADDRESS: Reason = Reason::bad_request("bad_address");
/// `from` has an address that the operator has not given to the account.
pub const SENDER_NOT_ALLOWED: Reason = Reason::forbidden("sender_not_allowed");
/// A header has a control character, an attachment's type is malformed, or `unsubscribe_url` cannot be used.
pub const BAD_HEADER: Reason = Reason::bad_request("bad_header");
/// An attachment is the file of a record, but its `url` is missing, wrong or expired, or the file has been deleted.
pub const BAD_ATTACHMENT: Reason = Reason::bad_request("bad_attachment");
/// The bodies have more than 512 KiB together, or more than 8 MiB with the attachments.
pub const TOO_LARGE: Reason = Reason::too_large("too_large");
/// The mail looks like spam, and the operator has turned `email.spam_check` on.
pub const SPAM: Reason = Reason::bad_request("spam");
/// The mail could not be checked for spam, and was not sent.
pub const SPAM_CHECK_FAILED: Reason = Reason::unavailable("spam_check_failed");
/// The mail server has reported that none of the recipients exists. `Unsuppress` allows mail to an address again.
pub const SUPPRESSED: Reason = Reason::conflict("recipient_suppressed");
/// The provider accepted the mail for no recipient, and it will not be tried again.
pub const NOT_SENT: Reason = Reason { code: 502, word: "not_sent" };
/// The provider may have accepted the mail. It will not be sent again under this request id.
pub const DELIVERY_UNKNOWN: Reason = Reason::timeout("delivery_unknown");
/// The account has no such mail, or its record has expired.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

pub(super) const BODIES_BYTES_MAX: usize = 512 << 10;
pub(super) const MAIL_BYTES_MAX: usize = 8 << 20;
/// A URL must fit into one line of a header.
pub(super) const URL_BYTES_MAX: usize = 900;
/// A greater allowance gives a visitor no greater share.
pub(super) const ALLOWANCE_MAX: u32 = 1_000_000_000;

const FROM: Bound = Bound::chars(1, 128).missing(MISSING_FIELD, "Missing from name");
const TO: Bound = Bound::bytes(1, 320).missing(BAD_ADDRESS, "Invalid to address");
const ADDRESS: Bound = Bound::bytes(0, 320);
const COPIES: Bound = Bound::items(0, 25).each(&ADDRESS);
const SUBJECT: Bound = Bound::bytes(1, 998).missing(MISSING_FIELD, "Missing subject");
const BODY: Bound = Bound::bytes(0, BODIES_BYTES_MAX).refused(TOO_LARGE, "the bodies have more than 512 KiB");
const MAILBOX: Bound = Bound::bytes(1, 998).missing(MISSING_FIELD, "address is blank");

api_types! {
    /// Send an email.
    ///
    /// It is sent at most once for each request id. The reply comes when the first attempt has ended, or after 5
    /// seconds. A provider that is temporarily unavailable is tried again for about 15 hours. A recipient who is refused
    /// or delayed holds up no other.
    pub struct SendRequest {
        /// The sender's name, or `Billing <billing@example.com>` with an address that the operator has given to the account.
        #[schemars(transform = FROM.on())]
        pub from: String,
        /// The recipient, as `joe@example.com` or `Joe Blogs <joe@example.com>`. The other addresses have the same forms.
        #[schemars(transform = TO.on())]
        pub to: String,
        /// The address for replies. The default is the sender's address.
        #[schemars(transform = ADDRESS.on())]
        pub reply_to: String,
        /// The subject.
        #[schemars(transform = SUBJECT.on())]
        pub subject: String,
        /// The body as plain text. At least one of the two bodies is required.
        #[schemars(transform = BODY.on())]
        pub text_body: String,
        /// The body as HTML.
        #[schemars(transform = BODY.on())]
        pub html_body: String,
        /// Further recipients, which all recipients see.
        #[schemars(transform = COPIES.on())]
        pub cc: Vec<String>,
        /// Further recipients, which no other recipient sees.
        #[schemars(transform = COPIES.on())]
        pub bcc: Vec<String>,
        /// The attached files. The files and the bodies may total at most 8 MiB.
        #[schemars(transform = Bound::items(0, 10).on())]
        pub attachments: Vec<Attachment>,
        /// The URL to which a mail program sends a POST to unsubscribe this recipient (RFC 8058). An `http:` URL is only
        /// opened. With it, the mail counts towards `email.subscribed_per_hour`, and cannot have `cc` or `bcc`.
        #[schemars(transform = Bound::bytes(0, URL_BYTES_MAX).on())]
        pub unsubscribe_url: String,
    }

    /// A file in a mail. Give its `name` and `content`, or pass the file of a record that `db` has read with `links`.
    pub struct Attachment {
        /// The file's name.
        #[schemars(transform = Bound::bytes(0, 255).on())]
        pub name: String,
        /// The media type. The default is `application/octet-stream`.
        #[schemars(transform = Bound::bytes(0, 128).on())]
        pub content_type: String,
        /// The file's content.
        #[schemars(transform = Bound::bytes(0, MAIL_BYTES_MAX).on())]
        pub content: Bytes,
        /// The signed link of a record's file, which proves that the caller may read it. It is not part of the mail.
        #[schemars(transform = Bound::bytes(0, 4096).on())]
        pub url: String,
        /// The id of a record's file. Only its `url` counts.
        #[schemars(transform = Bound::bytes(0, 64).on())]
        pub id: String,
        /// The media type of a record's file. Only its `url` counts.
        #[schemars(transform = Bound::bytes(0, 255).on())]
        pub r#type: String,
        /// The size of a record's file. Only its `url` counts.
        #[schemars(transform = Bound::range(0, i64::MAX).on())]
        pub size: i64,
    }

    /// The mail is accepted for delivery.
    pub struct SendResponse {
        /// The mail's id, which you can pass to `Status`.
        pub id: String,
        /// `queued` if the mail is still being tried for a recipient, `sent` if the provider has it for at least one, or
        /// `stored` if it is in the development outbox.
        pub status: String,
        /// The reason why a recipient has not got the mail, or else a warning about `from`.
        pub detail: String,
        /// The result for each recipient of a mail with copies, once the first attempt has ended.
        pub recipients: Vec<RecipientStatus>,
    }

    /// What happened to a mail for one of its recipients.
    pub struct RecipientStatus {
        /// The address.
        pub address: String,
        /// `queued`, `sent`, `stored`, `failed` or `unknown`.
        pub status: String,
        /// The reason why the last attempt failed.
        pub detail: String,
    }

    /// Split an address such as `Joe Blogs <joe@example.com>` into its name and address.
    pub struct ParseRequest {
        /// The address, with or without a name.
        #[schemars(transform = MAILBOX.on())]
        pub address: String,
    }

    /// The parts of an address.
    pub struct ParseResponse {
        /// The name, which may be empty.
        pub name: String,
        /// The address without the name.
        pub address: String,
    }

    /// Check the form of an address. This does not check that the mailbox exists.
    pub struct ValidateRequest {
        /// The address, with or without a name.
        #[schemars(transform = MAILBOX.on())]
        pub address: String,
    }

    /// The result of the check.
    pub struct ValidateResponse {
        /// Whether the address is well formed.
        pub is_valid: bool,
    }

    /// Read what happened to a mail. Its record is kept for 30 days.
    pub struct StatusRequest {
        /// The id that `Send` returned.
        #[schemars(transform = Bound::bytes(1, 64).missing(MISSING_FIELD, "missing id").on())]
        pub id: String,
    }

    /// The record of a mail.
    pub struct StatusResponse {
        /// The record.
        pub message: Delivery,
    }

    /// What happened to a mail.
    pub struct Delivery {
        /// The mail's id.
        pub id: String,
        /// The first recipient.
        pub to: String,
        /// `queued`, `sent`, `stored`, `failed`, or `unknown` if the provider may have accepted the mail.
        pub status: String,
        /// The reason why the last attempt failed.
        pub detail: String,
        /// The `Message-ID` of a mail that was sent by SMTP, or SendGrid's id.
        pub provider_id: String,
        /// When the mail was accepted for delivery.
        pub created: Rfc3339,
        /// When the last attempt ended.
        pub updated: Rfc3339,
        /// The result for each recipient of a mail with copies, once the first attempt has ended.
        pub recipients: Vec<RecipientStatus>,
    }

    /// List the records of the last 30 days, newest first.
    pub struct MessagesRequest {
        /// The most records to return. The default is 25.
        #[schemars(transform = Bound::up_to(1000).on())]
        pub limit: i64,
        /// The cursor of the previous page.
        #[schemars(transform = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX).on())]
        pub cursor: String,
    }

    /// A page of records.
    pub struct MessagesResponse {
        /// The records.
        pub messages: Vec<Delivery>,
        /// The cursor of the next page, or empty on the last one.
        pub cursor: String,
    }

    /// Read the mails that were stored instead of sent, as in `commons dev`.
    ///
    /// The outbox keeps the last 100 mails for a day. Of a mail above 1 MiB, it keeps only the names and types of the
    /// attachments.
    pub struct OutboxRequest {
        /// List only mails to this address. Leave it empty to list all mails.
        #[schemars(transform = ADDRESS.on())]
        pub to: String,
    }

    /// The mails in the outbox.
    pub struct OutboxResponse {
        /// The mails, newest first.
        pub mails: Vec<SendRequest>,
    }

    /// Allow mail to an address again, after the mail server has reported that it does not exist.
    pub struct UnsuppressRequest {
        /// The address. It is not an error if it is not suppressed.
        #[schemars(transform = Bound::bytes(1, 320).missing(MISSING_FIELD, "address is blank").on())]
        pub address: String,
    }

    /// The call has succeeded.
    pub struct UnsuppressResponse {}

    /// Send a mail with a code or link for another service.
    ///
    /// It is not checked for spam, and is tried only once.
    pub struct SubmitRequest {
        /// The sender's name, which may be empty.
        #[schemars(transform = Bound::bytes(0, 256).on())]
        pub from: String,
        /// The recipient's address.
        #[schemars(transform = TO.on())]
        pub to: String,
        /// The subject.
        #[schemars(transform = SUBJECT.on())]
        pub subject: String,
        /// The body as plain text.
        #[schemars(transform = BODY.on())]
        pub text: String,
    }

    /// Count a visitor's request for sign-in mail.
    #[doc(hidden)]
    pub struct CountVisitorRequest {
        /// The visitor's IPv4 address or IPv6 network.
        #[schemars(transform = Bound::bytes(0, 64).on())]
        pub network: String,
        /// The account's allowance.
        #[schemars(transform = Bound::up_to(ALLOWANCE_MAX as _).on())]
        pub limit: u64,
    }

    /// Whether the visitor may have the mail.
    #[doc(hidden)]
    pub struct CountVisitorResponse {
        /// If the request is refused, the time until the next hour.
        pub wait_ms: Option<u32>,
    }

    /// Refuse further mail to an address.
    pub struct SuppressRequest {
        /// The address in ASCII.
        #[schemars(transform = ADDRESS.on())]
        pub address: String,
    }

    /// Find out which addresses are suppressed.
    pub struct ScreenRequest {
        /// The addresses in ASCII.
        #[schemars(transform = Bound::items(0, 51).each(&ADDRESS).on())]
        pub addresses: Vec<String>,
    }

    /// The result of the check.
    pub struct ScreenResponse {
        /// Those of the addresses that are suppressed.
        pub suppressed: Vec<String>,
    }
}
