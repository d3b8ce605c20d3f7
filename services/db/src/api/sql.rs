//! The request and response of read-only SQL.

use super::*;

const ANY_DATABASE: Bound = Bound::bytes(0, 62);
const STATEMENT: Bound = Bound::bytes(1, 64 << 10);

api_types! {
    /// Answer a read-only SQL query, in the dialect of SQLite.
    ///
    /// Each table has its short name, the column `id`, a column for each declared field, and the whole record as JSON
    /// in `_record`. The query sees one consistent state of the database. Rules do not apply, so end users cannot make
    /// this call.
    pub struct SqlRequest {
        /// The name of the database. Leave it empty to query the standalone tables.
        #[schemars(transform = ANY_DATABASE.on())]
        pub database: String,
        /// One `SELECT` statement.
        #[schemars(transform = STATEMENT.on())]
        pub sql: String,
        /// The value of each `$name` in the statement. Lists and objects become JSON text.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
    }

    /// The whole result of a query.
    pub struct SqlResponse {
        /// The names of the columns.
        pub columns: Vec<String>,
        /// The rows, each with a text, a number or null for every column. Booleans are 1 and 0.
        pub rows: Vec<Vec<wire::Json>>,
    }
}
