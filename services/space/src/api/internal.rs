//! The internal requests that handlers, timers and public routes send to an object.

use super::*;
use sdk::resume::Check;

const PIECE: Bound = Bound::bytes(0, sdk::blob::PIECE_BYTES);
const PLACE: Bound = Bound::range(0, i64::MAX);

/// The options of a write.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Terms {
    /// The visibility, "public" or "private". The default is "private".
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
    /// The media type of a text file, overriding its extension. Binary types are detected from the content.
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
    /// If true, the write may replace an existing object.
    pub replaces: bool,
}

/// Begin a write. The response describes the object as it will be once the write is complete.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BeginRequest {
    /// The object's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The options of the write.
    pub terms: Terms,
    /// The first piece.
    #[schemars(transform = PIECE.on())]
    pub content: Bytes,
    /// True if this piece completes the write.
    pub last: bool,
}

/// Store a piece of a write that has begun.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PartRequest {
    /// The object's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The etag that identifies the content.
    #[schemars(transform = ID.on())]
    pub etag: String,
    /// The number of bytes before this piece.
    #[schemars(transform = PLACE.on())]
    pub at: i64,
    /// The piece.
    #[schemars(transform = PIECE.on())]
    pub content: Bytes,
    /// True if this piece completes the write.
    pub last: bool,
}

/// Describe an object in a command, whose stored reply makes a retried Copy use the same content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PinRequest {
    /// The object's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// Delete content that was replaced, has expired or was never completed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DiscardRequest {
    /// The object's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The etag that identifies the content.
    #[schemars(transform = ID.on())]
    pub etag: String,
}

/// Read a piece of an object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PieceRequest {
    /// The object's name.
    #[schemars(transform = PREFIX.on())]
    pub name: String,
    /// The etag of the content to read. If it is empty, the current content is read.
    #[schemars(transform = ID.on())]
    pub etag: String,
    /// The offset of the first byte to return.
    #[schemars(transform = PLACE.on())]
    pub at: i64,
    /// If true, the object must be public.
    pub if_public: bool,
}

wire::api_types! {
    /// Handle a request to an upload link.
    pub struct ReceiveRequest {
        /// The piece to store.
        pub part: PartRequest,
        /// A check of the upload, which is made instead of storing a piece.
        pub check: Option<Check>,
    }

    /// Serve a piece of an object at its public URL.
    pub struct ServeRequest {
        /// The object's name.
        #[schemars(transform = PREFIX.on())]
        pub name: String,
        /// The etag of the content whose first piece has been served. It is empty for the first piece.
        #[schemars(transform = ID.on())]
        pub etag: String,
        /// The offset of the first byte to return.
        #[schemars(transform = PLACE.on())]
        pub at: i64,
    }

    /// Serve a piece of a record's file, or of a variant of it, at a signed link.
    pub struct ServeRecordFileRequest {
        /// The piece. Without a size and a format, it is one of the file itself.
        pub variant: service_db::record_files::RecordVariantRequest,
        /// The etag of the content whose first piece has been served. It is empty for the first piece.
        #[schemars(transform = ID.on())]
        pub etag: String,
    }

    /// List the files of records.
    pub struct RecordFileNamesRequest {
        /// The folder of their database.
        #[schemars(transform = PREFIX.on())]
        pub prefix: String,
        /// The most names to return.
        pub limit: i64,
        /// The cursor from the previous page. Leave it empty for the first page.
        pub cursor: String,
    }

    /// A page of the files of records.
    pub struct RecordFileNamesResponse {
        /// The names of their objects.
        pub names: Vec<String>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Delete the files of a database that has been dropped or replaced.
    pub struct EmptyRecordFolderRequest {
        /// The folder of the database.
        #[schemars(transform = NAME.on())]
        pub folder: String,
    }
}

/// List objects without their URLs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NamesRequest {
    /// Only names that start with this prefix are listed.
    #[schemars(transform = PREFIX.on())]
    pub prefix: String,
    /// Objects in this folder are not listed.
    #[schemars(transform = CURSOR.on())]
    pub without: String,
    /// The most objects to return.
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    pub cursor: String,
}

/// A page of objects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NamesResponse {
    /// The objects.
    pub objects: Vec<ListObject>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}
