//! What the world sees of `image`.

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use service_support_picture::BYTES_MAX;
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, api_types, endpoints};

pub use service_support_picture::{BAD_DATA_URL, BAD_FORMAT, TOO_LARGE, UNRECOGNISED};

endpoints! { image:
    body(BODY_BYTES_MAX) Handler Upload(UploadRequest)   -> UploadResponse;
    extends(UploadRequest) body(BODY_BYTES_MAX) Handler UploadV2(UploadV2Request) -> UploadResponse;
    body(BODY_BYTES_MAX) Handler Resize(ResizeRequest)   -> ResizeResponse;
    body(BODY_BYTES_MAX) Handler Convert(ConvertRequest) -> ConvertResponse;
    frees Command Delete(DeleteRequest) -> DeleteResponse, key(|r: &DeleteRequest| name_in(&r.url), "the name in url");
    reads body(BODY_BYTES_MAX) Handler Detect(DetectRequest)   -> DetectResponse;
    reads Handler List(ListRequest) -> ListResponse;
    Handler Link(LinkRequest) -> LinkResponse;
    internal reads Handler Serve(ServeRequest) -> Served;
    internal reads Handler ServeSigned(ServeSignedRequest) -> Served;
    internal reads Handler ServeLink(ServeLinkRequest) -> Served;
    internal Command Draw(DrawRequest)   -> Drawn,  key new;
    internal Command Put(PutRequest)     -> Drawn,  key name;
    internal Query   Piece(PieceRequest) -> Piece,  key name;
    internal Gather  All(AllRequest)     -> ListResponse, page(images: Image, 100..1000);
    internal frees Command Sweep(SweepRequest) -> DeleteResponse, key name;
}

/// No picture was given.
pub const MISSING_SOURCE: Reason = Reason::bad_request("missing_source");
/// The name has other characters than `A–Z a–z 0–9 . _ - %` and spaces, or two dots in a row.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// The change that is asked for is none that can be made; the detail names the field.
pub const BAD_EDIT: Reason = Reason::bad_request("bad_edit");
/// The server at `url` did not hand out the picture.
pub const FETCH_FAILED: Reason = Reason { code: 502, word: "fetch_failed" };
/// No address was given.
pub const MISSING_URL: Reason = Reason::bad_request("missing_url");
/// The address is not that of a picture of this account.
pub const FOREIGN_URL: Reason = Reason::bad_request("foreign_url");
/// There is no such picture.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The picture was replaced while a variant of it was made: ask again.
pub const REPLACED: Reason = Reason::unavailable("replaced");

/// Longest name, in bytes.
pub const NAME_BYTES_MAX: usize = 255;
/// Longest side that a picture is resized to, in pixels.
pub const SIDE_MAX: u32 = 10_000;

/// The largest request, which must stay below the 16 MiB that the codec decodes.
const BODY_BYTES_MAX: usize = BYTES_MAX + (512 << 10);

const FILE: Bound = Bound::bytes(0, BYTES_MAX).refused(TOO_LARGE, "image over 15 MB");
/// This holds a file of 11 MiB, with line breaks.
const BASE64: Bound = Bound::bytes(0, BYTES_MAX + (256 << 10))
    .refused(TOO_LARGE, "image over 11 MB as base64: give up to 15 MB as file or url");
const URL: Bound = Bound::bytes(0, 2048);
const OWN_URL: Bound = Bound::bytes(1, 2048).missing(MISSING_URL, "Missing URL parameter");
const NEW_NAME: Bound = Bound::bytes(0, NAME_BYTES_MAX);
const NAME: Bound = Bound::bytes(1, NAME_BYTES_MAX);
const WORD: Bound = Bound::bytes(0, 64);
const SIDE: Bound = Bound::range(0, SIDE_MAX as i64);
const QUALITY: Bound = Bound::range(1, 100).or_zero("75");
const TTL: Bound = Bound::range(0, service_support_common::lifetime::SECS_MAX);
const LINK_TTL: Bound = Bound::range(1, 7 * 86_400).or_zero("an hour");
const COUNT: Bound = Bound::range(0, i64::MAX);
const PART: Bound = Bound::bytes(0, sdk::blob::PIECE_BYTES);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const LIMIT: Bound = Bound::up_to(1000);

/// The last part of an address's path.
fn name_in(url: &str) -> String {
    let last = url.split(['?', '#']).next().and_then(|path| path.rsplit('/').next()).unwrap_or_default();
    percent_encoding::percent_decode_str(last).decode_utf8_lossy().into()
}

