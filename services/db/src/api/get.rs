//! `Get`, which reads exactly one record.

use super::*;

api_types! {
    /// Get one record by its id.
    ///
    /// The call fails with 404 `not_found` unless the record exists, matches `query` and may be read by the caller.
    pub struct GetRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The id of the record.
        #[schemars(transform = GIVEN_ID.on())]
        pub id: String,
        /// A condition that the record must meet, such as `owner == $owner`. It is written as in `Read`.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The values of the `$name` parameters in `query`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// The fields to return besides the id. The default is all fields.
        #[schemars(transform = FIELDS.on())]
        pub fields: Vec<String>,
        /// In a database, the references to follow, as in `Read`.
        #[schemars(transform = EXPAND.on())]
        pub expand: Vec<String>,
        /// In a database, the file fields whose files get a `url`, as in `Read`.
        #[schemars(transform = FIELDS.on())]
        pub links: Vec<String>,
    }

    /// One record.
    pub struct GetResponse {
        /// The record. It has its id in `id`, or in `_id` if its data has a different `id`.
        pub record: JsonObject,
        /// The version of the record.
        pub version: i64,
        /// What in the request may not do what was intended, and which expansions lack records.
        pub warnings: Vec<String>,
    }
}
