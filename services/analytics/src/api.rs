//! The endpoints, errors, requests and responses of the `analytics` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { analytics [BuiltIn]:
    [Grantable] Command Track(TrackRequest)         -> TrackResponse,   key name;
    [Grantable] Query   Read(ReadRequest)           -> ReadResponse,    key name;
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse,  key name;
    [Grantable] Gather  List(ListRequest)           -> ListResponse,    page(events: Event, 100..1000);
    [Grantable] Query   Query(QueryRequest)         -> QueryResponse,   key name;
    [Grantable] Query   Top(TopRequest)             -> TopResponse,     key name;
    [Grantable] Query   Uniques(UniquesRequest)     -> UniquesResponse, key name;
}

/// No name was given.
pub const MISSING_NAME: Reason = Reason::bad_request("missing_name");
/// The name contains a control character.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// The time is before 1970 or in the future, or a period ends before it begins.
pub const BAD_TIME: Reason = Reason::bad_request("bad_time");
/// The event would have more than ten different properties.
pub const TOO_MANY_PROPERTIES: Reason = Reason::bad_request("too_many_properties");
/// Nothing was tracked under this name.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] =
    &[(NOT_FOUND, "No event with this name has been tracked. analytics.List shows the names.")];

/// The most distinct properties that one event can ever have.
pub const PROPERTIES_MAX: usize = 10;

const NAME: Bound = Bound::bytes(1, 256).missing(MISSING_NAME, "missing name");
const TEXT: Bound = Bound::bytes(0, 256);
const VALUE: Bound = Bound::range(1, 1_000_000).or_zero("1");
const PROPERTY: Bound = Bound::chars(1, 64);
const PROPERTIES: Bound = Bound::entries(0, PROPERTIES_MAX).names(&PROPERTY).each(&TEXT);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const LIMIT: Bound = Bound::up_to(1000);

/// A named event and its count.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Event {
    /// The event's name.
    pub name: String,
    /// The time when the event was first tracked, to the second.
    pub created: Rfc3339,
    /// The number of times that the event happened.
    pub value: u64,
}

/// Count an event. The first call creates it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TrackRequest {
    /// The event's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The number of times that the event happened.
    #[schemars(transform = VALUE.on())]
    pub value: i64,
    /// The time when the event happened. The default is now.
    pub timestamp: Rfc3339,
    /// Properties such as `browser: firefox`, which `Top` ranks.
    #[schemars(transform = PROPERTIES.on())]
    pub properties: BTreeMap<String, String>,
    /// The id of whoever caused the event, which `Uniques` counts. The id itself is not stored.
    #[schemars(transform = TEXT.on())]
    pub id: String,
}

/// The event is counted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TrackResponse {}

/// Get an event and its count.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The event's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The event.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// The event and its current count.
    pub event: Event,
}

/// Delete an event and all of its counts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The event's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The deleted event.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// The event as it was before the deletion.
    pub event: Event,
}

/// List events by name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// Only names that start with this prefix are listed.
    #[schemars(transform = TEXT.on())]
    pub prefix: String,
    /// The most results to return. 0 means 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of events.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The events, sorted by name.
    pub events: Vec<Event>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// The length of a time bucket. Buckets are aligned to UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// Daily counts are kept for ever.
    #[default]
    Day,
    /// Hourly counts are kept for 90 days.
    Hour,
    /// Counts per minute are kept for 48 hours.
    Minute,
}

/// Get an event's counts over time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct QueryRequest {
    /// The event's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The results start with the bucket that contains this time. By default they start with the first bucket.
    pub from: Rfc3339,
    /// Only buckets that begin before this time are returned. By default there is no end.
    pub to: Rfc3339,
    /// The length of a bucket.
    pub step: Step,
    /// The most results to return. 0 means 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of counts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct QueryResponse {
    /// The counts, oldest first. Empty buckets are left out.
    pub points: Vec<Point>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// The count of one bucket.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Point {
    /// The start of the bucket.
    pub time: Rfc3339,
    /// The number of times that the event happened in the bucket.
    pub value: u64,
}

/// Get the hundred most frequent values of a property.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TopRequest {
    /// The event's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The property's name.
    #[schemars(transform = PROPERTY.on())]
    pub property: String,
}

/// The most frequent values. Every value that makes up more than 1 % of the total is included.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TopResponse {
    /// The values, most frequent first.
    pub values: Vec<Frequency>,
}

/// How often a property had a value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Frequency {
    /// The property's value.
    pub value: String,
    /// An upper bound on the number of times that the value occurred.
    pub count: u64,
    /// The amount by which `count` may be too high. It is 0 until there are more than 100 values.
    pub error: u64,
}

/// Estimate the number of distinct ids that an event was tracked with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UniquesRequest {
    /// The event's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The estimate.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UniquesResponse {
    /// The estimated number of ids, with a standard error of 0.8 %.
    pub count: u64,
}
