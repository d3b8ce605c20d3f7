//! The examples of databases. They follow one database from creation to deletion, and run in this order as a test.

use crate::api::*;
use sdk::{Request, Service};
use serde_json::{Value, json};

fn example<R: Request>(service: Service, title: &'static str, request: Value, response: Value) -> Service {
    let request: R = serde_json::from_value(request).expect("an example has the fields of its request");
    service.example(title, request, serde_json::from_value(response).expect("an example's response is valid"))
}

pub fn of_databases(mut service: Service) -> Service {
    let tables = json!({
        "stock": {"schema": {"properties": {"left": {"type": "integer", "minimum": 0}}}},
        "orders": {"references": {"item": "stock restrict"}},
    });
    let (shop, orders) = (json!({"database": "shop"}), json!({"table": "shop/orders"}));
    let (request, response) = (json!({"database": "shop", "tables": tables}), json!({"changed": true, "ready": true}));
    service = example::<SetSchemaRequest>(service, "Create a database with two tables", request, response);

    let writes = json!([
        {"op": "create", "table": "stock", "record": {"id": "jam", "left": 5}},
        {"op": "update", "table": "stock", "id": "jam", "increment": {"left": -1}},
        {"op": "create", "table": "orders", "record": {"id": "1", "item": "jam"}},
    ]);
    let request = json!({"database": "shop", "writes": writes});
    let response = json!({"ids": ["jam", "jam", "1"], "versions": [1, 2, 1]});
    service = example::<TransactRequest>(service, "Change the stock and make an order together", request, response);

    let index = json!({"field": "item", "unique": false, "ready": true, "failure": ""});
    let states = json!([
        {"name": "orders", "count": 1, "version": 1, "in_schema": true, "indexes": [index]},
        {"name": "stock", "count": 1, "version": 2, "in_schema": true},
    ]);
    let response = json!({
        "tables": tables,
        "ready": true,
        "states": states,
    });
    service = example::<DescribeDatabaseRequest>(service, "Describe the database", shop.clone(), response);
    service =
        example::<ListDatabasesRequest>(service, "List your databases", json!({}), json!({"databases": ["shop"]}));

    let records = json!([{"id": "1", "item": "jam"}]);
    let response = json!({"table": "orders", "ids": ["1"], "records": records, "cursor": "stock/0"});
    service = example::<ExportDatabaseRequest>(service, "Export the first page of records", shop.clone(), response);
    service = example::<ValidateRecordsRequest>(service, "Find the records that do not fit", orders.clone(), json!({}));

    let records = json!([{"buyer": "ann"}, {"buyer": "bob"}]);
    let request = json!({"table": "shop/orders", "rule": "buyer == $user", "user": "ann", "records": records});
    service = example::<TryRuleRequest>(service, "Try a rule as a user", request, json!({"allowed": [true, false]}));

    let request = json!({"table": "shop/orders", "read": "buyer == $user"});
    service = example::<SetRulesRequest>(service, "Let users read their own orders", request, json!({}));
    service = example::<ReadRulesRequest>(service, "Show the rules", orders, json!({"read": "buyer == $user"}));

    let request = json!({"database": "shop", "name": "shop/0001-seed"});
    service = example::<RecordMigrationRequest>(service, "Record that a migration has run", request, json!({}));

    let status = json!({"state": "running", "total": 1});
    let request = json!({"table": "shop/stock", "name": "labels", "step": "begin", "fills": ["label"]});
    service = example::<ConvertRequest>(service, "Begin to fill a field", request, json!({"status": status}));
    let request = json!({"table": "shop/stock", "name": "labels"});
    let response = json!({"status": status, "records": [{"id": "jam", "left": 4}], "positions": [1], "versions": [2]});
    service = example::<ReadConversionRequest>(service, "Read the records that are left", request, response);

    let request = json!({"table": "shop/orders", "query": "item == $item", "params": {"item": "jam"}});
    let response = json!({"deleted": 1, "done": true});
    service = example::<DeleteWhereRequest>(service, "Delete the orders of an item", request, response);

    let writes = json!([
        {"op": "create", "table": "stock", "id": "jam", "record": {"left": 5}},
        {"op": "create", "table": "orders", "id": "2", "record": {"item": "jam"}},
    ]);
    let request = json!({"database": "shop", "writes": writes});
    let response = json!({"statuses": ["exists", "written"], "versions": [0, 3]});
    service = example::<ImportRequest>(service, "Import the records that are missing", request, response);
    of_complete_writes(example::<DropDatabaseRequest>(service, "Drop the database", shop, json!({})))
}

