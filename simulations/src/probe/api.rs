//! The API of the probe service, which the simulated clients call.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::{Reason, endpoints};

endpoints! { probe:
    Command Append(AppendRequest)   -> Position, key entity;
    Command Refuse(RefuseRequest)   -> Position, key entity;
    Command Explode(ExplodeRequest) -> Position, key entity;
    Command Fill(FillRequest)       -> Position, key entity;
    Command Lend(LendRequest)       -> Position, key entity;
    Command Alarm(AlarmRequest)     -> Position, key entity;
    internal Command Ring(RingRequest) -> Position, key entity;
    Command Peek(PeekRequest)       -> Seen,     key entity;
    Query   Look(LookRequest)       -> Seen,     key entity;
    Query   Rung(RungRequest)       -> Alarms,   key entity;
}

/// The error that `Refuse` always returns. Its detail holds the history's length and hash, and the group's time.
pub const REFUSED: Reason = Reason::conflict("refused");

macro_rules! requests {
    ($($(#[$doc:meta])* $name:ident { $($field:ident: $type:ty),* })*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(default)]
        pub struct $name { pub entity: String, $(pub $field: $type),* }
    )*};
}

requests! {
    /// Appends an item to the entity's history. The item is `token`, which identifies the call.
    AppendRequest { token: u64 }
    /// Writes an item, then refuses.
    RefuseRequest { token: u64 }
    /// Writes an item, then panics.
    ExplodeRequest { token: u64 }
    /// Appends an item, and replaces the rows of the previous `Fill` call with `rows` new rows. Each row holds `token`
    /// and `bytes` bytes of padding.
    FillRequest { token: u64, rows: u32, bytes: u32 }
    /// Appends an item, and writes a row that expires after `ttl_ms`.
    LendRequest { token: u64, ttl_ms: u64 }
    /// Appends an item, and sets a timer that fires after `ms`.
    AlarmRequest { token: u64, ms: u64 }
    /// The request that an item's timer sends when it fires.
    RingRequest { token: u64, due_ns: i64 }
    /// Lists the timers that have fired.
    RungRequest {}
    /// Reads the whole entity in a command that writes nothing.
    PeekRequest {}
    /// Reads the whole entity in a query.
    LookRequest {}
}

/// The position of a new item in its entity's history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Position {
    /// The number of items, including the new one.
    pub len: u64,
    /// The chained hash of all items.
    pub hash: u64,
    /// The group's clock.
    pub now_ns: i64,
}

/// The whole state of an entity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Seen {
    pub len: u64,
    pub hash: u64,
    pub now_ns: i64,
    /// Every item.
    pub items: Vec<u64>,
    /// The distinct tokens in the rows that `Fill` wrote. `filled` is the number of those rows.
    pub filling: Vec<u64>,
    pub filled: u64,
    /// The tokens of the rows that `Lend` wrote and that have not expired.
    pub lent: Vec<u64>,
}

/// An entity's items, and what became of its timers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Alarms {
    pub items: Vec<u64>,
    /// For each timer that fired: its token, how often it fired, and whether it ever fired early.
    pub rung: Vec<(u64, u64, bool)>,
}
