//! What the world sees of `sentiment`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { sentiment:
    reads Handler Analyze(AnalyzeRequest) -> AnalyzeResponse;
    reads Handler Batch(BatchRequest)     -> BatchResponse;
}

/// There is no text, or only white space.
pub const BLANK_TEXT: Reason = Reason::bad_request("blank_text");
/// The language is not English.
pub const UNSUPPORTED_LANGUAGE: Reason = Reason::bad_request("unsupported_language");
/// A text is over 100 KiB.
pub const TOO_LONG: Reason = Reason::too_large("too_long");

const TEXT: Bound =
    Bound::bytes(1, 100 << 10).missing(BLANK_TEXT, "text is blank").refused(TOO_LONG, "text over 102400 bytes");
const TEXTS: Bound = Bound::items(1, 100).each(&TEXT);
const LANG: Bound = Bound::bytes(0, 35);

/// Tell whether an English text is positive or negative.
///
/// By the rules and lexicon of VADER 3.3.2, which is made for short, plain opinions and knows no irony.
/// On Pang and Lee's film reviews, half of them positive, it is right for 64 % of 4,000 sentences and 64 % of 1,500 whole
/// reviews; nothing here was tuned on them. Trust it for trends, not for a single text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AnalyzeRequest {
    /// HTML tags are ignored; emoji count
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// english, en or en-*; empty = english
    #[schemars(transform = LANG.on())]
    pub lang: String,
    /// also tell the score of each sentence, and the words that weigh most
    pub explain: bool,
}

/// How the text feels, by the lexicon of VADER 3.3.2.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AnalyzeResponse {
    /// 1 if `compound` is above 0, else 0
    pub score: f64,
    /// from -1 (most negative) to 1 (most positive): the mean of the sentences
    pub compound: f64,
    /// `compound` on a scale from 0 to 1; 0.5 is neutral
    pub positivity: f64,
    /// the share of the text that is positive, 0 to 1
    pub positive: f64,
    /// the share that is neutral
    pub neutral: f64,
    /// the share that is negative
    pub negative: f64,
    /// with `explain`: the first 1,000 sentences
    pub sentences: Vec<Scored>,
    /// with `explain`: the ten strongest words, each scored alone, before any negation
    pub terms: Vec<Scored>,
}

/// A sentence or a word.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Scored {
    /// what it says
    pub text: String,
    /// from -1 to 1
    pub compound: f64,
}

/// Analyze several texts, each by itself.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BatchRequest {
    /// the texts
    #[schemars(transform = TEXTS.on())]
    pub texts: Vec<String>,
    /// english, en or en-*; empty = english
    #[schemars(transform = LANG.on())]
    pub lang: String,
}

/// How each text feels.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BatchResponse {
    /// in the order of the texts
    pub results: Vec<AnalyzeResponse>,
}
