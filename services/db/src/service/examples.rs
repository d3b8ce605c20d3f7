//! The examples of `db`. They follow one table from creation to deletion, and run in this order as a test.

use crate::api::*;
use sdk::{Json, JsonObject, Service};

fn table() -> String {
    "users".into()
}

fn user(id: &str, name: &str, age: u8) -> JsonObject {
    [("id".into(), Json(id.into())), ("name".into(), Json(name.into())), ("age".into(), Json(age.into()))].into()
}

fn params(name: &str, value: impl Into<serde_json::Value>) -> JsonObject {
    [(name.into(), Json(value.into()))].into()
}

pub fn of_records(service: Service) -> Service {
    let new = |record| Write { record, ..Default::default() };
    let item = |op: &str| Change::default().op(op.into()).table_id("f6b0565d596e0512".into());
    service
        .example(
            "Store a record",
            CreateRequest { table: table(), record: user("1", "Jane", 42), ..Default::default() },
            CreateResponse { id: "1".into(), version: 1, record: None },
        )
        .example(
            "Change one field of a record",
            UpdateRequest {
                table: table(),
                id: "1".into(),
                record: [("age".into(), Json(43.into()))].into(),
                ..Default::default()
            },
            UpdateResponse::default().version(2),
        )
        .example(
            "Store two records at once",
            BatchRequest::default().table(table()).writes(vec![new(user("2", "Joe", 17)), new(user("3", "Ann", 30))]),
            BatchResponse { ids: vec!["2".into(), "3".into()], versions: vec![3, 4], records: None },
        )
        .example(
            "Read the adults, sorted by name",
            ReadRequest { table: table(), query: "age >= 18".into(), order_by: "name".into(), ..Default::default() },
            ReadResponse {
                records: vec![user("3", "Ann", 30), user("1", "Jane", 43)],
                versions: vec![4, 2],
                ..Default::default()
            },
        )
        .example(
            "Get a record, provided that it is an adult's",
            GetRequest::default().table(table()).id("3".into()).query("age >= 18".into()),
            GetResponse::default().record(user("3", "Ann", 30)).version(4),
        )
        .example(
            "Summarise the records that match",
            AggregateRequest::default().table(table()).field("age".into()).query("age >= 18".into()),
            AggregateResponse::default().count(2).sum(73.0).avg(Some(36.5)).min(Some(30.0)).max(Some(43.0)),
        )
        .example(
            "Count all records",
            CountRequest { table: table(), ..Default::default() },
            CountResponse::default().count(3),
        )
        .example(
            "Find a record by a value that a user typed",
            ReadRequest::default().table(table()).query("name == $name".into()).params(params("name", "Ann")),
            ReadResponse { records: vec![user("3", "Ann", 30)], versions: vec![4], ..Default::default() },
        )
        .example(
            "Count the records that match a list of values",
            CountRequest::default().table(table()).query("age in $ages".into()).params(params("ages", [17, 30])),
            CountResponse::default().count(2),
        )
        .example(
            "Sort by a field in descending order",
            ReadRequest::default().table(table()).order_by("age desc".into()).query("age > 18".into()),
            ReadResponse::default().records(vec![user("1", "Jane", 43), user("3", "Ann", 30)]).versions(vec![2, 4]),
        )
        .example(
            "Count the records that lack a field",
            CountRequest::default().table(table()).query("email == null".into()),
            CountResponse::default().count(3),
        )
        .example(
            "Count the records of each name, and summarise their ages",
            AggregateRequest::default()
                .table(table())
                .query("age > 40".into())
                .field("age".into())
                .group_by(vec!["name".into()]),
            AggregateResponse {
                count: 1,
                sum: 43.0,
                avg: Some(43.0),
                min: Some(43.0),
                max: Some(43.0),
                groups: vec![Group {
                    key: params("name", "Jane"),
                    records: 1,
                    count: 1,
                    sum: 43.0,
                    avg: Some(43.0),
                    min: Some(43.0),
                    max: Some(43.0),
                    ..Default::default()
                }],
                ..Default::default()
            },
        )
        .example("Delete a record", DeleteRequest::default().table(table()).id("2".into()), DeleteResponse::default())
        .stream_example(
            "Follow the changes after a version",
            WatchRequest::default().table(table()).after(4),
            vec![item("delete").version(5).id("2".into())],
        )
        .stream_example(
            "Get the records that match a query, and then their changes",
            WatchRequest::default().table(table()).query("age > 40".into()).existing(true),
            vec![
                item("truncate"),
                item("create").id("1".into()).record(user("1", "Jane", 43)).record_version(2),
                item("sync").version(5),
            ],
        )
        .stream_example(
            "Keep a list of the 20 oldest people current",
            WatchPageRequest::default().table(table()).order_by("age desc".into()).limit(20).query("age > 40".into()),
            vec![ReadResponse::default().records(vec![user("1", "Jane", 43)]).versions(vec![2])],
        )
}

pub fn of_tables(service: Service) -> Service {
    let indexes = vec![IndexState { field: "age".into(), ready: true, ..Default::default() }];
    service
        .example(
            "Index a field",
            CreateIndexRequest::default().table(table()).field("age".into()),
            CreateIndexResponse { ready: true },
        )
        .example(
            "See that a query uses the index",
            ExplainRequest { table: table(), query: "age == 43".into(), ..Default::default() },
            ExplainResponse { index: "age".into(), sorts: false, examined: 1, returned: 1, parts: 1 },
        )
        .example(
            "Limit the rows that a query may read",
            ConfigureTableRequest { table: table(), scan_rows: 50_000, ..Default::default() },
            ConfigureTableResponse {},
        )
        .example(
            "Describe the table",
            DescribeTableRequest { table: table() },
            DescribeTableResponse {
                count: 2,
                version: 5,
                parts: 1,
                indexes,
                split_rows: 1_000_000,
                max_rows: ROWS_MAX,
                scan_rows: 50_000,
            },
        )
        .example("Drop the index", DropIndexRequest { table: table(), field: "age".into() }, DropIndexResponse {})
        .example(
            "Index two fields, to filter by the first and sort by the second",
            CreateIndexRequest::default().table(table()).fields(vec!["name".into(), "age".into()]),
            CreateIndexResponse { ready: true },
        )
        .example(
            "Choose the fields to search",
            ConfigureSearchRequest::default().table(table()).fields(vec!["name".into()]),
            ConfigureSearchResponse {},
        )
        .example(
            "Find records by the start of a word",
            SearchRequest::default().table(table()).text("jan*".into()),
            SearchResponse::default().records(vec![user("1", "Jane", 43)]).versions(vec![2]).total(1),
        )
        .example(
            "Find the records that have a word and meet a condition",
            SearchRequest::default().table(table()).text("jane".into()).query("age > 40".into()),
            SearchResponse::default().records(vec![user("1", "Jane", 43)]).versions(vec![2]).total(1),
        )
        .example("Empty the table", TruncateRequest { table: table() }, TruncateResponse {})
        .example("Rename the table", RenameTableRequest { from: table(), to: "people".into() }, RenameTableResponse {})
        .example("List your tables", ListTablesRequest {}, ListTablesResponse { tables: vec!["people".into()] })
        .example("Drop the table", DropTableRequest { table: "people".into() }, DropTableResponse {})
}
