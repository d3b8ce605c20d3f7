//! The endpoints, errors, requests and responses of the `avatar` service.

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, endpoints};

pub use service_support_picture::BAD_COLOR;

endpoints! { avatar [BuiltIn]:
    [Grantable] Handler Generate(GenerateRequest) -> GenerateResponse;
    internal reads Handler Serve(ServeRequest) -> Served;
}

/// The user name is too long.
pub const LONG_USERNAME: Reason = Reason::bad_request("long_username");
/// An SVG cannot be uploaded, or the URL has an unknown option. The detail names the field.
pub const BAD_OPTION: Reason = Reason::bad_request("bad_option");
/// The `image` service refused the picture.
pub const UPLOAD_FAILED: Reason = Reason { code: 502, word: "upload_failed" };

const USERNAME: Bound = Bound::bytes(0, 256).refused(LONG_USERNAME, "username over 256 bytes");
const WORD: Bound = Bound::bytes(0, 64);
const SIZE: Bound = Bound::range(16, 1024).or_zero("400");

/// The style of an avatar.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Style {
    /// A drawn person.
    #[default]
    Face,
    /// The first letters of the name's first and last words, or an identicon if those are not Latin.
    Initials,
    /// A mirrored pattern of squares.
    Identicon,
    /// Concentric circles.
    Rings,
}

/// Generate an avatar. The same name always gives the same picture.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GenerateRequest {
    /// The gender of a face. Any value other than `female` means `male`.
    #[schemars(transform = WORD.on())]
    pub gender: String,
    /// The name that determines the picture. If it is empty, each call gives a different picture.
    #[schemars(transform = USERNAME.on())]
    pub username: String,
    /// The format: `png`, `webp` or `svg`. Any other value means `jpeg`.
    #[schemars(transform = WORD.on())]
    pub format: String,
    /// If true, the avatar is also stored in the `image` service, as `USERNAME.FORMAT`.
    pub upload: bool,
    /// The width and height in pixels.
    #[schemars(transform = SIZE.on())]
    pub size: i32,
    /// The avatar's style.
    pub style: Style,
    /// The background colour as `#rrggbb`. By default it is derived from the name.
    #[schemars(transform = WORD.on())]
    pub background: String,
}

/// The avatar.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GenerateResponse {
    /// The avatar's public URL, if it was uploaded.
    pub url: String,
    /// The avatar as a data URL.
    pub base64: String,
}

/// Serve an avatar at its URL.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// The options given in the URL.
    pub avatar: GenerateRequest,
}
