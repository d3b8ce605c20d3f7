//! `db.Sql` and `commons db sql`.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::time::Duration;
use tests::backups::run_cli;
use tests::http::{Http, Reply};
use tests::{Node, Setup, Verb, is_alive, signal, wait};

const NUMBERS: &str = "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers)";
const ODD_NAME: &str = "it's \"é\".\\[0]";

/// A node with the database `shop`.
struct Shop(Node);

async fn send(http: Http, request: Value, timeout_ms: &str) -> Result<Reply> {
    let headers = [("Content-Type", "application/json"), ("Commons-Timeout-Ms", timeout_ms)];
    Ok(http.send("POST", "/v1/db/Sql", &headers, request.to_string().as_bytes()).await?)
}

fn endless() -> Value {
    json!({"sql": format!("{NUMBERS} SELECT count(*) FROM numbers")})
}

impl Shop {
    async fn start() -> Result<Shop> {
        let shop = Shop(Setup::new(Verb::Start)?.arg("--memory=8GiB").start().await?);
        let tables = json!({
            "people": {
                "schema": {"properties": {"name": {"type": "string"}, "city": {}}, "additionalProperties": true},
                "rules": {"read": "true"},
            },
            "orders": {
                "schema": {
                    "properties": {"total": {"$ref": "#/$defs/money"}, "paid": {"type": "boolean"}, "tags": {}},
                    "$defs": {"money": {"type": ["number", "null"]}},
                    "additionalProperties": true,
                },
                "references": {"buyer": "people"},
                "indexes": [{"fields": ["city"]}],
            },
            "shoes": {
                "schema": {"properties": {"size": {"enum": ["42", null]}, "width": {"enum": [1, 2]}}},
                "fields": {"owner": "creator"},
            },
            "odd": {"schema": {"properties": {
                "ID": {}, "_record": {}, ODD_NAME: {}, "big": {}, "huge": {}, "real": {"type": "number"}}}},
        });
        shop.call("SetSchema", json!({"database": "shop", "tables": tables})).await?;
        for (table, id, record) in [
            ("people", "1", json!({"name": "Ann", "city": "Oslo", "age": 30})),
            ("people", "2", json!({"name": "=Bob, \"B\""})),
            ("orders", "a", json!({"buyer": "1", "total": 5, "paid": true, "tags": ["x", "y"], "city": "Oslo"})),
            ("orders", "b", json!({"buyer": "1", "total": 0.1 + 0.2, "paid": false})),
            ("shoes", "s", json!({"size": "42", "width": 2, "owner": "7"})),
            ("odd", "o", json!({"ID": 7, "_record": "own", ODD_NAME: "a\0b", "big": i64::MAX, "huge": u64::MAX})),
            ("odd", "p", json!({"real": 9_007_199_254_740_993_i64})),
        ] {
            shop.call("Create", json!({"table": format!("shop/{table}"), "id": id, "record": record})).await?;
        }
        Ok(shop)
    }

    async fn call(&self, endpoint: &str, body: Value) -> Result<Value> {
        self.0.caller().call(&format!("/v1/db/{endpoint}"), &body).await?.done()
    }

    async fn ask(&self, sql: &str, params: Value) -> Result<Value> {
        send(self.0.caller(), json!({"database": "shop", "sql": sql, "params": params}), "60000").await?.json()
    }

    async fn refuses(&self, sql: &str, params: Value, reason: &str, words: &str) -> Result<()> {
        let error = self.ask(sql, params).await?;
        ensure!(error["reason"] == reason && error["detail"].to_string().contains(words), "{sql}: {error}");
        Ok(())
    }

    /// Waits until the node has this many child processes, and returns them.
    async fn children(&self, count: usize) -> Result<Vec<u32>> {
        wait::until("the number of child processes", Duration::from_secs(60), || async {
            let mut children: Vec<u32> = vec![];
            for thread in std::fs::read_dir(format!("/proc/{}/task", self.0.pid()))? {
                let listed = std::fs::read_to_string(thread?.path().join("children")).unwrap_or_default();
                children.extend(listed.split_whitespace().filter_map(|pid| pid.parse::<u32>().ok()));
            }
            Ok((children.len() == count).then_some(children))
        })
        .await
    }
}

