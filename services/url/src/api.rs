//! What the world sees of `url`.

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { url:
    Handler Create(CreateRequest)   -> CreateResponse;
    Handler Shorten(ShortenRequest) -> ShortenResponse;
    Handler Resolve(ResolveRequest) -> ResolveResponse;
    Handler Update(UpdateRequest)   -> UpdateResponse;
    frees shared Command Delete(DeleteRequest) -> DeleteResponse, key(|r: &DeleteRequest| id_of(&r.id, &r.short_url), "id or shortURL");
    reads Handler List(ListRequest)       -> ListResponse;
    internal shared Command Make(MakeRequest)     -> URLPair, key id;
    internal shared Command Visit(VisitRequest)   -> Link, key id;
    internal shared Command Change(ChangeRequest) -> UpdateResponse, key id;
    internal shared Query   Look(LookRequest)     -> Link, key id;
    internal Command Draw(DrawRequest)     -> DrawResponse, key(|_| LINKS.into(), "the caller's list");
    internal frees Command Note(NoteRequest)     -> Noted, key(|_| LINKS.into(), "the caller's list");
    internal Query   Mine(MineRequest)     -> MineResponse, key(|_| LINKS.into(), "the caller's list");
    internal Handler Follow(FollowRequest) -> Served;
}

/// The one entity of an account that knows which links are its own.
const LINKS: &str = "links";
/// Longest id, in characters.
pub const ID_CHARS_MAX: usize = 64;
/// The longest destination, in bytes after percent-encoding.
pub const DESTINATION_BYTES_MAX: usize = 32 << 10;
/// Where links are, below a node's public address.
pub const PREFIX: &str = "/u/";

/// Neither an id nor a short link was given.
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
/// The id has other characters than `A–Z a–z 0–9 _ -`, or is reserved.
pub const BAD_ID: Reason = Reason::bad_request("bad_id");
/// The destination is no address that a browser could be sent to.
pub const BAD_DESTINATION: Reason = Reason::bad_request("bad_destination");
/// The link would end before it is made.
pub const BAD_EXPIRY: Reason = Reason::bad_request("bad_expiry");
/// Somebody has this id.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// There is no such link, or it is not the caller's.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

const NEW_ID: Bound = Bound::bytes(0, ID_CHARS_MAX);
const ANY_ID: Bound = Bound::bytes(0, 1024);
const ADDRESS: Bound = Bound::bytes(1, DESTINATION_BYTES_MAX).missing(BAD_DESTINATION, "missing destination url");
const SHORT: Bound = Bound::bytes(0, 2048);
const HITS: Bound = Bound::range(0, i64::MAX);
const LIMIT: Bound = Bound::up_to(1000);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const MOMENT: Bound = Bound::any();

/// The id that a caller means: `id`, else the last part of the short link's path, whatever is in front of it.
pub fn id_of(id: &str, short_url: &str) -> String {
    let path = short_url.split(['?', '#']).next().unwrap_or_default().trim_end_matches('/');
    if id.is_empty() { path.rsplit('/').next().unwrap_or_default().to_string() } else { id.to_string() }
}

/// Make a short link with an id of your choice.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// wished-for short id: up to 64 of `A–Z a–z 0–9 _ -`; empty = a new one
    #[schemars(transform = NEW_ID.on())]
    pub id: String,
    /// address the short link leads to: http or https
    #[serde(rename = "destinationURL")]
    #[schemars(transform = ADDRESS.on())]
    pub destination_url: String,
    /// when the link ends, and its id is free again; not given = never
    #[serde(rename = "expiresAt")]
    pub expires_at: Rfc3339,
    /// how often it leads there; 0 = always
    #[serde(rename = "maxHits")]
    #[schemars(transform = HITS.on())]
    pub max_hits: i64,
}

/// The new link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreateResponse {
    /// the link
    pub url: URLPair,
}

