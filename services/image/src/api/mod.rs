//! The endpoints, errors, requests and responses of the `image` service.

mod internal;
mod rules;

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use service_support_picture::BYTES_MAX;
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, api_types, endpoints};

pub use internal::*;
pub use rules::*;
pub use service_support_picture::{BAD_DATA_URL, BAD_FORMAT, TOO_LARGE, UNRECOGNISED};

endpoints! { image [BuiltIn, HasFileRules]:
    [Grantable, RevealsCredentials, FetchesUrl("url"), Overwrites]
    body(BODY_BYTES_MAX) Handler Upload(UploadRequest) -> UploadResponse;
    [Grantable, RevealsCredentials, FetchesUrl("url")]
    body(BODY_BYTES_MAX) Handler Resize(ResizeRequest) -> ResizeResponse;
    [Grantable, RevealsCredentials, FetchesUrl("url")]
    body(BODY_BYTES_MAX) Handler Convert(ConvertRequest) -> ConvertResponse;
    [Grantable]
    frees Command Delete(DeleteRequest) -> DeleteResponse, key(|r: &DeleteRequest| name_in(&r.url), "the name in url");
    [Grantable, FetchesUrl("url")] reads body(BODY_BYTES_MAX) Handler Detect(DetectRequest) -> DetectResponse;
    [Grantable, RevealsCredentials] reads Handler List(ListRequest) -> ListResponse;
    [Grantable, RevealsCredentials] Handler Link(LinkRequest) -> LinkResponse;
    [ChangesDefinitions, Overwrites]
    Command SetRules(SetRulesRequest) -> SetRulesResponse, key(rules_entity, "the rules");
    [Grantable]
    Query ReadRules(ReadRulesRequest) -> ReadRulesResponse, key(rules_entity, "the rules");
    internal reads Handler Serve(ServeRequest) -> Served;
    internal reads Handler ServeSigned(ServeSignedRequest) -> Served;
    internal reads Handler ServeLink(ServeLinkRequest) -> Served;
    internal Command Draw(DrawRequest) -> Drawn, key new;
    internal Command Put(PutRequest) -> Drawn, key name;
    internal Query Piece(PieceRequest) -> Piece, key name;
    internal Gather Below(BelowRequest) -> BelowResponse, page(images: Image, 100..1000);
    internal frees Command Sweep(SweepRequest) -> DeleteResponse, key name;
}

/// No picture was given.
pub const MISSING_SOURCE: Reason = Reason::bad_request("missing_source");
/// The name contains a backslash, a control character, or a slash that no rule allows, or has a `.` or `..` segment.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// The requested edit is invalid. The detail names the field.
pub const BAD_EDIT: Reason = Reason::bad_request("bad_edit");
/// The server at `url` did not return the picture.
pub const FETCH_FAILED: Reason = Reason { code: 502, word: "fetch_failed" };
/// No URL was given.
pub const MISSING_URL: Reason = Reason::bad_request("missing_url");
/// The URL does not belong to a picture of this account.
pub const FOREIGN_URL: Reason = Reason::bad_request("foreign_url");
/// There is no such picture.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The picture was replaced while a variant of it was being made. Try again.
pub const REPLACED: Reason = Reason::unavailable("replaced");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (FOREIGN_URL, "The URL is not that of a picture of this account. Use the URL that image.Upload returned."),
    (NOT_FOUND, "The account has no such picture. image.List shows its pictures."),
];

/// The longest name, in bytes.
pub const NAME_BYTES_MAX: usize = 255;
/// The longest side that a picture can be resized to, in pixels.
pub const SIDE_MAX: u32 = 10_000;

/// The largest request, which must stay below the codec's limit of 16 MiB.
const BODY_BYTES_MAX: usize = BYTES_MAX + (512 << 10);

const FILE: Bound = Bound::bytes(0, BYTES_MAX).refused(TOO_LARGE, "image over 15 MB");
/// This limit is enough for a file of 11 MiB as base64 with line breaks.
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

/// Returns the last segment of a URL's path, decoded. The slashes of a name are escaped in its URL.
pub(crate) fn name_in(url: &str) -> String {
    let last = url.split(['?', '#']).next().and_then(|path| path.rsplit('/').next()).unwrap_or_default();
    percent_encoding::percent_decode_str(last).decode_utf8_lossy().into()
}

