//! The requests that store and read the files of records.

use super::*;
use wire::Bytes;

/// The largest file that `StoreFile` takes.
pub const STORED_BYTES_MAX: usize = 10 << 20;
/// The most bytes that one call of `ReadFile` returns.
pub const READ_BYTES_MAX: usize = 4 << 20;
/// The largest file that a field can hold.
pub const FILE_BYTES_MAX: i64 = 5 << 30;

/// The table has no such file field, or the field does not take files of this type.
pub const BAD_FILE: Reason = Reason::bad_request("bad_file");
/// The file is larger than the `max_bytes` of its field.
pub const FILE_TOO_LARGE: Reason = Reason::too_large("file_too_large");
/// The upload's link has not received the whole file yet.
pub const UPLOAD_INCOMPLETE: Reason = Reason::conflict("upload_incomplete");

pub(super) const FILE_NAME: Bound = Bound::bytes(1, 255);
pub(super) const FILE_ID: Bound = Bound::bytes(1, 64);
pub(super) const FILE_BYTES: Bound = Bound::range(0, FILE_BYTES_MAX);
pub(super) const CONTENT: Bound =
    Bound::bytes(0, STORED_BYTES_MAX).refused(FILE_TOO_LARGE, "content: over 10 MiB, use BeginUpload");

api_types! {
    /// Store a file of up to 10 MiB for a file field.
    ///
    /// Put the `file` of the reply into a record within a day.
    pub struct StoreFileRequest {
        /// The name of the table, such as `field/jobs`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The name of the file field.
        #[schemars(transform = FIELD.on())]
        pub field: String,
        /// The name of the file, such as `report.pdf`.
        #[schemars(transform = FILE_NAME.on())]
        pub name: String,
        /// The content. It is base64 in JSON and raw in multipart/form-data.
        #[schemars(transform = CONTENT.on())]
        pub content: Bytes,
    }

    /// A file that can be put into a record.
    pub struct StoreFileResponse {
        /// The value for the file field, with the file's `id`, `name`, `type` and `size`.
        pub file: JsonObject,
    }

    /// Get a link to which a file of any size can be sent for a file field.
    ///
    /// The link works like that of `space.Upload`, so a broken upload can be resumed. It is valid for a day. Call
    /// `FinishUpload` once the file has arrived.
    pub struct BeginUploadRequest {
        /// The name of the table, such as `field/jobs`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The name of the file field.
        #[schemars(transform = FIELD.on())]
        pub field: String,
        /// The name of the file, such as `roof.jpg`.
        #[schemars(transform = FILE_NAME.on())]
        pub name: String,
        /// The size of the file in bytes, if it is known. A file that is too large is then refused before it is sent.
        #[schemars(transform = FILE_BYTES.on())]
        pub size: i64,
    }

    /// An upload that has begun.
    pub struct BeginUploadResponse {
        /// The id of the file.
        pub id: String,
        /// The signed URL to PUT the content to.
        pub url: String,
    }

    /// Check a file that has been sent to the link of `BeginUpload`.
    ///
    /// Put the `file` of the reply into a record within a day.
    pub struct FinishUploadRequest {
        /// The name of the table.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The id that `BeginUpload` returned.
        #[schemars(transform = FILE_ID.on())]
        pub id: String,
    }

    /// Read up to 4 MiB of a file that a record holds.
    pub struct ReadFileRequest {
        /// The name of the table.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The id of the record.
        #[schemars(transform = GIVEN_ID.on())]
        pub id: String,
        /// The id of the file.
        #[schemars(transform = FILE_ID.on())]
        pub file: String,
        /// The number of bytes to skip.
        #[schemars(transform = FILE_BYTES.on())]
        pub offset: i64,
    }

    /// A file, or a part of it.
    pub struct ReadFileResponse {
        /// The content from `offset` on.
        pub content: Bytes,
        /// Whether the file goes on. Add the length of `content` to `offset` to read the next part.
        pub more: bool,
    }
}
