//! What the world sees of `joke`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::day::DATE;
use wire::limits::Bound;
use wire::{Reason, endpoints};

pub use service_support_common::day::INVALID_DATE;

endpoints! { joke:
    Local Random(RandomRequest)         -> JokesResponse;
    Local Get(GetRequest)               -> JokeResponse;
    Local Daily(DailyRequest)           -> JokeResponse;
    Local Search(SearchRequest)         -> JokesResponse;
    Local Categories(CategoriesRequest) -> CategoriesResponse;
}

/// No joke has this id, or the filters leave none.
pub const NO_MATCH: Reason = Reason::not_found("no_match");
/// `Categories` lists it for no language.
pub const UNKNOWN_CATEGORY: Reason = Reason::bad_request("unknown_category");

const COUNT: Bound = Bound::up_to(i32::MAX as i64);
const WORD: Bound = Bound::bytes(0, 32);
const ID: Bound = Bound::bytes(1, 32);
const IDS: Bound = Bound::items(0, 1000).each(&WORD);
const QUERY: Bound = Bound::bytes(1, 128);
const LIMIT: Bound = Bound::up_to(100);

/// Get jokes at random, no two the same.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RandomRequest {
    /// how many; less than 1 counts as 1, more than 10 as 10
    #[schemars(transform = COUNT.on())]
    pub count: i32,
    /// one of those that `Categories` lists; empty = any
    #[schemars(transform = WORD.on())]
    pub category: String,
    /// en, de, es or fr; empty = en
    #[schemars(transform = WORD.on())]
    pub lang: String,
    /// ids of jokes to leave out
    #[schemars(transform = IDS.on())]
    pub exclude: Vec<String>,
}

/// Get a joke by its id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GetRequest {
    /// the joke's id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Get the joke of the day, the same for everybody.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DailyRequest {
    /// as YYYY-MM-DD; empty = today in UTC
    #[schemars(transform = DATE.on())]
    pub date: String,
    /// en, de, es or fr; empty = en
    #[schemars(transform = WORD.on())]
    pub lang: String,
}

/// Search jokes by their words.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchRequest {
    /// words or their beginnings; all must match
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// en, de, es or fr; empty = en
    #[schemars(transform = WORD.on())]
    pub lang: String,
    /// at most so many; 0 = 10
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
}

/// List the categories of a language.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CategoriesRequest {
    /// en, de, es or fr; empty = en
    #[schemars(transform = WORD.on())]
    pub lang: String,
}

/// Some jokes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JokesResponse {
    /// fewer than asked for if no more match
    pub jokes: Vec<JokeInfo>,
}

/// One joke.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JokeResponse {
    /// the joke
    pub joke: JokeInfo,
}

/// The categories.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CategoriesResponse {
    /// in the order of the alphabet
    pub categories: Vec<String>,
}

/// A joke.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JokeInfo {
    /// no other joke has it
    pub id: String,
    /// the set-up; may be empty
    pub title: String,
    /// the punch line, or the whole joke
    pub body: String,
    /// what it is about
    pub category: String,
    /// the collection it is from
    pub source: String,
}
