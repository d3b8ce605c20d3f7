//! What the world sees of `space`.

mod internal;
mod objects;

pub use internal::*;
pub use objects::*;

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, endpoints};

endpoints! { space:
    body(11 << 20) Handler Create(CreateRequest) -> CreateResponse;
    body(11 << 20) Handler Update(UpdateRequest) -> UpdateResponse;
    frees Command Delete(DeleteRequest) -> DeleteResponse, key name;
    reads Handler List(ListRequest) -> ListResponse;
    Query   Head(HeadRequest) -> HeadResponse, key name;
    reads Handler Read(ReadRequest) -> ReadResponse;
    sensitive Query   Download(DownloadRequest) -> DownloadResponse, key name;
    sensitive Command Upload(UploadRequest)     -> UploadResponse, key name;
    Handler Copy(CopyRequest) -> CreateResponse;
    Handler Move(MoveRequest) -> CreateResponse;
    frees Handler DeleteMany(DeleteManyRequest) -> DeleteResponse;

    internal Command Begin(BeginRequest) -> CreateResponse, key name;
    internal Command Part(PartRequest)   -> Served, key name;
    internal Command Pin(PinRequest)     -> HeadResponse, key name;
    internal frees Command Discard(DiscardRequest) -> DeleteResponse, key name;
    internal Query  Piece(PieceRequest) -> Served, key name;
    internal Gather Names(NamesRequest) -> NamesResponse, page(objects: ListObject, 100..1000);
}

/// Most bytes that Create and Update carry.
pub const WRITE_BYTES_MAX: usize = 10 << 20;
/// Most bytes that Read carries.
pub const READ_BYTES_MAX: i64 = 5 << 20;
/// Most bytes of an object.
pub const OBJECT_BYTES_MAX: i64 = 5 << 30;

/// No name was given.
pub const MISSING_NAME: Reason = Reason::bad_request("missing_name");
/// The name is too long, or has an empty segment, `.`, `..`, a backslash or a control character.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// The visibility is neither `public` nor `private`.
pub const BAD_VISIBILITY: Reason = Reason::bad_request("bad_visibility");
/// The object is over [`READ_BYTES_MAX`]: use Download.
pub const TOO_LARGE_TO_READ: Reason = Reason::bad_request("too_large_to_read");
/// There is no such object.
pub const NOT_FOUND: Reason = Reason::not_found("object_not_found");
/// An object has this name.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// The object is another one than `if_match` says.
pub const CHANGED: Reason = Reason::conflict("object_changed");
/// The upload is over: it was completed, or the name was deleted meanwhile.
pub const UPLOAD_ENDED: Reason = Reason::conflict("upload_ended");
/// More bytes than this call or link takes.
pub const TOO_LARGE: Reason = Reason::too_large("object_too_large");

const NAME: Bound =
    Bound::bytes(1, 512).missing(MISSING_NAME, "Missing name param").refused(BAD_NAME, "Invalid name: over 512 bytes");
const NAMES: Bound = Bound::items(1, 100).each(&NAME);
const PREFIX: Bound = Bound::bytes(0, 512);
const VISIBILITY: Bound = Bound::bytes(0, 16).refused(BAD_VISIBILITY, "visibility: must be public or private");
const OBJECT: Bound = Bound::bytes(0, WRITE_BYTES_MAX).refused(TOO_LARGE, "object: over 10 MiB, use Upload");
const TYPE: Bound = Bound::bytes(0, 255);
const KEY: Bound = Bound::chars(1, 64);
const VALUE: Bound = Bound::bytes(0, 1024);
const METADATA: Bound = Bound::entries(0, 32).names(&KEY).each(&VALUE);
const TTL: Bound = Bound::range(0, service_support_common::lifetime::SECS_MAX);
const LINK: Bound = Bound::range(0, 7 * 86_400);
const SIZE: Bound = Bound::range(0, OBJECT_BYTES_MAX);
const ID: Bound = Bound::bytes(0, 64);
const LIMIT: Bound = Bound::up_to(1000);
const CURSOR: Bound = Bound::bytes(0, 2048);

/// Store an object under a name that is free.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// up to 10 MiB: base64 in JSON, raw in multipart/form-data
    #[schemars(transform = OBJECT.on())]
    pub object: Bytes,
    /// the object's name; slashes nest, as in images/foo.jpg
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// "public" or "private" (default)
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
    /// which kind of text it is, if its name does not say; all else is told by its bytes
    #[schemars(transform = TYPE.on())]
    pub content_type: String,
    /// free key/value pairs
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// seconds until the object is deleted; 0 = never
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

