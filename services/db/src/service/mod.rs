//! The definition of the `db` service: its rows, endpoints, errors and examples.

pub mod access;
pub mod database;
mod examples;
pub mod handlers;
pub mod index;
pub mod inspector;
pub mod live;
pub mod query;
pub mod record;
pub mod sql;
pub mod table;
pub mod unparsed;
pub mod vector;
mod workbook;
pub mod write;

use crate::api::*;
use database::routing::{self, by_kind};
use guest::rates;
use handlers::{export, get, groups, indexes, live_page, near, reads, rules, search, writes};
use index::{arrays, instants, postings};
use live::{feed, watch};
use sdk::end_user::NOT_ALLOWED;
use sdk::{Audience, Reason, Service};
use table::{directory, head, history, jump, part};
use write::commit;

const READ_ERRORS: &[Reason] = &[
    BAD_ORDER,
    BAD_PAGE,
    BAD_QUERY,
    BAD_PATH,
    BAD_CURSOR,
    BAD_TABLE,
    NEEDS_INDEX,
    INDEX_DROPPED,
    NOT_ALLOWED,
    NO_TABLE,
    NO_DATABASE,
    RESTORING,
    LOOKUP_TOO_LARGE,
    EXPANSION_TOO_LARGE,
];
const GET_ERRORS: &[Reason] = &[
    BAD_ID,
    BAD_QUERY,
    BAD_PATH,
    BAD_TABLE,
    NOT_FOUND,
    NEEDS_INDEX,
    NOT_ALLOWED,
    NO_TABLE,
    NO_DATABASE,
    RESTORING,
    LOOKUP_TOO_LARGE,
    EXPANSION_TOO_LARGE,
];
const COUNT_ERRORS: &[Reason] = &[
    BAD_QUERY,
    BAD_TABLE,
    NEEDS_INDEX,
    INDEX_DROPPED,
    NOT_ALLOWED,
    NO_TABLE,
    NO_DATABASE,
    RESTORING,
    LOOKUP_TOO_LARGE,
];
const AGGREGATE_ERRORS: &[Reason] = &[
    BAD_PATH,
    BAD_QUERY,
    BAD_TABLE,
    NEEDS_INDEX,
    INDEX_DROPPED,
    OVERFLOW,
    NOT_ALLOWED,
    TOO_MANY_GROUPS,
    LOOKUP_TOO_LARGE,
    NO_TABLE,
    NO_DATABASE,
    RESTORING,
];
const INDEX_ERRORS: &[Reason] =
    &[BAD_PATH, BAD_TABLE, NO_TABLE, ALREADY_EXISTS, FULL, SPREAD, NOT_UNIQUE, NO_DATABASE, RESTORING, BAD_SCHEMA];
const SEARCH_ERRORS: &[Reason] = &[
    BAD_PAGE,
    BAD_QUERY,
    BAD_PATH,
    BAD_CURSOR,
    BAD_TABLE,
    NO_TABLE,
    NO_SEARCH,
    NEEDS_INDEX,
    INDEX_DROPPED,
    NOT_ALLOWED,
    NO_DATABASE,
    RESTORING,
    LOOKUP_TOO_LARGE,
    EXPANSION_TOO_LARGE,
];
const NEAR_ERRORS: &[Reason] = &[BAD_VECTOR, TOO_MANY_VECTORS, MODEL_UNAVAILABLE, rates::LIMIT_REACHED];
const EXPLAIN_ERRORS: &[Reason] =
    &[BAD_PAGE, BAD_QUERY, BAD_ORDER, BAD_TABLE, NO_TABLE, NEEDS_INDEX, INDEX_DROPPED, NO_DATABASE, RESTORING];

