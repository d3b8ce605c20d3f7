//! [`Served`], the reply of a public route.

use crate::blob::{self, Blob, Blobs};
use crate::{Bytes, Read, Result, TableKey, hex};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

const YEAR_SECS: u32 = 365 * 86_400;

/// A redirect, or content, or one piece of content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Served {
    /// The target of a redirect. It is empty if the reply has content.
    pub location: String,
    /// The media type of the content.
    pub content_type: String,
    /// A tag, without quotes, that changes whenever the content does.
    pub etag: String,
    /// The length of the whole content.
    pub size: u64,
    /// The offset of this piece in the whole content.
    pub at: u64,
    /// The bytes of this piece.
    pub content: Bytes,
    /// The seconds for which caches may keep the content. With 0 they revalidate every time.
    pub max_age: u32,
    /// Whether this URL always has the same content.
    pub immutable: bool,
}

impl Served {
    /// Returns a 302 redirect, which is not cached.
    pub fn redirect(location: impl Into<String>) -> Served {
        Served { location: location.into(), ..Served::default() }
    }

    /// Returns content that is small enough for one reply.
    pub fn content(content_type: &str, content: Vec<u8>) -> Served {
        let (etag, size) = (hex(&Sha256::digest(&content)[..16]), content.len() as u64);
        Served { content_type: content_type.into(), etag, size, content: Bytes(content), ..Served::default() }
    }

    /// Returns the piece of a blob at offset `at`. The ingress then asks for the next piece, and aborts the response if
    /// the content has changed.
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

    /// Lets any cache keep the content for `max_age` seconds.
    pub fn cached(self, max_age: u32) -> Served {
        Served { max_age, ..self }
    }

    /// Marks the content as immutable, and lets any cache keep it for a year.
    pub fn immutable(self) -> Served {
        Served { max_age: YEAR_SECS, immutable: true, ..self }
    }
}
