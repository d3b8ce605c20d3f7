//! What handlers, timers and public routes ask of an object.

use super::*;

const PIECE: Bound = Bound::bytes(0, sdk::blob::PIECE_BYTES);
const PLACE: Bound = Bound::range(0, i64::MAX);

/// What a write says beside its bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Terms {
    /// "public" or "private" (default)
    #[schemars(transform = VISIBILITY.on())]
    pub visibility: String,
    /// which kind of text it is, if its name does not say; all else is told by its bytes
    #[schemars(transform = TYPE.on())]
    pub content_type: String,
    /// free key/value pairs
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// seconds until the object is deleted; 0 = never
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// only if the object has this etag; empty = whatever it has
    #[schemars(transform = ID.on())]
    pub if_match: String,
    /// the name need not be free
    pub replaces: bool,
}

/// Begin a write; the reply is what holds once it is complete.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BeginRequest {
    /// the object's name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// what is said of it
    pub terms: Terms,
    /// its first piece
    #[schemars(transform = PIECE.on())]
    pub content: Bytes,
    /// there is no other
    pub last: bool,
}

/// Take a piece of a write that was begun.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PartRequest {
    /// the object's name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// which content
    #[schemars(transform = ID.on())]
    pub etag: String,
    /// how many bytes come before it
    #[schemars(transform = PLACE.on())]
    pub at: i64,
    /// the piece
    #[schemars(transform = PIECE.on())]
    pub content: Bytes,
    /// the write is complete with it
    pub last: bool,
}

/// Head as a command, whose reply is kept: a repeated Copy is of the same content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PinRequest {
    /// the object's name
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// Delete content that was replaced, has expired or never became whole.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DiscardRequest {
    /// the object's name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// which content
    #[schemars(transform = ID.on())]
    pub etag: String,
}

/// Read a piece of an object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PieceRequest {
    /// the object's name
    #[schemars(transform = PREFIX.on())]
    pub name: String,
    /// which content; empty = that of now
    #[schemars(transform = ID.on())]
    pub etag: String,
    /// the first byte wanted
    #[schemars(transform = PLACE.on())]
    pub at: i64,
    /// only if the object is public
    pub if_public: bool,
}

/// List objects without their addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NamesRequest {
    /// only names that begin with this
    #[schemars(transform = PREFIX.on())]
    pub prefix: String,
    /// but none in this folder
    #[schemars(transform = CURSOR.on())]
    pub without: String,
    /// how many at once
    pub limit: i64,
    /// where the page before ended
    pub cursor: String,
}

/// Some objects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NamesResponse {
    /// the objects
    pub objects: Vec<ListObject>,
    /// where the next page begins
    pub cursor: String,
}
