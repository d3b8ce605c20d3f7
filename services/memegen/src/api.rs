//! The endpoints, types, limits and errors of the `memegen` service.

use sdk::public::Served;
use wire::limits::Bound;
use wire::{Bytes, Reason, api_types, endpoints};

pub use service_support_picture::{BAD_DATA_URL, TOO_LARGE, UNRECOGNISED};

endpoints! { memegen [BuiltIn]:
    [Grantable] reads Handler Templates(TemplatesRequest) -> TemplatesResponse;
    [Grantable] Handler Generate(GenerateRequest) -> GenerateResponse;
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    internal Command Store(StoreRequest) -> StoreResponse, key id;
    internal Query Serve(ServeRequest) -> Served, key id;
    internal Handler ServeTemplate(ServeTemplateRequest) -> Served;
}

/// A field is missing or malformed. The detail names it.
pub const BAD_OPTION: Reason = Reason::bad_request("bad_option");
/// No font has a character of the caption. The detail names the character.
pub const UNSUPPORTED_CHARACTER: Reason = Reason::bad_request("unsupported_character");
/// The caption does not fit on the picture, even at the smallest font size.
pub const TEXT_TOO_LONG: Reason = Reason::bad_request("text_too_long");
/// There is no such template or picture.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

/// The largest stored picture, which must fit in one row.
pub(crate) const JPEG_BYTES_MAX: usize = 900 << 10;

const ID: Bound = Bound::bytes(1, 64);
const WORD: Bound = Bound::bytes(0, 64);
const TEXT: Bound = Bound::chars(0, 500);
const IMAGE: Bound = Bound::bytes(0, 12 << 20);
const JPEG: Bound = Bound::bytes(0, JPEG_BYTES_MAX);

api_types! {
    /// List the templates.
    pub struct TemplatesRequest {}

    /// The templates.
    pub struct TemplatesResponse {
        /// All templates.
        pub templates: Vec<Template>,
    }

    /// A picture to draw captions on.
    pub struct Template {
        /// The id to pass to `Generate`.
        pub id: String,
        /// The template's name.
        pub name: String,
        /// The URL of the picture without captions.
        pub url: String,
        /// The width in pixels.
        pub width: i32,
        /// The height in pixels.
        pub height: i32,
        /// The number of captions, which is always 2.
        pub box_count: i32,
    }

    /// Draw captions on a template or on your own picture.
    pub struct GenerateRequest {
        /// The template's id. Give either this or `image`.
        #[schemars(transform = WORD.on())]
        pub id: String,
        /// The caption at the top. At least one caption is required.
        #[schemars(transform = TEXT.on())]
        pub top_text: String,
        /// The caption at the bottom.
        #[schemars(transform = TEXT.on())]
        pub bottom_text: String,
        /// `impact`, which is the default and writes in capitals, or `arial`. Similar free fonts are used.
        #[schemars(transform = WORD.on())]
        pub font: String,
        /// The font size from 8 to 200 pixels, such as `50` or `50px`. The default is 50. Long text is made smaller.
        #[schemars(transform = WORD.on())]
        pub max_font_size: String,
        /// Your own picture, as a data URL or base64. Its longer side is scaled to between 400 and 1,024 pixels.
        #[schemars(transform = IMAGE.on())]
        pub image: String,
    }

    /// The stored picture.
    pub struct GenerateResponse {
        /// The URL of a JPEG file, which anyone can open. It works for 90 days after the picture was last generated.
        pub url: String,
        /// The picture's id, for `Delete`.
        pub id: String,
    }

    /// Delete a generated picture.
    pub struct DeleteRequest {
        /// The picture's id.
        #[schemars(transform = ID.on())]
        pub id: String,
    }

    /// The picture is deleted or did not exist. Caches may continue to serve it.
    pub struct DeleteResponse {}

    /// Store a picture, or extend its lifetime.
    pub struct StoreRequest {
        /// A hash of the file.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The JPEG file.
        #[schemars(transform = JPEG.on())]
        pub file: Bytes,
    }

    /// The picture is stored.
    pub struct StoreResponse {}

    /// Serve a picture at its URL.
    pub struct ServeRequest {
        /// The picture's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }

    /// Serve a template at its URL.
    pub struct ServeTemplateRequest {
        /// The template's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }
}
