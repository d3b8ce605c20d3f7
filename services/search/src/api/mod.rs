//! The public interface of `search`: its endpoints, error reasons, and request and response types.

pub(super) mod inner;
mod settings;

pub use service_support_query::BAD_QUERY;
pub use service_support_query::{BAD_CURSOR, BAD_ORDER};
pub use settings::*;

use inner::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{JsonObject, Reason, api_types, endpoints};

endpoints! { search [BuiltIn, InPackages, HasIndexRules]:
    [Grantable, Overwrites] Command Index(IndexRequest) -> IndexResponse, key index;
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key index;
    [Grantable] Query Search(SearchRequest) -> SearchResponse, key index;
    [Grantable, ChangesDefinitions] Command CreateIndex(CreateIndexRequest) -> CreateIndexResponse, key index;
    [Grantable, ChangesDefinitions] frees Command DeleteIndex(DeleteIndexRequest) -> DeleteIndexResponse, key index;
    [Grantable, Overwrites] Command IndexMany(IndexManyRequest) -> IndexManyResponse, key index;
    [Grantable] Gather ListIndexes(ListIndexesRequest) -> ListIndexesResponse, page(indexes: IndexSize, 100..1000);

    [Grantable, ChangesDefinitions, Overwrites]
    Command ConfigureIndex(ConfigureIndexRequest) -> ConfigureIndexResponse, key index;
    [Grantable] Query DescribeIndex(DescribeIndexRequest) -> DescribeIndexResponse, key index;
    [ChangesDefinitions, Overwrites] Command SetRules(SetRulesRequest) -> SetRulesResponse, key index;
    [Grantable] Query ReadRules(ReadRulesRequest) -> ReadRulesResponse, key index;

    internal Query Find(FindRequest) -> SearchResponse, key(searched_index, "the index");
    internal Command Reindex(ReindexRequest) -> ReindexResponse, key index;
}

fn searched_index(request: &FindRequest) -> String {
    request.search.index.clone()
}

/// The index, id, query or data was not given.
pub const MISSING: Reason = Reason::bad_request("missing");
/// The name of an index must consist of letters, digits and hyphens, with no hyphen at either end.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// The data has over 1,000 values, or is nested deeper than 20.
pub const BAD_DATA: Reason = Reason::bad_request("bad_data");
/// A declared type is unknown, or a value is not of its field's declared type.
pub const BAD_TYPE: Reason = Reason::bad_request("bad_type");
/// The language is not one of those that have a stemmer.
pub const BAD_LANGUAGE: Reason = Reason::bad_request("bad_language");
/// A pattern matches over 1,000 words, or the search would read over a million entries of the index.
pub const TOO_BROAD: Reason = Reason::bad_request("too_broad");
/// There is no such index or record.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// An index with this name, or a record with this id, already exists.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// One call indexes at most 20,000 terms. Each distinct word, stem and value of each field of each record is a term.
pub const TOO_MANY_TERMS: Reason = Reason::too_large("too_many_terms");
/// An index holds at most 100,000 records and 256 MiB of them.
pub const FULL: Reason = Reason::too_many("full");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (NOT_FOUND, "The index or the record does not exist. search.ListIndexes shows the indexes."),
    (ALREADY_EXISTS, "An index with this name exists. Use it as it is, or delete it with search.DeleteIndex."),
];

const NAME: Bound = Bound::bytes(1, 64).missing(MISSING, "Missing index param");
const ID: Bound = Bound::bytes(1, 256).missing(MISSING, "Missing id param");
const NEW_ID: Bound = Bound::bytes(0, 256);
const DATA: Bound = Bound::bytes(0, 256 << 10);
const QUERY: Bound = Bound::bytes(0, 4096);
const TEXT: Bound = Bound::bytes(0, 1024);
const PARAMS: Bound = Bound::bytes(0, 16 << 10);
const FIELD: Bound = Bound::bytes(1, 256);
const ANY_FIELD: Bound = Bound::bytes(0, 256);
const FIELDS: Bound = Bound::items(0, 8).each(&FIELD);
const TEXT_FIELDS: Bound = Bound::items(0, 100).each(&FIELD);
const DECLARED: Bound = Bound::items(0, 100);
const RECORDS: Bound = Bound::items(1, 100);
const WORD: Bound = Bound::bytes(0, 64);
const HITS: Bound = Bound::range(0, 100);
const LIMIT: Bound = Bound::up_to(1000);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);

/// Add a record to an index, which is created on first use. The next search finds it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct IndexRequest {
    /// The name of the index.
    #[schemars(transform = NAME.on())]
    pub index: String,
    /// The record: any JSON object with up to 1,000 values. The first 8 KiB of each string are searched.
    #[schemars(transform = DATA.on())]
    pub data: JsonObject,
    /// The id of the record. The default is a new UUID.
    #[schemars(transform = NEW_ID.on())]
    pub id: String,
    /// Whether to replace a record that has this id. Otherwise an existing id is refused.
    pub replace: bool,
}

/// The record is indexed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IndexResponse {
    /// The record with its id.
    pub record: Record,
}

/// A JSON object with an id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Record {
    /// The id of the record.
    #[schemars(transform = NEW_ID.on())]
    pub id: String,
    /// The content of the record.
    #[schemars(transform = DATA.on())]
    pub data: JsonObject,
}