#[tokio::test]
async fn queries_return_exact_answers() -> Result<()> {
    let shop = Shop::start().await?;
    for (sql, rows) in [
        ("SELECT count(*) FROM people; -- all", json!([[2]])),
        ("SELECT name, count(*) FROM orders JOIN people p ON p.id = buyer GROUP BY 1", json!([["Ann", 2]])),
        ("SELECT name FROM people JOIN orders USING (city)", json!([["Ann"]])),
        ("SELECT count(*) FROM people NATURAL JOIN people other", json!([[1]])),
        ("SELECT (SELECT count(*) FROM orders WHERE buyer = p.id) FROM people p ORDER BY id", json!([[2], [0]])),
        ("SELECT p.id FROM orders RIGHT JOIN people p ON p.id = buyer WHERE paid IS NULL", json!([["2"]])),
        ("SELECT total, paid, tags FROM orders ORDER BY id", json!([[5, 1, r#"["x","y"]"#], [0.1 + 0.2, 0, null]])),
        ("SELECT total / 2, floor(total / 2) FROM orders WHERE paid = true AND buyer = 1", json!([[2.5, 2]])),
        ("SELECT size = 42, width = '2', owner = 7 FROM shoes", json!([[1, 1, 1]])),
        ("SELECT value FROM orders, json_each(tags) ORDER BY 1", json!([["x"], ["y"]])),
        ("SELECT _record ->> 'age', _record ->> 'id' FROM people WHERE id = 1", json!([[30, "1"]])),
        ("SELECT id, ID_2, _record, _record_2 ->> 'ID' FROM odd WHERE id = 'o'", json!([["o", 7, "own", 7]])),
        (r#"SELECT "it's ""é"".\[0]", big FROM odd WHERE id = 'o'"#, json!([["a\0b", i64::MAX]])),
        ("SELECT _record_2 -> 'huge' FROM odd WHERE id = 'o'", json!([[u64::MAX.to_string()]])),
        ("SELECT group_concat(name) FROM pragma_table_info('people')", json!([["id,name,city,_record"]])),
    ] {
        let answer = shop.ask(sql, json!({})).await?;
        assert_eq!(answer["rows"], rows, "{sql}: {answer}");
    }
    let params = json!({"a": "'; --", "b": i64::MIN, "c": true, "d": [1], "e": null, "f": 0.5});
    let answer = shop.ask("SELECT $a, $b, $c, $d, $e, $f, $f", params).await?;
    assert_eq!(answer["rows"], json!([["'; --", i64::MIN, 1, "[1]", null, 0.5, 0.5]]));
    let service = services::db::service();
    let example = service.examples().iter().find(|example| example.endpoint == "Sql").context("no example")?;
    assert_eq!(shop.call("Sql", example.request.clone()).await?, example.response);

    shop.call("ConfigureTable", json!({"table": "spread", "split_rows": 5})).await?;
    let writes: Value = (1..=50).map(|n| json!({"record": {"n": n}})).collect();
    shop.call("Batch", json!({"table": "spread", "writes": writes})).await?;
    shop.call("Batch", json!({"table": "Plain-One", "writes": writes})).await?;
    let sql = "SELECT sum(_record ->> 'n'), (SELECT count(*) FROM plain_one) FROM spread";
    assert_eq!(shop.call("Sql", json!({"sql": sql})).await?["rows"], json!([[1275, 50]]));
    shop.0.check_no_panic()
}

#[tokio::test]
async fn mistakes_writes_and_other_callers_are_refused() -> Result<()> {
    let shop = Shop::start().await?;
    let file = shop.0.path("copy.db");
    let (attach, vacuum) = (format!("ATTACH '{}' AS a", file.display()), format!("VACUUM INTO '{}'", file.display()));
    for sql in
        ["DELETE FROM orders RETURNING id", "SELECT 1; SELECT 2", "PRAGMA hard_heap_limit", ";", &attach, &vacuum]
    {
        shop.refuses(sql, json!({}), "bad_sql", "one read-only SELECT").await?;
    }
    assert!(!file.exists());
    for (sql, words) in [
        ("SELECT \"nmae\" FROM people", "no such column"),
        ("SELECT 1,\n  FROM people", "line 2, column 3"),
        ("SELECT * FROM peple", "no such table"),
        ("SELECT * FROM \"order-lines\"", "with _ for -"),
        ("SELECT ID FROM odd", "ID_2"),
        ("SELECT huge FROM odd", "odd.huge of record o"),
        ("SELECT real FROM odd", "odd.real of record p"),
        ("SELECT x'00'", "hex()"),
        ("SELECT 1e999", "infinite"),
        ("SELECT 1\0 WHERE false", "zero byte"),
        ("SELECT $a", "a is missing"),
        ("SELECT ?", "$name"),
        ("SELECT load_extension('none')", "not authorized"),
    ] {
        shop.refuses(sql, json!({}), "bad_sql", words).await?;
    }
    shop.refuses("SELECT '$a'", json!({"a": 1}), "bad_sql", "does not use $a").await?;
    shop.refuses("SELECT $a", json!({"a": u64::MAX}), "bad_sql", "64-bit").await?;

    let (owner, request) = (shop.0.caller(), json!({"database": "shop", "sql": "SELECT name FROM people"}));
    let token = owner.call_account("CreatePublishableToken", json!({"scopes": ["db"]})).await?;
    let visitor = Http::new(owner.at, token["secret"].as_str().map(String::from));
    assert_eq!(visitor.call("/v1/db/Sql", &request).await?.code, 403);
    assert_eq!(owner.new_account("other").await?.call("/v1/db/Sql", &request).await?.json()?["reason"], "no_database");
    shop.0.check_no_panic()
}

#[tokio::test]
async fn time_memory_and_results_are_limited() -> Result<()> {
    let shop = Shop::start().await?;
    for selected in ["hex(zeroblob(9999))", "0, 0, 0, 0, 0, 0, 0, 0"] {
        let sql = format!("{NUMBERS} SELECT {selected} FROM numbers");
        shop.refuses(&sql, json!({}), "result_too_large", "LIMIT").await?;
    }
    shop.refuses("SELECT length(hex(zeroblob(400000000)))", json!({}), "sql_memory_limit", "1024 MiB").await?;
    assert_eq!(send(shop.0.caller(), endless(), "2000").await?.json()?["reason"], "sql_time_limit");
    shop.children(0).await?;
    shop.0.check_no_panic()
}

#[tokio::test]
async fn the_node_outlives_a_query_and_a_query_does_not_outlive_the_node() -> Result<()> {
    let mut shop = Shop::start().await?;
    let query = tokio::spawn(send(shop.0.caller(), endless(), "60000"));
    signal(shop.children(1).await?[0], "KILL")?;
    assert_eq!(query.await??.json()?["reason"], "sql_failed");
    assert_eq!(shop.ask("SELECT 1", json!({})).await?["rows"], json!([[1]]));
    shop.children(0).await?;

    let query = tokio::spawn(send(shop.0.caller(), endless(), "60000"));
    let child = shop.children(1).await?[0];
    shop.call("Create", json!({"table": "shop/people", "record": {"name": "Cy"}})).await?;
    shop.0.kill()?;
    assert!(query.await?.is_err());
    wait::until("the child to exit", Duration::from_secs(60), || async { Ok((!is_alive(child)).then_some(())) }).await
}

#[tokio::test]
async fn a_slow_query_does_not_hold_up_the_next_on_a_small_node() -> Result<()> {
    let shop = Shop(Setup::new(Verb::Start)?.arg("--memory=512MiB").start().await?);
    let slow = tokio::spawn(send(shop.0.caller(), endless(), "60000"));
    shop.children(1).await?;
    assert_eq!(send(shop.0.caller(), json!({"sql": "SELECT 1"}), "20000").await?.json()?["rows"], json!([[1]]));
    assert!(!slow.is_finished());
    Ok(())
}

#[tokio::test]
async fn a_correlated_subquery_gets_an_index_and_an_ordinary_join_needs_none() -> Result<()> {
    let shop = Shop::start().await?;
    let indexed = "(SELECT group_concat(tbl_name) FROM sqlite_schema WHERE type = 'index')";
    let correlated = format!("SELECT {indexed}, (SELECT sum(total) FROM orders WHERE buyer = p.id) FROM people p");
    assert_eq!(shop.ask(&correlated, json!({})).await?["rows"][0][0], "orders");
    let joined = format!("SELECT {indexed}, count(*) FROM orders JOIN people p ON buyer = p.id");
    assert_eq!(shop.ask(&joined, json!({})).await?["rows"], json!([[null, 2]]));
    Ok(())
}

#[tokio::test]
async fn the_command_prints_a_table_csv_or_json() -> Result<()> {
    let shop = Shop::start().await?;
    let sql = "SELECT name, city, -1 AS n FROM people WHERE id = $id";
    let run =
        |format: &str| run_cli(&shop.0, &["db", "sql", "shop", sql, "--params", r#"{"id": "2"}"#, "--format", format]);
    assert_eq!(run("table")?.out, "  name       city  n\n  =Bob, \"B\"  -     -1\n");
    assert_eq!(run("csv")?.out, "\"name\",\"city\",\"n\"\n\"'=Bob, \"\"B\"\"\",,-1\n");
    assert_eq!(run("json")?.json()?, json!({"columns": ["name", "city", "n"], "rows": [["=Bob, \"B\"", null, -1]]}));
    let between = run_cli(&shop.0, &["db", "sql", "shop", "--format", "json", "SELECT count(*) FROM people"])?;
    assert_eq!(between.json()?["rows"], json!([[2]]));
    let failed = run_cli(&shop.0, &["db", "sql", "SELECT name FROM people"])?;
    ensure!(failed.code == Some(1) && failed.err.contains("no such table"), "{failed:?}");
    Ok(())
}
