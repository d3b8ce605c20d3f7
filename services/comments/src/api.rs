//! What the world sees of `comments`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::changes::POSITION;
pub use service_support_common::changes::{BAD_POSITION, POSITION_EXPIRED};
pub use service_support_common::records::STALE_VERSION;
use service_support_common::records::{ANY_ID, VERSION};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::limits::CURSOR_BYTES_MAX;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { comments:
    Command Create(CreateRequest)     -> CommentResponse, key new;
    Query   Read(ReadRequest)         -> CommentResponse, key id;
    Command Update(UpdateRequest)     -> CommentResponse, key(|r: &UpdateRequest| r.comment.id.clone(), "comment.id");
    frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    reads Handler List(ListRequest)   -> ListResponse;
    reads Stream Events(EventsRequest) -> EventsResponse;
    Command Vote(VoteRequest)         -> CommentResponse, key id;
    Command Moderate(ModerateRequest) -> CommentResponse, key id;
    Query   Count(CountRequest)       -> CountResponse,   key topic;

    internal Command Tally(TallyRequest) -> CountResponse, key topic;
}

/// Neither subject nor text, or no comment at all.
pub const EMPTY: Reason = Reason::bad_request("empty_comment");
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
pub const NOT_FOUND: Reason = Reason::not_found("comment_not_found");

const ID: Bound = Bound::bytes(1, 64).missing(MISSING_ID, "Missing Comment ID");
const SUBJECT: Bound = Bound::bytes(0, 1024);
const TEXT: Bound = Bound::bytes(0, 64 << 10);
const TOPIC: Bound = Bound::bytes(1, 1024);
const ANY_TOPIC: Bound = Bound::bytes(0, 1024);
const AUTHOR: Bound = Bound::bytes(0, 256);
const METADATA: Bound = Bound::entries(0, 32).names(&Bound::chars(0, 64)).each(&Bound::bytes(0, 1024));

/// Whether a comment is shown, waits for a moderator, or was turned down.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    #[default]
    Visible,
    Pending,
    Hidden,
}

/// Which comments come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    #[default]
    Oldest,
    Newest,
}

/// What somebody said about something.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Comment {
    /// comment id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// when it was made
    pub created: Rfc3339,
    /// when subject and text were last set
    pub updated: Rfc3339,
    /// its subject
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// its text
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// the page or object it is about
    #[schemars(transform = ANY_TOPIC.on())]
    pub topic: String,
    /// the comment it replies to, which may be gone
    #[schemars(transform = ANY_ID.on())]
    pub parent: String,
    /// who wrote it
    #[schemars(transform = AUTHOR.on())]
    pub author: String,
    /// whatever you keep with it
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// only visible ones are counted, and listed unless others are asked for
    pub status: Status,
    /// the sum of its votes
    #[schemars(transform = Bound::any().on())]
    pub score: i64,
    /// 1 at first, one more with each Update and Moderate
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// The comment as it is now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CommentResponse {
    /// the comment
    pub comment: Comment,
}

/// Make a comment with a subject, a text or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// its subject
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// its text
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// the page or object it is about
    #[schemars(transform = ANY_TOPIC.on())]
    pub topic: String,
    /// the comment it replies to; not checked
    #[schemars(transform = ANY_ID.on())]
    pub parent: String,
    /// who wrote it
    #[schemars(transform = AUTHOR.on())]
    pub author: String,
    /// whatever you keep with it
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// `pending` holds it for a moderator
    pub status: Status,
}

/// Read a comment, whatever its status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// comment id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Replace the subject and text of a comment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// its id, subject and text; the rest is ignored
    pub comment: Comment,
    /// only if the comment still has this version; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Delete a comment and its votes; replies stay. No error if there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// comment id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// the comment as it was, if there was one
    pub comment: Option<Comment>,
}

/// List comments: all, those of a topic, or the replies to one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// only comments about this
    #[schemars(transform = ANY_TOPIC.on())]
    pub topic: String,
    /// only replies to this comment; quicker together with its topic
    #[schemars(transform = ANY_ID.on())]
    pub parent: String,
    /// only comments of this status
    pub status: Status,
    /// which come first
    pub order: Order,
    /// most comments on a page; 0 = 100
    #[schemars(transform = Bound::up_to(1000).on())]
    pub limit: i64,
    /// from the page before; empty = from the start
    #[schemars(transform = Bound::bytes(0, CURSOR_BYTES_MAX).on())]
    pub cursor: String,
}

/// A page of comments.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the comments
    pub comments: Vec<Comment>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// Follow comments of every status as they are created, changed and deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EventsRequest {
    /// only this comment; empty = all
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// go on behind this position, up to 10 minutes later; empty = from now on
    #[schemars(transform = POSITION.on())]
    pub after: String,
}

/// A change of a comment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventsResponse {
    /// `create`, `update` or `delete`
    pub event: String,
    /// the comment after the change; a deleted one as it was
    pub comment: Comment,
    /// send it as `after` to go on from here
    pub position: String,
}

/// Vote a comment up or down. Only the last vote of a user counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VoteRequest {
    /// comment id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// who votes
    #[schemars(transform = Bound::bytes(1, 256).on())]
    pub user: String,
    /// 1 = up, -1 = down, 0 = take the vote back
    #[schemars(transform = Bound::range(-1, 1).on())]
    pub value: i32,
}

/// Show, hold or hide a comment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ModerateRequest {
    /// comment id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// its status from now on
    pub status: Status,
    /// only if the comment still has this version, the one you read; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Count the visible comments of a topic. A change is counted a moment after it is answered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CountRequest {
    /// the page or object
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
}

/// How many there are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CountResponse {
    /// visible comments, replies included
    pub count: i64,
}

/// Tell a topic that it has a visible comment more, or less.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TallyRequest {
    /// the topic
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// the difference
    #[schemars(transform = Bound::range(-1, 1).on())]
    pub by: i64,
}
