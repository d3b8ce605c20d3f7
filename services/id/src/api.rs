//! The public API of the `id` service: its endpoints, error reasons, requests and responses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { id [BuiltIn]:
    [Grantable] Local   Generate(GenerateRequest) -> GenerateResponse;
    [Grantable] Local   Types(TypesRequest)       -> TypesResponse;
    [Grantable] Local   Parse(ParseRequest)       -> ParseResponse;
    [Grantable] Command Sequence(SequenceRequest) -> SequenceResponse, key name;
}

/// There is no such type. `Types` lists the supported ones.
pub const UNSUPPORTED_TYPE: Reason = Reason::bad_request("unsupported_type");
/// The count is negative or over 1,000.
pub const BAD_COUNT: Reason = Reason::bad_request("bad_count");
/// The prefix is too long, or has characters other than letters, digits and `_`.
pub const BAD_PREFIX: Reason = Reason::bad_request("bad_prefix");
/// The length is not from 2 to 256, or was given for a type other than nanoid.
pub const BAD_LENGTH: Reason = Reason::bad_request("bad_length");
/// The alphabet is not at least 2 different printable characters, or was given for a type other than nanoid.
pub const BAD_ALPHABET: Reason = Reason::bad_request("bad_alphabet");
/// The node's clock shows a time that this type of id cannot represent.
pub const CLOCK_OUT_OF_RANGE: Reason = Reason::unavailable("clock_out_of_range");
/// The id is empty.
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
/// The text is not an id of the given type, or of any type if none was given.
pub const NOT_AN_ID: Reason = Reason::bad_request("not_an_id");
/// The sequence has no name.
pub const MISSING_NAME: Reason = Reason::bad_request("missing_name");
/// The sequence has reached the largest int64.
pub const SEQUENCE_ENDED: Reason = Reason::conflict("sequence_ended");

const TYPE: Bound = Bound::bytes(0, 16).refused(UNSUPPORTED_TYPE, UNSUPPORTED_TYPE_DETAIL);
const COUNT: Bound = Bound::range(0, 1000).or_zero("one").refused(BAD_COUNT, "count must be 1-1000");
const PREFIX: Bound = Bound::bytes(0, 33).refused(BAD_PREFIX, BAD_PREFIX_DETAIL);
const LENGTH: Bound = Bound::range(2, 256).or_zero("21").refused(BAD_LENGTH, "length must be 2-256");
const ALPHABET: Bound = Bound::bytes(0, 94).refused(BAD_ALPHABET, BAD_ALPHABET_DETAIL);
const ID: Bound = Bound::bytes(1, 512).missing(MISSING_ID, "missing id");
const NAME: Bound = Bound::bytes(1, 256).missing(MISSING_NAME, "missing name");
pub(super) const UNSUPPORTED_TYPE_DETAIL: &str = "unsupported id type";
pub(super) const BAD_PREFIX_DETAIL: &str = "prefix must be 1-32 letters, digits or _";
pub(super) const BAD_ALPHABET_DETAIL: &str = "alphabet must be 2-94 different printable ASCII characters";

/// Generate unique ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GenerateRequest {
    /// The type of id, as listed by Types. The default is `uuid`.
    #[schemars(transform = TYPE.on())]
    pub r#type: String,
    /// The number of ids, from 1 to 1,000. The default is one.
    #[schemars(transform = COUNT.on())]
    pub count: i64,
    /// A prefix of up to 32 letters, digits and `_`. It is joined with one `_`, so `usr` and `usr_` both give `usr_…`.
    #[schemars(transform = PREFIX.on())]
    pub prefix: String,
    /// The length of a nanoid, from 2 to 256. The default is 21.
    #[schemars(transform = LENGTH.on())]
    pub length: i64,
    /// The alphabet of a nanoid: 2 to 94 different printable ASCII characters. The default is A-Z, a-z, 0-9, `_` and
    /// `-`.
    #[schemars(transform = ALPHABET.on())]
    pub alphabet: String,
}

/// The new ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GenerateResponse {
    /// The first id.
    pub id: String,
    /// The type.
    pub r#type: String,
    /// All the ids, if a count was given.
    pub ids: Vec<String>,
}

/// List the supported types of id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TypesRequest {}

/// The types of id that `Generate` and `Parse` support.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TypesResponse {
    /// The types.
    pub types: Vec<String>,
}

/// Parse an id into its type, creation time and worker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ParseRequest {
    /// The id, with or without a prefix.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The id's type. If it is empty, the type is detected, which does not work for a sqid.
    #[schemars(transform = TYPE.on())]
    pub r#type: String,
}

/// The parts of the id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ParseResponse {
    /// The type.
    pub r#type: String,
    /// The prefix, without its `_`.
    pub prefix: String,
    /// The creation time in RFC 3339. It is empty if the type has none.
    pub time: String,
    /// The number of the worker, process or node that made the id. It is 0 if the type has none.
    pub worker: i64,
    /// The id's counter. It is 0 if the type has none.
    pub sequence: i64,
}

/// Get the next number of a sequence that has no gaps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SequenceRequest {
    /// The name of the sequence, 1 to 256 bytes. A sequence starts when it is first used.
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The next number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SequenceResponse {
    /// The number. A sequence starts at 1.
    pub value: i64,
}
