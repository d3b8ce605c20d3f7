//! The endpoints, errors, requests and responses of the `space` service.

mod internal;
mod objects;
mod rules;

pub use internal::*;
pub use objects::*;
pub use rules::*;

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, endpoints};

endpoints! { space [BuiltIn, InPackages, HasFileRules, Visibility("visibility")]:
    [Grantable] body(11 << 20) Handler Create(CreateRequest) -> CreateResponse;
    [Grantable, Overwrites, IgnoresReadOnly(&["created", "modified", "url", "size", "etag"])]
    body(11 << 20) Handler Update(UpdateRequest) -> UpdateResponse;
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key name;
    [Grantable] reads Handler List(ListRequest) -> ListResponse;
    [Grantable, RestoreStep] Query Head(HeadRequest) -> HeadResponse, key name;
    [Grantable] reads Handler Read(ReadRequest) -> ReadResponse;
    [Grantable, RevealsCredentials] sensitive Query Download(DownloadRequest) -> DownloadResponse, key name;
    [Grantable, RevealsCredentials, Overwrites] sensitive Command Upload(UploadRequest) -> UploadResponse, key name;
    [Grantable, Overwrites] Handler Copy(CopyRequest) -> CreateResponse;
    [Grantable, Destroys, Overwrites] Handler Move(MoveRequest) -> CreateResponse;
    [Grantable] frees Handler DeleteMany(DeleteManyRequest) -> DeleteResponse;
    [ChangesDefinitions, Overwrites]
    Command SetRules(SetRulesRequest) -> SetRulesResponse, key(rules_entity, "the rules");
    [Grantable]
    Query ReadRules(ReadRulesRequest) -> ReadRulesResponse, key(rules_entity, "the rules");

    [RestoreStep] internal Command Begin(BeginRequest) -> CreateResponse, key name;
    [RestoreStep] internal Command Part(PartRequest) -> Served, key name;
    internal Command Receive(ReceiveRequest) -> Served, key(|r: &ReceiveRequest| r.part.name.clone(), "part.name");
    internal reads Handler Serve(ServeRequest) -> Served;
    internal Command Pin(PinRequest) -> HeadResponse, key name;
    internal frees Command Discard(DiscardRequest) -> DeleteResponse, key name;
    [RestoreStep] internal Query Piece(PieceRequest) -> Served, key name;
    [RestoreStep] internal Gather Names(NamesRequest) -> NamesResponse, page(objects: ListObject, 100..1000);
    internal reads Handler ServeRecordFile(ServeRecordFileRequest) -> Served;
    [RestoreStep]
    internal Gather RecordFileNames(RecordFileNamesRequest) -> RecordFileNamesResponse, page(names: String, 100..1000);
    internal Handler EmptyRecordFolder(EmptyRecordFolderRequest) -> DeleteResponse;
}

/// The largest object that Create and Update carry, in bytes.
pub const WRITE_BYTES_MAX: usize = 10 << 20;
/// The largest object that Read returns, in bytes.
pub const READ_BYTES_MAX: i64 = 5 << 20;
/// The largest object, in bytes.
pub const OBJECT_BYTES_MAX: i64 = 5 << 30;

/// No name was given.
pub const MISSING_NAME: Reason = Reason::bad_request("missing_name");
/// The name is too long, or contains an empty, `.` or `..` segment, a backslash or a control character.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// The visibility is neither `public` nor `private`, or it is `public` although a rule limits who may read the name.
pub const BAD_VISIBILITY: Reason = Reason::bad_request("bad_visibility");
/// The object exceeds [`READ_BYTES_MAX`]. Use Download.
pub const TOO_LARGE_TO_READ: Reason = Reason::bad_request("too_large_to_read");
/// There is no such object.
pub const NOT_FOUND: Reason = Reason::not_found("object_not_found");
/// An object with this name already exists.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// The object's etag does not match `if_match`.
pub const CHANGED: Reason = Reason::conflict("object_changed");
/// The upload has ended, because it was completed or its name was deleted.
pub const UPLOAD_ENDED: Reason = Reason::conflict("upload_ended");
/// The content is larger than this call or link accepts.
pub const TOO_LARGE: Reason = Reason::too_large("object_too_large");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (NOT_FOUND, "No object has this name. space.List shows the existing ones."),
    (ALREADY_EXISTS, "An object with this name exists. Replace it with space.Update."),
];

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

/// Store an object under a name that is not in use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The content, of up to 10 MiB. It is base64 in JSON and raw in multipart/form-data.
    #[schemars(transform = OBJECT.on())]
    pub object: Bytes,
    /// The object's name. Slashes separate folders, as in images/foo.jpg.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The visibility, "public" or "private". The default is "private".
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
    /// A text file's media type. Only common types override the extension. Binary types are detected from the content.
    #[schemars(transform = TYPE.on())]
    pub content_type: String,
    /// Key/value pairs of your choice.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// The number of seconds until the object is deleted. 0 means never.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

