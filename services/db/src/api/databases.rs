//! The requests and responses that manage databases.

use super::*;

/// The maximum size of a database's schema, as JSON without white space.
pub const SCHEMA_BYTES_MAX: usize = 128 << 10;

/// The schema is not valid. The detail says where.
pub const BAD_SCHEMA: Reason = Reason::bad_request("bad_schema");
/// There is no such database.
pub const NO_DATABASE: Reason = Reason::not_found("no_database");
/// The database is being restored from a backup.
pub const RESTORING: Reason = Reason::conflict("restoring");
/// A reference or a lookup uses the table, and must be removed from the schema first, or a deletion is running in it.
pub const TABLE_IN_USE: Reason = Reason::conflict("table_in_use");
/// `expand` would read more than 10,000 rows or 4 MiB for one page. Ask for a smaller page.
pub const EXPANSION_TOO_LARGE: Reason = Reason::too_large("expansion_too_large");

pub(super) const DATABASE: Bound = Bound::bytes(1, 62);
pub(super) const SCHEMA: Bound = Bound::bytes(0, SCHEMA_BYTES_MAX);
const MIGRATION: Bound = Bound::bytes(1, 512);
pub(super) const EXPAND: Bound = Bound::items(0, 8).each(&FIELD);

api_types! {
    /// Create a database, or replace its schema. Sending the same schema again changes nothing.
    ///
    /// The table `orders` of the database `shop` is named `shop/orders` in other calls. New indexes are built, and
    /// existing records are checked, in the background. A table that the new schema omits keeps its records. It can
    /// then only be read, emptied or dropped, and end users cannot read it.
    pub struct SetSchemaRequest {
        /// The name of the database: letters, digits, `_` and `-`.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The lists of values that rules can use, by name. With `"joined": "members.team where user == $user"`, a
        /// rule can say `team in $joined`.
        #[schemars(transform = SCHEMA.on())]
        pub lookups: JsonObject,
        /// The tables, by name. Each can have a `schema` (JSON Schema 2020-12), `rules` (`read`, `create`, `update`,
        /// `delete`), `fields` (`fixed`, `server`, `creator`, `created_at`, `updated_at` or a rule), `indexes` (each
        /// with `fields` and `unique`), `references` (such as `"team": "teams cascade"`, or with `restrict` or
        /// `unset`), `search` (a list of fields) with its `language`, and a `topic` for its changes. `renamed` (such as
        /// `{"old": "new"}`), `backfill` (values for the records that lack them) and `dropped` (a list of fields)
        /// change all its records at once. With `"ids": "users"`, a record is deleted with the user who has its id.
        /// `commons push` adds `triggers`, which must stay for a project's declared triggers to run.
        /// `vector` (`{"from": "text"}`, or `{"field": "embedding", "dimensions": 384}`) lets `Search` take `near`.
        /// `limits` (such as `{"create": "30/h per user"}`) says how many records end users may create, and with
        /// `search` and `upload`, how often they may search near a text and upload a file. `files`, `numbers` and
        /// `history` declare file fields, numbers without gaps and a history of changes.
        #[schemars(transform = SCHEMA.on())]
        pub tables: JsonObject,
        /// The `lookups` and `tables` that `DescribeDatabase` has shown. If this is given, the schema is set only if it
        /// still has those.
        #[schemars(transform = SCHEMA.on())]
        pub if_schema: JsonObject,
    }

    /// The schema applies to every write from now on.
    pub struct SetSchemaResponse {
        /// Whether the schema differs from the previous one.
        pub changed: bool,
        /// Whether all indexes are built and all records are checked. `DescribeDatabase` shows the progress.
        pub ready: bool,
        /// The ways in which the schema may not do what was intended. The wording may change.
        pub warnings: Vec<String>,
    }

    /// Show the schema of a database, and the state of its tables and background work.
    pub struct DescribeDatabaseRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
    }

    /// The description of a database.
    pub struct DescribeDatabaseResponse {
        /// The lookups, as `SetSchema` takes them.
        pub lookups: JsonObject,
        /// The tables, as `SetSchema` takes them.
        pub tables: JsonObject,
        /// Whether all indexes are built and all records are checked.
        pub ready: bool,
        /// The state of each table, in the order of their names.
        pub states: Vec<TableStatus>,
        /// The latest calls of `DeleteWhere` that went on in the background, oldest first, and then the calls of `Delete`
        /// whose large cascades are still running.
        pub deletions: Vec<DeletionStatus>,
        /// By table, the old names that `renamed` no longer lists, each with the current name of its field.
        pub retired: JsonObject,
        /// The names that `RecordMigration` has recorded.
        pub migrations: Vec<String>,
        /// The restores under its own name that have led to the present data, oldest first. The last 100 are kept.
        pub restores: Vec<DatabaseRestore>,
    }

    /// A restore, which has undone what happened to a database between two times.
    pub struct DatabaseRestore {
        /// The time to which the database went back.
        pub point: wire::Rfc3339,
        /// The time of the restore.
        pub time: wire::Rfc3339,
    }

    /// Record in a database that it has been through a migration.
    ///
    /// `commons push` calls this for each script. Call it yourself if a restore has undone a migration that the
    /// database does not need again.
    pub struct RecordMigrationRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The name of the migration, as `PROJECT/FILE` without the file's extension.
        #[schemars(transform = MIGRATION.on())]
        pub name: String,
    }

    /// `DescribeDatabase` now lists the migration.
    pub struct RecordMigrationResponse {}

    /// The state of a table in a database.
    pub struct TableStatus {
        /// The name of the table, without that of the database.
        pub name: String,
        /// The number of records.
        pub count: i64,
        /// The version of the last change.
        pub version: i64,
        /// Whether the schema names the table.
        pub in_schema: bool,
        /// The indexes, including those that references and lookups need.
        pub indexes: Vec<IndexState>,
        /// About how many records have yet to be checked against the table's schema and references.
        pub unchecked: i64,
        /// How many records violated the schema or references when they were checked. `ValidateRecords` lists the
        /// records that violate them now.
        pub misfit_count: i64,
        /// The first 20 of those records.
        pub misfits: Vec<Misfit>,
        /// If a migration keeps the table closed to writes, this names it and says what to do.
        pub closed: String,
        /// The time of the earliest restore since which only conversions have written to the table, if there is one.
        pub unwritten_since: Option<wire::Rfc3339>,
        /// The state of the table's vectors, if it has any.
        pub vectors: Option<VectorStatus>,
    }

    /// A stored record that does not fit its table's schema or references.
    pub struct Misfit {
        /// The id of the record.
        pub id: String,
        /// The field and what is wrong with it.
        pub problem: String,
    }

    /// The progress of a call of `DeleteWhere`.
    pub struct DeletionStatus {
        /// The id that the call returned.
        pub id: String,
        /// The name of the table, without that of the database.
        pub table: String,
        /// How many matching records have been deleted, not counting cascades.
        pub deleted: i64,
        /// Whether the deletion has ended.
        pub done: bool,
        /// Why it ended early. It is empty otherwise.
        pub failure: String,
    }

    /// List your databases.
    pub struct ListDatabasesRequest {
        /// The most databases to return. The default is 100.
        pub limit: i64,
        /// The cursor of the previous page, to continue after it.
        pub cursor: String,
    }

    /// A page of databases.
    pub struct ListDatabasesResponse {
        /// The names of the databases, sorted.
        pub databases: Vec<String>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Delete a database with all its tables and records. No change events are published.
    pub struct DropDatabaseRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
    }

    /// The database is deleted.
    pub struct DropDatabaseResponse {}

    /// Read all records of a database, page by page. The pages are not a consistent snapshot.
    pub struct ExportDatabaseRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The cursor of the previous page, to continue after it.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// A page of the records of one table, in the order of their creation.
    pub struct ExportDatabaseResponse {
        /// The name of the table, without that of the database.
        pub table: String,
        /// The id of each record.
        pub ids: Vec<String>,
        /// The records as they are stored.
        pub records: Vec<JsonObject>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// List the records of a database's table that do not fit its schema or references.
    pub struct ValidateRecordsRequest {
        /// The name of the table, such as `shop/orders`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The cursor of the previous page, to continue after it.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// The records that violate the schema or references, among the next 500 records of the table.
    pub struct ValidateRecordsResponse {
        /// The records, in the order of their creation.
        pub misfits: Vec<Misfit>,
        /// The cursor for the next page. It is empty on the last page. A page can be empty although more pages follow.
        pub cursor: String,
    }

    /// Delete all records of a database's table that match a query.
    /// The `cascade`, `unset` or `restrict` action of each reference to them is applied.
    ///
    /// A large deletion is not atomic. It continues in the background, skips records that are created after it began,
    /// and stops at the first record that a `restrict` reference protects. `DescribeDatabase` shows its progress.
    pub struct DeleteWhereRequest {
        /// The name of the table, such as `shop/orders`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The condition, written as in `Read`. It must not be empty: `exists(id)` matches every record.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The values of the `$name` parameters in `query`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// Whether a migration makes this call, so that it passes the hold of an earlier one.
        pub migration: bool,
        /// The id of the user on whose behalf a server writes, which the change's event names. Commons sets it in an
        /// endpoint that a signed-in user has called. It grants nothing, and is ignored for end users.
        #[schemars(transform = USER.on())]
        pub on_behalf_of: String,
    }

    /// The deletion has begun or is done.
    pub struct DeleteWhereResponse {
        /// The id under which `DescribeDatabase` lists the deletion. It is empty if the deletion is done.
        pub id: String,
        /// How many matching records have been deleted so far, not counting cascades.
        pub deleted: i64,
        /// Whether all matching records are deleted.
        pub done: bool,
        /// What in the request may not do what was intended.
        pub warnings: Vec<String>,
    }

    /// Evaluates a lookup for an end user. Only services can send it.
    pub struct LookupRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The name of the lookup.
        #[schemars(transform = FIELD.on())]
        pub lookup: String,
        /// The user's id, or empty if the caller is not signed in.
        #[schemars(transform = USER.on())]
        pub user: String,
        /// The user's verified email address, or empty.
        #[schemars(transform = USER.on())]
        pub email: String,
        /// The one value to test. If it is empty, all values are returned.
        #[schemars(transform = USER.on())]
        pub value: String,
    }

    /// The values of a lookup.
    pub struct LookupResponse {
        /// The values that are strings.
        pub values: Vec<String>,
        /// Whether the database has yet to be told with `NoteFiles` that the lookup opens files.
        pub is_first_use: bool,
    }

    /// Records that a lookup opens files, which outlive the records that it names.
    ///
    /// Only services can send it.
    pub struct NoteFilesRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The name of the lookup.
        #[schemars(transform = FIELD.on())]
        pub lookup: String,
    }

    /// Finds the entity of a database, for a restore. Only the node can send it.
    pub struct LocateDatabaseRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
    }

    /// Empties a database, and closes it until its restore is finished. Only the node can send it.
    pub struct BeginDatabaseRestoreRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// Whether an existing database may be replaced.
        pub replace: bool,
        /// The time of the backup, if it is a backup of this very database.
        pub point: Option<wire::Rfc3339>,
    }

    /// Opens a database whose rows have been imported. Only the node can send it.
    pub struct FinishDatabaseRestoreRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
    }

    /// Where a database is stored.
    pub struct DatabaseLocation {
        /// The key of the database's entity.
        pub entity: String,
        /// What the restore that begins cannot protect.
        pub warnings: Vec<String>,
        /// The start of the names under which `space` has the files of the records. It is empty if there never were any.
        pub files: String,
    }
}
