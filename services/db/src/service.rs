//! The definition of the `db` service: its rows, endpoints, errors and examples.

use super::api::*;
use super::{arrays, commit, directory, examples, head, index, part, reads, step, writes};
use sdk::{Reason, Service};

const READ_ERRORS: &[Reason] =
    &[BAD_ORDER, BAD_PAGE, BAD_QUERY, BAD_PATH, BAD_CURSOR, BAD_TABLE, NEEDS_INDEX, INDEX_DROPPED];
const COUNT_ERRORS: &[Reason] = &[BAD_QUERY, BAD_TABLE, NEEDS_INDEX, INDEX_DROPPED];
const AGGREGATE_ERRORS: &[Reason] = &[BAD_PATH, BAD_QUERY, BAD_TABLE, NEEDS_INDEX, INDEX_DROPPED, OVERFLOW];
const EXPLAIN_ERRORS: &[Reason] = &[BAD_PAGE, BAD_QUERY, BAD_ORDER, BAD_TABLE, NO_TABLE, NEEDS_INDEX, INDEX_DROPPED];

/// What `commons services` lists as `db`.
pub fn service() -> Service {
    let service = Service::new("db", "Tables of JSON records with queries, no schema needed")
        .category("storage")
        .display_name("DB")
        .table(&directory::NAMES)
        .row(&head::HEAD)
        .table(&head::STUBS)
        .table(&head::CHANGES)
        .row(&part::PART)
        .row(&part::DROPPED)
        .table(&part::RECORDS)
        .table(&index::ENTRIES)
        .table(&arrays::SCANNED)
        .handler(writes::create)
        .handler(reads::read)
        .handler(writes::update)
        .handler(writes::delete)
        .handler(writes::truncate)
        .handler(reads::count)
        .command(directory::rename_table)
        .query(directory::list_tables)
        .command(directory::drop_table)
        .handler(writes::batch)
        .handler(reads::aggregate)
        .handler(reads::explain)
        .handler(writes::create_index)
        .handler(writes::drop_index)
        .handler(writes::configure_table)
        .handler(reads::describe_table)
        .stream(reads::watch)
        .handler(reads::read_v2)
        .handler(reads::count_v2)
        .handler(reads::aggregate_v2)
        .handler(reads::explain_v2)
        .command(directory::open)
        .command(directory::pin)
        .query(directory::find)
        .command(commit::commit)
        .command(commit::erase)
        .command(head::clear)
        .command(head::add_index)
        .command(head::end_index)
        .command(head::limit)
        .query(head::changes)
        .command(part::store)
        .command(part::remove)
        .command(head::end)
        .command(index::build)
        .query(head::look)
        .query(step::step)
        .query(step::bound_step)
        .refuses::<CreateRequest>(&[BAD_RECORD, BAD_ID, BAD_TABLE, ALREADY_EXISTS, FULL, NOT_UNIQUE])
        .refuses::<ReadRequest>(READ_ERRORS)
        .refuses::<ReadV2Request>(READ_ERRORS)
        .refuses::<UpdateRequest>(&[BAD_RECORD, BAD_ID, BAD_TABLE, NOT_FOUND, OTHER_VERSION, FULL, NOT_UNIQUE])
        .refuses::<DeleteRequest>(&[BAD_ID, BAD_TABLE, OTHER_VERSION])
        .refuses::<TruncateRequest>(&[BAD_TABLE, NO_TABLE])
        .refuses::<CountRequest>(COUNT_ERRORS)
        .refuses::<CountV2Request>(COUNT_ERRORS)
        .refuses::<RenameTableRequest>(&[BAD_TABLE, NO_TABLE, ALREADY_EXISTS])
        .refuses::<DropTableRequest>(&[BAD_TABLE, NO_TABLE])
        .refuses::<BatchRequest>(&[
            BAD_RECORD,
            BAD_ID,
            BAD_TABLE,
            ALREADY_EXISTS,
            NOT_FOUND,
            OTHER_VERSION,
            FULL,
            NOT_UNIQUE,
            BATCH_TOO_LARGE,
        ])
        .refuses::<AggregateRequest>(AGGREGATE_ERRORS)
        .refuses::<AggregateV2Request>(AGGREGATE_ERRORS)
        .refuses::<ExplainRequest>(EXPLAIN_ERRORS)
        .refuses::<ExplainV2Request>(EXPLAIN_ERRORS)
        .refuses::<CreateIndexRequest>(&[BAD_PATH, BAD_TABLE, NO_TABLE, ALREADY_EXISTS, FULL, SPREAD, NOT_UNIQUE])
        .refuses::<DropIndexRequest>(&[BAD_TABLE, NO_TABLE, NOT_FOUND])
        .refuses::<ConfigureTableRequest>(&[BAD_TABLE, FULL, NO_TABLE])
        .refuses::<DescribeTableRequest>(&[BAD_TABLE, NO_TABLE])
        .refuses::<WatchRequest>(&[BAD_TABLE, NO_TABLE, CHANGES_GONE]);
    examples::of_tables(examples::of_records(service))
}