api_types! {
    /// Store a picture and get its address.
    pub struct UploadRequest {
        /// The picture's bytes, as uploaded by a form. The limit is 15 MB and 65 megapixels.
        #[schemars(transform = FILE.on())]
        pub file: Bytes,
        /// The picture as a data URL or bare base64. It is used if `file` is empty.
        #[schemars(transform = BASE64.on())]
        pub base64: String,
        /// The URL to fetch the picture from, if `file` and `base64` are empty. The default scheme is https.
        #[schemars(transform = URL.on())]
        pub url: String,
        /// A file name without backslashes or control characters. It can contain slashes if a rule covers it (see
        /// `SetRules`). A picture with the same name is replaced. If it is empty, a name is generated.
        #[schemars(transform = NEW_NAME.on())]
        pub name: String,
        /// If true, only a signed link from `Link` shows the picture. A picture is always private if a rule limits who
        /// may read its name.
        pub private: bool,
        /// If true, anyone who has the picture's URL can add `w=200&h=200&fit=cover&format=webp` to its query. A
        /// variant that is not cached yet uses your share of the CPU.
        pub variants: bool,
        /// The number of seconds until the picture is deleted. With 0 it is never deleted.
        #[schemars(transform = TTL.on())]
        pub ttl: i64,
        /// Removes the GPS position and all other metadata except the orientation and the colour profile. The pixels
        /// are not compressed again. A TIFF is stored as a PNG of its first page. This is always done for end users.
        pub strip_metadata: bool,
    }
}

/// The stored picture.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UploadResponse {
    /// The picture's URL, in which `v` names the version. The URL of a private picture is valid for an hour.
    pub url: String,
}

/// How a picture is fitted to a `width` and `height` with another aspect ratio.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fit {
    /// The picture is stretched.
    #[default]
    Fill,
    /// The picture fills the size, and the excess is cropped.
    Cover,
    /// The picture fits within the size, so one side may be shorter.
    Contain,
}

/// How a picture is mirrored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Flip {
    /// The picture is not mirrored.
    #[default]
    None,
    /// Left and right are swapped.
    Horizontal,
    /// Top and bottom are swapped.
    Vertical,
}

/// The part of a picture that remains after cropping.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CropOptions {
    /// The width in pixels. With 0 the whole width remains.
    #[schemars(transform = SIDE.on())]
    pub width: i32,
    /// The height in pixels. With 0 the whole height remains.
    #[schemars(transform = SIDE.on())]
    pub height: i32,
    /// The part that remains: `top left`, `top`, `top right`, `left`, `right`, `bottom left`, `bottom` or `bottom
    /// right`. Any other value means `center`.
    #[schemars(transform = WORD.on())]
    pub anchor: String,
}

/// Rotate, flip, resize, crop and blur a picture, in this order.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResizeRequest {
    /// The picture's bytes, as uploaded by a form. The limit is 15 MB and 65 megapixels.
    #[schemars(transform = FILE.on())]
    pub file: Bytes,
    /// The picture as a data URL or bare base64. It is used if `file` is empty.
    #[schemars(transform = BASE64.on())]
    pub base64: String,
    /// The URL to fetch the picture from, if `file` and `base64` are empty. The default scheme is https.
    #[schemars(transform = URL.on())]
    pub url: String,
    /// The result's file name. Its extension selects the format: png, jpg or webp. Without an extension, a JPEG stays a
    /// JPEG and every other format becomes PNG.
    #[schemars(transform = NEW_NAME.on())]
    pub name: String,
    /// If true, the result is stored under `name`, and its URL is returned instead of its bytes.
    #[serde(rename = "outputURL")]
    pub output_url: bool,
    /// The quality of a JPEG result.
    #[schemars(transform = QUALITY.on())]
    pub quality: i32,
    /// The width in pixels. If it is 0, it is computed from the height.
    #[schemars(transform = SIDE.on())]
    pub width: i64,
    /// The height in pixels. If it is 0, it is computed from the width.
    #[schemars(transform = SIDE.on())]
    pub height: i64,
    /// How the picture is fitted if both `width` and `height` are given.
    pub fit: Fit,
    /// The part that remains after resizing.
    #[serde(rename = "cropOptions")]
    pub crop_options: CropOptions,
    /// The clockwise rotation in degrees: 0, 90, 180 or 270.
    #[schemars(range(min = 0, max = 270))]
    pub rotate: i32,
    /// How the picture is mirrored.
    pub flip: Flip,
    /// The standard deviation of a Gaussian blur, in pixels.
    #[schemars(range(min = 0, max = 50))]
    pub blur: i32,
    /// If true, the picture is converted to greyscale.
    pub grayscale: bool,
}

