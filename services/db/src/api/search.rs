//! The requests and responses of full-text search.

use super::*;

const SEARCHED_FIELDS: Bound = Bound::items(0, 16).each(&FIELD);
const WORDS: Bound = Bound::bytes(1, TEXT_BYTES_MAX);

api_types! {
    /// Choose the fields in which `Search` looks for words. The table is created if it does not exist.
    ///
    /// The search index counts as one of the table's indexes. It is built in the background, and until then `Search`
    /// reads the whole table.
    pub struct ConfigureSearchRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The fields that hold strings or lists of strings, the most important first. An empty list removes the index.
        #[schemars(transform = SEARCHED_FIELDS.on())]
        pub fields: Vec<String>,
    }

    /// `Search` uses these fields from now on.
    pub struct ConfigureSearchResponse {}

    /// Find the records that contain all the given words, the best match first.
    pub struct SearchRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The words to find. Case and accents are ignored, and `sun*` finds every word that starts with `sun`.
        #[schemars(transform = WORDS.on())]
        pub text: String,
        /// A further condition, written as in `Read`.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The values of the `$name` parameters in `query`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// The page size, at most 1,000. The default is 25. A page also ends at 4 MiB.
        #[schemars(transform = COUNT.on())]
        pub limit: i32,
        /// The cursor of the previous page, to continue after it.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// The fields to return besides the id. The default is all fields.
        #[schemars(transform = FIELDS.on())]
        pub fields: Vec<String>,
    }

    /// A page of the records that were found.
    pub struct SearchResponse {
        /// The records. Each has its id in `id`, or in `_id` if its data has a different `id`.
        pub records: Vec<JsonObject>,
        /// The version of each record.
        pub versions: Vec<i64>,
        /// The number of records on all pages.
        pub total: i32,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
        /// The names and types in the request that do not fit the database's schema.
        pub warnings: Vec<String>,
    }
}
