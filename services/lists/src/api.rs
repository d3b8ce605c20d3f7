//! What the world sees of `lists`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::changes::POSITION;
pub use service_support_common::changes::{BAD_POSITION, POSITION_EXPIRED};
pub use service_support_common::records::STALE_VERSION;
use service_support_common::records::{ANY_ID, VERSION};
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { lists:
    Command Create(CreateRequest)   -> WholeResponse, key new;
    Query   Read(ReadRequest)       -> WholeResponse, key id;
    Command Update(UpdateRequest)   -> WholeResponse, key(|r: &UpdateRequest| r.list.id.clone(), "list.id");
    frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    Gather  List(ListRequest)       -> ListResponse,  page(lists: List, 100..1000);
    reads Stream Events(EventsRequest) -> EventsResponse;
    Query   Range(RangeRequest)     -> ItemsResponse, key id;
    Command Push(PushRequest)       -> ItemsResponse, key id;
    Command Pop(PopRequest)         -> ItemsResponse, key id;
    Command Insert(InsertRequest)   -> ItemsResponse, key id;
    Command Remove(RemoveRequest)   -> ItemsResponse, key id;
    Command Move(MoveRequest)       -> ItemsResponse, key id;
    Command Mark(MarkRequest)       -> ItemsResponse, key id;
    Command Archive(ArchiveRequest) -> WholeResponse, key id;
}

/// Most items of a list.
pub const ITEMS_MAX: usize = 10_000;

/// Neither name nor items, or no list at all.
pub const EMPTY: Reason = Reason::bad_request("empty_list");
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
pub const NOT_FOUND: Reason = Reason::not_found("list_not_found");
/// The list would have over 10,000 items or over 1 MiB.
pub const FULL: Reason = Reason::bad_request("list_full");
/// The call names no place that the list has.
pub const BAD_INDEX: Reason = Reason::bad_request("bad_index");

const ID: Bound = Bound::bytes(1, 64).missing(MISSING_ID, "Missing List ID");
const NAME: Bound = Bound::bytes(0, 1024);
const ITEM: Bound = Bound::bytes(0, 8 << 10);
const ITEMS: Bound = Bound::items(0, ITEMS_MAX).each(&ITEM);
const INDEX: Bound = Bound::range(0, ITEMS_MAX as i64);

/// Texts in order, under a name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct List {
    /// list id
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// when it was made
    pub created: Rfc3339,
    /// when it last changed
    pub updated: Rfc3339,
    /// its name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// its items; the same may be there twice
    #[schemars(transform = ITEMS.on())]
    pub items: Vec<String>,
    /// one for each item; empty while no item is marked
    #[schemars(transform = Bound::items(0, ITEMS_MAX).on())]
    pub tasks: Vec<Task>,
    /// listed only when asked for
    pub archived: bool,
    /// 1 at first, one more with each change
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// What a to-do list knows of an item. It moves with its item.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Task {
    /// it is done
    pub done: bool,
    /// when it should be, in Unix seconds; 0 = any time
    #[schemars(transform = Bound::any().on())]
    pub due: i64,
    /// who does it
    #[schemars(transform = Bound::bytes(0, 256).on())]
    pub assignee: String,
}

/// The list as it is now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WholeResponse {
    /// the list
    pub list: List,
}

/// Some items, and how the list stands now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ItemsResponse {
    /// those that were read or taken out, if any
    pub items: Vec<String>,
    /// one for each of them; empty if none is marked
    pub tasks: Vec<Task>,
    /// items in the list
    pub length: u32,
    /// the list's version
    pub version: i64,
}

/// Make a list with a name, items or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// its name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// its items
    #[schemars(transform = ITEMS.on())]
    pub items: Vec<String>,
}

/// Read a whole list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Replace the name, items and tasks of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// its id, and the new values
    pub list: List,
    /// only if the list still has this version; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Delete a list. No error if there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// the list as it was, if there was one
    pub list: Option<List>,
}

/// List the lists, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// most lists on a page; 0 = 100
    pub limit: i64,
    /// from the page before; empty = from the start
    pub cursor: String,
    /// only lists whose name begins with this
    #[schemars(transform = NAME.on())]
    pub name_prefix: String,
    /// the archived lists instead of the others
    pub archived: bool,
}

/// A page of lists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the lists
    pub lists: Vec<List>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// Follow lists as they are created, changed and deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EventsRequest {
    /// only this list; empty = all
    #[schemars(transform = ANY_ID.on())]
    pub id: String,
    /// go on behind this position, up to 10 minutes later; empty = from now on
    #[schemars(transform = POSITION.on())]
    pub after: String,
}

/// A change of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventsResponse {
    /// `create`, `update` or `delete`
    pub event: String,
    /// the list after the change; a deleted one as it was
    pub list: List,
    /// send it as `after` to go on from here
    pub position: String,
}

/// Read a part of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RangeRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// items to leave out
    #[schemars(transform = INDEX.on())]
    pub offset: u32,
    /// most items; 0 = 100
    #[schemars(transform = INDEX.on())]
    pub limit: u32,
}

/// Add items at the end of a list, or at its front.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PushRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// they keep this order
    #[schemars(transform = ITEMS.on())]
    pub items: Vec<String>,
    /// before the first item instead
    pub front: bool,
}

/// Take items off the end of a list, or off its front. No two callers get the same one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PopRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// most items to take; 0 = 1. They come in the list's order
    #[schemars(transform = INDEX.on())]
    pub count: u32,
    /// the first ones instead of the last
    pub front: bool,
}

/// Put an item in at a given place.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InsertRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// the place it gets, from 0
    #[schemars(transform = INDEX.on())]
    pub index: u32,
    /// the item
    #[schemars(transform = ITEM.on())]
    pub item: String,
    /// only if the list still has this version; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Take one item out, by its place or by its text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RemoveRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// its place, from 0
    #[schemars(transform = INDEX.on())]
    pub index: Option<u32>,
    /// or its text: the first such item, if there is one
    #[schemars(transform = ITEM.on())]
    pub item: Option<String>,
    /// only if the list still has this version; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Move an item to another place.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MoveRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// the place it has, from 0
    #[schemars(transform = INDEX.on())]
    pub from: u32,
    /// the place it gets
    #[schemars(transform = INDEX.on())]
    pub to: u32,
    /// only if the list still has this version; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Say of an item whether it is done, when it is due and who does it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MarkRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// the item's place, from 0
    #[schemars(transform = INDEX.on())]
    pub index: u32,
    /// replaces what was said before
    pub task: Task,
    /// only if the list still has this version; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub version: i64,
}

/// Put a list away, or bring it back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ArchiveRequest {
    /// list id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// bring it back
    pub restore: bool,
}
