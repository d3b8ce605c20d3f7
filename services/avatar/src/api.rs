//! What the world sees of `avatar`.

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, endpoints};

pub use service_support_picture::BAD_COLOR;

endpoints! { avatar:
    Handler Generate(GenerateRequest)    -> GenerateResponse;
    internal reads Handler Serve(ServeRequest) -> Served;
}

/// The user name is too long.
pub const LONG_USERNAME: Reason = Reason::bad_request("long_username");
/// An SVG cannot be uploaded, or the address asks for something unknown; the detail names the field.
pub const BAD_OPTION: Reason = Reason::bad_request("bad_option");
/// The service `image` refused the picture.
pub const UPLOAD_FAILED: Reason = Reason { code: 502, word: "upload_failed" };

const USERNAME: Bound = Bound::bytes(0, 256).refused(LONG_USERNAME, "username over 256 bytes");
const WORD: Bound = Bound::bytes(0, 64);
const SIZE: Bound = Bound::range(16, 1024).or_zero("400");

/// What an avatar shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Style {
    /// a drawn person
    #[default]
    Face,
    /// the first letters of the name's first and last word; an identicon if those are not Latin
    Initials,
    /// a mirrored pattern of squares
    Identicon,
    /// circles within circles
    Rings,
}

/// Draw an avatar: always the same for the same name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GenerateRequest {
    /// of a face: `female`; else `male`
    #[schemars(transform = WORD.on())]
    pub gender: String,
    /// whose it is; empty = another one each time
    #[schemars(transform = USERNAME.on())]
    pub username: String,
    /// `png`, `webp` or `svg`; else `jpeg`
    #[schemars(transform = WORD.on())]
    pub format: String,
    /// keep it in the service `image` too, as `USERNAME.FORMAT`
    pub upload: bool,
    /// width and height in pixels
    #[schemars(transform = SIZE.on())]
    pub size: i32,
    /// what it shows
    pub style: Style,
    /// `#rrggbb`; empty = as follows from the name
    #[schemars(transform = WORD.on())]
    pub background: String,
}

/// The avatar.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GenerateResponse {
    /// its public address, if it was uploaded
    pub url: String,
    /// as a data URL
    pub base64: String,
}

/// A visit to an avatar's address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// what the address says
    pub avatar: GenerateRequest,
}
