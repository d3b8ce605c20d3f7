//! The endpoints, errors, requests and responses of the `spam` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { spam [BuiltIn]:
    [Grantable] reads sensitive body(BODY_BYTES_MAX) Handler Classify(ClassifyRequest) -> ClassifyResponse;
    [Grantable] reads sensitive body(BODY_BYTES_MAX) Handler Batch(BatchRequest) -> BatchResponse;
    [Grantable] sensitive body(BODY_BYTES_MAX) Handler Train(TrainRequest) -> Counts;
    [Grantable] frees Command Forget(ForgetRequest) -> DoneResponse, key(only, "the account's filter");
    [Grantable, ChangesDefinitions, Overwrites]
    Command SetLists(SetListsRequest) -> DoneResponse, key(only, "the account's filter");
    [Grantable] Query Read(ReadRequest) -> ReadResponse, key(only, "the account's filter");
    internal sensitive Command Learn(LearnRequest) -> Counts, key(only, "the account's filter");
    internal sensitive Query Recall(RecallRequest) -> RecallResponse, key(only, "the account's filter");
}

/// Returns the key of the account's only filter.
fn only<R>(_: &R) -> String {
    "filter".into()
}

/// None of `email_body`, `text_body` and `html_body` was given.
pub const MISSING_BODY: Reason = Reason::bad_request("missing_body");
/// A raw message does not begin with a header.
pub const INVALID_MESSAGE: Reason = Reason::bad_request("invalid_message");
/// The message is over 1 MiB.
pub const TOO_LARGE: Reason = Reason::too_large("too_large");
/// An entry in a list is neither an address nor a domain.
pub const INVALID_SENDER: Reason = Reason::bad_request("invalid_sender");

pub(super) const MESSAGE_BYTES_MAX: usize = 1 << 20;
pub(super) const OVER_THE_LIMIT: &str = "message over 1048576 bytes";
/// The most distinct words that are used, counted from the start of a message.
pub(super) const WORDS_MAX: usize = 500;
/// The limit on a request body. It is larger than the limit on a message, to leave room for JSON escapes.
const BODY_BYTES_MAX: usize = 4 << 20;

const MESSAGE: Bound = Bound::bytes(0, MESSAGE_BYTES_MAX).refused(TOO_LARGE, OVER_THE_LIMIT);
const MESSAGES: Bound = Bound::items(1, 20).each(&MESSAGE);
const HEADER: Bound = Bound::bytes(0, 16 << 10);
const SENDER: Bound = Bound::bytes(0, 254);
const SENDERS: Bound = Bound::items(0, 1000).each(&SENDER);
const BUCKETS: Bound = Bound::items(0, WORDS_MAX).each(&Bound::range(0, u32::MAX as i64));

/// Score an email with built-in rules and a model of its words.
///
/// The first 512 KiB of its text are read, and nothing of it is stored or logged. On the fifth of the SpamAssassin
/// corpus that was held out of training, it caught 260 of 380 spam messages (68 %) and wrongly flagged 2 of 830 wanted
/// messages. With `threshold` 4 it caught 308 (81 %) and wrongly flagged 3. That mail is English and from about 2002,
/// so expect worse results on today's mail, and use `Train` with your own.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClassifyRequest {
    /// The raw message with its headers (RFC 5322). If it is given, the separate parts are ignored.
    #[schemars(transform = MESSAGE.on())]
    pub email_body: String,
    /// The recipients.
    #[schemars(transform = HEADER.on())]
    pub to: String,
    /// The sender.
    #[schemars(transform = HEADER.on())]
    pub from: String,
    /// The subject.
    #[schemars(transform = HEADER.on())]
    pub subject: String,
    /// The body as plain text.
    #[schemars(transform = MESSAGE.on())]
    pub text_body: String,
    /// The body as HTML.
    #[schemars(transform = MESSAGE.on())]
    pub html_body: String,
    /// The lowest score that counts as spam. 0 means 5.
    #[schemars(range(min = 0, max = 1000))]
    pub threshold: f64,
}

