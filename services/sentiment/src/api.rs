//! The endpoints, errors, requests and responses of the `sentiment` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { sentiment [BuiltIn]:
    [Grantable] reads Handler Analyze(AnalyzeRequest) -> AnalyzeResponse;
    [Grantable] reads Handler Batch(BatchRequest)     -> BatchResponse;
}

/// The text is empty or only white space.
pub const BLANK_TEXT: Reason = Reason::bad_request("blank_text");
/// The language is not English.
pub const UNSUPPORTED_LANGUAGE: Reason = Reason::bad_request("unsupported_language");
/// A text is over 100 KiB.
pub const TOO_LONG: Reason = Reason::too_large("too_long");

const TEXT: Bound =
    Bound::bytes(1, 100 << 10).missing(BLANK_TEXT, "text is blank").refused(TOO_LONG, "text over 102400 bytes");
const TEXTS: Bound = Bound::items(1, 100).each(&TEXT);
const LANG: Bound = Bound::bytes(0, 35);

/// Score an English text as positive or negative.
///
/// The score comes from the rules and lexicon of VADER 3.3.2, which is made for short, plain opinions and does not
/// detect irony. On Pang and Lee's film reviews, half of which are positive, it is right for 64 % of 4,000 sentences
/// and 64 % of 1,500 whole reviews. Nothing was tuned on those reviews. Rely on it for trends, not for a single text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AnalyzeRequest {
    /// The text. HTML tags are ignored, and emoji are scored.
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// The language: english, en or en-*. The default is english.
    #[schemars(transform = LANG.on())]
    pub lang: String,
    /// If true, the response includes the score of each sentence and the strongest words.
    pub explain: bool,
}

/// The sentiment of the text, by the lexicon of VADER 3.3.2.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AnalyzeResponse {
    /// This is 1 if `compound` is above 0, and 0 otherwise.
    pub score: f64,
    /// The mean score of the sentences, from -1 (most negative) to 1 (most positive).
    pub compound: f64,
    /// The `compound` score on a scale from 0 to 1, where 0.5 is neutral.
    pub positivity: f64,
    /// The share of the text that is positive, from 0 to 1.
    pub positive: f64,
    /// The share of the text that is neutral.
    pub neutral: f64,
    /// The share of the text that is negative.
    pub negative: f64,
    /// The first 1,000 sentences, if `explain` is set.
    pub sentences: Vec<Scored>,
    /// The ten strongest words, if `explain` is set. Each is scored alone, before any negation.
    pub terms: Vec<Scored>,
}

/// A sentence or a word with its score.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Scored {
    /// The sentence or word.
    pub text: String,
    /// The score, from -1 to 1.
    pub compound: f64,
}

/// Analyze several texts separately.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BatchRequest {
    /// The texts.
    #[schemars(transform = TEXTS.on())]
    pub texts: Vec<String>,
    /// The language: english, en or en-*. The default is english.
    #[schemars(transform = LANG.on())]
    pub lang: String,
}

/// The sentiment of each text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BatchResponse {
    /// One result per text, in the order of the request.
    pub results: Vec<AnalyzeResponse>,
}
