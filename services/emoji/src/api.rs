//! The endpoints, errors, requests and responses of the `emoji` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { emoji [BuiltIn]:
    [Grantable] Local         Find(FindRequest)         -> FindResponse;
    [Grantable] Local         Flag(FlagRequest)         -> FlagResponse;
    [Grantable] Local         Print(PrintRequest)       -> TextResponse;
    [Grantable] reads Handler Demojize(DemojizeRequest) -> TextResponse;
    [Grantable] reads Handler Strip(StripRequest)       -> TextResponse;
    [Grantable] Local         Describe(DescribeRequest) -> DescribeResponse;
    [Grantable] Local         Search(SearchRequest)     -> SearchResponse;
    [Grantable] Local         Random(RandomRequest)     -> FindResponse;
    [Grantable] Local         List(ListRequest)         -> ListResponse;
}

/// There is no such alias or emoji.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// No alias was given.
pub const MISSING_ALIAS: Reason = Reason::bad_request("missing_alias");
/// The code is not two letters, or Unicode has no flag for it.
pub const INVALID_CODE: Reason = Reason::bad_request("invalid_code");
/// The text is over 256 KiB.
pub const TOO_LONG: Reason = Reason::bad_request("too_long");
/// The group is not one of the nine groups.
pub const UNKNOWN_GROUP: Reason = Reason::bad_request("unknown_group");
/// The cursor is not from a page of this list.
pub const INVALID_CURSOR: Reason = Reason::bad_request("invalid_cursor");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[(NOT_FOUND, "No emoji matches. Look for one with emoji.Search.")];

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
    /// An alias such as `:beer:`. The colons are optional, and case is ignored.
    #[schemars(transform = ALIAS.on())]
    pub alias: String,
    /// The skin tone, from 1 (light) to 5 (dark), for an emoji that has tones. 0 means none.
    #[schemars(transform = TONE.on())]
    pub tone: i32,
}

/// The emoji.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FindResponse {
    /// The emoji.
    pub emoji: String,
}

/// Get the flag of a country.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FlagRequest {
    /// The two-letter country code (ISO 3166-1). Case is ignored.
    #[schemars(transform = WORD.on())]
    pub code: String,
}

/// The flag.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FlagResponse {
    /// The flag emoji.
    pub flag: String,
}

/// Replace each known `:alias:` in a text with its emoji.
///
/// A skin tone follows its emoji as in Slack, from `:wave::skin-tone-2:` (light) to `:wave::skin-tone-6:` (dark).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PrintRequest {
    /// The text that contains aliases.
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// Replace each emoji in a text with its `:alias:`. This is the reverse of Print.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DemojizeRequest {
    /// The text that contains emoji.
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// Remove all emoji from a text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StripRequest {
    /// The text that contains emoji. Plain signs such as © and ™ are not removed.
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// The changed text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TextResponse {
    /// The text. Everything that was not replaced is unchanged, byte for byte.
    pub text: String,
}

/// Get the name, aliases and group of an emoji.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DescribeRequest {
    /// One emoji, or an alias.
    #[schemars(transform = QUERY.on())]
    pub emoji: String,
}

/// One emoji.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DescribeResponse {
    /// The emoji and its names.
    pub emoji: Emoji,
}

/// Search emoji by name, alias and keyword.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchRequest {
    /// English words or their prefixes. All of them must match.
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// The most emoji to return. 0 means 20.
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
}

/// The search results.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResponse {
    /// The emoji, best match first.
    pub emojis: Vec<Emoji>,
}

/// Pick an emoji at random.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RandomRequest {
    /// The group: smileys, people, nature, food, travel, activities, objects, symbols or flags. If it is empty, all
    /// groups are used.
    #[schemars(transform = WORD.on())]
    pub group: String,
}

/// List emoji in Unicode's order, without their skin tones.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// The group: smileys, people, nature, food, travel, activities, objects, symbols or flags. If it is empty, all
    /// groups are used.
    #[schemars(transform = WORD.on())]
    pub group: String,
    /// The most emoji to return. 0 means 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
    /// The cursor from the previous page.
    #[schemars(transform = WORD.on())]
    pub cursor: String,
}

/// A page of emoji.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The emoji, in Unicode's order.
    pub emojis: Vec<Emoji>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// An emoji and its names.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Emoji {
    /// The emoji.
    pub emoji: String,
    /// The Unicode short name.
    pub name: String,
    /// The aliases without colons, the usual one first.
    pub aliases: Vec<String>,
    /// The group that the emoji belongs to.
    pub group: String,
    /// The version of Unicode Emoji that introduced it.
    pub version: String,
}
