//! The internal requests of the `image` service, which its handlers, timers and public routes send.

use super::*;

/// Serve a picture, or a variant of it, at its public URL.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// The picture's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The offset of the first byte to return.
    #[schemars(transform = COUNT.on())]
    pub at: i64,
    /// The variant's width.
    #[schemars(range(min = 0, max = 2048))]
    pub w: i64,
    /// The variant's height.
    #[schemars(range(min = 0, max = 2048))]
    pub h: i64,
    /// How the variant is fitted to its width and height.
    pub fit: Fit,
    /// The variant's format.
    #[schemars(transform = WORD.on())]
    pub format: String,
    /// The version that the URL names, if any.
    pub version: Option<Rfc3339>,
}

/// Serve a picture to the holder of a signed link.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeSignedRequest {
    /// The picture's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The offset of the first byte to return.
    #[schemars(transform = COUNT.on())]
    pub at: i64,
}

api_types! {
    /// Serve a picture, or a variant of it, to the holder of a signed link.
    pub struct ServeLinkRequest {
        /// The picture and the variant that the visitor asks for.
        pub visit: ServeRequest,
    }
}

/// Generate an id that stays the same when the call is retried.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DrawRequest {}

/// A generated id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Drawn {
    /// The id.
    pub id: String,
}

/// Store the next part of a picture.
///
/// The response holds the upload's id or, after the last part, the picture's version.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PutRequest {
    /// The picture's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The upload's id. It is empty for the first part.
    #[schemars(transform = WORD.on())]
    pub upload: String,
    /// The number of bytes before this part.
    #[schemars(transform = COUNT.on())]
    pub at: i64,
    /// The bytes of this part.
    #[schemars(transform = PART.on())]
    pub part: Bytes,
    /// The picture's details, which are sent only with the last part. The upload then replaces any picture of this
    /// name.
    pub last: Option<Details>,
    /// The number of seconds until the picture is deleted. With 0 it is never deleted.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

/// Read a piece of a picture.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PieceRequest {
    /// The picture's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The offset of the first byte to return.
    #[schemars(transform = COUNT.on())]
    pub at: i64,
}

/// A piece of a picture, with the picture's details.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Piece {
    /// The piece, as a visitor would receive it.
    pub served: Served,
    /// The details of the whole picture.
    pub details: Details,
    /// The time when the picture was stored, which is also its version.
    pub created: Rfc3339,
}

api_types! {
    /// List the pictures whose names start with a prefix, without their URLs.
    pub struct BelowRequest {
        /// The most pictures to return. 0 means 100.
        #[schemars(transform = LIMIT.on())]
        pub limit: i64,
        /// The cursor from the previous page. Leave it empty for the first page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// The start of the names.
        #[schemars(transform = NEW_NAME.on())]
        pub prefix: String,
    }

    /// A page of pictures without their URLs.
    pub struct BelowResponse {
        /// The pictures, sorted by name.
        pub images: Vec<Image>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }
}

/// Delete expired content and abandoned uploads.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SweepRequest {
    /// The picture's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
}
