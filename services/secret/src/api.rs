//! The public API of the `secret` service: its endpoints, error reasons, requests and responses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use service_support_common::lifetime::SECS_MAX;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

pub use service_support_common::versions::{CONTRADICTION, NOT_ABSENT, OTHER_VERSION};

endpoints! { secret [BuiltIn, InPackages, HoldsReleases("key")]:
    [RevealsCredentials, NeverEmpty("path")] sensitive Query Get(GetRequest) -> GetResponse, key key;
    [ChangesDefinitions, NeverEmpty("path"), Overwrites] sensitive Command Set(SetRequest) -> SetResponse, key key;
    [ChangesDefinitions, NeverEmpty("path")] frees sensitive Command Delete(DeleteRequest) -> DeleteResponse, key key;
    sensitive Gather List(ListRequest) -> ListResponse, page(keys: String, 100..1000);

    // The tokens for pushes may be older than these endpoints.
    [RevealsCredentials, AlsoAllowedBy("Get")] sensitive Query GetNote(GetNoteRequest) -> GetResponse, key key;
    [ChangesDefinitions, Overwrites, AlsoAllowedBy("Set")]
    sensitive Command SetNote(SetNoteRequest) -> SetResponse, key key;
    [ChangesDefinitions, AlsoAllowedBy("Delete")]
    frees sensitive Command DeleteNote(DeleteNoteRequest) -> DeleteResponse, key key;
    [AlsoAllowedBy("List")] sensitive Gather ListNotes(ListNotesRequest) -> ListNotesResponse, page(keys: String, 100..1000);
}

/// The key of every note begins with this text, and that of no secret does.
pub const NOTE_PREFIX: &str = "commons-project/";

/// The longest key, in bytes of UTF-8.
pub const KEY_BYTES_MAX: usize = 256;
/// The longest whole value, in bytes of UTF-8.
pub const VALUE_BYTES_MAX: usize = 64 << 10;
/// The most segments in a path.
pub const NAMES_MAX: usize = 64;

/// The key is empty.
pub const MISSING_KEY: Reason = Reason::bad_request("missing_key");
/// A part of the key between slashes is `.` or `..`, or its prefix does not fit the endpoint.
pub const BAD_KEY: Reason = Reason::bad_request("bad_key");
/// The path is malformed, or names a position that cannot be created.
pub const BAD_PATH: Reason = Reason::bad_request("bad_path");
/// The path leads into a value that is not a JSON object.
pub const NOT_AN_OBJECT: Reason = Reason::bad_request("not_an_object");
/// There is no such key, or nothing at the path.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The value would be longer than [`VALUE_BYTES_MAX`].
pub const VALUE_TOO_BIG: Reason = Reason::too_large("value_too_big");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] =
    &[(NOT_FOUND, "No secret has this key, or its value has nothing at this path. secret.List shows the keys.")];

pub(super) const TOO_BIG: &str = "value is too big: over 65536 bytes";

const KEY: Bound = Bound::bytes(1, KEY_BYTES_MAX).missing(MISSING_KEY, "missing key");
const PREFIX: Bound = Bound::bytes(0, KEY_BYTES_MAX);
const PATH: Bound = Bound::bytes(0, 1024);
const VALUE: Bound = Bound::bytes(0, VALUE_BYTES_MAX).refused(VALUE_TOO_BIG, TOO_BIG);
const TTL: Bound = Bound::up_to(SECS_MAX);
const VERSION: Bound = Bound::range(0, i64::MAX);

/// Read a secret, or one part of a JSON secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GetRequest {
    /// The key to read.
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// The part of a JSON value to read, as names and positions separated by `/` or `.`, such as `bar/baz`. A path that
    /// begins with `/` is a JSON Pointer. Leave it empty for the whole value.
    #[schemars(transform = PATH.on())]
    pub path: String,
}

/// A secret.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GetResponse {
    /// The key.
    pub key: String,
    /// The path, as it was given.
    pub path: String,
    /// The value. With a path, a string is returned without quotes and anything else as JSON.
    pub value: String,
    /// The time at which the key was first set.
    pub created: Rfc3339,
    /// The time of the last change.
    pub updated: Rfc3339,
    /// A number that grows with every change to the key, even across deletion and expiry.
    pub version: i64,
    /// The remaining lifetime in seconds, rounded up. It is 0 if the secret does not expire.
    pub ttl: i64,
}

/// Store a secret, or change one part of a JSON secret.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SetRequest {
    /// The key, 1 to 256 bytes. It may contain `/`, but no part between slashes may be `.` or `..`.
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// The part of a JSON object to change, written as for Get. Missing objects are created, and `-` or the position
    /// just past the end appends to an array. Leave it empty for the whole value.
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// The text to store. With a path, it is always stored as a JSON string. If it comes from a file of one line, the
    /// line end is dropped.
    #[schemars(transform = VALUE.on(), extend("x-commons-drops-line-end" = true))]
    pub value: String,
    /// The lifetime in seconds, up to ten years. With 0 or less the secret does not expire, except that 0 with a path
    /// keeps the current lifetime.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// Store only if the key has this version, as returned by Get. With 0 the version is not checked.
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
    /// Store only if the key does not exist.
    pub if_absent: bool,
}

/// The secret is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SetResponse {}

/// Delete a secret, or one part of a JSON secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The key. It need not exist.
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// The part of a JSON object to delete, written as for Get. It need not exist. Leave it empty to delete the whole
    /// secret.
    #[schemars(transform = PATH.on())]
    pub path: String,
}

/// The secret, or its part, is deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// List the keys, without their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// List only keys that begin with this text.
    #[schemars(transform = PREFIX.on())]
    pub prefix: String,
    /// The page size. The default is 100.
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    pub cursor: String,
}

/// A page of keys in byte order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The keys.
    pub keys: Vec<String>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Read a note of `commons push`.
///
/// A push keeps its lock, its releases and its migrations in notes, which are encrypted like secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GetNoteRequest {
    /// The key, which begins with `commons-project/`.
    #[schemars(transform = KEY.on())]
    pub key: String,
}

/// Store a note of `commons push`.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SetNoteRequest {
    /// The key, which begins with `commons-project/`.
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// The text to store.
    #[schemars(transform = VALUE.on())]
    pub value: String,
    /// The lifetime in seconds. With 0 the note does not expire.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// Store only if the key has this version. With 0 the version is not checked.
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
    /// Store only if the key does not exist.
    pub if_absent: bool,
}

/// Delete a note of `commons push`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteNoteRequest {
    /// The key. It need not exist.
    #[schemars(transform = KEY.on())]
    pub key: String,
}

/// List the keys of the notes of `commons push`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListNotesRequest {
    /// List only keys that begin with this text.
    #[schemars(transform = PREFIX.on())]
    pub prefix: String,
    /// The page size. The default is 100.
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    pub cursor: String,
}

/// A page of keys in byte order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListNotesResponse {
    /// The keys.
    pub keys: Vec<String>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

hidden!(GetResponse, SetRequest, SetNoteRequest);
