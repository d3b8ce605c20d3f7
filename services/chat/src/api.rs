//! The endpoints, errors and API types of the `chat` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { chat [BuiltIn]:
    [Grantable] Command Create(CreateRequest) -> CreateResponse, key new;
    [Grantable] Query History(HistoryRequest) -> HistoryResponse, key group_id;
    [Grantable] Command Send(SendRequest) -> SendResponse, key group_id;
    [Grantable, NeverEmpty("user_id")] Gather List(ListRequest) -> ListResponse, page(groups: Group, 100..1000);
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key group_id;
    [Grantable] Stream Join(JoinRequest) -> JoinResponse;
    [Grantable] Command Invite(InviteRequest) -> InviteResponse, key group_id;
    [Grantable] frees Command Leave(LeaveRequest) -> LeaveResponse, key group_id;
    [Grantable] frees Command Kick(KickRequest) -> KickResponse, key group_id;
    [Grantable, Overwrites] Command Update(UpdateRequest) -> UpdateResponse, key group_id;
    [Grantable] frees Command DeleteMessage(DeleteMessageRequest) -> DeleteMessageResponse, key group_id;

    internal Command Enter(EnterRequest) -> EnterResponse, key group_id;
    internal Query News(NewsRequest) -> NewsResponse, key group_id;
}

/// The most members in a group.
pub const MEMBERS_MAX: usize = 10_000;

pub const MISSING_GROUP_ID: Reason = Reason::bad_request("missing_group_id");
pub const MISSING_USER_ID: Reason = Reason::bad_request("missing_user_id");
pub const MISSING_TEXT: Reason = Reason::bad_request("missing_text");
pub const NOT_FOUND: Reason = Reason::not_found("group_not_found");
/// Only members may send.
pub const NOT_A_MEMBER: Reason = Reason::bad_request("not_a_member");
/// A user cannot join a private group without an invitation.
pub const PRIVATE: Reason = Reason::forbidden("private_group");
pub const FULL: Reason = Reason::too_many("group_full");
/// `before` or `after` is not a message id.
pub const BAD_ID: Reason = Reason::bad_request("bad_message_id");
/// A message with this `client` id was sent earlier and has since been deleted.
pub const DELETED: Reason = Reason::conflict("message_deleted");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (NOT_FOUND, "No group has this id. chat.List shows the existing ones."),
    (NOT_A_MEMBER, "Only members can do this. Add the user with chat.Join or chat.Invite."),
    (PRIVATE, "Users cannot join a private group by themselves. Add the user with chat.Invite."),
];

/// The limits of the request fields. A node enforces them, and the API description shows them.
const GROUP: Bound = Bound::bytes(1, 64).missing(MISSING_GROUP_ID, "missing group id");
const USER: Bound = Bound::bytes(1, 128).missing(MISSING_USER_ID, "missing user id");
const SOMEONE: Bound = Bound::bytes(0, 128);
const USERS: Bound = Bound::items(0, MEMBERS_MAX).each(&USER);
const NAME: Bound = Bound::bytes(0, 256);
const DESCRIPTION: Bound = Bound::bytes(0, 4096);
const TEXT: Bound = Bound::bytes(1, 16_384).missing(MISSING_TEXT, "missing text");
const ID: Bound = Bound::bytes(0, 64);
const LIMIT: Bound = Bound::up_to(1000);
const SEQ: Bound = Bound::range(0, i64::MAX);

/// A chat group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Group {
    /// The id of the group.
    pub id: String,
    /// The name of the group.
    pub name: String,
    /// The description of the group.
    pub description: String,
    /// When the group was created.
    pub created_at: Rfc3339,
    /// The user ids of the members, in alphabetical order.
    pub user_ids: BTreeSet<String>,
    /// Whether only invited users can join.
    pub private: bool,
}

/// A message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Message {
    /// The id that the server gave the message.
    pub id: String,
    /// The id that the sender chose to make retries safe.
    pub client: String,
    /// The id of the message's group.
    pub group_id: String,
    /// The user id of the sender.
    pub user_id: String,
    /// When the message was sent. It is later than every earlier message of the group.
    pub sent_at: Rfc3339,
    /// The subject of the message.
    pub subject: String,
    /// The text of the message.
    pub text: String,
}

