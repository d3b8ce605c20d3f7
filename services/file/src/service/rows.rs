//! The rows that hold a project's files.

use sdk::blob::{Blob, Blobs};
use sdk::prelude::*;
use sdk::resume::Declarations;
use std::collections::BTreeMap;

pub static FILES: Table<String, StoredFile> = Table::new("files");
pub static CONTENT: Blobs<String> = Blobs::new("pieces", "uploads");
pub static DECLARED: Declarations = Table::new("declared").expiring();

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFile {
    pub created: Time,
    pub updated: Time,
    pub metadata: BTreeMap<String, String>,
    pub version: i64,
    pub blob: Blob,
}
