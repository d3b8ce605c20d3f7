//! The endpoints, errors and API types of the `comments` service.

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

endpoints! { comments [BuiltIn]:
    [Grantable] Command Create(CreateRequest) -> CommentResponse, key new;
    [Grantable] Query Read(ReadRequest) -> CommentResponse, key id;
    [Grantable, Overwrites]
    Command Update(UpdateRequest) -> CommentResponse, key(|r: &UpdateRequest| r.comment.id.clone(), "comment.id");
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    [Grantable, NeverEmpty("topic")] reads Handler List(ListRequest) -> ListResponse;
    [Grantable, NeverEmpty("id")] reads Stream Events(EventsRequest) -> EventsResponse;
    [Grantable] Command Vote(VoteRequest) -> CommentResponse, key id;
    [Grantable] Command Moderate(ModerateRequest) -> CommentResponse, key id;
    [Grantable] Query Count(CountRequest) -> CountResponse, key topic;

    internal Command Tally(TallyRequest) -> CountResponse, key topic;
}

/// The request has no comment, or the comment has neither a subject nor a text.
pub const EMPTY: Reason = Reason::bad_request("empty_comment");
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
pub const NOT_FOUND: Reason = Reason::not_found("comment_not_found");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (MISSING_ID, "Set the comment's `id`, which comments.Create returned."),
    (NOT_FOUND, "No comment has this id. comments.List shows the existing ones."),
];

const ID: Bound = Bound::bytes(1, 64).missing(MISSING_ID, "Missing Comment ID");
const SUBJECT: Bound = Bound::bytes(0, 1024);
const TEXT: Bound = Bound::bytes(0, 64 << 10);
const TOPIC: Bound = Bound::bytes(1, 1024);
const ANY_TOPIC: Bound = Bound::bytes(0, 1024);
const AUTHOR: Bound = Bound::bytes(0, 256);
const METADATA: Bound = Bound::entries(0, 32).names(&Bound::chars(0, 64)).each(&Bound::bytes(0, 1024));

/// Whether a comment is shown, is waiting for a moderator, or was rejected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    #[default]
    Visible,
    Pending,
    Hidden,
}

/// The order in which comments are listed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    #[default]
    Oldest,
    Newest,
}

/// A comment on a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Comment {
    /// The id of the comment.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// When the comment was created.
    pub created: Rfc3339,
    /// When the subject and the text were last set.
    pub updated: Rfc3339,
    /// The subject.
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// The text.
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// The page or object that the comment is about.
    #[schemars(transform = ANY_TOPIC.on())]
    pub topic: String,
    /// The id of the comment that this one replies to. That comment may have been deleted.
    #[schemars(transform = ANY_ID.on())]
    pub parent: String,
    /// Who wrote the comment.
    #[schemars(transform = AUTHOR.on())]
    pub author: String,
    /// Your own data about the comment.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// The moderation status. Only visible comments are counted, and only they are listed by default.
    pub status: Status,
    /// The sum of the votes.
    #[schemars(transform = Bound::any().on())]
    pub score: i64,
    /// The version, which starts at 1 and rises by one with each `Update` and `Moderate`.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// The current state of a comment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CommentResponse {
    /// The comment.
    pub comment: Comment,
}

/// Creates a comment with a subject, a text or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The subject.
    #[schemars(transform = SUBJECT.on())]
    pub subject: String,
    /// The text.
    #[schemars(transform = TEXT.on())]
    pub text: String,
    /// The page or object that the comment is about.
    #[schemars(transform = ANY_TOPIC.on())]
    pub topic: String,
    /// The id of the comment that this one replies to. It is not checked.
    #[schemars(transform = ANY_ID.on())]
    pub parent: String,
    /// Who wrote the comment.
    #[schemars(transform = AUTHOR.on())]
    pub author: String,
    /// Your own data about the comment.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
    /// The initial status. `pending` holds the comment for a moderator.
    pub status: Status,
}

/// Reads a comment of any status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The id of the comment.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Replaces the subject and the text of a comment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// The id of the comment, and its new subject and text. Other fields are ignored.
    pub comment: Comment,
    /// The version that the comment must have for the change to happen. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Deletes a comment and its votes, but not its replies. Deleting one that does not exist succeeds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The id of the comment.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The result of a deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// The deleted comment, if it existed.
    pub comment: Option<Comment>,
}

/// Lists all comments, the comments on a topic, or the replies to a comment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// If set, only comments on this topic are listed.
    #[schemars(transform = ANY_TOPIC.on())]
    pub topic: String,
    /// If set, only replies to this comment are listed. Setting `topic` too makes this faster.
    #[schemars(transform = ANY_ID.on())]
    pub parent: String,
    /// The status of the comments to list.
    pub status: Status,
    /// Whether the oldest or the newest comments come first.
    pub order: Order,
    /// The most comments to return. 0 means 100.
    #[schemars(transform = Bound::up_to(1000).on())]
    pub limit: i64,
    /// The cursor of the previous page. Leave it empty for the first page.
    #[schemars(transform = Bound::bytes(0, CURSOR_BYTES_MAX).on())]
    pub cursor: String,
}

/// A page of comments.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The comments.
    pub comments: Vec<Comment>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Streams the changes to comments of any status as they are created, updated and deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EventsRequest {
    /// The id of the one comment to follow. If it is empty, all comments are followed.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// To resume a broken stream within 10 minutes, pass the last `position` here. If it is empty, the stream starts
    /// now.
    #[schemars(transform = POSITION.on())]
    pub after: String,
}

/// A change to a comment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventsResponse {
    /// What happened: `create`, `update` or `delete`.
    pub event: String,
    /// The comment after the change, or just before its deletion.
    pub comment: Comment,
    /// The position of this change. Pass it as `after` to resume from here.
    pub position: String,
}

/// Votes a comment up or down. Only a user's last vote counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VoteRequest {
    /// The id of the comment.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The user who votes.
    #[schemars(transform = Bound::bytes(1, 256).on())]
    pub user: String,
    /// The vote: 1 for up, -1 for down, or 0 to withdraw it.
    #[schemars(transform = Bound::range(-1, 1).on())]
    pub value: i32,
}

/// Shows, holds or hides a comment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ModerateRequest {
    /// The id of the comment.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The new status.
    pub status: Status,
    /// The version that the moderator read, which the comment must still have. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Counts the visible comments on a topic. The count follows a change after a short delay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CountRequest {
    /// The page or object whose comments are counted.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
}

/// The number of comments on a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CountResponse {
    /// The number of visible comments, including replies.
    pub count: i64,
}

/// Changes a topic's count of visible comments.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TallyRequest {
    /// The name of the topic.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The number to add to the count.
    #[schemars(transform = Bound::range(-1, 1).on())]
    pub by: i64,
}