/// It is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreateResponse {
    /// address anyone can fetch, when public
    pub url: String,
    /// new with every write
    pub etag: String,
}

/// Create or replace an object.
///
/// Of the old one only `created` stays: the new one is private unless this says otherwise.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// up to 10 MiB: base64 in JSON, raw in multipart/form-data
    #[schemars(transform = OBJECT.on())]
    pub object: Bytes,
    /// the object's name; slashes nest, as in images/foo.jpg
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// "public" or "private" (default)
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
    /// which kind of text it is, if its name does not say; all else is told by its bytes
    #[schemars(transform = TYPE.on())]
    pub content_type: String,
    /// free key/value pairs
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// seconds until the object is deleted; 0 = never
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// only if the object has this etag; empty = whatever it has
    #[schemars(transform = ID.on())]
    pub if_match: String,
}

/// It is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpdateResponse {
    /// address anyone can fetch, when public
    pub url: String,
    /// new with every write
    pub etag: String,
}

/// Delete an object and end all links to it; an unknown name is no error.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// the object's name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// only if the object has this etag; empty = whatever it has
    #[schemars(transform = ID.on())]
    pub if_match: String,
}

/// Delete up to 100 objects, each by itself; after an error some may be gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteManyRequest {
    /// the objects' names
    #[schemars(transform = NAMES.on())]
    pub names: Vec<String>,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// List objects by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// only names that begin with this
    #[schemars(transform = PREFIX.on())]
    pub prefix: String,
    /// such as "/": names that have it behind the prefix are listed as folders
    #[schemars(transform = ID.on())]
    pub delimiter: String,
    /// how many at once; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// the cursor of the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page, which may be short and yet not the last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the objects
    pub objects: Vec<ListObject>,
    /// the folders, each ending in the delimiter
    pub folders: Vec<String>,
    /// where the next page begins; empty = there is none
    pub cursor: String,
}

/// Describe an object without reading it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HeadRequest {
    /// the object's name
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// What is known of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HeadResponse {
    /// the object
    pub object: HeadObject,
}

/// Read an object of up to 5 MiB; Download has no such limit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// the object's name
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The object, whole.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// the object
    pub object: SpaceObject,
}

/// Get a signed link from which anyone can fetch the object for a while.
///
/// It never gives other bytes than those of now: it ends when the object is deleted, and 15 minutes after it is replaced.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DownloadRequest {
    /// the object's name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// seconds for which the link works; 0 = 300
    #[schemars(transform = LINK.on())]
    pub expires_in: i64,
}

/// The link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DownloadResponse {
    /// signed address: GET the bytes there, whole or by Range
    pub url: String,
}

/// Get a signed link to which anyone can PUT one new object of up to 5 GiB.
///
/// The object appears with its last byte. `HEAD` tells how much has arrived (`Upload-Offset`), and a `PUT` with that header goes
/// on there. To send it in parts, say `Upload-Complete: ?0` with all but the last; those are multiples of 256 KiB.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UploadRequest {
    /// the object's name; slashes nest, as in images/foo.jpg
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// "public" or "private" (default)
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
    /// which kind of text it is, if its name does not say; all else is told by its bytes
    #[schemars(transform = TYPE.on())]
    pub content_type: String,
    /// free key/value pairs
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// seconds until the object is deleted; 0 = never
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// seconds for which the link works; 0 = 300
    #[schemars(transform = LINK.on())]
    pub expires_in: i64,
    /// the most that the link takes; 0 = 5 GiB
    #[schemars(transform = SIZE.on())]
    pub max_bytes: i64,
}

/// The link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UploadResponse {
    /// signed address: PUT the bytes there
    pub url: String,
}

/// Copy an object with its metadata and what is left of its ttl.
///
/// The bytes are copied within the call's time: give a large object more (`Commons-Timeout-Ms`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CopyRequest {
    /// the object that is there
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// the new name, which must be free
    #[schemars(transform = NAME.on())]
    pub to: String,
    /// "public" or "private" (default)
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
}

/// Give an object another name: Copy, then Delete.
///
/// After an error it may have both names, never none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MoveRequest {
    /// the object that is there
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// the new name, which must be free
    #[schemars(transform = NAME.on())]
    pub to: String,
    /// "public" or "private" (default)
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
}
