//! What the world sees of `qr`.

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339, endpoints};

pub use service_support_picture::{BAD_COLOR, BAD_DATA_URL, TOO_LARGE, UNRECOGNISED};

endpoints! { qr:
    Handler Generate(GenerateRequest) -> GenerateResponse;
    reads Handler Codes(CodesRequest)         -> CodesResponse;
    frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    internal Command Keep(KeepRequest)  -> Kept,           key new;
    internal Gather  All(AllRequest)    -> CodesResponse,  page(codes: Code, 100..1000);
    internal Query   Serve(ServeRequest) -> Served,        key id;
}

/// Nothing was given to encode.
pub const MISSING_TEXT: Reason = Reason::bad_request("missing_text");
/// No code of this level holds so much.
pub const TOO_LONG: Reason = Reason::bad_request("too_long");
/// The size is out of range, or leaves less than a pixel for a module.
pub const BAD_SIZE: Reason = Reason::bad_request("bad_size");
/// Fields do not go together, or one is malformed; the detail names it.
pub const BAD_CONTENT: Reason = Reason::bad_request("bad_content");
/// There is no such code.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

/// The most that any code holds: digits, at level L.
const TEXT: Bound = Bound::bytes(0, 7089).refused(TOO_LONG, "text: max 2331 bytes at level M");
const SIZE: Bound = Bound::up_to(2048).refused(BAD_SIZE, "size: 64–2048");
const MARGIN: Bound = Bound::range(1, 16).or_zero("4, as the standard asks");
const WORD: Bound = Bound::bytes(0, 64);
const ID: Bound = Bound::bytes(1, 64);
const NAME: Bound = Bound::chars(1, 70);
const LINE: Bound = Bound::chars(0, 140);
const CENTS: Bound = Bound::range(0, 99_999_999_999);
const PICTURE: Bound = Bound::bytes(0, 900 << 10);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const LIMIT: Bound = Bound::up_to(1000);

/// What a code is drawn as.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    /// pixels
    #[default]
    Png,
    /// shapes, for print
    Svg,
    /// block characters, for light text on a dark ground
    Terminal,
}

/// How much of a code may be damaged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Level {
    /// 15 %
    #[default]
    M,
    /// 7 %
    L,
    /// 25 %
    Q,
    /// 30 %
    H,
}

/// Make a QR code.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GenerateRequest {
    /// what it says: at level M up to 2,331 bytes, 3,391 capitals or 5,596 digits
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// width and height in pixels, from 64; 0 = 256
    #[schemars(transform = SIZE.on())]
    pub size: i64,
    /// what it is drawn as
    pub format: Format,
    /// answer with the code itself, and keep nothing: the choice for secrets
    pub inline: bool,
    /// of error correction
    pub level: Level,
    /// `#rrggbb`; empty = black
    #[schemars(transform = WORD.on())]
    pub color: String,
    /// `#rrggbb`; empty = white
    #[schemars(transform = WORD.on())]
    pub background: String,
    /// width of the quiet zone, in modules
    #[schemars(transform = MARGIN.on())]
    pub margin: i32,
    /// a picture for the middle of a png, as a data URL or bare base64; the level is H then
    #[schemars(transform = PICTURE.on())]
    pub logo: String,
    /// `text` is an address, and the code says a short link to it, which `url.Update` can lead elsewhere
    pub dynamic: bool,
    /// instead of a text
    pub wifi: Option<Wifi>,
    /// instead of a text
    pub contact: Option<Contact>,
    /// instead of a text
    pub event: Option<Event>,
    /// instead of a text
    pub payment: Option<Payment>,
}

/// A network to join.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Wifi {
    /// its name
    #[schemars(transform = ID.on())]
    pub ssid: String,
    /// for WPA; empty = it is open
    #[schemars(transform = WORD.on())]
    pub password: String,
    /// it does not announce itself
    pub hidden: bool,
}

/// A card for an address book (vCard 3.0).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Contact {
    /// the full name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// a number
    #[schemars(transform = LINE.on())]
    pub phone: String,
    /// an address
    #[schemars(transform = LINE.on())]
    pub email: String,
    /// where they work
    #[schemars(transform = LINE.on())]
    pub organization: String,
}

/// An entry for a calendar (iCalendar).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Event {
    /// its title
    #[schemars(transform = NAME.on())]
    pub summary: String,
    /// where it is
    #[schemars(transform = LINE.on())]
    pub location: String,
    /// when it begins
    pub start: Rfc3339,
    /// when it ends
    pub end: Rfc3339,
}

/// A SEPA transfer (EPC069-12).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Payment {
    /// who is paid
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// their account
    #[schemars(transform = ID.on())]
    pub iban: String,
    /// of euros; 0 = the payer says
    #[schemars(transform = CENTS.on())]
    pub cents: i64,
    /// what for
    #[schemars(transform = LINE.on())]
    pub reference: String,
}

/// The code.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GenerateResponse {
    /// its address, public to whoever has it; empty if inline
    pub qr: String,
    /// its id; empty if inline
    pub id: String,
    /// if inline: a data URL, or the text for a terminal
    pub data: String,
    /// if dynamic: the short link that it says
    pub link: String,
}

/// List your codes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CodesRequest {
    /// how many at most; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// from the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of codes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CodesResponse {
    /// newest first
    pub codes: Vec<Code>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// A code that is kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Code {
    /// its id
    pub id: String,
    /// what it says
    pub text: String,
    /// its address
    pub file: String,
    /// when it was made, to the second
    pub created: Rfc3339,
}

/// Delete a code.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// which code
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// It is gone, or never was there; caches may go on showing it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Keep a code under a new id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeepRequest {
    /// what it says
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// what it is drawn as
    pub format: Format,
    /// the drawing
    #[schemars(transform = PICTURE.on())]
    pub content: Bytes,
}

/// It is kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Kept {
    /// its id
    pub id: String,
}

/// List codes, with the names of their files for addresses.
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

/// A visit to a code's address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// which code
    #[schemars(transform = WORD.on())]
    pub id: String,
    /// what stands behind the id
    #[schemars(transform = WORD.on())]
    pub extension: String,
}
