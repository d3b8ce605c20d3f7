//! What the world sees of `notes`.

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

endpoints! { notes:
    Command Create(CreateRequest) -> NoteResponse, key new;
    Query   Read(ReadRequest)     -> NoteResponse, key id;
    Command Update(UpdateRequest) -> NoteResponse, key(|r: &UpdateRequest| r.note.id.clone(), "note.id");
    frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    Gather  List(ListRequest)     -> ListResponse, page(notes: Note, 100..1000);
    reads Stream Events(EventsRequest) -> EventsResponse;
    Query   History(HistoryRequest) -> HistoryResponse, key id;
    sensitive Command Share(ShareRequest) -> ShareResponse, key id;

    internal sensitive Query Serve(ServeRequest) -> Served, key id;
}

/// Neither title nor text, or no note at all.
pub const EMPTY: Reason = Reason::bad_request("empty_note");
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
pub const NOT_FOUND: Reason = Reason::not_found("note_not_found");
pub const TOO_LARGE: Reason = Reason::too_large("note_too_large");

const ID: Bound = Bound::bytes(1, 64).missing(MISSING_ID, "Missing Note ID");
const TITLE: Bound = Bound::chars(0, 256).refused(TOO_LARGE, "title: at most 256 characters");
const TEXT: Bound = Bound::bytes(0, 256 << 10).refused(TOO_LARGE, "text: at most 256 KiB");

/// A titled text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Note {
    /// note id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// when it was made
    pub created: Rfc3339,
    /// when it last changed
    pub updated: Rfc3339,
    /// its title
    #[schemars(transform = TITLE.on())]
    pub title: String,
    /// its text
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// words to list it by
    #[schemars(transform = TAGS.on())]
    pub tags: Vec<String>,
    /// marked as important
    pub pinned: bool,
    /// listed only when asked for
    pub archived: bool,
    /// 1 at first, one more with each update
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// The note as it is now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NoteResponse {
    /// the note
    pub note: Note,
}

/// Make a note with a title, a text or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// its title
    #[schemars(transform = TITLE.on())]
    pub title: String,
    /// its text
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// words to list it by
    #[schemars(transform = TAGS.on())]
    pub tags: Vec<String>,
}

/// Read a note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// note id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Change a note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// its id, and the new values
    pub note: Note,
    /// which to set, of `title`, `text`, `tags`, `pinned`, `archived`; empty = title and text
    #[schemars(transform = FIELDS.on())]
    pub fields: Vec<String>,
    /// only if the note still has this version; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Delete a note with its history and its link. No error if there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// note id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// the note as it was, if there was one
    pub note: Option<Note>,
}

/// List or search notes, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// most notes on a page; 0 = 100
    pub limit: i64,
    /// from the page before; empty = from the start
    pub cursor: String,
    /// only notes with all of these words in title or text; capitals do not count
    #[schemars(transform = Bound::bytes(0, 256).on())]
    pub query: String,
    /// only notes with this tag
    #[schemars(transform = ANY_TAG.on())]
    pub tag: String,
    /// only pinned notes
    pub pinned: bool,
    /// the archived notes instead of the others
    pub archived: bool,
}

/// A page of notes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the notes; a search may find none on a page that is not the last
    pub notes: Vec<Note>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// Follow notes as they are created, updated and deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EventsRequest {
    /// only this note; empty = all
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// go on behind this position, up to 10 minutes later; empty = from now on
    #[schemars(transform = POSITION.on())]
    pub after: String,
}

/// A change of a note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventsResponse {
    /// `create`, `update` or `delete`
    pub event: String,
    /// the note after the change; a deleted one as it was
    pub note: Note,
    /// send it as `after` to go on from here
    pub position: String,
}

/// Read the ten versions of a note before the present one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HistoryRequest {
    /// note id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// What the note was.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryResponse {
    /// newest first
    pub revisions: Vec<Note>,
}

/// Make a link under which anybody can read a note. The link before it stops working.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ShareRequest {
    /// note id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// make no new one
    pub revoke: bool,
}

/// The link; it is shown this once.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShareResponse {
    /// answers with title and text as they are then; empty if revoked
    pub url: String,
}

/// Answer a browser that follows a note's link.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServeRequest {
    /// note id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// the link's secret
    #[schemars(transform = ANY_ID.on())]
    pub token: String,
}

hidden!(ShareResponse, ServeRequest);
