//! The requests and responses of searches by words and by meaning.

use super::*;

const SEARCHED_FIELDS: Bound = Bound::items(0, 16).each(&FIELD);
const LANGUAGE: Bound = Bound::bytes(0, 64);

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
        /// The language by which words are stemmed, so that `running` finds `runs`, such as `english` or `pt-BR`. Without
        /// it, words are not stemmed.
        #[schemars(transform = LANGUAGE.on())]
        pub language: String,
    }

    /// `Search` uses these fields from now on.
    pub struct ConfigureSearchResponse {}
}

/// The most dimensions of a vector.
pub const DIMENSIONS_MAX: usize = 4096;
/// The maximum length of a text in `near`.
pub const NEAR_BYTES_MAX: usize = 2048;

/// A vector has the wrong dimensions, a number that is not finite, or only zeros, or `near` does not fit the request.
pub const BAD_VECTOR: Reason = Reason::bad_request("bad_vector");
/// A search with `near` would compare too many vectors. Narrow it with a condition that has an index.
pub const TOO_MANY_VECTORS: Reason = Reason::bad_request("too_many_vectors");
/// The model could not embed an end user's text. The account's request log shows why.
pub const MODEL_UNAVAILABLE: Reason = Reason::unavailable("model_unavailable");

const WORDS: Bound = Bound::bytes(0, TEXT_BYTES_MAX);
const NEAR: Bound = Bound::bytes(0, 128 << 10);

api_types! {
    /// Find records by their words, by their meaning or by both, the best match first.
    pub struct SearchRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The words to find. Case and accents are ignored, and `sun*` finds every word that starts with `sun`. Beside
        /// `near`, both rankings are combined.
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
        /// The cursor of the previous page, to continue after it. A search with `near` has only one page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// The fields to return besides the id. The default is all fields, except for the table's vector.
        #[schemars(transform = FIELDS.on())]
        pub fields: Vec<String>,
        /// A text of up to 2,048 bytes, or a vector as a list of numbers. It finds the records whose `vector` has the
        /// greatest cosine with it. A text needs a table with `vector.from`, and is embedded at the account's cost.
        #[schemars(transform = NEAR.on())]
        pub near: wire::Json,
        /// In a database, the references to follow, as in `Read`.
        #[schemars(transform = EXPAND.on())]
        pub expand: Vec<String>,
        /// In a database, the file fields whose files get a `url`, as in `Read`.
        #[schemars(transform = FIELDS.on())]
        pub links: Vec<String>,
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
        /// What in the request may not do what was intended, which expansions lack records, and why records lack
        /// their vector.
        pub warnings: Vec<String>,
        /// With `near`, the cosine of each record, from -1 to 1. With `text` as well, a score from its two ranks.
        pub scores: Vec<f64>,
        /// With `near`, about how many records lack their vector, so that only words can find them. End users get 0.
        pub waiting: i32,
    }

    /// The state of a table's vectors.
    pub struct VectorStatus {
        /// The number of records that have a vector.
        pub count: i64,
        /// About how many records wait for theirs.
        pub waiting: i64,
        /// How many records have none because the model has refused their text, or their field holds no valid vector.
        pub refused: i64,
        /// The dimensions of the vectors. It is 0 until the model has answered.
        pub dimensions: i32,
        /// The model that has made the vectors, if the table declares `from`.
        pub model: String,
        /// The failure because of which the model is being waited for, or empty.
        pub paused: String,
        /// The id of one refused record and the reason, or empty.
        pub refusal: String,
    }
}