fn of_complete_writes(mut service: Service) -> Service {
    let schema = json!({"properties": {"name": {"type": "string"}, "uses": {"type": "integer", "default": 0}}});
    let tables = json!({"tags": {"schema": schema, "indexes": [{"fields": ["name"], "unique": true}]}});
    let request = json!({"database": "blog", "tables": tables});
    let response = json!({"changed": true, "ready": true});
    service =
        example::<SetSchemaRequest>(service, "Create a database with a default and a unique index", request, response);

    let tag = |uses: i32| json!({"id": "1", "name": "jam", "uses": uses});
    let request = json!({"table": "blog/tags", "id": "1", "record": {"name": "jam"}, "returning": true});
    let response = json!({"id": "1", "version": 1, "record": tag(0)});
    service = example::<CreateRequest>(service, "Create a record and get its defaults", request, response);

    let request = json!({"table": "blog/tags", "id": "1", "increment": {"uses": 1}, "where": "uses < 10"});
    service = example::<UpdateRequest>(service, "Count up to a limit", request, json!({"version": 2}));

    let record = json!({"name": "jam", "uses": 2});
    let write = json!({"op": "upsert", "on": ["name"], "id": "2", "record": record, "where": "uses < 2"});
    let request = json!({"table": "blog/tags", "writes": [write]});
    let response = json!({"ids": ["1"], "versions": [3]});
    service = example::<BatchRequest>(service, "Upsert by a unique field", request, response);

    let write = json!({"op": "update", "table": "tags", "id": "1", "increment": {"uses": -2}, "where": "uses >= 2"});
    let request = json!({"database": "blog", "writes": [write], "returning": true});
    let response = json!({"ids": ["1"], "versions": [4], "records": [tag(0)]});
    service = example::<TransactRequest>(service, "Get the records that a transaction wrote", request, response);

    let request = json!({"table": "blog/tags", "id": "1", "where": "uses == 0"});
    of_files(example::<DeleteRequest>(service, "Delete a record only if it is unused", request, json!({})))
}

fn of_files(mut service: Service) -> Service {
    let jobs =
        json!({"files": {"report": {}}, "numbers": {"number": {"format": "WO-{n:04}"}}, "history": {"keep": "7y"}});
    let request = json!({"database": "field", "tables": {"jobs": jobs}});
    let response = json!({"changed": true, "ready": true});
    service = example::<SetSchemaRequest>(service, "Give a table a file, a number and a history", request, response);

    let request = json!({"table": "field/jobs", "field": "report", "name": "report.txt", "content": "RG9uZQ=="});
    let stored = json!({"file": {"id": FILE_ID, "name": "report.txt", "type": "text/plain", "size": 4}});
    service = example::<StoreFileRequest>(service, "Store a small file", request, stored.clone());
    let request = json!({"table": "field/jobs", "field": "report", "name": "film.mp4", "size": 15_000_000});
    let response = json!({"id": UPLOAD_ID, "url": UPLOAD_LINK});
    service = example::<BeginUploadRequest>(service, "Get a link for a large file", request, response);
    let request = json!({"table": "field/jobs", "id": FILE_ID});
    service = example::<FinishUploadRequest>(service, "Check a file that has arrived", request, stored);

    let request = json!({"table": "field/jobs", "id": "1", "record": {"report": {"id": FILE_ID}}});
    service =
        example::<CreateRequest>(service, "Put the file into a record", request, json!({"id": "1", "version": 1}));
    let (request, response) =
        (json!({"table": "field/jobs", "id": "1", "file": FILE_ID}), json!({"content": "RG9uZQ=="}));
    of_history(example::<ReadFileRequest>(service, "Read the file of a record", request, response))
}

fn of_history(mut service: Service) -> Service {
    let job = json!({"table": "field/jobs", "id": "2"});
    let request = json!({"table": "field/jobs", "id": "2", "record": {"title": "Roof"}});
    service = example::<CreateRequest>(service, "Create a numbered record", request, json!({"id": "2", "version": 2}));
    service = example::<DeleteRequest>(service, "Delete a record that has a history", job.clone(), json!({}));

    let old = json!({"title": "Roof", "number": "WO-0002"});
    let change =
        json!({"id": "2", "version": 3, "at": "1970-01-01T00:00:00.02Z", "via": "server", "op": "delete", "old": old});
    let request = json!({"table": "field/jobs", "op": "delete"});
    service = example::<HistoryRequest>(service, "List the deleted records", request, json!({"changes": [change]}));
    service = example::<UndeleteRequest>(service, "Undo a deletion", job, json!({"version": 4, "records": 1}));

    let request = json!({"table": "blog/tags", "id": "2", "record": {"name": "tea"}});
    service = example::<CreateRequest>(service, "Create a record to export", request, json!({"id": "2", "version": 6}));
    let request = ExportRecordRequest::default().table("blog/tags".into()).id("2".into());
    let record = json!({"name": "tea", "uses": 0, "id": "2"}).as_object().cloned().unwrap_or_default();
    let item = ExportedRecord::default().table("tags".into()).record(sdk::JsonObject(record));
    service = service.stream_example("Export a record with its cascade", request, vec![item]);
    example::<EraseRequest>(service, "Erase a record", json!({"table": "blog/tags", "id": "2"}), json!({}))
}

const FILE_ID: &str = "08af2ec4-5684-480f-abcf-282cd1300ecf";
const UPLOAD_ID: &str = "b6fce831-f0fc-42a9-b252-894f48125e4d";
const UPLOAD_LINK: &str = "http://localhost:8080/record-uploads/sn2g3kKnY35H1FbtPvho2cn2xCuU/\
    865fe663f397a5d7997a4d0ccba68dc1/field/b9f9028cf3f2fbd6/b6fce831-f0fc-42a9-b252-894f48125e4d/film.mp4\
    ?expires=86400&signature=Du4JNSg18mcmeUOPhKn1mMfcTmZdEv5sD9PeD4YdR-E";
