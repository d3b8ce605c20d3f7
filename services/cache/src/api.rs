//! The endpoints, errors, requests and responses of the `cache` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, endpoints};

pub use service_support_common::versions::{CONTRADICTION, NOT_ABSENT, OTHER_VERSION};

endpoints! { cache [BuiltIn, InPackages]:
    [Grantable] Query Get(GetRequest) -> GetResponse, key key;
    [Grantable, Overwrites, UpsertsUnless(&["if_version", "ifVersion", "if_absent", "ifAbsent"])]
    Command Set(SetRequest) -> SetResponse, key key;
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key key;
    [Grantable] Command Increment(IncrementRequest) -> IncrementResponse, key key;
    [Grantable] Command Decrement(DecrementRequest) -> DecrementResponse, key key;
    [Grantable] Gather ListKeys(ListKeysRequest) -> ListKeysResponse, page(keys: String, 1000..10000);
    [Grantable] Command Touch(TouchRequest) -> TouchResponse, key key;
    [Grantable] frees Command GetDelete(GetDeleteRequest) -> GetDeleteResponse, key key;
    [Grantable] reads Handler GetMany(GetManyRequest) -> GetManyResponse;
    [Grantable, Overwrites] Handler SetMany(SetManyRequest) -> SetManyResponse;
}

/// The longest key, in bytes of UTF-8.
pub const KEY_BYTES_MAX: usize = 512;
/// The longest value, in bytes of UTF-8.
pub const VALUE_BYTES_MAX: usize = 1_000_000;
/// The longest time to live, in seconds.
pub const TTL_SECS_MAX: i64 = service_support_common::lifetime::SECS_MAX;
/// The most keys in one GetMany or SetMany.
pub const KEYS_MAX: usize = 100;

/// The key is empty.
pub const MISSING_KEY: Reason = Reason::bad_request("missing_key");
/// The value is longer than [`VALUE_BYTES_MAX`].
pub const VALUE_TOO_BIG: Reason = Reason::too_large("value_too_big");
/// The values of earlier keys filled the response. Request this key separately.
pub const ANSWER_FULL: Reason = Reason::too_large("answer_full");
/// One call would set the key twice.
pub const KEY_TWICE: Reason = Reason::bad_request("key_twice");
/// The stored value is not a 64-bit integer, so it cannot be used as a counter.
pub const NOT_AN_INTEGER: Reason = Reason::bad_request("not_an_integer");
/// The counter would overflow a 64-bit integer. It is left unchanged.
pub const OUT_OF_RANGE: Reason = Reason::bad_request("out_of_range");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (NOT_AN_INTEGER, "The stored value is not a whole number, so it cannot be counted. Replace it with cache.Set."),
    (OUT_OF_RANGE, "The result would not fit into a 64-bit integer. Reset the counter with cache.Set."),
];

/// These limits are checked before the service runs, and appear in the documentation.
const KEY: Bound = Bound::bytes(1, KEY_BYTES_MAX).missing(MISSING_KEY, "missing key");
const PREFIX: Bound = Bound::bytes(0, KEY_BYTES_MAX);
const VALUE: Bound = Bound::bytes(0, VALUE_BYTES_MAX).refused(VALUE_TOO_BIG, "value is too big: over 1000000 bytes");
const TTL: Bound = Bound::up_to(TTL_SECS_MAX);
const VERSION: Bound = Bound::range(0, i64::MAX);
const KEYS: Bound = Bound::items(1, KEYS_MAX).each(&KEY);
const ENTRIES: Bound = Bound::items(1, KEYS_MAX);

/// Read a value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GetRequest {
    /// The key.
    #[schemars(transform = KEY.on())]
    pub key: String,
}

/// The value of a key. It is empty if the key is missing or has expired.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GetResponse {
    /// The key.
    pub key: String,
    /// The value.
    pub value: String,
    /// The remaining time to live in seconds, rounded up. 0 means that the key does not expire.
    pub ttl: i64,
    /// The version, which increases with every change, even across deletion and expiry. 0 means that the key does not
    /// exist.
    pub version: i64,
}

/// Store a value, with or without a time to live.
///
/// To take a lock, call Set with `if_absent` and a `ttl`. The caller that gets a version holds the lock, and presents
/// that version wherever an older holder must be refused. Set with `if_version` extends the lock and returns its
/// next version. Delete with `if_version` releases it, and fails if the lock has expired or has another holder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SetRequest {
    /// The key. Its previous value and expiry are replaced.
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// The string to store.
    #[schemars(transform = VALUE.on())]
    pub value: String,
    /// The time to live in seconds, up to ten years. With 0 or less the key never expires.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// The version that the key must have, as returned by Get or Set. 0 accepts any version.
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
    /// If true, the key must not exist.
    pub if_absent: bool,
}

