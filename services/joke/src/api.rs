//! The endpoints, errors, requests and responses of the `joke` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::day::DATE;
use wire::limits::Bound;
use wire::{Reason, endpoints};

pub use service_support_common::day::INVALID_DATE;

endpoints! { joke [BuiltIn]:
    [Grantable] Local Random(RandomRequest)         -> JokesResponse;
    [Grantable] Local Get(GetRequest)               -> JokeResponse;
    [Grantable] Local Daily(DailyRequest)           -> JokeResponse;
    [Grantable] Local Search(SearchRequest)         -> JokesResponse;
    [Grantable] Local Categories(CategoriesRequest) -> CategoriesResponse;
}

/// No joke has this id, or none matches the filters.
pub const NO_MATCH: Reason = Reason::not_found("no_match");
/// The category does not exist in any language.
pub const UNKNOWN_CATEGORY: Reason = Reason::bad_request("unknown_category");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[(UNKNOWN_CATEGORY, "joke.Categories lists the categories.")];

const COUNT: Bound = Bound::up_to(i32::MAX as i64);
const WORD: Bound = Bound::bytes(0, 32);
const ID: Bound = Bound::bytes(1, 32);
const IDS: Bound = Bound::items(0, 1000).each(&WORD);
const QUERY: Bound = Bound::bytes(1, 128);
const LIMIT: Bound = Bound::up_to(100);

/// Get random jokes, without duplicates.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RandomRequest {
    /// The number of jokes. Less than 1 counts as 1, and more than 10 as 10.
    #[schemars(transform = COUNT.on())]
    pub count: i32,
    /// A category from `Categories`. If it is empty, all categories are used.
    #[schemars(transform = WORD.on())]
    pub category: String,
    /// The language: en, de, es or fr. The default is en.
    #[schemars(transform = WORD.on())]
    pub lang: String,
    /// The ids of jokes to leave out.
    #[schemars(transform = IDS.on())]
    pub exclude: Vec<String>,
}

/// Get a joke by its id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GetRequest {
    /// The joke's id.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Get the joke of the day, which is the same for everybody.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DailyRequest {
    /// The date, as YYYY-MM-DD. The default is today in UTC.
    #[schemars(transform = DATE.on())]
    pub date: String,
    /// The language: en, de, es or fr. The default is en.
    #[schemars(transform = WORD.on())]
    pub lang: String,
}

/// Search jokes by their words.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchRequest {
    /// Words or their prefixes. All of them must match.
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// The language: en, de, es or fr. The default is en.
    #[schemars(transform = WORD.on())]
    pub lang: String,
    /// The most jokes to return. 0 means 10.
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
}

/// List the categories of a language.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CategoriesRequest {
    /// The language: en, de, es or fr. The default is en.
    #[schemars(transform = WORD.on())]
    pub lang: String,
}

/// A list of jokes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JokesResponse {
    /// The jokes. There are fewer than requested if no more match.
    pub jokes: Vec<JokeInfo>,
}

/// One joke.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JokeResponse {
    /// The joke.
    pub joke: JokeInfo,
}

/// The categories.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CategoriesResponse {
    /// The categories, in alphabetical order.
    pub categories: Vec<String>,
}

/// A joke.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JokeInfo {
    /// The joke's unique id.
    pub id: String,
    /// The set-up, which may be empty.
    pub title: String,
    /// The punch line, or the whole joke.
    pub body: String,
    /// The joke's category.
    pub category: String,
    /// The collection that the joke comes from.
    pub source: String,
}
