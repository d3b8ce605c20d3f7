//! The stored rows of `space`. Each name is an entity. Each write gets an etag, under which its content is stored while
//! it is incomplete (pending), current, and finally replaced (retired). A timer named after the etag deletes the
//! content, so unused content is never left behind. Only current content without an expiry has no such timer.

use crate::api::*;
use sdk::blob::{Blob, Blobs};
use sdk::prelude::*;
use sdk::public::Route;
use sdk::resume::Declarations;
use service_db::record_files::is_record_file;
use std::collections::BTreeMap;

pub static OBJECT: Row<Object> = Row::new("object").expiring();
/// This takes the place of [`OBJECT`] for the file of a record, so that listings pass it by.
pub static RECORD_FILE: Row<Object> = Row::new("record_file").expiring();
/// Incomplete writes, by etag. Reads do not see them.
pub static PENDING: Table<String, Pending> = Table::new("pending");
/// Recently replaced content, by etag. It serves downloads in progress and links that were signed for it.
pub static RETIRED: Table<String, Object> = Table::new("retired").expiring();
pub static CONTENT: Blobs<String> = Blobs::new("pieces", "uploads");
pub static DECLARED: Declarations = Table::new("declared").expiring();

pub const PUBLIC: &str = "public";
const PRIVATE: &str = "private";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Object {
    pub etag: String,
    pub blob: Blob,
    pub content_type: String,
    pub is_public: bool,
    pub metadata: BTreeMap<String, String>,
    pub created: Time,
    pub modified: Time,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pending {
    pub terms: Terms,
    pub bytes_max: u64,
}

impl Object {
    pub fn visibility(&self) -> String {
        if self.is_public { PUBLIC } else { PRIVATE }.into()
    }
}

/// Returns the row that holds this entity's object.
pub fn object_row(rows: &impl Read) -> &'static Row<Object> {
    if is_record_file(rows.key()) { &RECORD_FILE } else { &OBJECT }
}

pub fn is_public(visibility: &str) -> Result<bool> {
    match visibility {
        PUBLIC => Ok(true),
        PRIVATE | "" => Ok(false),
        _ => Err(BAD_VISIBILITY.because("visibility: must be public or private")),
    }
}

/// An invalid name is refused and never normalised, so that no two spellings mean the same object.
pub fn check_name(name: &str) -> Result<()> {
    if !Route::carries(name) || name.contains('\\') || name.split('/').any(str::is_empty) {
        let rule =
            "Invalid name: must not contain an empty, \".\" or \"..\" segment, a backslash or a control character";
        return Err(BAD_NAME.because(rule));
    }
    Ok(())
}

pub fn found(rows: &impl Read) -> Result<Object> {
    check_name(rows.key())?;
    rows.get(&OBJECT)?.ok_or_else(not_found)
}

pub fn not_found() -> Error {
    NOT_FOUND.because("Object not found")
}