/// A short link and where it leads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct URLPair {
    /// its id
    pub id: String,
    /// where it leads
    #[serde(rename = "destinationURL")]
    pub destination_url: String,
    /// the link
    #[serde(rename = "shortURL")]
    pub short_url: String,
    /// when it was made
    pub created: Rfc3339,
    /// how often it was resolved
    #[serde(rename = "hitCount")]
    pub hit_count: i64,
}

/// Make a short link with a new id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ShortenRequest {
    /// address the short link leads to: http or https
    #[serde(rename = "destinationURL")]
    #[schemars(transform = ADDRESS.on())]
    pub destination_url: String,
}

/// The new link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShortenResponse {
    /// the link
    #[serde(rename = "shortURL")]
    pub short_url: String,
}

/// Where a short link leads, whoever made it; counts as a visit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResolveRequest {
    /// which link, by id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// or the link itself; only the last part of its path matters
    #[serde(rename = "shortURL")]
    #[schemars(transform = SHORT.on())]
    pub short_url: String,
}

/// Where it leads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ResolveResponse {
    /// the destination
    #[serde(rename = "destinationURL")]
    pub destination_url: String,
}

/// Have one of your short links lead elsewhere.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// which link, by id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// or the link itself
    #[serde(rename = "shortURL")]
    #[schemars(transform = SHORT.on())]
    pub short_url: String,
    /// new destination: http or https
    #[serde(rename = "destinationURL")]
    #[schemars(transform = ADDRESS.on())]
    pub destination_url: String,
}

/// It leads there now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpdateResponse {}

/// Delete one of your short links; what is not there, or another's, stays as it is and is no error.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// which link, by id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// or the link itself
    #[serde(rename = "shortURL")]
    #[schemars(transform = SHORT.on())]
    pub short_url: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// List your short links, the newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// only this link; empty = all
    #[serde(rename = "shortURL")]
    #[schemars(transform = SHORT.on())]
    pub short_url: String,
    /// how many at once; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// the cursor of the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// Links with their visits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the links; a page may be short and yet not the last
    #[serde(rename = "urlPairs")]
    pub url_pairs: Vec<URLPair>,
    /// where the next page begins; empty = there is none
    pub cursor: String,
}

/// The link of this id, if nobody has it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MakeRequest {
    /// its id
    #[schemars(transform = NEW_ID.on())]
    pub id: String,
    /// where it leads
    #[schemars(transform = ADDRESS.on())]
    pub destination: String,
    /// when it ends; not given = never
    #[schemars(transform = MOMENT.on())]
    pub expires_at: Rfc3339,
    /// how often it leads there; 0 = always
    #[schemars(transform = HITS.on())]
    pub max_hits: i64,
}

/// Somebody follows a link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VisitRequest {
    /// its id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
}

/// Read a link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LookRequest {
    /// its id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
}

/// A link as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Link {
    /// without the link itself: only the node that answers knows its address
    pub pair: URLPair,
    /// the caller made it
    pub mine: bool,
    /// it has led there as often as it should
    pub used_up: bool,
}

/// Change where a link of the caller's leads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ChangeRequest {
    /// its id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// where it leads from now on
    #[schemars(transform = ADDRESS.on())]
    pub destination: String,
}

/// Ids that nobody has, very likely; a repeated call draws the same.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DrawRequest {}

/// Ids to try one after the other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrawResponse {
    /// the ids
    pub ids: Vec<String>,
}

/// A link of the account's has come or gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NoteRequest {
    /// its id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// when it was made
    #[schemars(transform = MOMENT.on())]
    pub created: Rfc3339,
    /// when it ends; not given = never
    #[schemars(transform = MOMENT.on())]
    pub expires_at: Rfc3339,
    /// it is gone
    pub gone: bool,
}

/// It is noted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Noted {}

/// The ids of the caller's links, the newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MineRequest {
    /// how many at once; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// the cursor of the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// Some of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MineResponse {
    /// the ids
    pub ids: Vec<String>,
    /// where the next page begins; empty = there is none
    pub cursor: String,
}

/// A browser asks for a short link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FollowRequest {
    /// its id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// it only looks, which is no visit
    pub is_head: bool,
}
