//! What the world sees of `chat`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { chat:
    Command Create(CreateRequest)   -> CreateResponse,  key new;
    Query   History(HistoryRequest) -> HistoryResponse, key group_id;
    Command Send(SendRequest)       -> SendResponse,    key group_id;
    Gather  List(ListRequest)       -> ListResponse,    page(groups: Group, 100..1000);
    frees Command Delete(DeleteRequest) -> DeleteResponse, key group_id;
    Stream  Join(JoinRequest)       -> JoinResponse;
    Command Invite(InviteRequest)   -> InviteResponse,  key group_id;
    frees Command Leave(LeaveRequest) -> LeaveResponse, key group_id;
    frees Command Kick(KickRequest) -> KickResponse,    key group_id;
    Command Update(UpdateRequest)   -> UpdateResponse,  key group_id;
    frees Command DeleteMessage(DeleteMessageRequest) -> DeleteMessageResponse, key group_id;

    internal Command Enter(EnterRequest) -> EnterResponse, key group_id;
    internal Query   News(NewsRequest)   -> NewsResponse,  key group_id;
}

/// Most members of a group.
pub const MEMBERS_MAX: usize = 10_000;

pub const MISSING_GROUP_ID: Reason = Reason::bad_request("missing_group_id");
pub const MISSING_USER_ID: Reason = Reason::bad_request("missing_user_id");
pub const MISSING_TEXT: Reason = Reason::bad_request("missing_text");
pub const NOT_FOUND: Reason = Reason::not_found("group_not_found");
/// Only members may send.
pub const NOT_A_MEMBER: Reason = Reason::bad_request("not_a_member");
/// Nobody joins a private group by himself.
pub const PRIVATE: Reason = Reason::forbidden("private_group");
pub const FULL: Reason = Reason::too_many("group_full");
/// `before` or `after` is no id of a message.
pub const BAD_ID: Reason = Reason::bad_request("bad_message_id");
/// A message under this `client` was sent before, and somebody has deleted it.
pub const DELETED: Reason = Reason::conflict("message_deleted");

/// The doors enforce these, and the docs show them.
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

/// A group of people who talk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Group {
    /// group id
    pub id: String,
    /// the group's name
    pub name: String,
    /// the group's description
    pub description: String,
    /// when it was made
    pub created_at: Rfc3339,
    /// user ids, in alphabetical order
    pub user_ids: BTreeSet<String>,
    /// closed to strangers
    pub private: bool,
}

/// A message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Message {
    /// message id given by the server
    pub id: String,
    /// caller-chosen id that made the retry safe
    pub client: String,
    /// group the message belongs to
    pub group_id: String,
    /// who said it
    pub user_id: String,
    /// send time, later than all before it in the group
    pub sent_at: Rfc3339,
    /// the message's subject
    pub subject: String,
    /// the message's text
    pub text: String,
}

/// Make a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// the chat's name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// the chat's description
    #[schemars(transform = DESCRIPTION.on())]
    pub description: String,
    /// who is in it from the start; optional
    #[schemars(transform = USERS.on())]
    pub user_ids: Vec<String>,
    /// closed to strangers: only who was invited can join
    pub private: bool,
}

/// It is made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreateResponse {
    /// the group
    pub group: Group,
}

/// Read what was said, the newest messages first asked for and the oldest of them first shown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HistoryRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// how many messages, 100 by default
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
    /// only messages before the one of this id: the next page back
    #[schemars(transform = ID.on())]
    pub before: String,
    /// only messages behind the one of this id, the oldest of those
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// What was said.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryResponse {
    /// the messages, oldest first
    pub messages: Vec<Message>,
}

/// Say something in a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SendRequest {
    /// caller-chosen id that makes a retry safe: the same user sends it once in 24 hours
    #[schemars(transform = SOMEONE.on())]
    pub client: String,
    /// group the message goes to
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// who is speaking
    #[schemars(transform = USER.on())]
    pub user_id: String,
    /// the chat's subject
    #[schemars(transform = NAME.on())]
    pub subject: String,
    /// the chat's text
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// It was said.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SendResponse {
    /// the message
    pub message: Message,
}

/// List the groups, in the order in which they were made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// keep groups this user is in; optional
    #[schemars(transform = SOMEONE.on())]
    pub user_id: String,
    /// how many, 100 by default
    pub limit: i64,
    /// where the last page ended
    pub cursor: String,
}

/// Some groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the groups
    pub groups: Vec<Group>,
    /// for the next page; empty at the end
    pub cursor: String,
}

/// Delete a group and all that was said in it; who follows it has reached the end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// the group, as it was
    pub group: Group,
}

/// Join a group and hear what the others say from now on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JoinRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// user id
    #[schemars(transform = USER.on())]
    pub user_id: String,
    /// the last message that was seen: how to go on after a broken connection
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// Somebody else said something.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JoinResponse {
    /// the message
    pub message: Message,
}

/// Take somebody into a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InviteRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// user id
    #[schemars(transform = USER.on())]
    pub user_id: String,
}

/// Who is in it now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InviteResponse {
    /// the group
    pub group: Group,
}

/// Leave a group; what the user follows of it ends.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LeaveRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// user id
    #[schemars(transform = USER.on())]
    pub user_id: String,
}

/// Who is in it now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeaveResponse {
    /// the group
    pub group: Group,
}

/// Put somebody out of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KickRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// user id
    #[schemars(transform = USER.on())]
    pub user_id: String,
}

/// Who is in it now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KickResponse {
    /// the group
    pub group: Group,
}

/// Name or describe a group anew.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// its new name; not given = as it is
    #[schemars(transform = NAME.on())]
    pub name: Option<String>,
    /// its new description; not given = as it is
    #[schemars(transform = DESCRIPTION.on())]
    pub description: Option<String>,
    /// is it closed to strangers; not given = as it is
    pub private: Option<bool>,
}

/// As it is now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpdateResponse {
    /// the group
    pub group: Group,
}

/// Take back a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteMessageRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// message id; it need not exist
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteMessageResponse {}

/// Somebody joins.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EnterRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// user id
    #[schemars(transform = USER.on())]
    pub user_id: String,
    /// as in Join
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// Where he stands.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EnterResponse {
    /// number of the message in front of that place
    pub after: u64,
}

/// What was said behind a place.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NewsRequest {
    /// group id
    #[schemars(transform = GROUP.on())]
    pub group_id: String,
    /// user id
    #[schemars(transform = USER.on())]
    pub user_id: String,
    /// number of the message in front of it
    #[schemars(transform = SEQ.on())]
    pub after: u64,
}

/// That, as far as others said it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NewsResponse {
    /// in order
    pub messages: Vec<Message>,
    /// number of the last one, one's own counted
    pub last: u64,
    /// the group is gone, or this user is no longer in it
    pub over: bool,
}
