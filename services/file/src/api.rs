//! What the world sees of `file`.

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, endpoints};

endpoints! { file:
    Query   Read(ReadRequest)         -> ReadResponse,   key project;
    Query   List(ListRequest)         -> ListResponse,   key project;
    body(2 << 20) Command Save(SaveRequest) -> SaveResponse, key(|req: &SaveRequest| req.file.project.clone(), "file.project");
    frees Command Delete(DeleteRequest) -> DeleteResponse, key project;
    Command Upload(UploadRequest)     -> UploadResponse, key project;
    reads Stream  Download(DownloadRequest) -> DownloadResponse;

    internal Query Piece(PieceRequest) -> PieceResponse, key project;
    internal frees Command Tidy(TidyRequest) -> DeleteResponse, key project;
    internal Query Serve(ServeRequest) -> Served, key project;
}

/// Most bytes of a file that Save and Read carry.
pub const CONTENT_BYTES_MAX: usize = 1 << 20;
/// Most bytes of a file.
pub const FILE_BYTES_MAX: u64 = 5 << 30;

pub const MISSING_PATH: Reason = Reason::bad_request("missing_path");
/// The path has a segment `..`, a backslash or a zero byte, is too long, or names a folder where a file is wanted.
pub const BAD_PATH: Reason = Reason::bad_request("bad_path");
pub const BAD_PROJECT: Reason = Reason::bad_request("bad_project");
pub const NOT_FOUND: Reason = Reason::not_found("file_not_found");
/// The file is another one than `if_version` says.
pub const CHANGED: Reason = Reason::conflict("file_changed");
/// Over [`CONTENT_BYTES_MAX`]: upload it, or download it.
pub const TOO_LARGE: Reason = Reason::too_large("file_too_large");
/// `content` is not what `encoding` says.
pub const BAD_CONTENT: Reason = Reason::bad_request("bad_content");
pub const MISSING_BOTH: Reason = Reason::bad_request("missing_path_and_project");

/// The doors enforce these, and the docs show them.
const PROJECT: Bound =
    Bound::bytes(0, 128).refused(BAD_PROJECT, "invalid project: letters, digits, \"._- \", up to 128");
const PATH: Bound = Bound::bytes(1, 1024).missing(MISSING_PATH, "missing file path").refused(BAD_PATH, "invalid path");
const FOLDER: Bound = Bound::bytes(0, 1024).refused(BAD_PATH, "invalid path");
const CONTENT: Bound =
    Bound::bytes(0, CONTENT_BYTES_MAX * 4 / 3 + 4).refused(TOO_LARGE, "file over 1048576 bytes, use upload");
const KEY: Bound = Bound::chars(1, 256);
const VALUE: Bound = Bound::bytes(0, 8192);
const METADATA: Bound = Bound::entries(0, 64).names(&KEY).each(&VALUE);
const LIMIT: Bound = Bound::up_to(1000);
const VERSION: Bound = Bound::range(0, i64::MAX);
const EXPECTED: Bound = Bound::range(-1, i64::MAX);
const NAME: Bound = Bound::bytes(0, 255);
const PART: Bound = Bound::bytes(0, 256 << 10);

/// How `content` is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Encoding {
    /// As it is.
    #[default]
    Text,
    /// In base64: for what is no text.
    Base64,
}

/// A file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Record {
    /// label that groups files, such as a site's name
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// full path, such as /documents/text-files/file.txt
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// the record's content
    #[schemars(transform = CONTENT.on())]
    pub content: String,
    /// creation time, RFC 3339; not given = now, or as it was
    pub created: Rfc3339,
    /// last change time, RFC 3339
    pub updated: Rfc3339,
    /// free key/value pairs
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// how the content is written
    pub encoding: Encoding,
    /// its length in bytes
    #[schemars(transform = VERSION.on())]
    pub size: i64,
    /// grows with every change
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Read a file of up to 1 MiB; Download has no such limit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// the project wanted
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// the path wanted
    #[schemars(transform = PATH.on())]
    pub path: String,
}

/// The file, whole.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// the file
    pub file: Record,
    /// anyone can fetch it
    pub public: bool,
    /// lasting link, only when public
    pub url: String,
}

