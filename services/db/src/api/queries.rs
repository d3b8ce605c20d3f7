//! The later versions of `Read`, whose documentation describes the query language.

use super::*;

api_types! {
    /// Read one record by its id, or a page of those that match a query.
    ///
    /// A query compares fields with `==`, `!=`, `<`, `<=`, `>`, `>=`, `in [1, 2]`, `not in [1, 2]`, `contains`,
    /// `startswith` and `exists(field)`, joined by `not`, `and`, `or` and parentheses. As in SQL, a comparison with a
    /// field that is missing, null or of another type does not match, and neither does its negation. `field == null`
    /// matches a null or missing field, and `field is $value` takes a value that may be null. A path through an array
    /// matches if any item does. A name that is not a plain word goes in backticks or double quotes, as in
    /// `"first name"`. `instant(field)` compares RFC 3339 strings as points in time, `unaccent(field)` ignores case and
    /// accents, and `length(field)` counts the items of a list.
    ///
    /// In a database, a path follows references, as in `author.name == 'Ann'`. `any(comments.post, likes > 3)` tests
    /// the records that refer to this one, and `count(comments.post)` counts them. A field can be compared with
    /// another, or with `$now`.
    pub struct ReadV3Request {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The id of the one record to read, for which `Get` is safer. Before edition 2027, `query` is then ignored.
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
        /// `lower(field)` ignores case. The default is the order of creation. Types sort as null, strings (by their
        /// first 512 bytes), numbers, booleans, arrays, objects, missing. Ties are sorted by id. A field can end in
        /// `nulls first` or `nulls last`, which is the default under edition 2027.
        /// `unaccent(field)` ignores case and accents.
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
    }

    /// Read one record by its id, or a page of those that match a query, without getting warnings.
    pub struct ReadV2Request {
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = ID.on())]
        pub id: String,
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = COUNT.on())]
        pub offset: i32,
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = COUNT.on())]
        pub limit: i32,
        /// This has the same meaning as in [`ReadV3Request`].
        #[serde(rename = "orderBy")]
        #[schemars(transform = ANY_FIELD.on())]
        pub order_by: String,
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = ORDER.on())]
        pub order: String,
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = FIELDS.on())]
        pub fields: Vec<String>,
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// This has the same meaning as in [`ReadV3Request`].
        #[schemars(transform = EXPAND.on())]
        pub expand: Vec<String>,
    }
}
