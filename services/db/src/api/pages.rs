//! `WatchPage`, which keeps a page of `Read` current.

use super::*;

api_types! {
    /// Get a page of records now, and again whenever it changes.
    ///
    /// Each item is the whole page, as `Read` would return it, and replaces the item before. Changes in quick
    /// succession may arrive as one item. To resume a broken stream, send the same request.
    pub struct WatchPageRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The condition, written as in `Read`. An empty query matches every record.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The values of the `$name` parameters in `query`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// The fields to sort by, written as in `Read`. The default is the order of creation.
        #[serde(rename = "orderBy")]
        #[schemars(transform = ANY_FIELD.on())]
        pub order_by: String,
        /// The sort direction: `asc` (the default) or `desc`.
        #[schemars(transform = ORDER.on())]
        pub order: String,
        /// The page size, at most 1,000. The default is 25. A page also ends at 4 MiB.
        #[schemars(transform = COUNT.on())]
        pub limit: i32,
        /// The number of records to skip. Together with `limit` it can be at most 100,000.
        #[schemars(transform = COUNT.on())]
        pub offset: i32,
        /// The cursor of an earlier page, after which this page starts.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// The fields to return besides the id. The default is all fields.
        #[schemars(transform = FIELDS.on())]
        pub fields: Vec<String>,
        /// In a database, the references to follow, as in `Read`. The records that they add are kept current too.
        #[schemars(transform = EXPAND.on())]
        pub expand: Vec<String>,
        /// The id of the one record to follow. It must also match `query`.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// In a database, the file fields whose files get a `url`, as in `Read`. The page is sent again with new links
        /// before these expire.
        #[schemars(transform = FIELDS.on())]
        pub links: Vec<String>,
        /// Whether each item has the number of all matches. The page is then also sent when only that number changes.
        pub total: bool,
    }
}
