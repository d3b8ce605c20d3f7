//! The endpoints, errors, requests and responses of the `file` service.

use schemars::JsonSchema;
use sdk::public::Served;
use sdk::resume::Check;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, endpoints};

endpoints! { file [BuiltIn, HoldsReleases("project"), HoldsReleases("file.project")]:
    [Grantable] Query Read(ReadRequest) -> ReadResponse, key project;
    [Grantable] Query List(ListRequest) -> ListResponse, key project;
    [Grantable, Overwrites]
    body(2 << 20) Command Save(SaveRequest) -> SaveResponse, key(|req: &SaveRequest| req.file.project.clone(), "file.project");
    [Grantable, NeverEmpty("upload")]
    frees Command Delete(DeleteRequest) -> DeleteResponse, key project;
    [Grantable, Overwrites] Command Upload(UploadRequest) -> UploadResponse, key project;
    [Grantable] reads Stream Download(DownloadRequest) -> DownloadResponse;

    internal Query Piece(PieceRequest) -> PieceResponse, key project;
    internal frees Command Tidy(TidyRequest) -> DeleteResponse, key project;
    internal Command CheckUpload(CheckUploadRequest) -> Served, key project;
    internal Query Serve(ServeRequest) -> Served, key project;
}

/// The largest file that Save accepts and Read returns, in bytes.
pub const CONTENT_BYTES_MAX: usize = 1 << 20;
/// The largest file, in bytes.
pub const FILE_BYTES_MAX: u64 = 5 << 30;

pub const MISSING_PATH: Reason = Reason::bad_request("missing_path");
/// The path is too long, contains a `..` segment, a backslash or a zero byte, or names a folder where a file is needed.
pub const BAD_PATH: Reason = Reason::bad_request("bad_path");
pub const BAD_PROJECT: Reason = Reason::bad_request("bad_project");
pub const NOT_FOUND: Reason = Reason::not_found("file_not_found");
/// The file's version does not match `if_version`.
pub const CHANGED: Reason = Reason::conflict("file_changed");
/// The file exceeds [`CONTENT_BYTES_MAX`]. Use Upload or Download.
pub const TOO_LARGE: Reason = Reason::too_large("file_too_large");
/// `content` is not valid in the given `encoding`.
pub const BAD_CONTENT: Reason = Reason::bad_request("bad_content");
pub const MISSING_BOTH: Reason = Reason::bad_request("missing_path_and_project");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (MISSING_BOTH, "Give the path to delete. The path / deletes the whole project."),
    (NOT_FOUND, "The project has no file at this path. file.List shows its files."),
    (
        CHANGED,
        "The file is not at the version that the call requires. Read it again and retry with its current version.",
    ),
];

/// These limits are checked before the service runs, and appear in the documentation.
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

/// The encoding of `content`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Encoding {
    /// The content is plain text.
    #[default]
    Text,
    /// The content is base64, for binary files.
    Base64,
}

/// A file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Record {
    /// The project, which is a label that groups files, such as a site's name.
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// The full path, such as /documents/text-files/file.txt.
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// The file's content.
    #[schemars(transform = CONTENT.on())]
    pub content: String,
    /// The creation time, in RFC 3339. By default it is now, or stays unchanged for an existing file.
    pub created: Rfc3339,
    /// The time of the last change, in RFC 3339.
    pub updated: Rfc3339,
    /// Key/value pairs of your choice.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// The encoding of `content`.
    pub encoding: Encoding,
    /// The file's size in bytes.
    #[schemars(transform = VERSION.on())]
    pub size: i64,
    /// The version, which increases with every change.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Read a file of up to 1 MiB. Use Download for larger files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The file's project.
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// The file's path.
    #[schemars(transform = PATH.on())]
    pub path: String,
}

/// The whole file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// The file.
    pub file: Record,
    /// True if anyone can fetch the file.
    pub public: bool,
    /// The URL of a public file, in which `v` names the version. It is empty for a private file.
    pub url: String,
}

/// List the files under a folder of a project, sorted by path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// The project. An empty name is valid, and names a project like any other.
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// The folder to list, such as /docs. The default is "/", the whole project.
    #[schemars(transform = FOLDER.on())]
    pub path: String,
    /// The most files to return. The default is 1,000.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page.
    #[schemars(transform = FOLDER_CURSOR.on())]
    pub cursor: String,
}

const FOLDER_CURSOR: Bound = Bound::bytes(0, 4100);

