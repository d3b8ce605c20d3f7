//! The endpoints, errors, requests and responses of the `location` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { location [BuiltIn]:
    [Grantable, Overwrites]
    Command Save(SaveRequest) -> SaveResponse, key(|r: &SaveRequest| r.entity.id.clone(), "entity.id");
    [Grantable] Query Read(ReadRequest) -> ReadResponse, key id;
    [Grantable] Gather Search(SearchRequest) -> SearchResponse, page(entities: Entity, 25..1000);
    [Grantable, Overwrites] Handler SaveBatch(SaveBatchRequest) -> SaveResponse;
    [Grantable] Query Track(TrackRequest) -> TrackResponse, key id;
    [ChangesDefinitions, Destroys] Command Fence(FenceRequest) -> FenceResponse, key id;
    [Grantable] reads Stream Follow(FollowRequest) -> ReadResponse;
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    internal Query Peek(PeekRequest) -> PeekResponse, key id;
}

/// No id was given.
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
/// The entity has no location.
pub const MISSING_LOCATION: Reason = Reason::bad_request("missing_location");
/// The circle, box or polygon is invalid. The detail names the field.
pub const BAD_AREA: Reason = Reason::bad_request("bad_area");
/// The entity already has the maximum number of fences.
pub const TOO_MANY_FENCES: Reason = Reason::conflict("too_many_fences");
/// No entity has this id, or the entity has expired.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] =
    &[(NOT_FOUND, "Nothing is saved under this id. Save a position with location.Save.")];

const ID: Bound = Bound::bytes(1, 256).missing(MISSING_ID, "Require Id");
const WORD: Bound = Bound::bytes(0, 64);
const TOPIC: Bound = Bound::bytes(0, 256);
/// This limit refuses a timestamp given in milliseconds by mistake, which would make every later report look outdated.
const SECONDS: Bound = Bound::range(0, 9_999_999_999);
const TTL: Bound = Bound::range(0, service_support_common::lifetime::SECS_MAX);
const METADATA: Bound = Bound::entries(0, 8).names(&Bound::chars(1, 32)).each(&WORD);
const BATCH: Bound = Bound::items(0, 1000);
const CORNERS: Bound = Bound::items(0, 100);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const LIMIT: Bound = Bound::up_to(1000);

/// A position on earth at a given time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Point {
    /// The latitude in degrees north.
    #[schemars(range(min = -90, max = 90))]
    pub latitude: f64,
    /// The longitude in degrees east.
    #[schemars(range(min = -180, max = 180))]
    pub longitude: f64,
    /// The time in seconds since 1970. 0 means now.
    #[schemars(transform = SECONDS.on())]
    pub timestamp: i64,
}

/// Something that has a position, such as a vehicle.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Entity {
    /// The entity's id.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The entity's type, such as `bike`.
    #[schemars(transform = WORD.on())]
    pub r#type: String,
    /// The entity's position.
    pub location: Option<Point>,
    /// The speed in metres per second.
    #[schemars(range(min = 0, max = 100_000))]
    pub speed: f64,
    /// The heading in degrees clockwise from north.
    #[schemars(range(min = 0, max = 360))]
    pub heading: f64,
    /// Key/value pairs of your choice.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// In search results, the distance from the search's center in metres, to the centimetre.
    #[schemars(range(min = 0, max = 20_040_000))]
    pub distance: f64,
}

/// Report an entity's position. A report older than the latest is only added to its history (`Track`).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SaveRequest {
    /// The entity, with its location.
    pub entity: Entity,
    /// The number of seconds without another report after which the entity expires. 0 means never.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

/// The report is saved.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SaveResponse {}

/// Save several reports. Each is saved separately, and none is saved if one is invalid.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SaveBatchRequest {
    /// The entities, with their locations.
    #[schemars(transform = BATCH.on())]
    pub entities: Vec<Entity>,
    /// The number of seconds without another report after which each entity expires. 0 means never.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

/// Get an entity by its id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The entity's id.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The entity and its position.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// The entity as of its latest report.
    pub entity: Entity,
}

/// A bounding box. If `west` is greater than `east`, the box crosses the antimeridian.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Bounds {
    /// The lowest latitude.
    #[schemars(range(min = -90, max = 90))]
    pub south: f64,
    /// The longitude of the western edge.
    #[schemars(range(min = -180, max = 180))]
    pub west: f64,
    /// The highest latitude.
    #[schemars(range(min = -90, max = 90))]
    pub north: f64,
    /// The longitude of the eastern edge.
    #[schemars(range(min = -180, max = 180))]
    pub east: f64,
}

/// Find entities in a circle, box or polygon, nearest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchRequest {
    /// The point that distances are measured from. With a box or polygon, the default is its middle.
    pub center: Option<Point>,
    /// The radius in metres. It is optional with a box or polygon.
    #[schemars(range(min = 0, max = 20_040_000))]
    pub radius: f64,
    /// If this is given, only entities of this type are returned.
    #[schemars(transform = WORD.on())]
    pub r#type: String,
    /// If this is given, only entities within this box are returned.
    pub bounds: Option<Bounds>,
    /// The corners of a polygon to search in. Its edges are straight lines on a flat map, and never cross the
    /// antimeridian.
    #[schemars(transform = CORNERS.on())]
    pub polygon: Vec<Point>,
    /// The most entities to return. 0 means 25.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of entities.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResponse {
    /// The entities, sorted by distance and then by id.
    pub entities: Vec<Entity>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Get the positions that an entity has reported in the last 24 hours.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TrackRequest {
    /// The entity's id.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The first timestamp to include.
    #[schemars(transform = SECONDS.on())]
    pub from: i64,
    /// Only positions before this timestamp are returned. 0 means no end.
    #[schemars(transform = SECONDS.on())]
    pub to: i64,
    /// The most positions to return. 0 means 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of the entity's track.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TrackResponse {
    /// The positions, oldest first. There is at most one per second.
    pub points: Vec<Point>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Set a fence, which publishes an event whenever an entity enters or leaves a circle.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FenceRequest {
    /// The entity's id.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The fence's name. A fence with the same name is replaced.
    #[schemars(transform = WORD.on())]
    pub name: String,
    /// The center of the circle.
    pub center: Option<Point>,
    /// The radius in metres.
    #[schemars(range(min = 0, max = 20_040_000))]
    pub radius: f64,
    /// The topic in the `event` service. The default is `location`.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// If true, the fence with this name is removed instead.
    pub remove: bool,
}

/// The entity's fences.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FenceResponse {
    /// The names of all fences that the entity now has.
    pub names: Vec<String>,
}

/// Stream an entity's position, now and on every change. A slow reader skips to the latest.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FollowRequest {
    /// The entity's id. The entity need not exist yet.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Delete an entity with its track and fences.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The entity's id.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The entity is deleted or did not exist.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Get an entity, without an error if it does not exist.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PeekRequest {
    /// The entity's id.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The entity, if it exists.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PeekResponse {
    /// The entity as of its latest report.
    pub entity: Option<Entity>,
}