/// Keep a picture as it is, metadata included, and get its address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UploadRequest {
    /// the picture's bytes, as from a form
    #[schemars(transform = FILE.on())]
    pub file: Bytes,
    /// else the picture as a data URL, or bare base64
    #[schemars(transform = BASE64.on())]
    pub base64: String,
    /// else where to fetch it; without a scheme, by https
    #[schemars(transform = URL.on())]
    pub url: String,
    /// `A–Z a–z 0–9 . _ - %` and spaces; a picture of the same name is replaced; empty = a new one
    #[schemars(transform = NEW_NAME.on())]
    pub name: String,
    /// only signed links show it: see `Link`
    pub private: bool,
    /// whoever has its public address may add `?w=200&h=200&fit=cover&format=webp`, which costs your share of the CPU
    pub variants: bool,
    /// seconds until it is deleted; 0 = never
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

api_types! {
    /// Store a picture and get its address.
    pub struct UploadV2Request {
        /// the picture's bytes, as from a form
        #[schemars(transform = FILE.on())]
        pub file: Bytes,
        /// else the picture as a data URL, or bare base64
        #[schemars(transform = BASE64.on())]
        pub base64: String,
        /// else where to fetch it; without a scheme, by https
        #[schemars(transform = URL.on())]
        pub url: String,
        /// `A–Z a–z 0–9 . _ - %` and spaces; a picture of the same name is replaced; empty = a new one
        #[schemars(transform = NEW_NAME.on())]
        pub name: String,
        /// only signed links show it: see `Link`
        pub private: bool,
        /// whoever has its public address may add `?w=200&h=200&fit=cover&format=webp`, which costs your share of the CPU
        pub variants: bool,
        /// seconds until it is deleted; 0 = never
        #[schemars(transform = TTL.on())]
        pub ttl: i64,
        /// Removes the GPS position and all other metadata except the orientation and the colour profile. The pixels
        /// are not compressed again. A TIFF is stored as a PNG of its first page.
        pub strip_metadata: bool,
    }
}

/// It is kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UploadResponse {
    /// its address; that of a private picture holds for an hour
    pub url: String,
}

/// What becomes of a picture whose shape is not that of `width` and `height`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fit {
    /// it is stretched
    #[default]
    Fill,
    /// what stands out is cut off
    Cover,
    /// one side comes out shorter
    Contain,
}

/// How a picture is mirrored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Flip {
    /// not at all
    #[default]
    None,
    /// left becomes right
    Horizontal,
    /// top becomes bottom
    Vertical,
}

/// The part of a picture that is kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CropOptions {
    /// pixels; 0 = all
    #[schemars(transform = SIDE.on())]
    pub width: i32,
    /// pixels; 0 = all
    #[schemars(transform = SIDE.on())]
    pub height: i32,
    /// `top left`, `top`, `top right`, `left`, `right`, `bottom left`, `bottom`, `bottom right`; else `center`
    #[schemars(transform = WORD.on())]
    pub anchor: String,
}

/// Rotate, flip, resize, crop and blur a picture, in this order.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResizeRequest {
    /// the picture's bytes, as from a form
    #[schemars(transform = FILE.on())]
    pub file: Bytes,
    /// else the picture as a data URL, or bare base64
    #[schemars(transform = BASE64.on())]
    pub base64: String,
    /// else where to fetch it; without a scheme, by https
    #[schemars(transform = URL.on())]
    pub url: String,
    /// its extension says the format: png, jpg or webp; without one jpeg stays jpeg, and all else becomes png
    #[schemars(transform = NEW_NAME.on())]
    pub name: String,
    /// keep the result under `name`, and answer with its address instead of its bytes
    #[serde(rename = "outputURL")]
    pub output_url: bool,
    /// of a jpeg
    #[schemars(transform = QUALITY.on())]
    pub quality: i32,
    /// pixels; 0 = as follows from the height
    #[schemars(transform = SIDE.on())]
    pub width: i64,
    /// pixels; 0 = as follows from the width
    #[schemars(transform = SIDE.on())]
    pub height: i64,
    /// where both are given
    pub fit: Fit,
    /// what is kept after resizing
    #[serde(rename = "cropOptions")]
    pub crop_options: CropOptions,
    /// degrees clockwise: 0, 90, 180 or 270
    #[schemars(range(min = 0, max = 270))]
    pub rotate: i32,
    /// mirror it
    pub flip: Flip,
    /// standard deviation of a Gaussian blur, in pixels
    #[schemars(range(min = 0, max = 50))]
    pub blur: i32,
    /// take its colours away
    pub grayscale: bool,
}

/// The new picture: upright, without metadata.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ResizeResponse {
    /// as a data URL, unless it was kept
    pub base64: String,
    /// its public address, if it was kept
    pub url: String,
}

