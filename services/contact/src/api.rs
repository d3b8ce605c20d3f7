//! What the world sees of `contact`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::records::{ANY_TAG, FIELDS, TAGS, VERSION};
pub use service_support_common::records::{STALE_VERSION, UNKNOWN_FIELD};
use wire::limits::Bound;
use wire::limits::CURSOR_BYTES_MAX;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { contact:
    Command Create(CreateRequest) -> ContactResponse, key new;
    Query   Read(ReadRequest)     -> ContactResponse, key id;
    Command Update(UpdateRequest) -> ContactResponse, key id;
    frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    Gather  List(ListRequest)     -> ListResponse,    page(contacts: ContactInfo, 30..1000, offset);
    Gather  Search(SearchRequest) -> SearchResponse,  page(contacts: ContactInfo, 30..1000);
    reads Handler Birthdays(BirthdaysRequest) -> BirthdaysResponse;
    reads Handler Export(ExportRequest)       -> ExportResponse;
    Handler Import(ImportRequest) -> ImportResponse;

    internal Gather Born(BornRequest) -> BornResponse, page(birthdays: Birthday, 1000..1000);
}

/// Most contacts in one Import or Export.
pub const BATCH_MAX: usize = 250;

pub const MISSING_NAME: Reason = Reason::bad_request("missing_name");
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
pub const NOT_FOUND: Reason = Reason::not_found("contact_not_found");
/// All fields together are over 128 KiB.
pub const TOO_LARGE: Reason = Reason::too_large("contact_too_large");
/// The content cannot be read, or a contact in it breaks a rule; none was made.
pub const BAD_IMPORT: Reason = Reason::bad_request("bad_import");

const ID: Bound = Bound::bytes(1, 64).missing(MISSING_ID, "missing id");
const NAME: Bound = Bound::bytes(1, 512).missing(MISSING_NAME, "contact name is required");
const TEXT: Bound = Bound::bytes(0, 1024);
const NOTE: Bound = Bound::bytes(0, 16 << 10);
const ENTRIES: Bound = Bound::items(0, 100);
const DAYS: Bound = Bound::range(0, 366);

/// A phone number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Phone {
    /// such as `home`
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// the number
    #[schemars(transform = TEXT.on())]
    pub number: String,
}

/// An email address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Email {
    /// such as `work`
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// the address
    #[schemars(transform = TEXT.on())]
    pub address: String,
}

/// A web page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Link {
    /// such as `blog`
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// its URL
    #[schemars(transform = TEXT.on())]
    pub url: String,
}

/// A postal address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Address {
    /// such as `office`
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// the address
    #[schemars(transform = TEXT.on())]
    pub location: String,
}

/// A name on a social network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SocialMedia {
    /// the network
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// the name there
    #[schemars(transform = TEXT.on())]
    pub username: String,
}

/// Somebody in the address book.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ContactInfo {
    /// contact id
    pub id: String,
    /// full name
    pub name: String,
    /// phone numbers
    pub phones: Vec<Phone>,
    /// email addresses
    pub emails: Vec<Email>,
    /// web pages
    pub links: Vec<Link>,
    /// any text; Birthdays understands `1995-01-31`, `19950131` and `--01-31`
    pub birthday: String,
    /// postal addresses
    pub addresses: Vec<Address>,
    /// names on social networks
    pub social_medias: Vec<SocialMedia>,
    /// anything else
    pub note: String,
    /// words to list it by
    pub tags: Vec<String>,
    /// when it was made
    pub created_at: Rfc3339,
    /// when it last changed
    pub updated_at: Rfc3339,
    /// 1 at first, one more with each update
    pub version: i64,
}

/// The contact as it is now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ContactResponse {
    /// the contact
    pub contact: ContactInfo,
}

/// Add a contact.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// full name; spaces around it are dropped
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// phone numbers
    #[schemars(transform = ENTRIES.on())]
    pub phones: Vec<Phone>,
    /// email addresses
    #[schemars(transform = ENTRIES.on())]
    pub emails: Vec<Email>,
    /// web pages
    #[schemars(transform = ENTRIES.on())]
    pub links: Vec<Link>,
    /// any text; Birthdays understands `1995-01-31`, `19950131` and `--01-31`
    #[schemars(transform = TEXT.on())]
    pub birthday: String,
    /// postal addresses
    #[schemars(transform = ENTRIES.on())]
    pub addresses: Vec<Address>,
    /// names on social networks
    #[schemars(transform = ENTRIES.on())]
    pub social_medias: Vec<SocialMedia>,
    /// anything else
    #[schemars(transform = NOTE.on())]
    pub note: String,
    /// words to list it by
    #[schemars(transform = TAGS.on())]
    pub tags: Vec<String>,
}

