//! How `db`, `space` and `image` share the files of records. `docs/internals/record-files.md` describes the protocol.
//!
//! The requests are declared here because the other two services depend on this crate.

use super::files::{CONTENT, FILE_BYTES};
use sdk::public::{Route, Served};
use std::time::Duration;
use wire::limits::Bound;
use wire::{Bytes, Endpoint};

/// The path of a link is the name of its object without the leading slash.
pub static DOWNLOAD: Route = Route::signed("record-files").with_unsigned_params(&["w", "h", "fit", "format"]);
/// The path of a link is the etag of the upload, followed by the name of its object.
pub static UPLOAD: Route = Route::pipelined_upload("record-uploads");

/// How long the link of an upload is valid, and how long its file then waits for a record.
pub const UPLOAD_LIFETIME: Duration = Duration::from_hours(24);

const NAME: Bound = Bound::bytes(1, 512);
const WORD: Bound = Bound::bytes(0, 64);
const OFFSET: Bound = Bound::range(0, i64::MAX);
const SIDE: Bound = Bound::range(0, 2048);

/// Returns whether an object of `space` is the file of a record. No caller can give an object such a name.
pub fn is_record_file(name: &str) -> bool {
    name.starts_with('/')
}

mod of_space {
    use super::*;

    wire::endpoints! { space:
        internal sensitive Command OpenRecordFile(OpenRecordFileRequest) -> OpenedRecordFile, key name;
        internal body(11 << 20) Handler WriteRecordFile(WriteRecordFileRequest) -> RecordFileChanged;
        internal Query ReadRecordFile(ReadRecordFileRequest) -> Served, key name;
        internal frees Command RemoveRecordFile(RemoveRecordFileRequest) -> RecordFileChanged, key name;
        internal frees Command RemoveRecordFolder(RemoveRecordFolderRequest) -> RecordFileChanged, key folder;
    }
}

mod of_image {
    use super::*;

    wire::endpoints! { image:
        internal Handler StripRecordFile(StripRecordFileRequest) -> RecordFileChanged;
        internal reads Handler ServeRecordVariant(RecordVariantRequest) -> Served;
    }
}

/// Returns the endpoints of both services that this module declares.
pub fn endpoints() -> Vec<Endpoint> {
    [of_space::endpoints(), of_image::endpoints()].concat()
}

wire::api_types! {
    /// Begins the upload of a record's file.
    pub struct OpenRecordFileRequest {
        /// The name of the object.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The largest file that the link accepts.
        #[schemars(transform = FILE_BYTES.on())]
        pub max_bytes: i64,
    }

    /// An upload that has begun.
    pub struct OpenedRecordFile {
        /// The signed URL to PUT the content to.
        pub url: String,
    }

    /// Stores a record's file that has arrived in one request.
    pub struct WriteRecordFileRequest {
        /// The name of the object.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The whole file.
        #[schemars(transform = CONTENT.on())]
        pub content: Bytes,
    }

    /// Reads a piece of a record's file. An offset past its end returns only its description.
    pub struct ReadRecordFileRequest {
        /// The name of the object.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The offset of the first byte to return.
        #[schemars(transform = OFFSET.on())]
        pub at: i64,
    }

    /// Deletes a record's file, and ends its upload.
    pub struct RemoveRecordFileRequest {
        /// The name of the object.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Begins to delete all files of a database that has been dropped or replaced.
    pub struct RemoveRecordFolderRequest {
        /// The start of the objects' names.
        #[schemars(transform = NAME.on())]
        pub folder: String,
        /// Whether this is the second pass, which finds the uploads that have ended after the first.
        pub is_repeated: bool,
    }

    /// Removes the metadata of a picture, such as its position. Any other file stays as it is.
    pub struct StripRecordFileRequest {
        /// The name of the object.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Serves a variant of a record's picture.
    pub struct RecordVariantRequest {
        /// The piece of the variant.
        pub piece: ReadRecordFileRequest,
        /// The variant's width.
        #[schemars(transform = SIDE.on())]
        pub w: i64,
        /// The variant's height.
        #[schemars(transform = SIDE.on())]
        pub h: i64,
        /// How the variant is fitted to its width and height.
        #[schemars(transform = WORD.on())]
        pub fit: String,
        /// The variant's format.
        #[schemars(transform = WORD.on())]
        pub format: String,
    }

    /// The request has taken effect.
    pub struct RecordFileChanged {}
}
