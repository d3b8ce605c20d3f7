//! The public API of the `password` service: its endpoints, error reasons, requests and responses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { password [BuiltIn]:
    [Grantable] sensitive Local Generate(GenerateRequest) -> GenerateResponse;
    [Grantable] sensitive Local Strength(StrengthRequest) -> StrengthResponse;
}

/// The length is over 256.
pub const TOO_LONG: Reason = Reason::bad_request("too_long");
/// The length is too small for one character of each requested class.
pub const TOO_SHORT: Reason = Reason::bad_request("too_short");
/// The count is negative or over 1,000.
pub const BAD_COUNT: Reason = Reason::bad_request("bad_count");
/// The symbols repeat a character or are not all ASCII punctuation.
pub const BAD_SYMBOLS: Reason = Reason::bad_request("bad_symbols");
/// The exclusions leave a class empty, or leave only one character in all.
pub const NOTHING_LEFT: Reason = Reason::bad_request("nothing_left");
/// The number of words is negative or over 64.
pub const BAD_WORDS: Reason = Reason::bad_request("bad_words");
/// The request mixes options for passphrases with options for passwords.
pub const MIXED: Reason = Reason::bad_request("mixed");
/// The password is empty.
pub const MISSING_PASSWORD: Reason = Reason::bad_request("missing_password");

const LENGTH: Bound = Bound::up_to(256).refused(TOO_LONG, "max length 256");
const COUNT: Bound = Bound::range(0, 1000).or_zero("one").refused(BAD_COUNT, "count must be 1-1000");
const WORDS: Bound = Bound::range(0, 64).or_zero("no passphrase").refused(BAD_WORDS, "words must be 1-64");
const SYMBOLS: Bound = Bound::bytes(0, 32).refused(BAD_SYMBOLS, BAD_SYMBOLS_DETAIL);
pub(super) const BAD_SYMBOLS_DETAIL: &str =
    "symbols must be up to 32 different ASCII characters other than letters, digits and spaces";
const EXCLUDE: Bound = Bound::bytes(0, 1024);
const SEPARATOR: Bound = Bound::bytes(0, 16);
const PASSWORD: Bound = Bound::bytes(1, 1024).missing(MISSING_PASSWORD, "missing password");

/// Generate a strong random password.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GenerateRequest {
    /// The number of characters, up to 256. The default is 8.
    #[schemars(transform = LENGTH.on())]
    pub length: i32,
    /// Include at least one of a-z. If none of the four classes is chosen, all are used.
    pub lowercase: bool,
    /// Include at least one of A-Z.
    pub uppercase: bool,
    /// Include at least one digit.
    pub numbers: bool,
    /// Include at least one of !@#$%&*.
    pub special: bool,
    /// Leave out the characters that are easily confused: 0, O, o, 1, l and I.
    pub exclude_ambiguous: bool,
    /// The characters to leave out.
    #[schemars(transform = EXCLUDE.on())]
    pub exclude: String,
    /// Your own special characters to use instead of !@#$%&*. Setting this implies `special`.
    #[schemars(transform = SYMBOLS.on())]
    pub symbols: String,
    /// Generate a passphrase of this many English words instead, up to 64. Six words are strong.
    #[schemars(transform = WORDS.on())]
    pub words: i32,
    /// The text between the words of a passphrase. The default is a hyphen.
    #[schemars(transform = SEPARATOR.on())]
    pub separator: String,
    /// The number of passwords, up to 1,000. The default is one.
    #[schemars(transform = COUNT.on())]
    pub count: i32,
}

/// The password.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GenerateResponse {
    /// The password, or the first one if there are several.
    pub password: String,
    /// All the passwords, if a count was given.
    pub passwords: Vec<String>,
    /// The base-2 logarithm of the number of equally likely passwords, rounded down.
    pub entropy_bits: i32,
}

/// Estimate how well a password withstands guessing.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StrengthRequest {
    /// The password to rate. It is not stored.
    #[schemars(transform = PASSWORD.on())]
    pub password: String,
}

/// An estimate by zxcvbn, which assumes an attacker who knows common passwords, words and patterns.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StrengthResponse {
    /// The score: 0 is guessed at once, 1 is weak, 2 withstands online guessing, 3 is good, and 4 withstands an attack
    /// on a stolen slow hash.
    pub score: i32,
    /// The base-2 logarithm of the number of guesses, rounded down. It is at most 63.
    pub entropy_bits: i32,
    /// The weaknesses found: `common`, `word`, `repeat`, `sequence`, `keyboard`, `year` or `short`.
    pub reasons: Vec<String>,
}

hidden!(GenerateResponse, StrengthRequest);