/// Add several records to an index atomically.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct IndexManyRequest {
    /// The name of the index.
    #[schemars(transform = NAME.on())]
    pub index: String,
    /// The records. A record without an id gets a new UUID.
    #[schemars(transform = RECORDS.on())]
    pub records: Vec<Record>,
    /// Whether to replace records that have these ids. Otherwise an existing id is refused.
    pub replace: bool,
}

/// All records are indexed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IndexManyResponse {
    /// The id of each record.
    pub ids: Vec<String>,
}

/// Delete a record from an index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The id of the record.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The name of the index.
    #[schemars(transform = NAME.on())]
    pub index: String,
}

/// The record is deleted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

api_types! {
    /// Find records by their words and values, best first.
    ///
    /// In a query, `name == 'john doe'` finds either word, `'"john doe"'` finds both in this order, `'jo*'` finds words
    /// of this pattern, `'jonn~'` finds similar words with the same first letter, and `'*'` finds any value. Case and
    /// accents are ignored. `!=` finds all other records, and `== null` those without a value. `<`, `<=`, `>` and `>=`
    /// compare numbers, dates, or the first 512 bytes of strings. `NOT`, `AND`, `OR` and parentheses join comparisons.
    pub struct SearchRequest {
        /// The name of the index.
        #[schemars(transform = NAME.on())]
        pub index: String,
        /// The condition, such as `name == 'John' AND (age >= 18 OR address.city == 'Lon*')`.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The page size. The default is 10. A page also ends at 4 MiB.
        #[schemars(transform = HITS.on())]
        pub limit: i32,
        /// The cursor of the previous page. Writes change scores, so without `sort` they can move records between
        /// pages.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// The field to sort by; records without it come last. The default is the best match first. Ties are sorted by
        /// id.
        #[schemars(transform = ANY_FIELD.on())]
        pub sort: String,
        /// The direction of `sort`: `asc` (the default) or `desc`.
        #[schemars(transform = WORD.on())]
        pub order: String,
        /// The fields whose values are counted over all matches.
        #[schemars(transform = FIELDS.on())]
        pub facets: Vec<String>,
        /// The fields for which to return excerpts that mark the words found.
        #[schemars(transform = FIELDS.on())]
        pub highlight: Vec<String>,
        /// What a person typed into a search box. Every word, and every phrase in double quotes, must occur in the
        /// record. No other character has a special meaning. Give `text`, `query` or both; with both, a record must
        /// match both.
        #[schemars(transform = TEXT.on())]
        pub text: String,
        /// The fields in which `text` is searched. The default is all fields.
        #[schemars(transform = TEXT_FIELDS.on())]
        pub fields: Vec<String>,
        /// The values of the `$name` parameters in `query`. In a parameter's value, `*`, `~` and quotes have no special
        /// meaning.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
    }
}

/// A page of matches.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResponse {
    /// The matching records.
    pub records: Vec<Record>,
    /// How each of the records matched.
    pub matches: Vec<Match>,
    /// The number of matches on all pages.
    pub total: i32,
    /// The 20 most frequent values of each field in the request's `facets`.
    pub facets: Vec<Facet>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// How a record matched.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Match {
    /// The BM25 score of the record's words, plus up to 1 for each pattern and each other comparison.
    pub score: f64,
    /// An excerpt for each field, as escaped HTML with the words found in `<em>`.
    pub highlights: BTreeMap<String, String>,
}

/// The number of matching records in which a field has one particular value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Facet {
    /// The name of the field.
    pub field: String,
    /// The value as text, cut to 512 bytes.
    pub value: String,
    /// The number of matches that have the value.
    pub count: i32,
}

api_types! {
    /// Create an empty index.
    pub struct CreateIndexRequest {
        /// The name of the index: letters, digits and hyphens, with no hyphen at either end.
        #[schemars(transform = NAME.on())]
        pub index: String,
        /// The fields that accept values of one type only. All other fields accept any type.
        #[schemars(transform = DECLARED.on())]
        pub fields: Vec<Field>,
        /// The language by which words are stemmed, so that `running` finds `runs`: `arabic`, `danish`, `dutch`,
        /// `english`, `finnish`, `french`, `german`, `hungarian`, `italian`, `norwegian`, `portuguese`, `romanian`,
        /// `russian`, `spanish`, `swedish`, `tamil` or `turkish`, or a code such as `en`. The default is `none`.
        #[schemars(transform = WORD.on())]
        pub language: String,
    }
}

/// A declared field.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Field {
    /// The name of the field. Dots mean nesting, as in `address.city`.
    #[schemars(transform = FIELD.on())]
    pub name: String,
    /// The type: `string`, `number` or `boolean`.
    #[schemars(transform = WORD.on())]
    pub r#type: String,
}

/// The index is created.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateIndexResponse {}

/// Delete an index and all its records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteIndexRequest {
    /// The name of the index.
    #[schemars(transform = NAME.on())]
    pub index: String,
}

/// The index is deleted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteIndexResponse {}

/// List your indexes and their sizes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListIndexesRequest {
    /// The page size. The default is 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The cursor of the previous page, to continue after it.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of indexes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListIndexesResponse {
    /// The indexes, sorted by name.
    pub indexes: Vec<IndexSize>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// The name and size of an index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IndexSize {
    /// The name of the index.
    pub name: String,
    /// The number of records.
    pub count: i32,
    /// The total size of the records as JSON, in bytes.
    pub bytes: i64,
}
