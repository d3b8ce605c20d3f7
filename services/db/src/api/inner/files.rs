//! The internal requests for the files of records.

use super::*;

const DIGEST: Bound = Bound::bytes(0, 32);
const MEDIA_TYPE: Bound = Bound::bytes(0, 255);

api_types! {
    /// Gives a new file its id, if the caller may upload it.
    pub struct ReserveFileRequest {
        /// The file.
        pub upload: BeginUploadRequest,
        /// The end user who uploads it. It is absent for an ordinary token.
        pub reader: Option<Reader>,
        /// The SHA-256 of a file that has come with its request, so that its request id cannot be used for another.
        #[schemars(transform = DIGEST.on())]
        pub digest: Bytes,
    }

    /// Finds the object of a file.
    pub struct LocateFileRequest {
        /// The name of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The id of the record that holds the file. If it is empty, the file must be an upload of the caller.
        #[schemars(transform = ID.on())]
        pub record: String,
        /// The id of the file.
        #[schemars(transform = FILE_ID.on())]
        pub id: String,
        /// The end user who asks. It is absent for an ordinary token.
        pub reader: Option<Reader>,
    }

    /// Where a file is stored.
    pub struct FileLocation {
        /// The id of the file.
        pub id: String,
        /// The name of its object in `space`.
        pub object: String,
        /// For a new file, the most bytes that its field takes.
        pub max_bytes: i64,
        /// Whether its upload has been confirmed, after which the object never changes.
        pub is_confirmed: bool,
    }

    /// Records that the object of an upload is complete.
    pub struct ConfirmFileRequest {
        /// The name of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The id of the file.
        #[schemars(transform = FILE_ID.on())]
        pub id: String,
        /// The type that has been detected from the content.
        #[schemars(transform = MEDIA_TYPE.on())]
        pub content_type: String,
        /// The size in bytes.
        #[schemars(transform = FILE_BYTES.on())]
        pub size: i64,
    }

    /// Deletes the next files that nothing holds.
    pub struct CollectFilesRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
    }
}