/// Bring a picture into another format.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ConvertRequest {
    /// the picture's bytes, as from a form
    #[schemars(transform = FILE.on())]
    pub file: Bytes,
    /// else the picture as a data URL, or bare base64
    #[schemars(transform = BASE64.on())]
    pub base64: String,
    /// else where to fetch it; without a scheme, by https
    #[schemars(transform = URL.on())]
    pub url: String,
    /// its extension says the format: png, jpg or webp; without one jpeg stays jpeg, and all else becomes png
    #[schemars(transform = NEW_NAME.on())]
    pub name: String,
    /// keep the result under `name`, and answer with its address instead of its bytes
    #[serde(rename = "outputURL")]
    pub output_url: bool,
    /// of a jpeg
    #[schemars(transform = QUALITY.on())]
    pub quality: i32,
}

/// The new picture: upright, without metadata.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConvertResponse {
    /// as a data URL, unless it was kept
    pub base64: String,
    /// its public address, if it was kept
    pub url: String,
}

/// Delete a picture that was kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// its address
    #[schemars(transform = OWN_URL.on())]
    pub url: String,
}

/// It is gone, or never was there; caches may show it for another hour.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Tell a picture's format, size and colours.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DetectRequest {
    /// the picture's bytes, as from a form
    #[schemars(transform = FILE.on())]
    pub file: Bytes,
    /// else the picture as a data URL, or bare base64
    #[schemars(transform = BASE64.on())]
    pub base64: String,
    /// else where to fetch it; without a scheme, by https
    #[schemars(transform = URL.on())]
    pub url: String,
}

/// What it is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DetectResponse {
    /// png, jpeg, gif, bmp, tiff or webp
    pub format: String,
    /// pixels, when upright
    pub width: i64,
    /// pixels, when upright
    pub height: i64,
    /// its dominant colour, as `#rrggbb`
    pub color: String,
    /// a placeholder to show while it loads: see blurha.sh
    pub blurhash: String,
}

/// List the pictures that are kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// how many at most; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// from the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of pictures.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// in the order of their names
    pub images: Vec<Image>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// A picture that is kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Image {
    /// its name
    pub name: String,
    /// its address; that of a private picture holds for an hour
    pub url: String,
    /// bytes
    pub size: u64,
    /// when it was kept
    pub created: Rfc3339,
    /// what it is, and who sees it
    pub details: Details,
}

/// What is known of a picture that is kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Details {
    /// as its bytes tell
    #[schemars(transform = WORD.on())]
    pub content_type: String,
    /// pixels, when upright
    #[schemars(transform = COUNT.on())]
    pub width: i64,
    /// pixels, when upright
    #[schemars(transform = COUNT.on())]
    pub height: i64,
    /// only signed links show it
    pub private: bool,
    /// its address takes `w`, `h`, `fit` and `format`
    pub variants: bool,
}

/// Get an address that shows a picture for some time, private or not.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LinkRequest {
    /// which picture
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// seconds that it holds
    #[schemars(transform = LINK_TTL.on())]
    pub ttl: i64,
}

/// The signed link.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LinkResponse {
    /// it shows whatever picture has the name, until its time is over
    pub url: String,
}

/// A visit to a public address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// which picture
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// first byte wanted
    #[schemars(transform = COUNT.on())]
    pub at: i64,
    /// width of a variant
    #[schemars(range(min = 0, max = 2048))]
    pub w: i64,
    /// height of a variant
    #[schemars(range(min = 0, max = 2048))]
    pub h: i64,
    /// of a variant
    pub fit: Fit,
    /// of a variant
    #[schemars(transform = WORD.on())]
    pub format: String,
}

/// A visit to a signed link.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeSignedRequest {
    /// which picture
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// first byte wanted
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

/// Draw an id that is the same each time a call is tried.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DrawRequest {}

/// An id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Drawn {
    /// a UUID
    pub id: String,
}

/// Take the next part of a picture; the answer names the upload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PutRequest {
    /// which picture
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// empty with the first part
    #[schemars(transform = WORD.on())]
    pub upload: String,
    /// bytes in front of this part
    #[schemars(transform = COUNT.on())]
    pub at: i64,
    /// its bytes
    #[schemars(transform = PART.on())]
    pub part: Bytes,
    /// given with the last part, which makes it the picture of this name
    pub last: Option<Details>,
    /// seconds until it is deleted; 0 = never
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

/// Read a piece of a picture.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PieceRequest {
    /// which picture
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// first byte wanted
    #[schemars(transform = COUNT.on())]
    pub at: i64,
}

/// A piece, and what it is of.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Piece {
    /// as a visitor would get it
    pub served: Served,
    /// of the whole picture
    pub details: Details,
}

/// List pictures, without their addresses.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AllRequest {
    /// how many at most; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// from the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// Delete content whose time is over, and uploads that were given up.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SweepRequest {
    /// which picture
    #[schemars(transform = NAME.on())]
    pub name: String,
}
