//! What the world sees of `secret`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use service_support_common::lifetime::SECS_MAX;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

pub use service_support_common::versions::{CONTRADICTION, NOT_ABSENT, OTHER_VERSION};

endpoints! { secret:
    sensitive Query   Get(GetRequest)   -> GetResponse, key key;
    sensitive Command Set(SetRequest)   -> SetResponse, key key;
    frees sensitive Command Delete(DeleteRequest) -> DeleteResponse, key key;
    sensitive Gather  List(ListRequest) -> ListResponse, page(keys: String, 100..1000);
}

/// Longest key, in bytes of UTF-8.
pub const KEY_BYTES_MAX: usize = 256;
/// Longest value, in bytes of UTF-8, with all that is inside of it.
pub const VALUE_BYTES_MAX: usize = 64 << 10;
/// Deepest place inside of a value that a path can name.
pub const NAMES_MAX: usize = 64;

/// The key is empty.
pub const MISSING_KEY: Reason = Reason::bad_request("missing_key");
/// A part of the key between slashes is `.` or `..`.
pub const BAD_KEY: Reason = Reason::bad_request("bad_key");
/// The path is none, or names a place that cannot be made.
pub const BAD_PATH: Reason = Reason::bad_request("bad_path");
/// A path leads into a value that is no JSON object.
pub const NOT_AN_OBJECT: Reason = Reason::bad_request("not_an_object");
/// There is no such key, or nothing at the path.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The value would be longer than [`VALUE_BYTES_MAX`].
pub const VALUE_TOO_BIG: Reason = Reason::too_large("value_too_big");

pub(super) const TOO_BIG: &str = "value is too big: over 65536 bytes";

const KEY: Bound = Bound::bytes(1, KEY_BYTES_MAX).missing(MISSING_KEY, "missing key");
const PREFIX: Bound = Bound::bytes(0, KEY_BYTES_MAX);
const PATH: Bound = Bound::bytes(0, 1024);
const VALUE: Bound = Bound::bytes(0, VALUE_BYTES_MAX).refused(VALUE_TOO_BIG, TOO_BIG);
const TTL: Bound = Bound::up_to(SECS_MAX);
const VERSION: Bound = Bound::range(0, i64::MAX);

/// Read a secret, or one place inside of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GetRequest {
    /// the key wanted
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// the place wanted inside of a value that is JSON: names and positions, with `/` or `.` between them, such as `bar/baz`; a
    /// JSON Pointer when it begins with `/`; empty = the whole value
    #[schemars(transform = PATH.on())]
    pub path: String,
}

/// A secret.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GetResponse {
    /// the key
    pub key: String,
    /// the path, as asked
    pub path: String,
    /// the value; of a place inside of it, a string as it is and anything else as JSON
    pub value: String,
    /// when the key was set first
    pub created: Rfc3339,
    /// when it was changed last
    pub updated: Rfc3339,
    /// grows with every change of the key, over deletion and expiry too
    pub version: i64,
    /// seconds left to live, a part of one counted whole; 0 = it does not expire
    pub ttl: i64,
}

/// Keep a secret, or change one place inside of it.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SetRequest {
    /// where to keep it: 1 to 256 bytes; `/` may be in it, but no part between slashes is `.` or `..`
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// the place to change inside of a value that is a JSON object, as for Get; objects on the way are made, and a position right
    /// behind the end of an array (or `-`) adds to it; empty = the whole value
    #[schemars(transform = PATH.on())]
    pub path: String,
    /// string to keep; with a path it is kept as a JSON string, whatever it looks like
    #[schemars(transform = VALUE.on())]
    pub value: String,
    /// lifetime in seconds, up to ten years; 0 or less keeps it for good, but 0 with a path leaves the lifetime as it is
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// only if the key has this version, as Get told it; 0 = whatever it has
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
    /// only if there is no such key
    pub if_absent: bool,
}

/// It is kept.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SetResponse {}

/// Forget a secret, or one place inside of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// the key; it need not exist
    #[schemars(transform = KEY.on())]
    pub key: String,
    /// the place to forget inside of a value that is a JSON object, as for Get; it need not exist; empty = the whole secret
    #[schemars(transform = PATH.on())]
    pub path: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// List the keys, without their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// only keys that begin with it; empty = all
    #[schemars(transform = PREFIX.on())]
    pub prefix: String,
    /// how many at once; 0 = 100
    pub limit: i64,
    /// the cursor of the page before; empty = from the start
    pub cursor: String,
}

/// Keys in the order of their bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the keys
    pub keys: Vec<String>,
    /// where the next page begins; empty = there is none
    pub cursor: String,
}

hidden!(GetResponse, SetRequest);
