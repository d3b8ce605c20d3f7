//! The endpoints, errors and API types of the `lists` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::changes::POSITION;
pub use service_support_common::changes::{BAD_POSITION, POSITION_EXPIRED};
pub use service_support_common::records::STALE_VERSION;
use service_support_common::records::{ANY_ID, VERSION};
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { lists [BuiltIn]:
    [Grantable] Command Create(CreateRequest)   -> WholeResponse, key new;
    [Grantable] Query   Read(ReadRequest)       -> WholeResponse, key id;
    [Grantable, Overwrites]
    Command Update(UpdateRequest)   -> WholeResponse, key(|r: &UpdateRequest| r.list.id.clone(), "list.id");
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    [Grantable] Gather  List(ListRequest)       -> ListResponse,  page(lists: List, 100..1000);
    [Grantable, NeverEmpty("id")] reads Stream Events(EventsRequest) -> EventsResponse;
    [Grantable] Query   Range(RangeRequest)     -> ItemsResponse, key id;
    [Grantable] Command Push(PushRequest)       -> ItemsResponse, key id;
    [Grantable] destructive Command Pop(PopRequest) -> ItemsResponse, key id;
    [Grantable] Command Insert(InsertRequest)   -> ItemsResponse, key id;
    [Grantable] Command Remove(RemoveRequest)   -> ItemsResponse, key id;
    [Grantable, Overwrites] Command Move(MoveRequest)       -> ItemsResponse, key id;
    [Grantable] Command Mark(MarkRequest)       -> ItemsResponse, key id;
    [Grantable] Command Archive(ArchiveRequest) -> WholeResponse, key id;
}

/// The most items in a list.
pub const ITEMS_MAX: usize = 10_000;

/// The request has no list, or the list has neither a name nor items.
pub const EMPTY: Reason = Reason::bad_request("empty_list");
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
pub const NOT_FOUND: Reason = Reason::not_found("list_not_found");
/// The list would have over 10,000 items or over 1 MiB.
pub const FULL: Reason = Reason::bad_request("list_full");
/// The request names a position that the list does not have.
pub const BAD_INDEX: Reason = Reason::bad_request("bad_index");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (MISSING_ID, "Set the list's `id`, which lists.Create returned."),
    (NOT_FOUND, "No list has this id. lists.List shows the existing ones."),
];

const ID: Bound = Bound::bytes(1, 64).missing(MISSING_ID, "Missing List ID");
const NAME: Bound = Bound::bytes(0, 1024);
const ITEM: Bound = Bound::bytes(0, 8 << 10);
const ITEMS: Bound = Bound::items(0, ITEMS_MAX).each(&ITEM);
const INDEX: Bound = Bound::range(0, ITEMS_MAX as i64);

/// A named list of texts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct List {
    /// The id of the list.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// When the list was created.
    pub created: Rfc3339,
    /// When the list last changed.
    pub updated: Rfc3339,
    /// The name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The items in order. Duplicates are allowed.
    #[schemars(transform = ITEMS.on())]
    pub items: Vec<String>,
    /// The to-do state of each item. This list is empty as long as no item has such a state (see `Mark`).
    #[schemars(transform = Bound::items(0, ITEMS_MAX).on())]
    pub tasks: Vec<Task>,
    /// Whether the list is archived. `List` returns archived lists only when asked to.
    pub archived: bool,
    /// The version, which starts at 1 and rises by one with each change.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// The to-do state of an item. It moves with the item.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Task {
    /// Whether the task is done.
    pub done: bool,
    /// When the task is due, in Unix seconds. 0 means that it has no due time.
    #[schemars(transform = Bound::any().on())]
    pub due: i64,
    /// Who the task is assigned to.
    #[schemars(transform = Bound::bytes(0, 256).on())]
    pub assignee: String,
}

/// The current state of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WholeResponse {
    /// The list.
    pub list: List,
}

