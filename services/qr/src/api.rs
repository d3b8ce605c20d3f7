//! The endpoints, errors, requests and responses of the `qr` service.

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, endpoints};

pub use service_support_picture::{BAD_COLOR, BAD_DATA_URL, TOO_LARGE, UNRECOGNISED};

endpoints! { qr [BuiltIn]:
    [Grantable] Handler Generate(GenerateRequest) -> GenerateResponse;
    [Grantable] reads Handler Codes(CodesRequest) -> CodesResponse;
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    internal Command Keep(KeepRequest) -> Kept, key new;
    internal Gather All(AllRequest) -> CodesResponse, page(codes: Code, 100..1000);
    internal Query Serve(ServeRequest) -> Served, key id;
}

/// Nothing was given to encode.
pub const MISSING_TEXT: Reason = Reason::bad_request("missing_text");
/// The text does not fit in a code with this error correction level.
pub const TOO_LONG: Reason = Reason::bad_request("too_long");
/// The size is out of range, or leaves less than one pixel per module.
pub const BAD_SIZE: Reason = Reason::bad_request("bad_size");
/// Some fields conflict, or one is malformed. The detail names the field.
pub const BAD_CONTENT: Reason = Reason::bad_request("bad_content");
/// There is no such code.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

/// The largest code holds 7,089 digits, at level L.
const TEXT: Bound = Bound::bytes(0, 7089).refused(TOO_LONG, "text: max 2331 bytes at level M");
const SIZE: Bound = Bound::up_to(2048).refused(BAD_SIZE, "size: 64–2048");
const MARGIN: Bound = Bound::range(1, 16).or_zero("4, as the standard requires");
const WORD: Bound = Bound::bytes(0, 64);
const ID: Bound = Bound::bytes(1, 64);
const NAME: Bound = Bound::chars(1, 70);
const LINE: Bound = Bound::chars(0, 140);
const CENTS: Bound = Bound::range(0, 99_999_999_999);
const PICTURE: Bound = Bound::bytes(0, 900 << 10);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const LIMIT: Bound = Bound::up_to(1000);

/// The output format of a code.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    /// A PNG bitmap.
    #[default]
    Png,
    /// An SVG drawing, which suits print.
    Svg,
    /// Block characters, for a terminal with light text on a dark background.
    Terminal,
}

/// The error correction level, which sets how much of a code may be damaged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Level {
    /// Up to 15 % may be damaged.
    #[default]
    M,
    /// Up to 7 % may be damaged.
    L,
    /// Up to 25 % may be damaged.
    Q,
    /// Up to 30 % may be damaged.
    H,
}

/// Generate a QR code.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GenerateRequest {
    /// The text to encode. Level M holds 2,331 bytes, 3,391 capital letters or 5,596 digits. Non-ASCII text is marked
    /// as UTF-8.
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// The width and height in pixels, at least 64. 0 means 256.
    #[schemars(transform = SIZE.on())]
    pub size: i64,
    /// The output format.
    pub format: Format,
    /// If true, the code is returned in the response and is not stored. Use this for secrets.
    pub inline: bool,
    /// The error correction level.
    pub level: Level,
    /// The foreground colour as `#rrggbb`. The default is black.
    #[schemars(transform = WORD.on())]
    pub color: String,
    /// The background colour as `#rrggbb`. The default is white.
    #[schemars(transform = WORD.on())]
    pub background: String,
    /// The width of the quiet zone, in modules.
    #[schemars(transform = MARGIN.on())]
    pub margin: i32,
    /// A picture for the middle of a PNG, as a data URL or bare base64. It sets the level to H.
    #[schemars(transform = PICTURE.on())]
    pub logo: String,
    /// If true, `text` must be a URL, and the code holds a short link to it. `url.Update` can change the destination
    /// later.
    pub dynamic: bool,
    /// A Wi-Fi network to encode instead of `text`.
    pub wifi: Option<Wifi>,
    /// A contact to encode instead of `text`.
    pub contact: Option<Contact>,
    /// A calendar event to encode instead of `text`.
    pub event: Option<Event>,
    /// A payment to encode instead of `text`.
    pub payment: Option<Payment>,
}

/// A Wi-Fi network to join.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Wifi {
    /// The network's name.
    #[schemars(transform = ID.on())]
    pub ssid: String,
    /// The WPA password. Leave it empty for an open network.
    #[schemars(transform = WORD.on())]
    pub password: String,
    /// True if the network does not broadcast its name.
    pub hidden: bool,
}

/// A card for an address book (vCard 3.0).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Contact {
    /// The full name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The phone number.
    #[schemars(transform = LINE.on())]
    pub phone: String,
    /// The email address.
    #[schemars(transform = LINE.on())]
    pub email: String,
    /// The company or organisation.
    #[schemars(transform = LINE.on())]
    pub organization: String,
}

/// An entry for a calendar (iCalendar).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Event {
    /// The event's title.
    #[schemars(transform = NAME.on())]
    pub summary: String,
    /// The event's location.
    #[schemars(transform = LINE.on())]
    pub location: String,
    /// The start time.
    pub start: Rfc3339,
    /// The end time.
    pub end: Rfc3339,
}

/// A SEPA transfer (EPC069-12).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Payment {
    /// The recipient's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The recipient's IBAN.
    #[schemars(transform = ID.on())]
    pub iban: String,
    /// The amount in euro cents. With 0 the payer chooses it.
    #[schemars(transform = CENTS.on())]
    pub cents: i64,
    /// The payment reference.
    #[schemars(transform = LINE.on())]
    pub reference: String,
}

/// The generated code.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GenerateResponse {
    /// The code's URL, which anyone can open. It is empty for an inline code.
    pub qr: String,
    /// The code's id. It is empty for an inline code.
    pub id: String,
    /// An inline code, as a data URL or as text for a terminal.
    pub data: String,
    /// The short link that a dynamic code holds.
    pub link: String,
}

/// List your codes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CodesRequest {
    /// The most codes to return. 0 means 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of codes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CodesResponse {
    /// The codes, newest first.
    pub codes: Vec<Code>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// A stored code.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Code {
    /// The code's id.
    pub id: String,
    /// The encoded text.
    pub text: String,
    /// The code's URL.
    pub file: String,
    /// The time when the code was created, to the second.
    pub created: Rfc3339,
}

/// Delete a code.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The code's id.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The code is deleted or did not exist. Caches may continue to serve it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Store a code under a new id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeepRequest {
    /// The encoded text.
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// The output format.
    pub format: Format,
    /// The rendered file.
    #[schemars(transform = PICTURE.on())]
    pub content: Bytes,
}

/// The stored code.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Kept {
    /// The code's id.
    pub id: String,
}

/// List codes, with file names in place of URLs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AllRequest {
    /// The most codes to return. 0 means 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// Serve a code at its URL.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// The code's id.
    #[schemars(transform = WORD.on())]
    pub id: String,
    /// The file extension that follows the id.
    #[schemars(transform = WORD.on())]
    pub extension: String,
}