/// The verdict.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClassifyResponse {
    /// True if the score reaches the threshold.
    pub is_spam: bool,
    /// The sum of the points of the rules that matched.
    pub score: f64,
    /// One line of `RULE_NAME, description, points` for each rule that matched.
    pub details: Vec<String>,
    /// True if the message has at least two signs of deceit: a forged sender, a disguised link, a link to an IP address
    /// or a form.
    pub is_phishing: bool,
}

/// Classify several raw messages.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BatchRequest {
    /// The raw messages, each with its headers.
    #[schemars(transform = MESSAGES.on())]
    pub email_bodies: Vec<String>,
    /// The lowest score that counts as spam. 0 means 5.
    #[schemars(range(min = 0, max = 1000))]
    pub threshold: f64,
}

/// The verdicts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BatchResponse {
    /// One verdict per message, in the order of the request.
    pub results: Vec<ClassifyResponse>,
}

/// Train your account's own model with a message that is spam or wanted mail.
///
/// Once the model has seen 10 of each, it replaces the built-in model. It stores counts of hashed words and no text.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TrainRequest {
    /// True for spam, and false for wanted mail.
    pub is_spam: bool,
    /// The raw message with its headers (RFC 5322). If it is given, the separate parts are ignored.
    #[schemars(transform = MESSAGE.on())]
    pub email_body: String,
    /// The subject.
    #[schemars(transform = HEADER.on())]
    pub subject: String,
    /// The body as plain text.
    #[schemars(transform = MESSAGE.on())]
    pub text_body: String,
    /// The body as HTML.
    #[schemars(transform = MESSAGE.on())]
    pub html_body: String,
}

/// The number of messages that the model was trained with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Counts {
    /// The number of spam messages.
    pub spam: i32,
    /// The number of wanted messages.
    pub ham: i32,
}

/// Delete all training data. The lists of senders are not changed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ForgetRequest {}

/// Replace the lists of allowed and blocked senders.
///
/// An entry is an address, or a domain including its subdomains. Entries are matched against the From header, which a
/// sender can forge.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SetListsRequest {
    /// These senders get -100 points, unless the receiving server recorded that SPF, DKIM or DMARC failed.
    #[schemars(transform = SENDERS.on())]
    pub allow: Vec<String>,
    /// These senders get 100 points, even if they are also allowed.
    #[schemars(transform = SENDERS.on())]
    pub block: Vec<String>,
}

/// The change is saved.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DoneResponse {}

/// Read your lists of senders and the number of trained messages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {}

/// The account's filter.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// The allowed senders.
    pub allow: Vec<String>,
    /// The blocked senders.
    pub block: Vec<String>,
    /// The number of messages that the model was trained with.
    pub trained: Counts,
}

/// Count the words of one message.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LearnRequest {
    /// True if the message is spam.
    pub is_spam: bool,
    /// The message's hashed words, without duplicates.
    #[schemars(transform = BUCKETS.on())]
    pub buckets: Vec<u32>,
}

/// Look up a message's sender and words in the account's filter.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RecallRequest {
    /// The sender's address, in lower case.
    #[schemars(transform = SENDER.on())]
    pub sender: String,
    /// The message's hashed words, without duplicates.
    #[schemars(transform = BUCKETS.on())]
    pub buckets: Vec<u32>,
}

/// The filter's data on the sender and the words.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RecallResponse {
    /// True if the sender is allowed.
    pub allowed: bool,
    /// True if the sender is blocked.
    pub blocked: bool,
    /// The number of messages that the model was trained with.
    pub trained: Counts,
    /// For each known word, the number of messages that contained it.
    pub seen: Vec<Counts>,
}

hidden!(ClassifyRequest, BatchRequest, TrainRequest, LearnRequest, RecallRequest);
