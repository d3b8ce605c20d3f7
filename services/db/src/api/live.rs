//! `Watch`, which follows the changes of a table or of a query's result.

use super::*;

api_types! {
    /// Follow the changes of a table, or of a query's result, in order, until the table is dropped.
    ///
    /// If the table does not exist, the stream waits for it. To resume a broken stream, send the same request with the
    /// last item's `version` as `after`, and its `table_id`.
    pub struct WatchRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// Start after this version, which must be one of the table's last 10,000. 0 starts with the next change.
        #[schemars(transform = VERSION.on())]
        pub after: i64,
        /// The condition, written as in `Read`. A record that starts to match is sent as `create`, and a record that
        /// stops matching is sent as `delete`.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The values of the `$name` parameters in `query`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// Whether `create` and `update` items include the record.
        pub records: bool,
        /// Whether to start with `truncate`, a `create` for each matching record, and `sync`. This happens if `after`
        /// is 0, whenever the stream would otherwise fail with `changes_gone`, and whenever a field of the table is
        /// renamed, backfilled or dropped. It implies `records`.
        pub existing: bool,
        /// The `table_id` of the item whose version is passed as `after`. It lets the service detect that the table was
        /// dropped and created again.
        #[schemars(transform = TABLE_ID.on())]
        pub table_id: String,
    }

    /// One change to a table or to a query's result.
    pub struct Change {
        /// The number of the change, counted from 1, after which a stream can be resumed. It is 0 while the existing
        /// records are sent.
        pub version: i64,
        /// `create`, `update`, `delete`, `truncate` (all records are gone) or `sync` (nothing is missing up to this
        /// version). An ordinary token gets `sync` only with `query`, `records` or `existing`.
        pub op: String,
        /// The id of the record. It is empty for `truncate` and `sync`.
        pub id: String,
        /// The record, for `create` and `update`, if it was asked for.
        pub record: JsonObject,
        /// The version of `record`, which `if_version` takes.
        pub record_version: i64,
        /// Identifies the table whose versions these are.
        pub table_id: String,
        /// In the first item, what in the query may not do what was intended.
        pub warnings: Vec<String>,
    }
}
