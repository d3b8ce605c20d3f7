//! What a public route answers.

use crate::blob::{self, Blob, Blobs};
use crate::{Bytes, Read, Result, TableKey, hex};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

const YEAR_SECS: u32 = 365 * 86_400;

/// A redirect, or content, or a piece of content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Served {
    /// where the visitor is sent; empty = here is the content
    pub location: String,
    /// the content's media type
    pub content_type: String,
    /// changes whenever the content does; without quotes
    pub etag: String,
    /// the length of the whole content
    pub size: u64,
    /// where in the whole this piece begins
    pub at: u64,
    /// the piece
    pub content: Bytes,
    /// seconds for which caches may keep it; 0 = they ask each time
    pub max_age: u32,
    /// this address never has other content
    pub immutable: bool,
}

impl Served {
    /// 302, which no cache keeps.
    pub fn redirect(location: impl Into<String>) -> Served {
        Served { location: location.into(), ..Served::default() }
    }

    /// Content that is small enough for one reply.
    pub fn content(content_type: &str, content: Vec<u8>) -> Served {
        let (etag, size) = (hex(&Sha256::digest(&content)[..16]), content.len() as u64);
        Served { content_type: content_type.into(), etag, size, content: Bytes(content), ..Served::default() }
    }

    /// The piece of a blob that begins `at`. The door asks again for the next, and breaks off if that is of other content.
    pub fn blob<K: TableKey + Clone + 'static>(
        rows: &impl Read,
        of: &Blobs<K>,
        key: &K,
        blob: &Blob,
        at: i64,
        content_type: &str,
    ) -> Result<Served> {
        let (at, etag) = (at.unsigned_abs(), hex(&blob.digest[..16]));
        let content = Bytes(blob::read(rows, of, key, blob, at)?);
        Ok(Served { content_type: content_type.into(), etag, size: blob.bytes, at, content, ..Served::default() })
    }

    /// Any cache may keep it for so many seconds.
    pub fn cached(self, max_age: u32) -> Served {
        Served { max_age, ..self }
    }

    /// Any cache may keep it for good.
    pub fn immutable(self) -> Served {
        Served { max_age: YEAR_SECS, immutable: true, ..self }
    }
}