/// The value is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SetResponse {
    /// This is always `ok`.
    pub status: String,
    /// The key's new version.
    pub version: i64,
}

wire::api_types! {
    /// Delete a value.
    pub struct DeleteRequest {
        /// The key to delete. It need not exist.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The version that the key must have, as returned by Get or Set. 0 accepts any version, and a missing key.
        #[schemars(transform = VERSION.on())]
        pub if_version: i64,
    }
}

/// The value is deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {
    /// This is always `ok`.
    pub status: String,
}

wire::api_types! {
    /// Add to a counter. A missing counter starts at 0.
    pub struct IncrementRequest {
        /// The counter's key. An expiry that it has does not change.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The amount to add. 0 only reads the counter.
        #[schemars(transform = Bound::any().on())]
        pub value: i64,
        /// The time to live in seconds, up to ten years, if this call creates the counter. 0 or less sets none.
        #[schemars(transform = TTL.on())]
        pub ttl: i64,
    }
}

/// The counter after the addition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct IncrementResponse {
    /// The key.
    pub key: String,
    /// The new value.
    pub value: i64,
}

/// Subtract from a counter. A missing counter starts at 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DecrementRequest {
    /// The counter's key. Its expiry does not change.
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// The amount to subtract. 0 only reads the counter.
    #[schemars(transform = Bound::any().on())]
    pub value: i64,
}

/// The counter after the subtraction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DecrementResponse {
    /// The key.
    pub key: String,
    /// The new value.
    pub value: i64,
}

/// List the keys that have a value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListKeysRequest {
    /// Only keys that start with this prefix are listed.
    #[schemars(transform = PREFIX.on())]
    pub prefix: String,
    /// The most keys to return. 0 means 1,000.
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    pub cursor: String,
}

/// A page of keys, in byte order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListKeysResponse {
    /// The keys.
    pub keys: Vec<String>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Change a key's time to live, but not its value or version.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TouchRequest {
    /// The key.
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// The time to live in seconds from now, up to ten years. With 0 or less the key never expires.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
}

/// The time to live is changed, if the key exists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TouchResponse {
    /// The key.
    pub key: String,
    /// The key's version. 0 means that the key does not exist.
    pub version: i64,
}

/// Read and delete a value in one step, so that only one of several callers gets it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GetDeleteRequest {
    /// The key to read and delete. It need not exist.
    #[schemars(transform = KEY.on())]
    pub key: String,
}

/// The deleted value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GetDeleteResponse {
    /// The key.
    pub key: String,
    /// The value.
    pub value: String,
    /// The version that the key had. 0 means that it did not exist.
    pub version: i64,
}

/// Read several values. Each is read separately, so they are not a snapshot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GetManyRequest {
    /// The keys to read.
    #[schemars(transform = KEYS.on())]
    pub keys: Vec<String>,
}

/// The result for each key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GetManyResponse {
    /// One result per key, in the order of the request.
    pub results: Vec<Found>,
}

/// The result of GetMany for one key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Found {
    /// The key.
    pub key: String,
    /// The value. It is empty if the key is missing or has expired.
    pub value: String,
    /// The remaining time to live in seconds. 0 means that the key does not expire.
    pub ttl: i64,
    /// The key's version. 0 means that the key does not exist.
    pub version: i64,
    /// The reason why this key could not be read, or null.
    pub error: Option<Failed>,
}

/// Store several values. Each is stored separately, so some may succeed while others fail.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SetManyRequest {
    /// The entries to store, each as for Set. A key may appear only once.
    #[schemars(transform = ENTRIES.on())]
    pub entries: Vec<SetRequest>,
}

/// The result for each entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SetManyResponse {
    /// One result per entry, in the order of the request.
    pub results: Vec<Kept>,
}

/// The result of SetMany for one entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Kept {
    /// The key.
    pub key: String,
    /// The key's new version. 0 means that it was not set, or that the outcome is unknown.
    pub version: i64,
    /// The reason why the key was not set, or null.
    pub error: Option<Failed>,
}

/// The error for one key of several. A call with that key alone would have failed in the same way.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Failed {
    /// The HTTP status code.
    pub code: i32,
    /// A stable identifier of the error.
    pub reason: String,
    /// A message for people to read.
    pub detail: String,
    /// The outcome: not_run, ran or unknown.
    pub outcome: String,
}
