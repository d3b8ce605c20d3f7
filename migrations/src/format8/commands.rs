//! The commands whose versions became one endpoint, or whose request changed.
//!
//! Every version of these commands had the reply that the merged endpoint has. `event.Next` is left out, because only a
//! node's own streams call it, and those end when all nodes stop.

use sdk::migration::MergedCommand;

const fn merged(service: &'static str, stored_as: &'static str, name: &'static str) -> MergedCommand {
    MergedCommand { service, stored_as, name }
}

pub(super) const MERGED: &[MergedCommand] = &[
    merged("account", "CreateToken", "CreateToken"),
    merged("account", "CreateTokenV2", "CreateToken"),
    merged("account", "Log", "Log"),
    merged("account", "LogV2", "Log"),
    merged("account", "Update", "Update"),
    merged("account", "UpdateV2", "Update"),
    // The steps cancel the timers of these three. An import must know a command for them until then.
    merged("actor", "Protect", "~BeginExtending"),
    merged("event", "BeginProtecting", "~BeginExtending"),
    merged("event", "Posted", "EndDelivery"),
    merged("cache", "Delete", "Delete"),
    merged("cache", "DeleteV2", "Delete"),
    merged("cache", "Increment", "Increment"),
    merged("cache", "IncrementV2", "Increment"),
    merged("db", "Erase", "DeleteRecord"),
    merged("db", "Transact", "Transact"),
    merged("db", "TransactV2", "Transact"),
    merged("event", "Nack", "Nack"),
    merged("event", "NackV2", "Nack"),
    merged("event", "Publish", "Publish"),
    merged("event", "PublishV2", "Publish"),
    merged("event", "PublishBatch", "PublishBatch"),
    merged("event", "PublishBatchV2", "PublishBatch"),
    // A function asked its topic for a `Wake` with this message. It names no group, so it now does nothing.
    merged("event", "Watch", "Dispatch"),
    merged("function", "Wake", "Renew"),
    // Format 5 hashed this command with another key, which would refuse the retry of a function's call. The request has
    // only the entity, so its hash tells nothing.
    merged("function", "~Start", "~Start"),
    merged("search", "CreateIndex", "CreateIndex"),
    merged("search", "CreateIndexV2", "CreateIndex"),
    merged("workflow", "Wake", "Renew"),
];
