//! What the world sees of `analytics`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { analytics:
    Command Track(TrackRequest)         -> TrackResponse,   key name;
    Query   Read(ReadRequest)           -> ReadResponse,    key name;
    frees Command Delete(DeleteRequest) -> DeleteResponse,  key name;
    Gather  List(ListRequest)           -> ListResponse,    page(events: Event, 100..1000);
    Query   Query(QueryRequest)         -> QueryResponse,   key name;
    Query   Top(TopRequest)             -> TopResponse,     key name;
    Query   Uniques(UniquesRequest)     -> UniquesResponse, key name;
}

/// No name was given.
pub const MISSING_NAME: Reason = Reason::bad_request("missing_name");
/// The name has a control character.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// The moment is before 1970 or in the future, or a span ends before it begins.
pub const BAD_TIME: Reason = Reason::bad_request("bad_time");
/// The event would have more than ten different properties.
pub const TOO_MANY_PROPERTIES: Reason = Reason::bad_request("too_many_properties");
/// Nothing was tracked under this name.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

/// Different properties of one event, over all its life.
pub const PROPERTIES_MAX: usize = 10;

const NAME: Bound = Bound::bytes(1, 256).missing(MISSING_NAME, "missing name");
const TEXT: Bound = Bound::bytes(0, 256);
const VALUE: Bound = Bound::range(1, 1_000_000).or_zero("1");
const PROPERTY: Bound = Bound::chars(1, 64);
const PROPERTIES: Bound = Bound::entries(0, PROPERTIES_MAX).names(&PROPERTY).each(&TEXT);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const LIMIT: Bound = Bound::up_to(1000);

/// Something that is counted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Event {
    /// its name
    pub name: String,
    /// when it was first tracked, to the second
    pub created: Rfc3339,
    /// how often it happened
    pub value: u64,
}

/// Count an event; the first time creates it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TrackRequest {
    /// which event
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// how often it happened
    #[schemars(transform = VALUE.on())]
    pub value: i64,
    /// when it happened; not given = now
    pub timestamp: Rfc3339,
    /// what it was like, such as `browser: firefox`: see `Top`
    #[schemars(transform = PROPERTIES.on())]
    pub properties: BTreeMap<String, String>,
    /// who caused it: see `Uniques`. The id itself is not kept
    #[schemars(transform = TEXT.on())]
    pub id: String,
}

/// It is counted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TrackResponse {}

/// Get an event and its count.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// which event
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The event.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// as it is now
    pub event: Event,
}

/// Delete an event with all that was counted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// which event
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// as it was
    pub event: Event,
}

/// List events by name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// only names that begin with this
    #[schemars(transform = TEXT.on())]
    pub prefix: String,
    /// how many at most; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// from the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of events.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// in the order of their names
    pub events: Vec<Event>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// How long a bucket of time is, in UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// kept for good
    #[default]
    Day,
    /// kept for 90 days
    Hour,
    /// kept for 48 hours
    Minute,
}

/// Get an event's counts over time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct QueryRequest {
    /// which event
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// from the bucket that holds this moment; not given = the first
    pub from: Rfc3339,
    /// only buckets that begin before this moment; not given = all
    pub to: Rfc3339,
    /// how long a bucket is
    pub step: Step,
    /// how many at most; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// from the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of counts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct QueryResponse {
    /// oldest first; buckets in which nothing happened are left out
    pub points: Vec<Point>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// The count of one bucket.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Point {
    /// when it begins
    pub time: Rfc3339,
    /// how often the event happened in it
    pub value: u64,
}

/// Get the hundred most frequent values of a property.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TopRequest {
    /// which event
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// which of its properties
    #[schemars(transform = PROPERTY.on())]
    pub property: String,
}

/// The values: none is missing that makes up more than a hundredth of all.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TopResponse {
    /// most frequent first
    pub values: Vec<Frequency>,
}

/// How often a property had a value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Frequency {
    /// the value
    pub value: String,
    /// how often at most
    pub count: u64,
    /// by how much `count` may be too high; 0 until there are more than a hundred values
    pub error: u64,
}

/// Estimate how many different ids an event was tracked with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UniquesRequest {
    /// which event
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The estimate.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UniquesResponse {
    /// with a standard error of 0.8 %
    pub count: u64,
}
