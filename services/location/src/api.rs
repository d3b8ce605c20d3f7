//! What the world sees of `location`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { location:
    Command Save(SaveRequest)           -> SaveResponse,   key(|r: &SaveRequest| r.entity.id.clone(), "entity.id");
    Query   Read(ReadRequest)           -> ReadResponse,   key id;
    Gather  Search(SearchRequest)       -> SearchResponse, page(entities: Entity, 25..1000);
    Handler SaveBatch(SaveBatchRequest) -> SaveResponse;
    Query   Track(TrackRequest)         -> TrackResponse,  key id;
    Command Fence(FenceRequest)         -> FenceResponse,  key id;
    reads Stream  Follow(FollowRequest)       -> ReadResponse;
    frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    internal Query Peek(PeekRequest)    -> PeekResponse,   key id;
}

/// No id was given.
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
/// The entity has no location.
pub const MISSING_LOCATION: Reason = Reason::bad_request("missing_location");
/// The circle, box or polygon is none; the detail names the field.
pub const BAD_AREA: Reason = Reason::bad_request("bad_area");
/// The entity has as many fences as it may.
pub const TOO_MANY_FENCES: Reason = Reason::conflict("too_many_fences");
/// Nothing is saved under this id, or its time has run out.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

const ID: Bound = Bound::bytes(1, 256).missing(MISSING_ID, "Require Id");
const WORD: Bound = Bound::bytes(0, 64);
const TOPIC: Bound = Bound::bytes(0, 256);
/// Milliseconds, given by mistake, are beyond it: every later report would count as late.
const SECONDS: Bound = Bound::range(0, 9_999_999_999);
const TTL: Bound = Bound::range(0, service_support_common::lifetime::SECS_MAX);
const METADATA: Bound = Bound::entries(0, 8).names(&Bound::chars(1, 32)).each(&WORD);
const BATCH: Bound = Bound::items(0, 1000);
const CORNERS: Bound = Bound::items(0, 100);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const LIMIT: Bound = Bound::up_to(1000);

/// A place on earth at some moment.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Point {
    /// degrees north
    #[schemars(range(min = -90, max = 90))]
    pub latitude: f64,
    /// degrees east
    #[schemars(range(min = -180, max = 180))]
    pub longitude: f64,
    /// seconds since 1970; 0 = now
    #[schemars(transform = SECONDS.on())]
    pub timestamp: i64,
}

/// Something that is somewhere.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Entity {
    /// its id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// what it is, such as `bike`
    #[schemars(transform = WORD.on())]
    pub r#type: String,
    /// where it is
    pub location: Option<Point>,
    /// metres a second
    #[schemars(range(min = 0, max = 100_000))]
    pub speed: f64,
    /// degrees clockwise from north
    #[schemars(range(min = 0, max = 360))]
    pub heading: f64,
    /// whatever else you want to keep
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// in the results of a search: metres from its center, to the centimetre
    #[schemars(range(min = 0, max = 20_040_000))]
    pub distance: f64,
}

/// Say where an entity is; a report older than the last one only joins its track.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SaveRequest {
    /// the entity, with its location
    pub entity: Entity,
    /// seconds without another report after which it is gone; 0 = never
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

/// It is saved.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SaveResponse {}

/// Save many reports: each on its own, and none if one is invalid.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SaveBatchRequest {
    /// the entities, with their locations
    #[schemars(transform = BATCH.on())]
    pub entities: Vec<Entity>,
    /// seconds without another report after which each is gone; 0 = never
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

/// Get an entity by its id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// which entity
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Where it is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// as of its newest report
    pub entity: Entity,
}

/// A box; one whose west is greater than its east lies across the antimeridian.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Bounds {
    /// least latitude
    #[schemars(range(min = -90, max = 90))]
    pub south: f64,
    /// longitude of its left edge
    #[schemars(range(min = -180, max = 180))]
    pub west: f64,
    /// greatest latitude
    #[schemars(range(min = -90, max = 90))]
    pub north: f64,
    /// longitude of its right edge
    #[schemars(range(min = -180, max = 180))]
    pub east: f64,
}

/// Find entities in a circle, box or polygon, nearest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchRequest {
    /// what distances are measured from; with a box or polygon, its middle if not given
    pub center: Option<Point>,
    /// metres; may be left out with a box or polygon
    #[schemars(range(min = 0, max = 20_040_000))]
    pub radius: f64,
    /// only entities of this type; empty = all
    #[schemars(transform = WORD.on())]
    pub r#type: String,
    /// only within this box
    pub bounds: Option<Bounds>,
    /// only within these corners, joined by straight lines on a map that is cut at the antimeridian
    #[schemars(transform = CORNERS.on())]
    pub polygon: Vec<Point>,
    /// how many at most; 0 = 25
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// from the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of entities.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResponse {
    /// nearest first, then by id
    pub entities: Vec<Entity>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// Get the places that an entity has reported in the last 24 hours.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TrackRequest {
    /// which entity
    #[schemars(transform = ID.on())]
    pub id: String,
    /// from this timestamp on
    #[schemars(transform = SECONDS.on())]
    pub from: i64,
    /// only before this timestamp; 0 = all
    #[schemars(transform = SECONDS.on())]
    pub to: i64,
    /// how many at most; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// from the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of its way.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TrackResponse {
    /// oldest first, one a second at most
    pub points: Vec<Point>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// Have an event published whenever an entity enters or leaves a circle.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FenceRequest {
    /// which entity
    #[schemars(transform = ID.on())]
    pub id: String,
    /// which of its fences; one of the same name is replaced
    #[schemars(transform = WORD.on())]
    pub name: String,
    /// the middle of the circle
    pub center: Option<Point>,
    /// metres
    #[schemars(range(min = 0, max = 20_040_000))]
    pub radius: f64,
    /// topic of the service `event`; empty = `location`
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// take the fence of this name away instead
    pub remove: bool,
}

/// The entity's fences.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FenceResponse {
    /// all that it has now
    pub names: Vec<String>,
}

/// Hear where an entity is, now and whenever that changes; a slow reader skips to the newest.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FollowRequest {
    /// which entity; it need not be there yet
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Delete an entity with its track and fences.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// which entity
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// It is gone, or never was there.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Get an entity that may not be there.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PeekRequest {
    /// which entity
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// What is there.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PeekResponse {
    /// as of its newest report
    pub entity: Option<Entity>,
}