/// A page of files, without their content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The files.
    pub files: Vec<Record>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Create or overwrite a file. A reader sees either the old file or the new one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SaveRequest {
    /// The file.
    pub file: Record,
    /// If true, anyone can fetch the file until it is deleted, uploaded again or saved without this flag.
    pub public: bool,
    /// The version that the file must have. 0 accepts any version, and -1 requires that the file does not exist.
    #[schemars(transform = EXPECTED.on())]
    pub if_version: i64,
}

/// The file is saved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaveResponse {
    /// The URL of a public file, in which `v` names the version. It is empty for a private file.
    pub url: String,
}

/// Delete a file, or everything under a folder if the path ends in a slash.
///
/// Unfinished uploads to those paths are deleted too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The file's project.
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// The path to delete. `/` deletes the whole project.
    #[schemars(transform = FOLDER.on())]
    pub path: String,
    /// The version that the file must have. 0 accepts any version, and -1 requires that the file does not exist.
    #[schemars(transform = EXPECTED.on())]
    pub if_version: i64,
    /// If this is given, only the received parts of this upload are deleted, and the file stays.
    #[schemars(transform = NAME.on())]
    pub upload: String,
}

/// The deletion is complete.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Upload a file of any size in parts. The file appears when the last part arrives.
///
/// `PUT /v1/file/PROJECT/PATH` takes the raw bytes. Sending a part again changes nothing. An upload is dropped if it is
/// not finished within a day, or if its file is deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UploadRequest {
    /// The file's project.
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// The file's path.
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// A name that separates this upload from others to the same path. A finished upload is remembered for a day,
    /// unless its name is empty or starts with a space.
    #[schemars(transform = NAME.on())]
    pub upload: String,
    /// The number of bytes sent before this part.
    #[schemars(transform = VERSION.on())]
    pub at: i64,
    /// The part, which must have 262,144 bytes unless it is the last. Send no content to ask for the upload's progress.
    #[schemars(transform = PART.on())]
    pub content: Bytes,
    /// True for the last part.
    pub last: bool,
    /// The version that the file must have when the last part arrives. 0 accepts any version, and -1 requires that the
    /// file does not exist.
    #[schemars(transform = EXPECTED.on())]
    #[schemars(transform = EXPECTED.on())]
    pub if_version: i64,
}

/// The progress of the upload.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UploadResponse {
    /// The number of bytes stored so far.
    pub received: i64,
    /// A digest that identifies the content.
    pub digest: String,
    /// The file's new version, once the upload is finished.
    pub version: i64,
}

/// Download a file of any size, or a range of it.
///
/// `GET /v1/file/PROJECT/PATH` returns the raw bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DownloadRequest {
    /// The file's project.
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// The file's path.
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// The offset of the first byte to return.
    #[schemars(transform = VERSION.on())]
    pub from: i64,
    /// The number of bytes to return. 0 means the rest of the file.
    #[schemars(transform = VERSION.on())]
    pub length: i64,
    /// The version that the file must have. Use it to resume a broken download. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// A piece of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DownloadResponse {
    /// The file's size in bytes.
    pub size: i64,
    /// The file's version.
    pub version: i64,
    /// The piece, of up to 262,144 bytes.
    pub content: Bytes,
}

/// Read a piece of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PieceRequest {
    /// The file's project.
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// The file's path.
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// The offset of the first byte to return.
    #[schemars(transform = VERSION.on())]
    pub at: i64,
    /// The version that the file must have. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// The requested piece.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PieceResponse {
    /// The bytes from the offset to the end of the stored piece.
    pub piece: DownloadResponse,
}

/// Delete abandoned uploads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TidyRequest {
    /// The project.
    #[schemars(transform = PROJECT.on())]
    pub project: String,
}

/// Read a piece of a public file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// The file's project.
    #[schemars(transform = PROJECT.on())]
    pub project: String,
    /// The file's path, without the leading slash.
    #[schemars(transform = FOLDER.on())]
    pub path: String,
    /// The offset of the first byte to return.
    #[schemars(transform = VERSION.on())]
    pub at: i64,
    /// The version that the URL names, or 0.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

wire::api_types! {
    /// Check an unfinished upload that arrives over HTTP.
    pub struct CheckUploadRequest {
        /// The file's project.
        #[schemars(transform = PROJECT.on())]
        pub project: String,
        /// The file's path.
        #[schemars(transform = PATH.on())]
        pub path: String,
        /// The upload's name.
        #[schemars(transform = NAME.on())]
        pub upload: String,
        /// What to check.
        pub check: Check,
    }
}