/// The new picture. It is upright, in sRGB and without metadata.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ResizeResponse {
    /// The result as a data URL, unless it was stored.
    pub base64: String,
    /// The result's URL, if it was stored. It is public, unless a rule limits who may read its name.
    pub url: String,
}

/// Convert a picture to another format.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ConvertRequest {
    /// The picture's bytes, as uploaded by a form. The limit is 15 MB and 65 megapixels.
    #[schemars(transform = FILE.on())]
    pub file: Bytes,
    /// The picture as a data URL or bare base64. It is used if `file` is empty.
    #[schemars(transform = BASE64.on())]
    pub base64: String,
    /// The URL to fetch the picture from, if `file` and `base64` are empty. The default scheme is https.
    #[schemars(transform = URL.on())]
    pub url: String,
    /// The result's file name. Its extension selects the format: png, jpg or webp. Without an extension, a JPEG stays a
    /// JPEG and every other format becomes PNG.
    #[schemars(transform = NEW_NAME.on())]
    pub name: String,
    /// If true, the result is stored under `name`, and its URL is returned instead of its bytes.
    #[serde(rename = "outputURL")]
    pub output_url: bool,
    /// The quality of a JPEG result.
    #[schemars(transform = QUALITY.on())]
    pub quality: i32,
}

/// The new picture. It is upright, in sRGB and without metadata.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConvertResponse {
    /// The result as a data URL, unless it was stored.
    pub base64: String,
    /// The result's URL, if it was stored. It is public, unless a rule limits who may read its name.
    pub url: String,
}

/// Delete a stored picture.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The picture's URL.
    #[schemars(transform = OWN_URL.on())]
    pub url: String,
}

/// The picture is deleted or did not exist. Caches may keep the URL that names its version for another hour.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Get a picture's format, size and colours.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DetectRequest {
    /// The picture's bytes, as uploaded by a form. The limit is 15 MB and 65 megapixels.
    #[schemars(transform = FILE.on())]
    pub file: Bytes,
    /// The picture as a data URL or bare base64. It is used if `file` is empty.
    #[schemars(transform = BASE64.on())]
    pub base64: String,
    /// The URL to fetch the picture from, if `file` and `base64` are empty. The default scheme is https.
    #[schemars(transform = URL.on())]
    pub url: String,
}

/// The description of a picture.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DetectResponse {
    /// The format: png, jpeg, gif, bmp, tiff or webp.
    pub format: String,
    /// The width of the upright picture, in pixels.
    pub width: i64,
    /// The height of the upright picture, in pixels.
    pub height: i64,
    /// The dominant colour, as `#rrggbb`.
    pub color: String,
    /// A BlurHash (see blurha.sh), which is a placeholder to show while the picture loads.
    pub blurhash: String,
}

api_types! {
    /// List the stored pictures.
    pub struct ListRequest {
        /// The most pictures to return. 0 means 100.
        #[schemars(transform = LIMIT.on())]
        pub limit: i64,
        /// The cursor from the previous page. Leave it empty for the first page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// Only names that start with this prefix are listed.
        #[schemars(transform = NEW_NAME.on())]
        pub prefix: String,
    }
}

/// A page of pictures.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The pictures, sorted by name.
    pub images: Vec<Image>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// A stored picture.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Image {
    /// The picture's name.
    pub name: String,
    /// The picture's URL. The URL of a private picture is valid for an hour.
    pub url: String,
    /// The size in bytes.
    pub size: u64,
    /// The time when the picture was stored.
    pub created: Rfc3339,
    /// The picture's type, dimensions and visibility.
    pub details: Details,
}

/// The type, dimensions and visibility of a stored picture.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Details {
    /// The media type, as detected from the content.
    #[schemars(transform = WORD.on())]
    pub content_type: String,
    /// The width of the upright picture, in pixels.
    #[schemars(transform = COUNT.on())]
    pub width: i64,
    /// The height of the upright picture, in pixels.
    #[schemars(transform = COUNT.on())]
    pub height: i64,
    /// If true, only a signed link from `Link` shows the picture.
    pub private: bool,
    /// If true, the picture's URL accepts `w`, `h`, `fit` and `format`.
    pub variants: bool,
}

/// Get a signed link that shows a public or private picture for a limited time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LinkRequest {
    /// The picture's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The number of seconds for which the link is valid.
    #[schemars(transform = LINK_TTL.on())]
    pub ttl: i64,
}

/// The signed link.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LinkResponse {
    /// The link. Until it expires, it shows whichever picture has the name.
    pub url: String,
}
