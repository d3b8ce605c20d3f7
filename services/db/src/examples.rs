//! The life of one table, as the docs show it.

use super::api::*;
use sdk::{Json, JsonObject, Service};

fn table() -> String {
    "users".into()
}

fn user(id: &str, name: &str, age: u8) -> JsonObject {
    [("id".into(), Json(id.into())), ("name".into(), Json(name.into())), ("age".into(), Json(age.into()))].into()
}

pub fn of_records(service: Service) -> Service {
    let new = |record| Write { record, ..Default::default() };
    service
        .example(
            "Store a record",
            CreateRequest { table: table(), record: user("1", "Jane", 42), ..Default::default() },
            CreateResponse { id: "1".into(), version: 1 },
        )
        .example(
            "Change one of its fields",
            UpdateRequest {
                table: table(),
                id: "1".into(),
                record: [("age".into(), Json(43.into()))].into(),
                ..Default::default()
            },
            UpdateResponse { version: 2 },
        )
        .example(
            "Store two at once",
            BatchRequest { table: table(), writes: vec![new(user("2", "Joe", 17)), new(user("3", "Ann", 30))] },
            BatchResponse { ids: vec!["2".into(), "3".into()], versions: vec![3, 4] },
        )
        .example(
            "Read the adults by name",
            ReadRequest { table: table(), query: "age >= 18".into(), order_by: "name".into(), ..Default::default() },
            ReadResponse {
                records: vec![user("3", "Ann", 30), user("1", "Jane", 43)],
                versions: vec![4, 2],
                cursor: String::new(),
            },
        )
        .example("Count all", CountRequest { table: table(), ..Default::default() }, CountResponse { count: 3 })
        .example(
            "Their ages in figures",
            AggregateRequest { table: table(), field: "age".into(), ..Default::default() },
            AggregateResponse { count: 3, sum: 90.0, avg: 30.0, min: 17.0, max: 43.0 },
        )
        .example("Delete one", DeleteRequest { table: table(), id: "2".into(), if_version: 0 }, DeleteResponse {})
        .stream_example(
            "Follow what happens behind a version",
            WatchRequest { table: table(), after: 4 },
            vec![Change { version: 5, op: "delete".into(), id: "2".into() }],
        )
}

pub fn of_tables(service: Service) -> Service {
    let indexes = vec![IndexState { field: "age".into(), ready: true, ..Default::default() }];
    service
        .example(
            "Index a field",
            CreateIndexRequest { table: table(), field: "age".into(), unique: false },
            CreateIndexResponse { ready: true },
        )
        .example(
            "See that a query uses the index",
            ExplainRequest { table: table(), query: "age == 43".into(), ..Default::default() },
            ExplainResponse { index: "age".into(), sorts: false, examined: 1, returned: 1, parts: 1 },
        )
        .example(
            "Refuse queries that read much",
            ConfigureTableRequest { table: table(), scan_rows: 50_000, ..Default::default() },
            ConfigureTableResponse {},
        )
        .example(
            "Look at the table",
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
        .example("Empty the table", TruncateRequest { table: table() }, TruncateResponse {})
        .example("Rename it", RenameTableRequest { from: table(), to: "people".into() }, RenameTableResponse {})
        .example("List your tables", ListTablesRequest {}, ListTablesResponse { tables: vec!["people".into()] })
        .example("Drop it", DropTableRequest { table: "people".into() }, DropTableResponse {})
}
