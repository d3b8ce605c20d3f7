//! The descriptions of an object in responses. M3O's API has three separate types for them.

use super::*;

/// An object in a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListObject {
    /// The object's name.
    pub name: String,
    /// The time of the last write.
    pub modified: Rfc3339,
    /// The time of the first write.
    pub created: Rfc3339,
    /// The visibility, "public" or "private".
    pub visibility: String,
    /// The URL that anyone can fetch, if the object is public and no rule limits who may read it.
    pub url: String,
    /// The size in bytes.
    pub size: i64,
    /// The media type.
    pub content_type: String,
    /// The etag, which changes with every write.
    pub etag: String,
}

/// An object without its content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HeadObject {
    /// The object's name.
    pub name: String,
    /// The time of the last write.
    pub modified: Rfc3339,
    /// The time of the first write.
    pub created: Rfc3339,
    /// The visibility, "public" or "private".
    pub visibility: String,
    /// The URL that anyone can fetch, if the object is public and no rule limits who may read it.
    pub url: String,
    /// The size in bytes.
    pub size: i64,
    /// The media type.
    pub content_type: String,
    /// The etag, which changes with every write.
    pub etag: String,
    /// Key/value pairs of your choice.
    pub metadata: BTreeMap<String, String>,
    /// The number of seconds until the object is deleted. 0 means never.
    pub ttl: i64,
}

/// An object with its content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SpaceObject {
    /// The object's name.
    pub name: String,
    /// The time of the last write.
    pub modified: Rfc3339,
    /// The time of the first write.
    pub created: Rfc3339,
    /// The visibility, "public" or "private".
    pub visibility: String,
    /// The URL that anyone can fetch, if the object is public and no rule limits who may read it.
    pub url: String,
    /// The size in bytes.
    pub size: i64,
    /// The media type.
    pub content_type: String,
    /// The etag, which changes with every write.
    pub etag: String,
    /// Key/value pairs of your choice.
    pub metadata: BTreeMap<String, String>,
    /// The content.
    pub data: Bytes,
}
