//! The endpoints, errors, requests and responses of the `url` service.

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, api_types, endpoints};

endpoints! { url [BuiltIn]:
    [Grantable] Handler Create(CreateRequest) -> CreateResponse;
    [Grantable] Handler Shorten(ShortenRequest) -> ShortenResponse;
    [Grantable] Handler Resolve(ResolveRequest) -> ResolveResponse;
    [Grantable, Overwrites, IgnoresReadOnly(&["created", "hitCount"])] Handler Update(UpdateRequest) -> UpdateResponse;
    [Grantable]
    frees shared Command Delete(DeleteRequest) -> DeleteResponse, key(|r: &DeleteRequest| id_of(&r.id, &r.short_url), "id or shortURL");
    [Grantable, RestoreStep, NeverEmpty("shortURL")] reads Handler List(ListRequest) -> ListResponse;
    internal shared Command Make(MakeRequest) -> URLPair, key id;
    internal shared Command Visit(VisitRequest) -> Link, key id;
    internal shared Command Change(ChangeRequest) -> UpdateResponse, key id;
    internal shared Query Look(LookRequest) -> Link, key id;
    internal Command Draw(DrawRequest) -> DrawResponse, key(|_| LINKS.into(), "the caller's list");
    [RestoreStep] internal frees Command Note(NoteRequest) -> Noted, key(|_| LINKS.into(), "the caller's list");
    internal Query Mine(MineRequest) -> MineResponse, key(|_| LINKS.into(), "the caller's list");
    internal Handler Follow(FollowRequest) -> Served;

    internal frees shared Command Pause(PauseRequest) -> Noted, key(|_| PAUSED.into(), "the paused owners");
    internal shared Query ListPaused(ListPausedRequest) -> ListPausedResponse, key(|_| PAUSED.into(), "the paused owners");
    internal shared Query CheckOwner(CheckOwnerRequest) -> Noted, key id;
}

/// The key of the entity that lists an account's links.
const LINKS: &str = "links";
/// The key of the entity that lists the owners whose links are stopped. No link can have this id.
const PAUSED: &str = "paused owners";
/// The longest id, in characters.
pub const ID_CHARS_MAX: usize = 64;
/// The longest destination, in bytes after percent-encoding.
pub const DESTINATION_BYTES_MAX: usize = 32 << 10;
/// The path of short links under a node's public URL.
pub const PREFIX: &str = "/u/";

/// Neither an id nor a short link was given.
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
/// The id is reserved, or has characters other than `A–Z a–z 0–9 _ -`.
pub const BAD_ID: Reason = Reason::bad_request("bad_id");
/// The destination is not an address that a browser can be redirected to.
pub const BAD_DESTINATION: Reason = Reason::bad_request("bad_destination");
/// The expiry time is in the past.
pub const BAD_EXPIRY: Reason = Reason::bad_request("bad_expiry");
/// The id is already taken.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// The link does not exist or belongs to another account.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (ALREADY_EXISTS, "A short link with this id exists. Choose another id, or change the link with url.Update."),
    (NOT_FOUND, "There is no such short link. url.List shows the existing ones."),
];

const NEW_ID: Bound = Bound::bytes(0, ID_CHARS_MAX);
const ANY_ID: Bound = Bound::bytes(0, 1024);
const ADDRESS: Bound = Bound::bytes(1, DESTINATION_BYTES_MAX).missing(BAD_DESTINATION, "missing destination url");
const SHORT: Bound = Bound::bytes(0, 2048);
const HITS: Bound = Bound::range(0, i64::MAX);
const LIMIT: Bound = Bound::up_to(1000);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const OWNERS: Bound = Bound::bytes(0, 512 << 10);
const MOMENT: Bound = Bound::any();

/// Returns `id`, or the last path segment of `short_url` if `id` is empty.
pub fn id_of(id: &str, short_url: &str) -> String {
    let path = short_url.split(['?', '#']).next().unwrap_or_default().trim_end_matches('/');
    if id.is_empty() { path.rsplit('/').next().unwrap_or_default().to_string() } else { id.to_string() }
}

/// Create a short link with an id of your choice.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The id to use, of up to 64 characters from `A–Z a–z 0–9 _ -`. If it is empty, an id is generated.
    #[schemars(transform = NEW_ID.on())]
    pub id: String,
    /// The http or https address to redirect to. A non-ASCII host is converted to Punycode, and other non-ASCII
    /// characters are percent-encoded.
    #[serde(rename = "destinationURL")]
    #[schemars(transform = ADDRESS.on())]
    pub destination_url: String,
    /// The time when the link expires and its id becomes free. By default it never expires.
    #[serde(rename = "expiresAt")]
    pub expires_at: Rfc3339,
    /// The number of visits after which the link stops working. 0 means no limit.
    #[serde(rename = "maxHits")]
    #[schemars(transform = HITS.on())]
    pub max_hits: i64,
}

/// The new link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreateResponse {
    /// The link and its destination.
    pub url: URLPair,
}

