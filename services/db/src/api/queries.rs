//! The requests and responses that read and count records. The documentation of `Read` describes the query language.

use super::*;

api_types! {
    /// Read one record by its id, or a page of those that match a query.
    ///
    /// A query compares fields with `==`, `!=`, `<`, `<=`, `>`, `>=`, `in [1, 2]`, `not in [1, 2]`, `contains`,
    /// `startswith` and `exists(field)`, joined by `not`, `and`, `or` and parentheses. As in SQL, a comparison with a
    /// field that is missing, null or of another type does not match, and neither does its negation. `field == null`
    /// matches a null or missing field, and `field is $value` takes a value that may be null. A path through an array
    /// matches if any item does, and `any(lines, sku == 'jam' and n > 2)` if one item meets the whole condition.
    /// A name that is not a plain word goes in backticks or double quotes, as in
    /// `"first name"`. `instant(field)` compares RFC 3339 strings as points in time, `unaccent(field)` ignores case and
    /// accents, and `length(field)` counts the items of a list. `($city is null or city == $city)` is a filter that is
    /// left out if its parameter is null or absent.
    ///
    /// In a database, a path follows references, as in `author.name == 'Ann'`. `any(comments.post, likes > 3)` tests
    /// the records that refer to this one, and `count(comments.post)` counts them. A field can be compared with
    /// another, or with `$now`. `distance(place, $here)` is the number of metres between two objects with `lat` and
    /// `lng`.
    pub struct ReadRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The id of the one record to read, for which `Get` is safer. It must also match `query`.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The condition, such as `age >= 18 and address.city == 'London'`. An empty query matches every record.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The number of records to skip. Together with `limit` it can be at most 100,000.
        #[schemars(transform = COUNT.on())]
        pub offset: i32,
        /// The page size, at most 1,000. The default is 25. A page also ends at 4 MiB.
        #[schemars(transform = COUNT.on())]
        pub limit: i32,
        /// Up to four fields to sort by, as in `status, due desc`. `instant(field)` sorts RFC 3339 times, and
        /// `lower(field)` ignores case. The default is the order of creation. Types sort as strings (by their
        /// first 512 bytes), numbers, booleans, arrays and objects. Ties are sorted by id. Records without a value come
        /// last in both directions, unless the field ends in `nulls first`.
        /// `unaccent(field)` ignores case and accents, and `natural(field)` sorts runs of digits by their value. In a
        /// database, `distance(place, $here)` puts the nearest records first.
        #[serde(rename = "orderBy")]
        #[schemars(transform = ANY_FIELD.on())]
        pub order_by: String,
        /// The sort direction: `asc` (the default) or `desc`.
        #[schemars(transform = ORDER.on())]
        pub order: String,
        /// The cursor of the previous page, to continue after it.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// The fields to return besides the id. The default is all fields.
        #[schemars(transform = FIELDS.on())]
        pub fields: Vec<String>,
        /// The values of the `$name` parameters in `query`. Pass user input here, because it is never parsed as a
        /// query.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// In a database, the references to follow. `team` adds the record that this field refers to as `_expand.team`,
        /// and `comments.task` the first 100 records of `comments` whose `task` refers to this one. Records that the
        /// caller may not read are left out. A path such as `comments.task.author` expands the added records in turn.
        #[schemars(transform = EXPAND.on())]
        pub expand: Vec<String>,
        /// In a database, the file fields whose files get a signed `url`, which is valid for 30 to 60 minutes. A field of
        /// an expanded record follows its path in `expand`, as in `team.logo`.
        #[schemars(transform = FIELDS.on())]
        pub links: Vec<String>,
        /// Whether to count all matches as well.
        pub total: bool,
    }

    /// A page of records.
    pub struct ReadResponse {
        /// The records. Each has its id in `id`, or in `_id` if its data has a different `id`.
        pub records: Vec<JsonObject>,
        /// The version of each record.
        pub versions: Vec<i64>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
        /// What in the request may not do what was intended, and which expansions lack records.
        pub warnings: Vec<String>,
        /// The number of records on all pages, if the request had `total`.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub total: Option<i32>,
    }

    /// Count the records of a table, or those that match a query.
    pub struct CountRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The condition, written as in `Read`. An empty query matches every record.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The values of the `$name` parameters in `query`. Pass user input here, because it is never parsed as a
        /// query.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
    }

    /// The result of a count. If the query may not do what was intended, it also has `warnings`, as in `Read`.
    pub struct CountResponse {
        /// The number of records.
        pub count: i32,
        /// What in the request may not do what was intended.
        // The field is not in the schema, because every reply would then include it, and programs compare the whole
        // reply with M3O's `{"count":2}`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        #[schemars(skip)]
        pub warnings: Vec<String>,
    }

    /// Run a query and report how its first page was found.
    pub struct ExplainRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The condition, written as in `Read`. An empty query matches every record.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = COUNT.on())]
        pub limit: i32,
        /// This has the same meaning as in `Read`.
        #[serde(rename = "orderBy")]
        #[schemars(transform = ANY_FIELD.on())]
        pub order_by: String,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = ORDER.on())]
        pub order: String,
        /// The values of the `$name` parameters in `query`. Pass user input here, because it is never parsed as a
        /// query.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
    }
}

/// The plan, and what it cost.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExplainResponse {
    /// The field whose index was read. It is empty if the table was scanned.
    pub index: String,
    /// Whether every match had to be found and sorted. Otherwise reading stopped when the page was full.
    pub sorts: bool,
    /// The number of rows read.
    pub examined: i32,
    /// The number of records on the page.
    pub returned: i32,
    /// The number of parts of the table that were queried.
    pub parts: i32,
}
