//! The endpoints, errors and API types of the `notes` service.

use schemars::JsonSchema;
use sdk::public::Served;
use serde::{Deserialize, Serialize};
use service_support_common::changes::POSITION;
pub use service_support_common::changes::{BAD_POSITION, POSITION_EXPIRED};
use service_support_common::hidden;
use service_support_common::records::{ANY_ID, ANY_TAG, FIELDS, TAGS, VERSION};
pub use service_support_common::records::{STALE_VERSION, UNKNOWN_FIELD};
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { notes [BuiltIn]:
    [Grantable] Command Create(CreateRequest) -> NoteResponse, key new;
    [Grantable] Query Read(ReadRequest) -> NoteResponse, key id;
    [Grantable, Overwrites]
    Command Update(UpdateRequest) -> NoteResponse, key(|r: &UpdateRequest| r.note.id.clone(), "note.id");
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    [Grantable] Gather List(ListRequest) -> ListResponse, page(notes: Note, 100..1000);
    [Grantable, NeverEmpty("id")] reads Stream Events(EventsRequest) -> EventsResponse;
    [Grantable] Query History(HistoryRequest) -> HistoryResponse, key id;
    [Grantable, RevealsCredentials] sensitive Command Share(ShareRequest) -> ShareResponse, key id;

    internal sensitive Query Serve(ServeRequest) -> Served, key id;
}

/// The request has no note, or the note has neither a title nor a text.
pub const EMPTY: Reason = Reason::bad_request("empty_note");
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
pub const NOT_FOUND: Reason = Reason::not_found("note_not_found");
pub const TOO_LARGE: Reason = Reason::too_large("note_too_large");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (MISSING_ID, "Set the note's `id`, which notes.Create returned."),
    (NOT_FOUND, "No note has this id. notes.List shows the existing ones."),
];

const ID: Bound = Bound::bytes(1, 64).missing(MISSING_ID, "Missing Note ID");
const TITLE: Bound = Bound::chars(0, 256).refused(TOO_LARGE, "title: at most 256 characters");
const TEXT: Bound = Bound::bytes(0, 256 << 10).refused(TOO_LARGE, "text: at most 256 KiB");

/// A note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Note {
    /// The id of the note.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// When the note was created.
    pub created: Rfc3339,
    /// When the note last changed.
    pub updated: Rfc3339,
    /// The title.
    #[schemars(transform = TITLE.on())]
    pub title: String,
    /// The text.
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// The tags, by which `List` can filter.
    #[schemars(transform = TAGS.on())]
    pub tags: Vec<String>,
    /// Whether the note is marked as important.
    pub pinned: bool,
    /// Whether the note is archived. `List` returns archived notes only when asked to.
    pub archived: bool,
    /// The version, which starts at 1 and rises by one with each update.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// The current state of a note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NoteResponse {
    /// The note.
    pub note: Note,
}

/// Creates a note with a title, a text or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The title.
    #[schemars(transform = TITLE.on())]
    pub title: String,
    /// The text.
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// The tags, by which `List` can filter.
    #[schemars(transform = TAGS.on())]
    pub tags: Vec<String>,
}

/// Reads a note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The id of the note.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Updates a note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// The id of the note, and its new values.
    pub note: Note,
    /// The fields to set, out of `title`, `text`, `tags`, `pinned` and `archived`. If it is empty, the title and the
    /// text are set.
    #[schemars(transform = FIELDS.on())]
    pub fields: Vec<String>,
    /// The version that the note must have for the change to happen. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Deletes a note with its history and its share link. Deleting one that does not exist succeeds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The id of the note.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The result of a deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// The deleted note, if it existed.
    pub note: Option<Note>,
}

/// Lists or searches notes, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// The most notes to return. 0 means 100.
    pub limit: i64,
    /// The cursor of the previous page. Leave it empty for the first page.
    pub cursor: String,
    /// Words that must all occur in the title or the text. Case and accents are ignored.
    #[schemars(transform = Bound::bytes(0, 256).on())]
    pub query: String,
    /// If set, only notes with this tag are listed.
    #[schemars(transform = ANY_TAG.on())]
    pub tag: String,
    /// Whether to list only pinned notes.
    pub pinned: bool,
    /// Whether to list the archived notes instead of the others.
    pub archived: bool,
}

/// A page of notes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The notes. In a search, a page can be empty although more pages follow.
    pub notes: Vec<Note>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Streams the changes to notes as they are created, updated and deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EventsRequest {
    /// The id of the one note to follow. If it is empty, all notes are followed.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// To resume a broken stream within 10 minutes, pass the last `position` here. If it is empty, the stream starts
    /// now.
    #[schemars(transform = POSITION.on())]
    pub after: String,
}

/// A change to a note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventsResponse {
    /// What happened: `create`, `update` or `delete`.
    pub event: String,
    /// The note after the change, or just before its deletion.
    pub note: Note,
    /// The position of this change. Pass it as `after` to resume from here.
    pub position: String,
}

/// Reads up to ten earlier versions of a note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HistoryRequest {
    /// The id of the note.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The earlier versions of a note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryResponse {
    /// The versions, newest first.
    pub revisions: Vec<Note>,
}

/// Creates a link at which anyone can read a note. The previous link stops working.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ShareRequest {
    /// The id of the note.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// Whether to revoke the current link without creating a new one.
    pub revoke: bool,
}

/// The share link. It cannot be read again later.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShareResponse {
    /// The URL that serves the current title and text. It is empty after a revocation.
    pub url: String,
}

/// Serves a note to a browser that opens its share link.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// The id of the note.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// The secret token of the link.
    #[schemars(transform = ANY_ID.on())]
    pub token: String,
}

hidden!(ShareResponse, ServeRequest);
