//! Databases: several tables in one entity, so that one command can change them all and test a rule against any.
//!
//! The entity of the database `shop` is `shop/`. It holds the [schema](catalog) and the running [deletions](deletion).
//! Each table is a [section](sdk::Tx::section) with the rows of a standalone table that never spreads, so both kinds
//! share the code for records, indexes, queries, search and watches. The id of a table is its name, `shop/orders`.
//!
//! | Module | Job |
//! |---|---|
//! | [`schema`], [`schema_parser`], [`validator`] | Parse a schema, and validate a record with JSON Schema. |
//! | [`typed_values`], [`typed_write`], [`typed_query`], [`typed_request`] | Apply the types of fields. |
//! | [`nested_names`] | Finds undeclared names inside objects. |
//! | [`resolver`], [`names`], [`shape`] | Resolve and check paths, for a [new schema](review) or a [request](conditions). |
//! | [`catalog`], [`deletion_rows`] | Store the schema and the progress of deletions. |
//! | [`schema_change`], [`hazards`] | Set the schema, and bring the tables in line with it. |
//! | [`limits`] | Bounds what one transaction reads and writes. |
//! | [`declared`], [`old_names`], [`alteration`], [`defaults`] | Rename, backfill and drop fields. |
//! | [`routing`] | Runs the requests of standalone tables in a section. |
//! | [`submit`], [`transact`], [`transaction`] | Make writes, with [`fields`], [`checks`], [`selection`] and [`events`]. |
//! | [`constraints`], [`references`], [`partial_index`] | Keep references and unique indexes intact. |
//! | [`permissions`], [`trial`], [`address_use`] | Evaluate rules and lookups for one end user. |
//! | [`watchers`] | Tells which changes concern a watcher. |
//! | [`reads`], [`shortcut`], [`by_id`], [`expand`] | Run queries under the read rule, and add related records. |
//! | [`misfits`], [`deletion`] | Check and delete records in the background. |
//! | [`cascade`], [`marks`], [`tombstones`] | Delete a large cascade as a whole, and guard the ids of deleted records. |
//! | [`rates`] | Limits how many records end users create in a period. |
//! | [`vector_schema`], [`vector_records`], [`vector_upkeep`] | Declare a table's vectors, and keep them current. |
//! | [`embedding`], [`near`] | Get vectors from the model, and search them. |
//! | [`user_tables`], [`user_erasure`] | Guard the tables whose ids are users, and delete the records of deleted users. |
//! | [`conversion`] | Applies a migration to each record exactly once. |
//! | [`migrations`] | Records migrations, and the restore that may have undone some. |
//! | [`imports`] | Writes records from another system, and remembers their ids. |
//! | [`admin`] | Describes, exports, drops and restores databases. |

pub mod address_use;
pub mod admin;
mod alteration;
pub mod by_id;
mod cascade;
pub mod catalog;
pub mod checks;
pub mod conditions;
mod constraints;
pub mod conversion;
mod cursors;
pub mod declared;
mod defaults;
pub mod deletion;
pub mod deletion_rows;
mod embedding;
pub mod events;
mod examples;
pub mod expand;
pub mod expanded;
mod failed_indexes;
pub mod fields;
mod hazards;
mod imports;
pub mod limits;
mod marks;
mod migrations;
pub mod misfits;
mod names;
mod near;
mod nested_names;
mod old_names;
mod partial_index;
pub mod permissions;
mod rates;
pub mod reads;
pub mod references;
pub mod resolver;
pub mod review;
pub mod routing;
pub mod schema;
pub mod schema_change;
mod schema_parser;
mod schema_syntax;
mod screen;
mod selection;
pub mod shape;
mod shortcut;
pub mod submit;
mod tombstones;
pub mod transact;
pub mod transaction;
mod trial;
mod triggers;
mod typed_query;
mod typed_request;
mod typed_values;
mod typed_write;
mod user_erasure;
mod user_tables;
pub mod validator;
mod vector_records;
mod vector_schema;
mod vector_upkeep;
pub mod watchers;

pub use shape::unknown_keywords;

use crate::api::*;
use crate::service::live::interests;
use crate::service::vector;
use sdk::end_user::NOT_ALLOWED;
use sdk::{Audience, Reason, Service};

const MISSING: &[Reason] = &[NO_DATABASE, RESTORING];
const TRANSACT_ERRORS: &[Reason] = &[
    BAD_RECORD,
    BAD_VECTOR,
    BAD_ID,
    BAD_TABLE,
    BAD_QUERY,
    BAD_ORDER,
    BAD_PAGE,
    BAD_CURSOR,
    INVALID_RECORD,
    NO_DATABASE,
    NO_TABLE,
    NOT_FOUND,
    NOT_ALLOWED,
    PROTECTED_FIELD,
    CONFLICT,
    ALREADY_EXISTS,
    OTHER_VERSION,
    NOT_UNIQUE,
    MISSING_REFERENCE,
    STILL_REFERENCED,
    RESTORING,
    MIGRATING,
    FULL,
    guest::rates::LIMIT_REACHED,
    TRANSACTION_TOO_LARGE,
    LOOKUP_TOO_LARGE,
];