/// The stored object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreateResponse {
    /// The URL that anyone can fetch, if the object is public.
    pub url: String,
    /// The etag, which changes with every write.
    pub etag: String,
}

/// Create or replace an object.
///
/// Only `created` is kept from the old object. The new one is private unless `visibility` says otherwise.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// The content, of up to 10 MiB. It is base64 in JSON and raw in multipart/form-data.
    #[schemars(transform = OBJECT.on())]
    pub object: Bytes,
    /// The object's name. Slashes separate folders, as in images/foo.jpg.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The visibility, "public" or "private". The default is "private".
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
    /// A text file's media type. Only common types override the extension. Binary types are detected from the content.
    #[schemars(transform = TYPE.on())]
    pub content_type: String,
    /// Key/value pairs of your choice.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// The number of seconds until the object is deleted. 0 means never.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// The etag that the object must have. If it is empty, any etag is accepted.
    #[schemars(transform = ID.on())]
    pub if_match: String,
}

/// The stored object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpdateResponse {
    /// The URL that anyone can fetch, if the object is public.
    pub url: String,
    /// The etag, which changes with every write.
    pub etag: String,
}

/// Delete an object and invalidate its links. An unknown name is not an error.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The object's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The etag that the object must have. If it is empty, any etag is accepted.
    #[schemars(transform = ID.on())]
    pub if_match: String,
}

/// Delete up to 100 objects, one by one. After an error, some may already be deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteManyRequest {
    /// The objects' names.
    #[schemars(transform = NAMES.on())]
    pub names: Vec<String>,
}

/// The deletion is complete.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// List objects by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// Only names that start with this prefix are listed.
    #[schemars(transform = PREFIX.on())]
    pub prefix: String,
    /// A delimiter such as "/". Names that contain it after the prefix are grouped into folders.
    #[schemars(transform = ID.on())]
    pub delimiter: String,
    /// The most entries to return. 0 means 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of objects. It may be short even if it is not the last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The objects.
    pub objects: Vec<ListObject>,
    /// The folders, each ending in the delimiter.
    pub folders: Vec<String>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Describe an object without reading it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HeadRequest {
    /// The object's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The object's description.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HeadResponse {
    /// The object.
    pub object: HeadObject,
}

/// Read an object of up to 5 MiB. Use Download for larger objects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The object's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The whole object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// The object.
    pub object: SpaceObject,
}

/// Get a signed link from which anyone can fetch the object for a limited time.
///
/// The link only ever returns the current content. It stops working when the object is deleted, and 15 minutes after
/// the object is replaced.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DownloadRequest {
    /// The object's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The number of seconds for which the link is valid. 0 means 300.
    #[schemars(transform = LINK.on())]
    pub expires_in: i64,
}

/// The link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DownloadResponse {
    /// The signed URL. A GET returns the whole content, or a `Range` of it. With `&download` appended, a browser saves
    /// the file instead of showing it.
    pub url: String,
}

/// Get a signed link to which anyone can PUT one new object of up to 5 GiB.
///
/// The object appears when its last byte arrives. The body is the file itself, and a form is refused. `HEAD` returns
/// `Upload-Offset`, and a `PUT` with that header resumes there. To upload in parts, send `Upload-Complete: ?0` with
/// every part but the last. Those parts must be multiples of 256 KiB. A `Repr-Digest` with `sha-256` is verified.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UploadRequest {
    /// The object's name. Slashes separate folders, as in images/foo.jpg.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The visibility, "public" or "private". The default is "private".
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
    /// A text file's media type. Only common types override the extension. Binary types are detected from the content.
    #[schemars(transform = TYPE.on())]
    pub content_type: String,
    /// Key/value pairs of your choice.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// The number of seconds until the object is deleted. 0 means never.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// The number of seconds for which the link is valid. 0 means 300.
    #[schemars(transform = LINK.on())]
    pub expires_in: i64,
    /// The largest object that the link accepts, in bytes. 0 means 5 GiB.
    #[schemars(transform = SIZE.on())]
    pub max_bytes: i64,
}

/// The link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UploadResponse {
    /// The signed URL to PUT the content to.
    pub url: String,
}

/// Copy an object with its metadata and its remaining time to live.
///
/// The content is copied during the call, so raise `Commons-Timeout-Ms` for a large object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CopyRequest {
    /// The name of the existing object.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The new name, which must not be in use.
    #[schemars(transform = NAME.on())]
    pub to: String,
    /// The visibility, "public" or "private". The default is "private".
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
}

/// Rename an object by copying it and then deleting the original.
///
/// After an error the object may exist under both names, but it is never lost.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MoveRequest {
    /// The name of the existing object.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The new name, which must not be in use.
    #[schemars(transform = NAME.on())]
    pub to: String,
    /// The visibility, "public" or "private". The default is "private".
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
}
