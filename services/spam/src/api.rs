//! What the world sees of `spam`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { spam:
    reads sensitive body(BODY_BYTES_MAX) Handler Classify(ClassifyRequest) -> ClassifyResponse;
    reads sensitive body(BODY_BYTES_MAX) Handler Batch(BatchRequest) -> BatchResponse;
    sensitive body(BODY_BYTES_MAX) Handler Train(TrainRequest) -> Counts;
    frees Command Forget(ForgetRequest) -> DoneResponse, key(only, "the account's filter");
    Command SetLists(SetListsRequest) -> DoneResponse, key(only, "the account's filter");
    Query Read(ReadRequest) -> ReadResponse, key(only, "the account's filter");
    internal sensitive Command Learn(LearnRequest) -> Counts, key(only, "the account's filter");
    internal sensitive Query Recall(RecallRequest) -> RecallResponse, key(only, "the account's filter");
}

/// An account has one filter.
fn only<R>(_: &R) -> String {
    "filter".into()
}

/// None of the three bodies was given.
pub const MISSING_BODY: Reason = Reason::bad_request("missing_body");
/// A raw message does not begin with a header.
pub const INVALID_MESSAGE: Reason = Reason::bad_request("invalid_message");
/// The message is over 1 MiB.
pub const TOO_LARGE: Reason = Reason::too_large("too_large");
/// An entry of a list is no address or domain.
pub const INVALID_SENDER: Reason = Reason::bad_request("invalid_sender");

pub(super) const MESSAGE_BYTES_MAX: usize = 1 << 20;
pub(super) const OVER_THE_LIMIT: &str = "message over 1048576 bytes";
/// Different words that count, from the start of a message.
pub(super) const WORDS_MAX: usize = 500;
/// Room for the escapes of JSON.
const BODY_BYTES_MAX: usize = 4 << 20;

const MESSAGE: Bound = Bound::bytes(0, MESSAGE_BYTES_MAX).refused(TOO_LARGE, OVER_THE_LIMIT);
const MESSAGES: Bound = Bound::items(1, 20).each(&MESSAGE);
const HEADER: Bound = Bound::bytes(0, 16 << 10);
const SENDER: Bound = Bound::bytes(0, 254);
const SENDERS: Bound = Bound::items(0, 1000).each(&SENDER);
const BUCKETS: Bound = Bound::items(0, WORDS_MAX).each(&Bound::range(0, u32::MAX as i64));

/// Score an email by built-in rules and by its words.
///
/// The first 512 KiB of its text are read; nothing of it is kept or logged.
/// On the fifth of the SpamAssassin corpus that was held out of training it caught 260 of 380 spam (68 %) and wrongly
/// flagged 2 of 830 wanted messages; with `threshold` 4, 308 (81 %) and 3. That mail is English and from about 2002:
/// expect less of today's, and `Train` on your own.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClassifyRequest {
    /// the raw message with its headers (RFC 5322); if given, the parts below are ignored
    #[schemars(transform = MESSAGE.on())]
    pub email_body: String,
    /// the recipients
    #[schemars(transform = HEADER.on())]
    pub to: String,
    /// the sender
    #[schemars(transform = HEADER.on())]
    pub from: String,
    /// the subject
    #[schemars(transform = HEADER.on())]
    pub subject: String,
    /// the body as plain text
    #[schemars(transform = MESSAGE.on())]
    pub text_body: String,
    /// the body as HTML
    #[schemars(transform = MESSAGE.on())]
    pub html_body: String,
    /// the score from which it is spam; 0 = 5
    #[schemars(range(min = 0, max = 1000))]
    pub threshold: f64,
}

/// The verdict.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClassifyResponse {
    /// the score reaches the threshold
    pub is_spam: bool,
    /// the sum of the points of the rules that hit
    pub score: f64,
    /// `RULE_NAME, description, points` for each of them
    pub details: Vec<String>,
    /// it has two or more signs of deceit: a forged sender, a disguised link, a link to a bare address, a form
    pub is_phishing: bool,
}

/// Classify several raw messages.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BatchRequest {
    /// each with its headers
    #[schemars(transform = MESSAGES.on())]
    pub email_bodies: Vec<String>,
    /// the score from which one is spam; 0 = 5
    #[schemars(range(min = 0, max = 1000))]
    pub threshold: f64,
}

/// The verdicts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BatchResponse {
    /// in the order of the messages
    pub results: Vec<ClassifyResponse>,
}

/// Teach your account's own model that a message is spam, or is not.
///
/// Once it has seen 10 of each it takes the place of the built-in model. It keeps counts of hashed words, no text.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TrainRequest {
    /// true = spam, false = wanted mail
    pub is_spam: bool,
    /// the raw message; if given, the parts below are ignored
    #[schemars(transform = MESSAGE.on())]
    pub email_body: String,
    /// the subject
    #[schemars(transform = HEADER.on())]
    pub subject: String,
    /// the body as plain text
    #[schemars(transform = MESSAGE.on())]
    pub text_body: String,
    /// the body as HTML
    #[schemars(transform = MESSAGE.on())]
    pub html_body: String,
}

/// How many messages were learned from.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Counts {
    /// of spam
    pub spam: i32,
    /// of wanted mail
    pub ham: i32,
}

/// Forget all training; the lists stay.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ForgetRequest {}

/// Replace the lists of senders to allow and to block.
///
/// An entry is an address, or a domain with all below it. They go by the From header, which a sender can forge.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SetListsRequest {
    /// these get -100 points, unless the receiving server noted that SPF, DKIM or DMARC failed
    #[schemars(transform = SENDERS.on())]
    pub allow: Vec<String>,
    /// these get 100 points, even if they are allowed too
    #[schemars(transform = SENDERS.on())]
    pub block: Vec<String>,
}

/// It is done.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DoneResponse {}

/// Read your lists, and how much was trained.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {}

/// The account's filter.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// allowed senders
    pub allow: Vec<String>,
    /// blocked senders
    pub block: Vec<String>,
    /// messages learned from
    pub trained: Counts,
}

/// Count the words of one message.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LearnRequest {
    /// on which side
    pub is_spam: bool,
    /// its hashed words, each once
    #[schemars(transform = BUCKETS.on())]
    pub buckets: Vec<u32>,
}

/// Look up what the filter knows of one message.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RecallRequest {
    /// its address in lower case
    #[schemars(transform = SENDER.on())]
    pub sender: String,
    /// its hashed words, each once
    #[schemars(transform = BUCKETS.on())]
    pub buckets: Vec<u32>,
}

/// What the filter knows.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RecallResponse {
    /// the sender is on the list to allow
    pub allowed: bool,
    /// the sender is on the list to block
    pub blocked: bool,
    /// messages learned from
    pub trained: Counts,
    /// for each word that is known, the messages that had it
    pub seen: Vec<Counts>,
}

hidden!(ClassifyRequest, BatchRequest, TrainRequest, LearnRequest, RecallRequest);
