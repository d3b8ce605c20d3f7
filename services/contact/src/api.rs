//! The endpoints, errors and API types of the `contact` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::records::{ANY_TAG, FIELDS, TAGS, VERSION};
pub use service_support_common::records::{STALE_VERSION, UNKNOWN_FIELD};
use wire::limits::Bound;
use wire::limits::CURSOR_BYTES_MAX;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { contact [BuiltIn]:
    [Grantable] Command Create(CreateRequest) -> ContactResponse, key new;
    [Grantable] Query Read(ReadRequest) -> ContactResponse, key id;
    [Grantable, Overwrites, IgnoresReadOnly(&["created_at", "updated_at"])]
    Command Update(UpdateRequest) -> ContactResponse, key id;
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    [Grantable] Gather List(ListRequest) -> ListResponse, page(contacts: ContactInfo, 30..1000, offset);
    [Grantable] Gather Search(SearchRequest) -> SearchResponse, page(contacts: ContactInfo, 30..1000);
    [Grantable] reads Handler Birthdays(BirthdaysRequest) -> BirthdaysResponse;
    [Grantable] reads Handler Export(ExportRequest) -> ExportResponse;
    [Grantable, Overwrites] body(IMPORT_BYTES_MAX + 1024) Handler Import(ImportRequest) -> ImportResponse;

    internal Gather Born(BornRequest) -> BornResponse, page(birthdays: Birthday, 1000..1000);
}

/// The most contacts in one part of an export.
pub const BATCH_MAX: usize = 250;
/// The most cards or rows in a file to import.
pub const IMPORT_MAX: usize = 50_000;
/// The largest file to import, in bytes of UTF-8. The binary codec decodes no request of more than 16 MiB.
pub const IMPORT_BYTES_MAX: usize = 15 << 20;
pub(crate) const NOTE_BYTES_MAX: usize = 16 << 10;

pub const MISSING_NAME: Reason = Reason::bad_request("missing_name");
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
pub const NOT_FOUND: Reason = Reason::not_found("contact_not_found");
/// The contact's fields hold more than 128 KiB in total.
pub const TOO_LARGE: Reason = Reason::too_large("contact_too_large");
/// The file cannot be imported, and no contact was created.
pub const BAD_IMPORT: Reason = Reason::bad_request("bad_import");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[(NOT_FOUND, "No contact has this id. contact.List shows the existing ones.")];

const ID: Bound = Bound::bytes(1, 64).missing(MISSING_ID, "missing id");
const NAME: Bound = Bound::bytes(1, 512).missing(MISSING_NAME, "contact name is required");
const TEXT: Bound = Bound::bytes(0, 1024);
const NOTE: Bound = Bound::bytes(0, NOTE_BYTES_MAX);
const ENTRIES: Bound = Bound::items(0, 100);
const DAYS: Bound = Bound::range(0, 366);

/// A phone number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Phone {
    /// The kind of number, such as `home`.
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// The phone number.
    #[schemars(transform = TEXT.on())]
    pub number: String,
}

/// An email address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Email {
    /// The kind of address, such as `work`.
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// The address.
    #[schemars(transform = TEXT.on())]
    pub address: String,
}

/// A web page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Link {
    /// The kind of page, such as `blog`.
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// The URL of the page.
    #[schemars(transform = TEXT.on())]
    pub url: String,
}

/// A postal address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Address {
    /// The kind of address, such as `office`.
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// The address.
    #[schemars(transform = TEXT.on())]
    pub location: String,
}

/// An account on a social network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SocialMedia {
    /// The name of the network.
    #[schemars(transform = TEXT.on())]
    pub label: String,
    /// The user name on that network.
    #[schemars(transform = TEXT.on())]
    pub username: String,
}

/// A contact in the address book.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ContactInfo {
    /// The id of the contact.
    pub id: String,
    /// The full name.
    pub name: String,
    /// The phone numbers.
    pub phones: Vec<Phone>,
    /// The email addresses.
    pub emails: Vec<Email>,
    /// The web pages.
    pub links: Vec<Link>,
    /// The birthday as free text. `Birthdays` understands `1995-01-31`, `19950131` and `--01-31`.
    pub birthday: String,
    /// The postal addresses.
    pub addresses: Vec<Address>,
    /// The accounts on social networks.
    pub social_medias: Vec<SocialMedia>,
    /// Free text about the contact.
    pub note: String,
    /// The tags, by which `List` can filter.
    pub tags: Vec<String>,
    /// When the contact was created.
    pub created_at: Rfc3339,
    /// When the contact last changed.
    pub updated_at: Rfc3339,
    /// The version, which starts at 1 and rises by one with each update.
    pub version: i64,
}

