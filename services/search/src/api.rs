//! What the world sees of `search`.

pub use service_support_query::BAD_QUERY;
pub use service_support_query::{BAD_CURSOR, BAD_ORDER};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{JsonObject, Reason, endpoints};

endpoints! { search:
    Command Index(IndexRequest)             -> IndexResponse, key index;
    frees Command Delete(DeleteRequest)     -> DeleteResponse, key index;
    Query   Search(SearchRequest)           -> SearchResponse, key index;
    Command CreateIndex(CreateIndexRequest) -> CreateIndexResponse, key index;
    frees Command DeleteIndex(DeleteIndexRequest) -> DeleteIndexResponse, key index;
    Command IndexMany(IndexManyRequest)     -> IndexManyResponse, key index;
    Gather  ListIndexes(ListIndexesRequest) -> ListIndexesResponse, page(indexes: IndexSize, 100..1000);
}

/// The index, id, query or data was not given.
pub const MISSING: Reason = Reason::bad_request("missing");
/// An index's name is letters, digits and hyphens, with no hyphen at either end.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// The data has over 1,000 values, or is nested deeper than 20.
pub const BAD_DATA: Reason = Reason::bad_request("bad_data");
/// A declared type is unknown, or a value is not of its field's declared type.
pub const BAD_TYPE: Reason = Reason::bad_request("bad_type");
/// A pattern stands for over 1,000 words, or the search would read over a million entries of the index.
pub const TOO_BROAD: Reason = Reason::bad_request("too_broad");
/// There is no such index or record.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// There is an index of this name, or a record of this id, already.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// One call indexes at most 20,000 terms: each different word and value of each field of each record is one.
pub const TOO_MANY_TERMS: Reason = Reason::too_large("too_many_terms");
/// An index holds at most 100,000 records and 256 MiB of them.
pub const FULL: Reason = Reason::too_many("full");

const NAME: Bound = Bound::bytes(1, 64).missing(MISSING, "Missing index param");
const ID: Bound = Bound::bytes(1, 256).missing(MISSING, "Missing id param");
const NEW_ID: Bound = Bound::bytes(0, 256);
const DATA: Bound = Bound::bytes(0, 256 << 10);
const QUERY: Bound = Bound::bytes(1, 4096).missing(MISSING, "Missing query param");
const FIELD: Bound = Bound::bytes(1, 256);
const ANY_FIELD: Bound = Bound::bytes(0, 256);
const FIELDS: Bound = Bound::items(0, 8).each(&FIELD);
const DECLARED: Bound = Bound::items(0, 100);
const RECORDS: Bound = Bound::items(1, 100);
const WORD: Bound = Bound::bytes(0, 64);
const HITS: Bound = Bound::range(0, 100);
const LIMIT: Bound = Bound::up_to(1000);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);

/// Put a record into an index, which is made on first use; the next search finds it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct IndexRequest {
    /// the index's name
    #[schemars(transform = NAME.on())]
    pub index: String,
    /// any JSON object of up to 1,000 values; the first 8 KiB of each string are searched
    #[schemars(transform = DATA.on())]
    pub data: JsonObject,
    /// empty = a new UUID
    #[schemars(transform = NEW_ID.on())]
    pub id: String,
    /// a record of this id is replaced; otherwise that is refused
    pub replace: bool,
}

/// The record is indexed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IndexResponse {
    /// with its id
    pub record: Record,
}

/// A JSON object under an id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Record {
    /// its id
    #[schemars(transform = NEW_ID.on())]
    pub id: String,
    /// its content
    #[schemars(transform = DATA.on())]
    pub data: JsonObject,
}

/// Put several records into an index: all of them, or none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct IndexManyRequest {
    /// the index's name
    #[schemars(transform = NAME.on())]
    pub index: String,
    /// one without an id gets a new UUID
    #[schemars(transform = RECORDS.on())]
    pub records: Vec<Record>,
    /// records of these ids are replaced; otherwise that is refused
    pub replace: bool,
}

/// All are indexed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IndexManyResponse {
    /// the id of each
    pub ids: Vec<String>,
}

/// Take a record out of an index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// the record's id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// the index's name
    #[schemars(transform = NAME.on())]
    pub index: String,
}

/// The record is gone.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Find records by their words and values, best first.
///
/// `name == 'john doe'` finds either word, `'"john doe"'` both in this order, `'jo*'` words of this pattern, `'jonn~'` words
/// with the same first letter that are spelled nearly so, `'*'` any value. `!=` finds all others. `<`, `<=`, `>` and `>=`
/// compare numbers, dates, or the first 512 bytes of strings. `NOT`, `AND`, `OR` and parentheses join comparisons.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchRequest {
    /// the index's name
    #[schemars(transform = NAME.on())]
    pub index: String,
    /// such as `name == 'John' AND (age >= 18 OR address.city == 'Lon*')`
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// 0 = 10. A page also ends at 4 MiB
    #[schemars(transform = HITS.on())]
    pub limit: i32,
    /// go on behind the page that gave this; writes in between change scores, and so pages that have no `sort`
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
    /// sort by this field, records without it last; empty = best first. Ties go by id
    #[schemars(transform = ANY_FIELD.on())]
    pub sort: String,
    /// of `sort`: `asc` (the default) or `desc`
    #[schemars(transform = WORD.on())]
    pub order: String,
    /// count the values of these fields over all matches
    #[schemars(transform = FIELDS.on())]
    pub facets: Vec<String>,
    /// show where words were found in these fields
    #[schemars(transform = FIELDS.on())]
    pub highlight: Vec<String>,
}

/// A page of matches.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResponse {
    /// the records
    pub records: Vec<Record>,
    /// how each of them matched
    pub matches: Vec<Match>,
    /// matches on all pages
    pub total: i32,
    /// the 20 most frequent values of each field asked for
    pub facets: Vec<Facet>,
    /// leads to the next page; empty at the end
    pub cursor: String,
}

/// How a record matched.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Match {
    /// BM25 of its words, and up to 1 for each pattern and other comparison
    pub score: f64,
    /// by field: an excerpt as escaped HTML, the words that were found in `<em>`
    pub highlights: BTreeMap<String, String>,
}

/// How often a field has a value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Facet {
    /// the field
    pub field: String,
    /// the value as text, up to 512 bytes of it
    pub value: String,
    /// matches that have it
    pub count: i32,
}

/// Make an empty index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateIndexRequest {
    /// letters, digits and hyphens, with no hyphen at either end
    #[schemars(transform = NAME.on())]
    pub index: String,
    /// fields that take values of one type only; all others take any
    #[schemars(transform = DECLARED.on())]
    pub fields: Vec<Field>,
}

/// A declared field.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Field {
    /// dots mean nesting, as in `address.city`
    #[schemars(transform = FIELD.on())]
    pub name: String,
    /// `string`, `number` or `boolean`
    #[schemars(transform = WORD.on())]
    pub r#type: String,
}

/// The index is there.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateIndexResponse {}

/// Delete an index and all its records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteIndexRequest {
    /// the index's name
    #[schemars(transform = NAME.on())]
    pub index: String,
}

/// The index is gone.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteIndexResponse {}

/// List your indexes and their sizes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListIndexesRequest {
    /// 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// go on behind the page that gave this
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of indexes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListIndexesResponse {
    /// by name
    pub indexes: Vec<IndexSize>,
    /// leads to the next page; empty at the end
    pub cursor: String,
}

/// An index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IndexSize {
    /// its name
    pub name: String,
    /// its records
    pub count: i32,
    /// their size as JSON
    pub bytes: i64,
}