/// Read a contact.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// contact id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Replace a contact, or some of its fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// contact id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// full name; needed unless `fields` leaves it out
    #[schemars(transform = Bound::bytes(0, 512).on())]
    pub name: String,
    /// phone numbers
    #[schemars(transform = ENTRIES.on())]
    pub phones: Vec<Phone>,
    /// email addresses
    #[schemars(transform = ENTRIES.on())]
    pub emails: Vec<Email>,
    /// web pages
    #[schemars(transform = ENTRIES.on())]
    pub links: Vec<Link>,
    /// any text; Birthdays understands `1995-01-31`, `19950131` and `--01-31`
    #[schemars(transform = TEXT.on())]
    pub birthday: String,
    /// postal addresses
    #[schemars(transform = ENTRIES.on())]
    pub addresses: Vec<Address>,
    /// names on social networks
    #[schemars(transform = ENTRIES.on())]
    pub social_medias: Vec<SocialMedia>,
    /// anything else
    #[schemars(transform = NOTE.on())]
    pub note: String,
    /// words to list it by
    #[schemars(transform = TAGS.on())]
    pub tags: Vec<String>,
    /// set only the fields of these names; empty = all
    #[schemars(transform = FIELDS.on())]
    pub fields: Vec<String>,
    /// only if the contact still has this version; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Delete a contact. No error if there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// contact id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// List contacts, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// contacts to leave out; further on, use the cursor
    #[schemars(transform = Bound::range(0, 10_000).on())]
    pub offset: u32,
    /// most contacts on a page; 0 = 30
    pub limit: u32,
    /// from the page before; empty = from the start
    pub cursor: String,
    /// only contacts with this tag
    #[schemars(transform = ANY_TAG.on())]
    pub tag: String,
}

/// A page of contacts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the contacts
    pub contacts: Vec<ContactInfo>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// Find contacts by the beginning of their names, email addresses or phone numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchRequest {
    /// words that must all fit, or one phone number; capitals do not count
    #[schemars(transform = Bound::bytes(1, 256).on())]
    pub query: String,
    /// most contacts on a page; 0 = 30
    pub limit: u32,
    /// from the page before; empty = from the start
    pub cursor: String,
}

/// A page of what was found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResponse {
    /// oldest first; there may be none on a page that is not the last
    pub contacts: Vec<ContactInfo>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// Tell whose birthday is near, by the calendar of UTC.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BirthdaysRequest {
    /// how far to look ahead; 0 = today only
    #[schemars(transform = DAYS.on())]
    pub days: u32,
}

/// A birthday to come.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Birthday {
    /// contact id
    pub id: String,
    /// whose it is
    pub name: String,
    /// 0 = today; 29 February is kept on the 28th in other years
    pub in_days: u32,
}

/// The birthdays.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BirthdaysResponse {
    /// the nearest 1,000, soonest first
    pub birthdays: Vec<Birthday>,
}

/// How contacts are written as text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    #[default]
    Vcard,
    Csv,
}

/// Write contacts as vCard 4.0 or CSV, up to 250 at a time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ExportRequest {
    /// in CSV a cell holds a list as lines of `label: value`
    pub format: Format,
    /// from the part before; empty = from the start
    #[schemars(transform = Bound::bytes(0, CURSOR_BYTES_MAX).on())]
    pub cursor: String,
}

/// A part of the address book.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExportResponse {
    /// a whole file
    pub content: String,
    /// for the next part; empty = this was the last
    pub cursor: String,
}

/// Add up to 250 contacts from vCard (3.0, 4.0) or CSV.
///
/// All are checked before any is made. If the cluster fails meanwhile, call again under the same request id: none is made twice.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImportRequest {
    /// CSV has the columns of Export, in any order; only `name` is needed
    pub format: Format,
    /// the file
    #[schemars(transform = Bound::bytes(1, 1_000_000).on())]
    pub content: String,
}

/// The new contacts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImportResponse {
    /// in the order of the file
    pub ids: Vec<String>,
}

/// List birthdays within some days of a moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BornRequest {
    /// the moment
    pub now: Rfc3339,
    /// how far to look ahead
    #[schemars(transform = DAYS.on())]
    pub days: u32,
    /// most on a page
    pub limit: u32,
    /// from the page before
    pub cursor: String,
}

/// A page of birthdays.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BornResponse {
    /// in no useful order
    pub birthdays: Vec<Birthday>,
    /// for the next page
    pub cursor: String,
}