/// Creates a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The name of the group.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The description of the group.
    #[schemars(transform = DESCRIPTION.on())]
    pub description: String,
    /// The user ids of the first members, if any.
    #[schemars(transform = USERS.on())]
    pub user_ids: Vec<String>,
    /// Whether only invited users can join.
    pub private: bool,
}

/// The group that was created.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreateResponse {
    /// The group.
    pub group: Group,
}

/// Reads the messages of a group. By default it returns the most recent ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HistoryRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The most messages to return. The default is 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
    /// If set, only messages before the one with this id are returned. Use it to page backwards.
    #[schemars(transform = ID.on())]
    pub before: String,
    /// If set, the messages right after the one with this id are returned.
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// A page of a group's history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryResponse {
    /// The messages, oldest first.
    pub messages: Vec<Message>,
}

/// Sends a message to a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SendRequest {
    /// An id of your choice that makes retries safe. If the same user sends it again within 24 hours, the call returns
    /// the original message.
    #[schemars(transform = SOMEONE.on())]
    pub client: String,
    /// The id of the group to send to.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The user id of the sender.
    #[schemars(transform = USER.on())]
    pub user_id: String,
    /// The subject of the message.
    #[schemars(transform = NAME.on())]
    pub subject: String,
    /// The text of the message.
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// The message that was sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SendResponse {
    /// The message.
    pub message: Message,
}

/// Lists groups, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// If set, only the groups of this user are listed.
    #[schemars(transform = SOMEONE.on())]
    pub user_id: String,
    /// The most groups to return. The default is 100.
    pub limit: i64,
    /// The cursor of the previous page. Leave it empty for the first page.
    pub cursor: String,
}

/// A page of groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The groups.
    pub groups: Vec<Group>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Deletes a group and its messages, and ends its open streams.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
}

/// The result of a deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// The deleted group.
    pub group: Group,
}

/// Joins a group and streams the messages that other members send.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JoinRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The id of the user.
    #[schemars(transform = USER.on())]
    pub user_id: String,
    /// To resume a broken stream, pass the id of the last message received.
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// A message from another member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JoinResponse {
    /// The message.
    pub message: Message,
}

/// Adds a user to a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InviteRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The id of the user.
    #[schemars(transform = USER.on())]
    pub user_id: String,
}

/// The group with its current members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InviteResponse {
    /// The group.
    pub group: Group,
}

/// Leaves a group, and ends the user's streams of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LeaveRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The id of the user.
    #[schemars(transform = USER.on())]
    pub user_id: String,
}

/// The group with its current members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeaveResponse {
    /// The group.
    pub group: Group,
}

/// Removes a user from a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KickRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The id of the user.
    #[schemars(transform = USER.on())]
    pub user_id: String,
}

/// The group with its current members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KickResponse {
    /// The group.
    pub group: Group,
}

/// Changes the name, description or privacy of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The new name. If it is left out, the name stays.
    #[schemars(transform = NAME.on())]
    pub name: Option<String>,
    /// The new description. If it is left out, the description stays.
    #[schemars(transform = DESCRIPTION.on())]
    pub description: Option<String>,
    /// Whether only invited users can join. If it is left out, the setting stays.
    pub private: Option<bool>,
}

/// The updated group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpdateResponse {
    /// The group.
    pub group: Group,
}

/// Deletes a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteMessageRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The id of the message. It does not have to exist.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The result of a deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteMessageResponse {}

/// Makes a user a member, and finds where the user's stream starts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EnterRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The id of the user.
    #[schemars(transform = USER.on())]
    pub user_id: String,
    /// The `after` of the `Join` request.
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// The position at which a stream starts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EnterResponse {
    /// The sequence number of the last message before that position.
    pub after: u64,
}

/// Reads the messages after a position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NewsRequest {
    /// The id of the group.
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// The id of the user.
    #[schemars(transform = USER.on())]
    pub user_id: String,
    /// The sequence number of the last message before the position.
    #[schemars(transform = SEQ.on())]
    pub after: u64,
}

/// The messages that other members sent after a position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NewsResponse {
    /// The messages, oldest first.
    pub messages: Vec<Message>,
    /// The sequence number of the last message read, including the user's own.
    pub last: u64,
    /// Whether the group was deleted or the user is no longer a member.
    pub over: bool,
}