/// Adds the rows and endpoints of databases to the service.
pub fn register(service: Service) -> Service {
    let service = service
        .row(&catalog::DATABASE)
        .row(&catalog::SCHEMA)
        .row(&catalog::RESTORE)
        .row(&catalog::INCARNATION)
        .row(&misfits::PROGRESS)
        .row(&super::record::upgrades::UPGRADES)
        .table(&deletion_rows::DELETIONS)
        .row(&marks::CASCADES)
        .table(&marks::MARKS)
        .table(&cascade::STACK)
        .table(&cascade::OUTCOMES)
        .table(&tombstones::TOMBSTONES)
        .row(&tombstones::OPENS_FILES)
        .row(&tombstones::REPLACED)
        .row(&user_tables::IDS_ARE_USERS)
        .table(&imports::IMPORTED)
        .row(&vector::STATE)
        .table(&vector::VECTORS)
        .table(&vector::WAITING)
        .row(&vector::CENTRE)
        .table(&vector::CODES)
        .table(&vector::UNPACKED)
        .row(&migrations::RECORDED)
        .row(&migrations::RESTORING_TO)
        .row(&migrations::RESTORES)
        .row(&migrations::UNWRITTEN)
        .command(schema_change::set_schema)
        .command(transact::transact)
        .query(admin::describe)
        .gather(admin::list())
        .query(admin::export)
        .query(misfits::validate_records)
        .query(trial::try_rule)
        .command(deletion::delete_where)
        .command(admin::drop_database)
        .command(transact::apply)
        .command(transact::apply_erasure)
        .ignore_in_retries(|apply: &mut super::unparsed::Apply| clear_address(&mut apply.body.user))
        .ignore_in_retries(|erasure: &mut inner::ApplyErasureRequest| clear_address(&mut erasure.apply.user))
        .command(schema_change::edit_table)
        .query(reads::access)
        .handler(address_use::of_table)
        .query(permissions::lookup)
        .command(misfits::check_records)
        .command(deletion::delete_more)
        .query(admin::locate)
        .command(admin::begin_restore)
        .command(admin::finish_restore)
        .query(shortcut::begin)
        .handler(shortcut::finish)
        .shortcut::<_, _, super::unparsed::FinishRead>(shortcut::rewrite)
        .query(shortcut::get)
        .shortcut::<_, _, super::unparsed::Get>(shortcut::rewrite_get)
        .query(address_use::of_rule)
        .query(cascade::outcome)
        .on_retain(cascade::retain)
        .command(tombstones::note_files)
        .query(|view, req| routing::by_kind(view, req, interests::interests, watchers::interests))
        .query(|view, req| routing::by_kind(view, req, interests::fingerprints, watchers::fingerprints))
        .command(user_erasure::erase_user)
        .reconcile(catalog::DATABASE.name(), user_tables::reconcile)
        .handler(user_erasure::list_orphans)
        .command(migrations::record)
        .command(imports::import)
        .query(screen::read_terms)
        .screened(&screen::SCREEN)
        .query(near::find)
        .command(|tx, req| routing::timer(tx, req, vector_upkeep::update))
        .job(embedding::embed)
        .query(|view, req| routing::query(view, req, embedding::read_texts))
        .command(|tx, req| routing::command(tx, req, embedding::store_vectors))
        .surveyed(vector::STATE.name(), vector_upkeep::missing)
        .user_handler(Audience::Anybody, submit::user_transact)
        .refuses::<SetSchemaRequest>(&[BAD_SCHEMA, RESTORING, TABLE_IN_USE])
        .refuses::<TransactRequest>([TRANSACT_ERRORS, &[CONDITION_FAILED, BAD_PATH]].concat().leak())
        .refuses::<ImportRequest>(TRANSACT_ERRORS)
        .refuses::<DescribeDatabaseRequest>(MISSING)
        .refuses::<RecordMigrationRequest>(MISSING)
        .refuses::<ExportDatabaseRequest>(&[BAD_CURSOR, NO_DATABASE, RESTORING])
        .refuses::<ValidateRecordsRequest>(&[BAD_CURSOR, BAD_TABLE, NO_DATABASE, NO_TABLE, RESTORING])
        .refuses::<TryRuleRequest>(&[
            BAD_RULE,
            BAD_RECORD,
            BAD_TABLE,
            NO_DATABASE,
            NO_TABLE,
            RESTORING,
            TRANSACTION_TOO_LARGE,
        ])
        .refuses::<DeleteWhereRequest>(&[
            BAD_QUERY,
            BAD_TABLE,
            INVALID_RECORD,
            NO_DATABASE,
            NO_TABLE,
            STILL_REFERENCED,
            RESTORING,
            MIGRATING,
            FULL,
            TRANSACTION_TOO_LARGE,
        ])
        .refuses::<DropDatabaseRequest>(&[NO_DATABASE])
        .audited(|req: SetSchemaRequest| Some(format!("database={}", req.database)))
        .audited(|req: DropDatabaseRequest| Some(format!("database={}", req.database)))
        .audited(|req: DeleteWhereRequest| Some(format!("table={}", req.table)));
    examples::of_databases(conversion::register(service))
}

/// A user may prove or change their email address, or move to another network, between two attempts of a write.
fn clear_address(user: &mut Option<inner::Reader>) {
    if let Some(user) = user {
        user.email.clear();
        user.ip.clear();
    }
}