/// List the files of a project below a folder, by path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// the project wanted; empty is one of its own
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// folder to list, such as /docs; "/" (all of the project) by default
    #[schemars(transform = FOLDER.on())]
    pub path: String,
    /// how many, 1,000 by default
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// where the last page ended
    #[schemars(transform = FOLDER_CURSOR.on())]
    pub cursor: String,
}

const FOLDER_CURSOR: Bound = Bound::bytes(0, 4100);

/// Some files, without their content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the files
    pub files: Vec<Record>,
    /// for the next page; empty at the end
    pub cursor: String,
}

/// Create or overwrite a file: whoever reads it sees the old one or the new one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SaveRequest {
    /// file
    pub file: Record,
    /// let anyone fetch the file, until it is deleted, uploaded anew or saved without this
    pub public: bool,
    /// only if the file has this version; 0 = whatever it has, -1 = only if there is none
    #[schemars(transform = EXPECTED.on())]
    pub if_version: i64,
}

/// It is saved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaveResponse {
    /// lasting link, only when public
    pub url: String,
}

/// Delete a file; with a path that ends in a slash, all below that folder.
///
/// What is being uploaded there goes too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// the project wanted
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// the path wanted; empty = the whole project
    #[schemars(transform = FOLDER.on())]
    pub path: String,
    /// only if the file has this version; 0 = whatever it has, -1 = only if there is none
    #[schemars(transform = EXPECTED.on())]
    pub if_version: i64,
    /// not the file, only what has arrived of this upload
    #[schemars(transform = NAME.on())]
    pub upload: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Send a file of any size, part by part; it appears with the last one.
///
/// `PUT /v1/file/PROJECT/PATH` takes the bytes alone.
/// A part that is sent again changes nothing. An upload that is not ended within a day is dropped, and so is one whose file is
/// deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UploadRequest {
    /// the file's project
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// the file's path
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// a name for this upload, so that two of the same path do not mix; for a day who asks is told that it has ended, unless the
    /// name is empty or begins with a space
    #[schemars(transform = NAME.on())]
    pub upload: String,
    /// how many bytes were sent before this part
    #[schemars(transform = VERSION.on())]
    pub at: i64,
    /// 262,144 bytes, but for the last part; with none, the reply tells how far the upload is
    #[schemars(transform = PART.on())]
    pub content: Bytes,
    /// this is the last part
    pub last: bool,
    /// with the last part: only if the file has this version; 0 = whatever it has, -1 = only if there is none
    #[schemars(transform = EXPECTED.on())]
    #[schemars(transform = EXPECTED.on())]
    pub if_version: i64,
}

/// How far the upload is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UploadResponse {
    /// bytes that are kept
    pub received: i64,
    /// the same for the same bytes, and for no others
    pub digest: String,
    /// the file's new version, once the upload has ended
    pub version: i64,
}

/// Read a file of any size, or a part of it.
///
/// `GET /v1/file/PROJECT/PATH` gives the bytes alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DownloadRequest {
    /// the file's project
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// the file's path
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// the first byte wanted
    #[schemars(transform = VERSION.on())]
    pub from: i64,
    /// how many bytes; 0 = to the end
    #[schemars(transform = VERSION.on())]
    pub length: i64,
    /// only the file of this version: how to go on where a download broke off; 0 = the one there is
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// A piece of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DownloadResponse {
    /// the file's length
    pub size: i64,
    /// its version
    pub version: i64,
    /// up to 262,144 bytes
    pub content: Bytes,
}

/// Read a piece of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PieceRequest {
    /// the file's project
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// the file's path
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// the first byte wanted
    #[schemars(transform = VERSION.on())]
    pub at: i64,
    /// as in Download
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// It.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PieceResponse {
    /// to the end of the piece
    pub piece: DownloadResponse,
}

/// Uploads that nobody ended go.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TidyRequest {
    /// the project
    #[schemars(transform = PROJECT.on())]
    pub project: String,
}

/// Read a piece of a public file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// the file's project
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// the file's path, without the slash in front
    #[schemars(transform = FOLDER.on())]
    pub path: String,
    /// the first byte wanted
    #[schemars(transform = VERSION.on())]
    pub at: i64,
}
