//! An object as replies show it; the original has three messages for that.

use super::*;

/// An object in a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListObject {
    /// the object's name
    pub name: String,
    /// when it was last written
    pub modified: Rfc3339,
    /// when it was first written
    pub created: Rfc3339,
    /// "public" or "private"
    pub visibility: String,
    /// address anyone can fetch, when public
    pub url: String,
    /// its length in bytes
    pub size: i64,
    /// its media type
    pub content_type: String,
    /// new with every write
    pub etag: String,
}

/// An object without its bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HeadObject {
    /// the object's name
    pub name: String,
    /// when it was last written
    pub modified: Rfc3339,
    /// when it was first written
    pub created: Rfc3339,
    /// "public" or "private"
    pub visibility: String,
    /// address anyone can fetch, when public
    pub url: String,
    /// its length in bytes
    pub size: i64,
    /// its media type
    pub content_type: String,
    /// new with every write
    pub etag: String,
    /// free key/value pairs
    pub metadata: BTreeMap<String, String>,
    /// seconds until it is deleted; 0 = never
    pub ttl: i64,
}

/// An object with its bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SpaceObject {
    /// the object's name
    pub name: String,
    /// when it was last written
    pub modified: Rfc3339,
    /// when it was first written
    pub created: Rfc3339,
    /// "public" or "private"
    pub visibility: String,
    /// address anyone can fetch, when public
    pub url: String,
    /// its length in bytes
    pub size: i64,
    /// its media type
    pub content_type: String,
    /// new with every write
    pub etag: String,
    /// free key/value pairs
    pub metadata: BTreeMap<String, String>,
    /// the bytes
    pub data: Bytes,
}