/// Returns the definition of the `db` service.
pub fn service() -> Service {
    let service = Service::new("db", "Databases of JSON records, with queries, transactions and rules")
        .category("storage")
        .display_name("DB")
        .hints(HINTS)
        .inspected_by(&inspector::RecordInspector)
        .table(&directory::NAMES)
        .row(&directory::LABELLED)
        .row(&table::losses::NAME)
        .row(&head::DAMAGED)
        .row(&head::HEAD)
        .table(&head::STUBS)
        .table(&head::CHANGES)
        .row(&jump::JUMP)
        .row(&part::PART)
        .row(&part::DROPPED)
        .table(&record::stored::RECORDS)
        .table(&index::ENTRIES)
        .table(&arrays::SCANNED)
        .table(&instants::REFILED)
        .row(&table::rules::RULES)
        .row(&history::WATCHED)
        .row(&history::TALLY)
        .table(&history::PAST)
        .table(&history::REPLACED)
        .table(&history::ERASED)
        .table(&postings::INDEXED)
        .row(&postings::FIRST_PENDING)
        .row(&postings::RESCORED)
        .handler(|cx, req| writes::create(cx, None, req))
        .handler(|cx, req| reads::read(cx, None, req))
        .handler(|cx, req| writes::update(cx, None, req))
        .handler(|cx, req| writes::delete(cx, None, req))
        .handler(writes::truncate)
        .handler(|cx, req| reads::count(cx, None, req))
        .command(directory::rename_table)
        .query(directory::list_tables)
        .command(routing::drop_table)
        .handler(|cx, req| writes::batch(cx, None, req))
        .handler(|cx, req| groups::aggregate(cx, None, req))
        .handler(reads::explain)
        .handler(indexes::create_index)
        .handler(indexes::drop_index)
        .handler(writes::configure_table)
        .handler(reads::describe_table)
        .stream(|cx, req, out| watch::watch(cx, None, req, out))
        .handler(rules::set_rules)
        .handler(rules::read_rules)
        .handler(search::configure_search)
        .handler(|cx, req| search::search(cx, None, req))
        .stream(|cx, req, out| live_page::watch(cx, None, req, out))
        .query(database::reads::expanded::expanded)
        .handler(|cx, req| get::get(cx, None, req))
        .command(directory::open)
        .command(directory::pin)
        .query(directory::find)
        .command(table::restore::advance)
        .command(|tx, req| routing::timer(tx, req, table::restore::rebuild_indexes))
        .command(table::restore::swap)
        .command(table::losses::label)
        .command(table::losses::relist)
        .command(table::losses::rejoin)
        .command(commit::commit)
        .command(commit::erase)
        .command(|tx, req| by_kind(tx, req, head::clear, routing::clear))
        .command(|tx, req| by_kind(tx, req, head::add_index, routing::add_index))
        .command(|tx, req| by_kind(tx, req, head::end_index, routing::end_index))
        .command(|tx, req| by_kind(tx, req, head::limit, routing::limit))
        .command(part::store)
        .command(part::remove)
        .command(head::end)
        .command(|tx, req| routing::timer(tx, req, database::schema_change::build_indexes))
        .query(|view, req| routing::query(view, req, head::look))
        .query(directory::await_table)
        .query(|view, req| routing::query(view, req, head::inspect))
        .query(|view, req| by_kind(view, req, feed::feed, database::reads::feed))
        .command(|tx, req| routing::command(tx, req, history::retain))
        .query(|view, req| by_kind(view, req, query::standalone::step, database::reads::step))
        .query(feed::effects)
        .command(history::keep)
        .command(|tx, req| routing::timer(tx, req, part::index_words))
        .command(head::set_search)
        .refuses::<CreateRequest>(&[
            BAD_RECORD,
            BAD_VECTOR,
            BAD_ID,
            BAD_TABLE,
            ALREADY_EXISTS,
            FULL,
            NOT_UNIQUE,
            NOT_ALLOWED,
            NO_TABLE,
            NO_DATABASE,
            RESTORING,
            MIGRATING,
            INVALID_RECORD,
            PROTECTED_FIELD,
            MISSING_REFERENCE,
            TRANSACTION_TOO_LARGE,
        ])
        .refuses::<ReadRequest>(READ_ERRORS)
        .refuses::<GetRequest>(GET_ERRORS)
        .refuses::<WatchPageRequest>(READ_ERRORS)
        .refuses::<UpdateRequest>(&[
            BAD_RECORD,
            BAD_VECTOR,
            BAD_ID,
            BAD_TABLE,
            NOT_FOUND,
            ALREADY_EXISTS,
            OTHER_VERSION,
            FULL,
            NOT_UNIQUE,
            NOT_ALLOWED,
            NO_TABLE,
            NO_DATABASE,
            RESTORING,
            MIGRATING,
            INVALID_RECORD,
            PROTECTED_FIELD,
            MISSING_REFERENCE,
            TRANSACTION_TOO_LARGE,
            CONDITION_FAILED,
            BAD_QUERY,
            LOOKUP_TOO_LARGE,
            BAD_PATH,
        ])
        .refuses::<DeleteRequest>(&[
            BAD_ID,
            BAD_TABLE,
            OTHER_VERSION,
            NOT_ALLOWED,
            NO_TABLE,
            NO_DATABASE,
            RESTORING,
            MIGRATING,
            INVALID_RECORD,
            STILL_REFERENCED,
            FULL,
            TRANSACTION_TOO_LARGE,
            CONDITION_FAILED,
            BAD_QUERY,
            LOOKUP_TOO_LARGE,
        ])
        .refuses::<TruncateRequest>(&[BAD_TABLE, NO_TABLE, NO_DATABASE, RESTORING, MIGRATING, TABLE_IN_USE])
        .refuses::<CountRequest>(COUNT_ERRORS)
        .refuses::<RenameTableRequest>(&[BAD_TABLE, NO_TABLE, ALREADY_EXISTS])
        .refuses::<DropTableRequest>(&[BAD_TABLE, NO_TABLE, NO_DATABASE, RESTORING, TABLE_IN_USE])
        .refuses::<BatchRequest>(&[
            BAD_RECORD,
            BAD_VECTOR,
            BAD_ID,
            BAD_TABLE,
            ALREADY_EXISTS,
            NOT_FOUND,
            OTHER_VERSION,
            FULL,
            NOT_UNIQUE,
            BATCH_TOO_LARGE,
            NOT_ALLOWED,
            NO_TABLE,
            NO_DATABASE,
            RESTORING,
            MIGRATING,
            INVALID_RECORD,
            PROTECTED_FIELD,
            MISSING_REFERENCE,
            TRANSACTION_TOO_LARGE,
            STILL_REFERENCED,
            CONDITION_FAILED,
            BAD_QUERY,
            LOOKUP_TOO_LARGE,
            BAD_PATH,
        ])
        .refuses::<AggregateRequest>(AGGREGATE_ERRORS)
        .refuses::<ExplainRequest>(EXPLAIN_ERRORS)
        .refuses::<CreateIndexRequest>(INDEX_ERRORS)
        .refuses::<DropIndexRequest>(&[
            BAD_TABLE,
            NO_TABLE,
            NOT_FOUND,
            NO_DATABASE,
            RESTORING,
            BAD_SCHEMA,
            TABLE_IN_USE,
        ])
        .refuses::<ConfigureTableRequest>(&[BAD_TABLE, FULL, NO_TABLE, NO_DATABASE, RESTORING])
        .refuses::<DescribeTableRequest>(&[BAD_TABLE, NO_TABLE, NO_DATABASE, RESTORING])
        .refuses::<WatchRequest>(&[
            BAD_TABLE,
            BAD_QUERY,
            NEEDS_INDEX,
            CHANGES_GONE,
            NOT_ALLOWED,
            NO_TABLE,
            NO_DATABASE,
            RESTORING,
            LOOKUP_TOO_LARGE,
        ])
        .refuses::<SetRulesRequest>(&[BAD_RULE, BAD_TABLE, NO_TABLE, NO_DATABASE, RESTORING])
        .refuses::<ReadRulesRequest>(&[BAD_TABLE, NO_TABLE, NO_DATABASE, RESTORING])
        .refuses::<ConfigureSearchRequest>(&[BAD_PATH, BAD_TABLE, NO_TABLE, FULL, NO_DATABASE, RESTORING, BAD_SCHEMA])
        .refuses::<SearchRequest>([SEARCH_ERRORS, NEAR_ERRORS].concat().leak());
    let service = rates::declare::<near::Db>(open_to_end_users(audited(table::losses::reconcile(service))));
    let service = database::register(examples::of_tables(examples::of_records(service)));
    export::register(workbook::register(sql::register(service)))
}

/// Marks the calls that affect a whole table, so that they are written to the audit log.
fn audited(service: Service) -> Service {
    fn table(name: &str) -> String {
        format!("table={}", if name.is_empty() { "default" } else { name })
    }
    service
        .audited(|req: TruncateRequest| Some(table(&req.table)))
        .audited(|req: DropTableRequest| Some(table(&req.table)))
        .audited(|req: RenameTableRequest| Some(format!("{} to={}", table(&req.from), req.to)))
        .audited(|req: DropIndexRequest| Some(format!("{} field={}", table(&req.table), req.field)))
        .audited(|req: SetRulesRequest| Some(table(&req.table)))
}

/// A table's rules decide who may do what, so these endpoints admit callers who are not signed in.
fn open_to_end_users(service: Service) -> Service {
    service
        .user_handler(Audience::Anybody, |cx, user, req| writes::create(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| writes::update(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| writes::delete(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| writes::batch(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| reads::read(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| reads::count(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| groups::aggregate(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| get::get(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| search::search(cx, Some(user), req))
        .user_stream(Audience::Anybody, |cx, user, req, out| watch::watch(cx, Some(user), req, out))
        .user_stream(Audience::Anybody, |cx, user, req, out| live_page::watch(cx, Some(user), req, out))
}
