//! Databases: several tables in one entity, so that one command can change them all and test a rule against any.
//!
//! The entity of the database `shop` is `shop/`. It holds the [schema](schema::catalog) and the running [deletions](deletion).
//! Each table is a [section](sdk::Tx::section) with the rows of a standalone table that never spreads, so both kinds
//! share the code for records, indexes, queries, search and watches. The id of a table is its name, `shop/orders`.
//!
//! Each module uses only those above it in this table.
//!
//! | Module | Job |
//! |---|---|
//! | [`limits`] | Bounds what one transaction reads and writes. |
//! | [`schema`] | Parses and stores a schema, resolves paths in it, and applies its types to queries. |
//! | [`events`], [`screen`] | Publish changes; make the checks that need to know a request's sender. |
//! | [`integrity`] | Keeps records in line with their schema and their references. |
//! | [`files`], [`history`] | Keep the files and the history of records. |
//! | [`vectors`] | Keeps a table's vectors current. |
//! | [`conversion`] | Applies a migration to each record exactly once. |
//! | [`rules`] | Evaluates rules and lookups for one end user. |
//! | [`alteration`] | Renames, backfills and drops fields. |
//! | [`reads`] | Runs queries and watches under the read rule. |
//! | [`transaction`] | Makes writes. |
//! | [`deletion`] | Deletes or erases any number of records in steps. |
//! | [`uploads`] | Stores and reads the content of files. |
//! | [`schema_change`] | Sets the schema, and brings the tables in line with it. |
//! | [`routing`] | Runs the requests of standalone tables in a section. |
//! | [`carry_over`] | Gives a restored database the counters and erasures of its later state. |
//! | [`admin`] | Describes, exports, drops and restores databases. |

pub mod admin;
pub mod alteration;
mod carry_over;
pub mod conversion;
pub mod deletion;
pub mod events;
mod examples;
pub mod files;
pub mod history;
pub mod integrity;
pub mod limits;
pub mod reads;
pub mod routing;
pub mod rules;
pub mod schema;
pub mod schema_change;
mod screen;
pub mod transaction;
mod uploads;
pub mod vectors;

pub use schema::shape::unknown_keywords;

use crate::api::*;
use crate::service::live::interests;
use crate::service::vector;
use conversion::migrations;
use deletion::{cascade, erasure, user_erasure};
use integrity::{deletion_rows, history_rows, marks, misfits, numbers, tombstones, user_tables};
use reads::{near, shortcut, watchers};
use rules::{address_use, permissions, trial};
use schema::catalog;
use sdk::end_user::NOT_ALLOWED;
use sdk::{Audience, Reason, Service};
use transaction::{imports, submit, transact, undelete};
use vectors::{embedding, vector_upkeep};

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
        .row(&super::record::stored::INCARNATION)
        .row(&misfits::PROGRESS)
        .row(&super::record::upgrades::UPGRADES)
        .table(&deletion_rows::DELETIONS)
        .row(&marks::CASCADES)
        .table(&marks::MARKS)
        .table(&marks::REMOVED_EARLY)
        .table(&marks::ON_BEHALF_OF)
        .table(&cascade::STACK)
        .table(&cascade::OUTCOMES)
        .table(&numbers::COUNTERS)
        .row(&numbers::UNCOUNTED)
        .row(&numbers::REPLACED)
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
        .row(&vector::PACKINGS)
        .table(&vector::UNPACKED)
        .row(&vector::models::PREFIXES)
        .row(&vector::models::REBUILD)
        .table(&vector::models::NEXT)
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
        // The node adds `on_behalf_of` to the calls of endpoints, and an attempt before an upgrade did not have it.
        .ignore_in_retries(|transact: &mut super::unparsed::Transact| transact.body.on_behalf_of.clear())
        .ignore_in_retries(|deletion: &mut DeleteWhereRequest| deletion.on_behalf_of.clear())
        .ignore_in_retries(|apply: &mut super::unparsed::Apply| {
            apply.body.transaction.on_behalf_of.clear();
            clear_address(&mut apply.body.user);
        })
        .ignore_in_retries(|erasure: &mut inner::ApplyErasureRequest| {
            erasure.apply.transaction.on_behalf_of.clear();
            clear_address(&mut erasure.apply.user);
        })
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
        .refuses::<SetSchemaRequest>(&[BAD_SCHEMA, OTHER_VERSION, RESTORING, TABLE_IN_USE])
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
    examples::of_databases(register_history(uploads::register(conversion::register(service))))
}

fn register_history(service: Service) -> Service {
    service
        .row(&history_rows::STATE)
        .table(&history_rows::ENTRIES)
        .table(&history_rows::ORDER)
        .table(&history_rows::DELETED)
        .table(&history_rows::DETACHED)
        .table(&history::former_owners::BY_FORMER_OWNER)
        .table(&history::removal::PURGES)
        .table(&cascade::ERASING)
        .table(&cascade::ERASED)
        .query(|view, req| reads::history::read(view, req, None))
        .command(|tx, req| undelete::undelete(tx, req, None))
        .handler(erasure::erase)
        .query(|view, req: inner::ReadHistoryRequest| reads::history::read(view, req.history, Some(&req.reader)))
        .command(|tx, req: inner::ApplyUndeleteRequest| undelete::undelete(tx, req.undelete, Some(&req.reader)))
        .command(history::removal::trim)
        .command(erasure::begin)
        .command(history::removal::purge)
        .query(erasure::progress)
        .command(erasure::confirm)
        .query(carry_over::list_erasures)
        .query(erasure::cascades)
        .gather(carry_over::list_unfinished())
        .query(carry_over::list_counters)
        .command(carry_over::carry_over)
        .ignore_in_retries(|apply: &mut inner::ApplyUndeleteRequest| apply.reader.email.clear())
        .user_handler(Audience::Anybody, reads::history::read_as_user)
        .user_handler(Audience::Anybody, undelete::undelete_as_user)
        .refuses::<HistoryRequest>(&[
            BAD_TABLE,
            BAD_CURSOR,
            BAD_QUERY,
            NO_HISTORY,
            NO_DATABASE,
            NO_TABLE,
            NOT_ALLOWED,
            RESTORING,
            MIGRATING,
            NEEDS_INDEX,
            LOOKUP_TOO_LARGE,
        ])
        .refuses::<UndeleteRequest>([TRANSACT_ERRORS, &[NO_HISTORY]].concat().leak())
        .refuses::<EraseRequest>(&[
            BAD_ID,
            BAD_TABLE,
            NO_DATABASE,
            NO_TABLE,
            INVALID_RECORD,
            STILL_REFERENCED,
            RESTORING,
            FULL,
        ])
        .audited(|req: EraseRequest| Some(format!("table={}", req.table)))
}

/// A user may prove or change their email address, or move to another network, between two attempts of a write.
fn clear_address(user: &mut Option<inner::Reader>) {
    if let Some(user) = user {
        user.email.clear();
        user.ip.clear();
    }
}