/// Some items of a list, with its current length and version.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ItemsResponse {
    /// The items that were read or removed, if any.
    pub items: Vec<String>,
    /// The to-do state of each of these items. This list is empty if none of them has such a state.
    pub tasks: Vec<Task>,
    /// The number of items in the list.
    pub length: u32,
    /// The version of the list.
    pub version: i64,
}

/// Creates a list with a name, items or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The items in order.
    #[schemars(transform = ITEMS.on())]
    pub items: Vec<String>,
}

/// Reads a whole list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Replaces the name, items and tasks of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// The id of the list, and its new values.
    pub list: List,
    /// The version that the list must have for the change to happen. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Deletes a list. Deleting one that does not exist succeeds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The result of a deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// The deleted list, if it existed.
    pub list: Option<List>,
}

/// Returns the lists, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// The most lists to return. 0 means 100.
    pub limit: i64,
    /// The cursor of the previous page. Leave it empty for the first page.
    pub cursor: String,
    /// If set, only lists whose name starts with this text are returned.
    #[schemars(transform = NAME.on())]
    pub name_prefix: String,
    /// Whether to return the archived lists instead of the others.
    pub archived: bool,
}

/// A page of lists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The lists.
    pub lists: Vec<List>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Streams the changes to lists as they are created, updated and deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EventsRequest {
    /// The id of the one list to follow. If it is empty, all lists are followed.
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// To resume a broken stream within 10 minutes, pass the last `position` here. If it is empty, the stream starts
    /// now.
    #[schemars(transform = POSITION.on())]
    pub after: String,
}

/// A change to a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventsResponse {
    /// What happened: `create`, `update` or `delete`.
    pub event: String,
    /// The list after the change, or just before its deletion.
    pub list: List,
    /// The position of this change. Pass it as `after` to resume from here.
    pub position: String,
}

/// Reads a range of a list's items.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RangeRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The number of items to skip.
    #[schemars(transform = INDEX.on())]
    pub offset: u32,
    /// The most items to return. 0 means 100.
    #[schemars(transform = INDEX.on())]
    pub limit: u32,
}

/// Adds items to the end or the front of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PushRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The items to add. They keep their order.
    #[schemars(transform = ITEMS.on())]
    pub items: Vec<String>,
    /// Whether to add them at the front instead of the end.
    pub front: bool,
}

/// Removes items from the end or the front of a list. No two callers get the same item.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PopRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The most items to remove. 0 means 1. They are returned in the order of the list.
    #[schemars(transform = INDEX.on())]
    pub count: u32,
    /// Whether to remove the first items instead of the last.
    pub front: bool,
}

/// Inserts an item at a given position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InsertRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The position of the new item, counted from 0.
    #[schemars(transform = INDEX.on())]
    pub index: u32,
    /// The item to insert.
    #[schemars(transform = ITEM.on())]
    pub item: String,
    /// The version that the list must have for the change to happen. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Removes one item, chosen by its position or by its text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RemoveRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The position of the item, counted from 0.
    #[schemars(transform = INDEX.on())]
    pub index: Option<u32>,
    /// The text of the item, as an alternative to `index`. The first item with this text is removed, if there is one.
    #[schemars(transform = ITEM.on())]
    pub item: Option<String>,
    /// The version that the list must have for the change to happen. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Moves an item to another position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MoveRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The current position of the item, counted from 0.
    #[schemars(transform = INDEX.on())]
    pub from: u32,
    /// The new position of the item.
    #[schemars(transform = INDEX.on())]
    pub to: u32,
    /// The version that the list must have for the change to happen. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Sets whether an item is done, when it is due and who it is assigned to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MarkRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The position of the item, counted from 0.
    #[schemars(transform = INDEX.on())]
    pub index: u32,
    /// The new task, which replaces the previous one.
    pub task: Task,
    /// The version that the list must have for the change to happen. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Archives a list, or restores it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ArchiveRequest {
    /// The id of the list.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// Whether to restore the list instead of archiving it.
    pub restore: bool,
}