/// A short link and its destination.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct URLPair {
    /// The link's id.
    pub id: String,
    /// The address that the link redirects to.
    #[serde(rename = "destinationURL")]
    pub destination_url: String,
    /// The short link.
    #[serde(rename = "shortURL")]
    pub short_url: String,
    /// The time when the link was created.
    pub created: Rfc3339,
    /// The number of times that the link was resolved.
    #[serde(rename = "hitCount")]
    pub hit_count: i64,
}

/// Create a short link with a generated id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ShortenRequest {
    /// The http or https address to redirect to. A non-ASCII host is converted to Punycode, and other non-ASCII
    /// characters are percent-encoded.
    #[serde(rename = "destinationURL")]
    #[schemars(transform = ADDRESS.on())]
    pub destination_url: String,
}

/// The new link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShortenResponse {
    /// The short link.
    #[serde(rename = "shortURL")]
    pub short_url: String,
}

/// Get the destination of any account's short link. This counts as a visit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResolveRequest {
    /// The link's id.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// The short link, as an alternative to `id`. Only the last segment of its path is used.
    #[serde(rename = "shortURL")]
    #[schemars(transform = SHORT.on())]
    pub short_url: String,
}

/// The link's destination.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ResolveResponse {
    /// The address that the link redirects to.
    #[serde(rename = "destinationURL")]
    pub destination_url: String,
}

/// Change the destination of one of your short links.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// The link's id.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// The short link, as an alternative to `id`.
    #[serde(rename = "shortURL")]
    #[schemars(transform = SHORT.on())]
    pub short_url: String,
    /// The http or https address to redirect to. A non-ASCII host is converted to Punycode, and other non-ASCII
    /// characters are percent-encoded.
    #[serde(rename = "destinationURL")]
    #[schemars(transform = ADDRESS.on())]
    pub destination_url: String,
}

/// The destination is changed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpdateResponse {}

/// Delete one of your short links.
///
/// If the link does not exist or belongs to another account, nothing changes and the call succeeds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The link's id.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// The short link, as an alternative to `id`.
    #[serde(rename = "shortURL")]
    #[schemars(transform = SHORT.on())]
    pub short_url: String,
}

/// The link is deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// List your short links, newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// If this is given, only this link is returned.
    #[serde(rename = "shortURL")]
    #[schemars(transform = SHORT.on())]
    pub short_url: String,
    /// The most links to return. 0 means 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of links with their visit counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The links. A page may be short even if it is not the last.
    #[serde(rename = "urlPairs")]
    pub url_pairs: Vec<URLPair>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Create the link with this id, unless the id is taken.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MakeRequest {
    /// The link's id.
    #[schemars(transform = NEW_ID.on())]
    pub id: String,
    /// The address that the link redirects to.
    #[schemars(transform = ADDRESS.on())]
    pub destination: String,
    /// The time when the link expires and its id becomes free. By default it never expires.
    #[schemars(transform = MOMENT.on())]
    pub expires_at: Rfc3339,
    /// The number of visits after which the link stops working. 0 means no limit.
    #[schemars(transform = HITS.on())]
    pub max_hits: i64,
}

/// Count a visit to a link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VisitRequest {
    /// The link's id.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
}

/// Read a link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LookRequest {
    /// The link's id.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
}

/// The current state of a link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Link {
    /// The link. Its short URL is empty, because only the node that answers the call knows the public URL.
    pub pair: URLPair,
    /// True if the caller created the link.
    pub mine: bool,
    /// True if the link has reached its limit of visits.
    pub used_up: bool,
}

/// Change the destination of one of the caller's links.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ChangeRequest {
    /// The link's id.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// The new destination.
    #[schemars(transform = ADDRESS.on())]
    pub destination: String,
}

/// Generate ids that are very likely free. A retried call gets the same ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DrawRequest {}

/// The ids to try in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrawResponse {
    /// The ids.
    pub ids: Vec<String>,
}

/// Add a link to the account's list, or remove it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NoteRequest {
    /// The link's id.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// The time when the link was created.
    #[schemars(transform = MOMENT.on())]
    pub created: Rfc3339,
    /// The time when the link expires and its id becomes free. By default it never expires.
    #[schemars(transform = MOMENT.on())]
    pub expires_at: Rfc3339,
    /// True if the link was deleted.
    pub gone: bool,
}

/// The list is updated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Noted {}

/// List the ids of the caller's links, newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MineRequest {
    /// The most links to return. 0 means 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MineResponse {
    /// The ids.
    pub ids: Vec<String>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Redirect a browser that requests a short link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FollowRequest {
    /// The link's id.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// True for a HEAD request, which does not count as a visit.
    pub is_head: bool,
}

api_types! {
    /// Stop or resume the caller's links.
    pub struct PauseRequest {
        /// True to stop them.
        pub is_paused: bool,
    }

    /// List the owners whose links are stopped.
    pub struct ListPausedRequest {}

    /// The owners whose links are stopped.
    pub struct ListPausedResponse {
        /// The encoded owners, or nothing if there are none.
        pub owners: Bytes,
    }

    /// Fail if a link belongs to one of these owners.
    pub struct CheckOwnerRequest {
        /// The link's id.
        #[schemars(transform = ANY_ID.on())]
        pub id: String,
        /// The owners that `ListPaused` has returned.
        #[schemars(transform = OWNERS.on())]
        pub paused: Bytes,
    }
}
