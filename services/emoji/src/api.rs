//! What the world sees of `emoji`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { emoji:
    Local         Find(FindRequest)         -> FindResponse;
    Local         Flag(FlagRequest)         -> FlagResponse;
    Local         Print(PrintRequest)       -> TextResponse;
    reads Handler Demojize(DemojizeRequest) -> TextResponse;
    reads Handler Strip(StripRequest)       -> TextResponse;
    Local         Describe(DescribeRequest) -> DescribeResponse;
    Local         Search(SearchRequest)     -> SearchResponse;
    Local         Random(RandomRequest)     -> FindResponse;
    Local         List(ListRequest)         -> ListResponse;
}

/// There is no such alias or emoji.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// No alias was given.
pub const MISSING_ALIAS: Reason = Reason::bad_request("missing_alias");
/// The code is not two letters, or Unicode has no flag for it.
pub const INVALID_CODE: Reason = Reason::bad_request("invalid_code");
/// The text is over 256 KiB.
pub const TOO_LONG: Reason = Reason::bad_request("too_long");
/// The group is none of the nine.
pub const UNKNOWN_GROUP: Reason = Reason::bad_request("unknown_group");
/// The cursor is not from a page of this list.
pub const INVALID_CURSOR: Reason = Reason::bad_request("invalid_cursor");

const ALIAS: Bound = Bound::bytes(1, 256).missing(MISSING_ALIAS, "missing alias");
const TONE: Bound = Bound::range(0, 5);
const WORD: Bound = Bound::bytes(0, 64);
const QUERY: Bound = Bound::bytes(1, 128);
const TEXT: Bound = Bound::bytes(0, 256 << 10).refused(TOO_LONG, "text over 262144 bytes");
const LIMIT: Bound = Bound::up_to(1000);

/// Find an emoji by its alias.
///
/// Aliases are GitHub's short codes, the names of Unicode 18.0 in snake case, and `flag-gb` for each flag.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FindRequest {
    /// such as `:beer:`, with or without colons, in any case
    #[schemars(transform = ALIAS.on())]
    pub alias: String,
    /// skin tone from 1 (light) to 5 (dark), for an emoji that has tones; 0 = none
    #[schemars(transform = TONE.on())]
    pub tone: i32,
}

/// The emoji.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FindResponse {
    /// the emoji itself
    pub emoji: String,
}

/// Get the flag of a country.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FlagRequest {
    /// two letters (ISO 3166-1), in any case
    #[schemars(transform = WORD.on())]
    pub code: String,
}

/// The flag.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FlagResponse {
    /// the flag as an emoji
    pub flag: String,
}

/// Replace each known `:alias:` of a text with its emoji.
///
/// A skin tone follows its emoji as in Slack: from `:wave::skin-tone-2:` (light) to `:wave::skin-tone-6:` (dark).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PrintRequest {
    /// text with aliases
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// Replace each emoji of a text with its `:alias:`, the reverse of Print.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DemojizeRequest {
    /// text with emoji
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// Remove all emoji from a text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StripRequest {
    /// text with emoji; plain signs such as © and ™ stay
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// The changed text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TextResponse {
    /// what was not replaced is as it was, byte for byte
    pub text: String,
}

/// Tell the name, aliases and group of an emoji.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DescribeRequest {
    /// one emoji, or an alias
    #[schemars(transform = QUERY.on())]
    pub emoji: String,
}

/// One emoji.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DescribeResponse {
    /// the emoji and its names
    pub emoji: Emoji,
}

/// Search emoji by name, alias and keyword.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchRequest {
    /// English words or their beginnings; all must match
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// at most so many; 0 = 20
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
}

/// What was found.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResponse {
    /// the best match first
    pub emojis: Vec<Emoji>,
}

/// Pick an emoji at random.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RandomRequest {
    /// smileys, people, nature, food, travel, activities, objects, symbols or flags; empty = any
    #[schemars(transform = WORD.on())]
    pub group: String,
}

/// List emoji in Unicode's order, without their skin tones.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// smileys, people, nature, food, travel, activities, objects, symbols or flags; empty = all
    #[schemars(transform = WORD.on())]
    pub group: String,
    /// at most so many; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
    /// from the page before
    #[schemars(transform = WORD.on())]
    pub cursor: String,
}

/// A page of emoji.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// in Unicode's order
    pub emojis: Vec<Emoji>,
    /// leads to the next page; empty on the last
    pub cursor: String,
}

/// An emoji and what it is called.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Emoji {
    /// the emoji itself
    pub emoji: String,
    /// Unicode's short name
    pub name: String,
    /// without colons, the usual one first
    pub aliases: Vec<String>,
    /// the group that lists it
    pub group: String,
    /// the version of Unicode Emoji that brought it
    pub version: String,
}