/// The current state of a contact.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ContactResponse {
    /// The contact.
    pub contact: ContactInfo,
}

/// Creates a contact.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The full name. Spaces around it are removed.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The phone numbers.
    #[schemars(transform = ENTRIES.on())]
    pub phones: Vec<Phone>,
    /// The email addresses.
    #[schemars(transform = ENTRIES.on())]
    pub emails: Vec<Email>,
    /// The web pages.
    #[schemars(transform = ENTRIES.on())]
    pub links: Vec<Link>,
    /// The birthday as free text. `Birthdays` understands `1995-01-31`, `19950131` and `--01-31`.
    #[schemars(transform = TEXT.on())]
    pub birthday: String,
    /// The postal addresses.
    #[schemars(transform = ENTRIES.on())]
    pub addresses: Vec<Address>,
    /// The accounts on social networks.
    #[schemars(transform = ENTRIES.on())]
    pub social_medias: Vec<SocialMedia>,
    /// Free text about the contact.
    #[schemars(transform = NOTE.on())]
    pub note: String,
    /// The tags, by which `List` can filter.
    #[schemars(transform = TAGS.on())]
    pub tags: Vec<String>,
}

/// Reads a contact.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The id of the contact.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Replaces a contact, or some of its fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// The id of the contact.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The full name. It is required unless `fields` leaves it out.
    #[schemars(transform = Bound::bytes(0, 512).on())]
    pub name: String,
    /// The phone numbers.
    #[schemars(transform = ENTRIES.on())]
    pub phones: Vec<Phone>,
    /// The email addresses.
    #[schemars(transform = ENTRIES.on())]
    pub emails: Vec<Email>,
    /// The web pages.
    #[schemars(transform = ENTRIES.on())]
    pub links: Vec<Link>,
    /// The birthday as free text. `Birthdays` understands `1995-01-31`, `19950131` and `--01-31`.
    #[schemars(transform = TEXT.on())]
    pub birthday: String,
    /// The postal addresses.
    #[schemars(transform = ENTRIES.on())]
    pub addresses: Vec<Address>,
    /// The accounts on social networks.
    #[schemars(transform = ENTRIES.on())]
    pub social_medias: Vec<SocialMedia>,
    /// Free text about the contact.
    #[schemars(transform = NOTE.on())]
    pub note: String,
    /// The tags, by which `List` can filter.
    #[schemars(transform = TAGS.on())]
    pub tags: Vec<String>,
    /// The names of the fields to set. If it is empty, all fields are replaced.
    #[schemars(transform = FIELDS.on())]
    pub fields: Vec<String>,
    /// The version that the contact must have for the update to happen. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Deletes a contact. Deleting one that does not exist succeeds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The id of the contact.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The contact no longer exists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Lists contacts, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// The number of contacts to skip. To go further than 10,000, use `cursor`.
    #[schemars(transform = Bound::range(0, 10_000).on())]
    pub offset: u32,
    /// The most contacts to return. 0 means 30.
    pub limit: u32,
    /// The cursor of the previous page. Leave it empty for the first page.
    pub cursor: String,
    /// If set, only contacts with this tag are listed.
    #[schemars(transform = ANY_TAG.on())]
    pub tag: String,
}

/// A page of contacts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The contacts.
    pub contacts: Vec<ContactInfo>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Finds contacts by the start of a name, an email address or a phone number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchRequest {
    /// Words that must all match, or one phone number in national or international form. Case and accents are ignored.
    #[schemars(transform = Bound::bytes(1, 256).on())]
    pub query: String,
    /// The most contacts to return. 0 means 30.
    pub limit: u32,
    /// The cursor of the previous page. Leave it empty for the first page.
    pub cursor: String,
}

/// A page of matching contacts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResponse {
    /// The matching contacts, oldest first. A page can be empty although more pages follow.
    pub contacts: Vec<ContactInfo>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Lists upcoming birthdays. Days are counted in UTC.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BirthdaysRequest {
    /// How many days to look ahead. 0 means today only.
    #[schemars(transform = DAYS.on())]
    pub days: u32,
}

/// An upcoming birthday.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Birthday {
    /// The id of the contact.
    pub id: String,
    /// The name of the contact.
    pub name: String,
    /// The number of days until the birthday, where 0 is today. In common years, 29 February counts as the 28th.
    pub in_days: u32,
}

/// The upcoming birthdays.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BirthdaysResponse {
    /// Up to 1,000 birthdays, soonest first.
    pub birthdays: Vec<Birthday>,
}

/// A file format for contacts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    #[default]
    Vcard,
    Csv,
}

/// Exports contacts as vCard 4.0 or CSV, in parts of up to 250.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ExportRequest {
    /// The format of the file. In CSV, a list is one cell with a line `label: value` for each entry.
    pub format: Format,
    /// The cursor of the previous part. Leave it empty for the first part.
    #[schemars(transform = Bound::bytes(0, CURSOR_BYTES_MAX).on())]
    pub cursor: String,
}

/// A part of the address book.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExportResponse {
    /// The text of a complete file.
    pub content: String,
    /// The cursor for the next part. It is empty in the last part.
    pub cursor: String,
}

/// Which number comes first in a date such as `4/2/1988`: `day_first`, `month_first`, or `detect`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DateOrder {
    #[default]
    Detect,
    DayFirst,
    MonthFirst,
}

api_types! {
    /// Imports an address book of up to 50,000 contacts from a vCard or CSV file.
    ///
    /// It reads vCard 2.1, 3.0 and 4.0, and CSV from Google, Outlook, a spreadsheet or `Export`. A card or row that
    /// cannot be imported is skipped and listed in the response. A value that has no field, such as a company, is kept
    /// in the note. Photos are not stored. If the call fails or times out, repeat it with the same request id: no
    /// contact is created twice.
    pub struct ImportRequest {
        /// The format of the file. If it is left out, it is detected.
        pub format: Option<Format>,
        /// The text of the file.
        #[schemars(transform = Bound::bytes(1, IMPORT_BYTES_MAX).on())]
        pub content: String,
        /// How to read birthdays such as `4/2/1988`. By default the file's other dates decide, and if they do not, the
        /// birthday is kept as text.
        pub date_order: DateOrder,
        /// Whether to refuse the whole file if a card or row would be skipped.
        pub all_or_nothing: bool,
    }

    /// The contacts that were created, and what was left out or changed.
    pub struct ImportResponse {
        /// The ids of the new contacts, in the order of the file.
        pub ids: Vec<String>,
        /// The cards or rows that were not imported.
        pub skipped: Vec<SkippedContact>,
        /// The values of imported contacts that were moved to the note, left out or not understood.
        pub warnings: Vec<ImportWarning>,
    }

    /// A card or row that was not imported.
    pub struct SkippedContact {
        /// Its position among the cards or rows of the file, counted from 1.
        pub number: u32,
        /// The line of the file on which it starts.
        pub line: u32,
        /// Why it was not imported.
        pub reason: String,
    }

    /// What happened to the values of one property or column.
    pub struct ImportWarning {
        /// The vCard property or CSV heading. It is `name`, `birthday` or `row` for a warning about one of those.
        pub property: String,
        /// What happened, and why.
        pub message: String,
        /// The number of cards or rows to which it happened.
        pub count: u32,
        /// The line on which the first of them starts.
        pub line: u32,
    }
}

/// Lists the birthdays within some days of a given time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BornRequest {
    /// The time from which days are counted.
    pub now: Rfc3339,
    /// How many days to look ahead.
    #[schemars(transform = DAYS.on())]
    pub days: u32,
    /// The most birthdays to return.
    pub limit: u32,
    /// The cursor of the previous page.
    pub cursor: String,
}

/// A page of birthdays.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BornResponse {
    /// The birthdays, in no particular order.
    pub birthdays: Vec<Birthday>,
    /// The cursor for the next page.
    pub cursor: String,
}
