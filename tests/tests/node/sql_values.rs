//! Times, integer ids and the functions of `db.Sql`.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::{Node, Setup, Verb};

/// A node whose database `app` has the one table `t`.
struct Database(Node);

impl Database {
    async fn start(table: Value, records: &[Value]) -> Result<Database> {
        let node = Setup::new(Verb::Start)?.start().await?;
        let schema = json!({"database": "app", "tables": {"t": table}});
        node.caller().call("/v1/db/SetSchema", &schema).await?.done()?;
        let writes = Value::from_iter(records.iter().map(|record| json!({"record": record})));
        node.caller()
            .call("/v1/db/Batch", &json!({"table": "app/t", "writes": writes, "keep_stamps": true}))
            .await?
            .done()?;
        Ok(Database(node))
    }

    async fn ask(&self, sql: &str) -> Result<Value> {
        self.0.caller().call("/v1/db/Sql", &json!({"database": "app", "sql": sql})).await?.json()
    }

    /// Checks the values of a result, row after row.
    async fn answers(&self, sql: &str, values: Value) -> Result<()> {
        let answer = self.ask(sql).await?;
        let rows = answer["rows"].as_array().into_iter().flatten();
        ensure!(rows.filter_map(Value::as_array).flatten().cloned().collect::<Value>() == values, "{sql}: {answer}");
        Ok(())
    }

    async fn refuses(&self, sql: &str, words: &str) -> Result<()> {
        let error = self.ask(sql).await?;
        ensure!(error["reason"] == "bad_sql" && error["detail"].to_string().contains(words), "{sql}: {error}");
        Ok(())
    }
}

#[tokio::test]
async fn stamps_compare_with_datetime_and_group_by_local_days() -> Result<()> {
    // Berlin's clocks went back on 26 October, so that day had 25 hours.
    let times = ["2025-10-25T21:59:59.999Z", "2025-10-25T22:00:00.000Z", "2025-10-26T22:30:00.000Z"];
    let table = json!({"fields": {"made": "created_at"}});
    let db = Database::start(table, &times.map(|made| json!({"made": made}))).await?;
    for (sql, values) in [
        ("SELECT made FROM t WHERE made <= datetime('2025-10-25 22:00') ORDER BY 1", json!(times[..2])),
        ("SELECT made FROM t WHERE datetime('2025-10-25 22:00', 'subsec') = made", json!([times[1]])),
        ("SELECT max(made) < datetime('2025-10-26 23:00'), min(made) > '2025-10' FROM t", json!([1, 1])),
        ("SELECT sum(substr(made, 1, 19) >= datetime('2025-10-25 22:00')) FROM t", json!([2])),
        ("SELECT max(made) < 2025 || substr(datetime('2000-10-26 23:00'), 5) FROM t", json!([1])),
        ("SELECT count(made), trim('2025-01-01 10:00') = '2025-01-01T10:00' FROM t", json!([3, 1])),
        ("SELECT sum(instant(made) < '2025-10-26T00:00:00+02:00'), sum(made = instant(made)) FROM t", json!([1, 3])),
        (
            "SELECT date(local_time(made, 'Europe/Berlin')), count(*) FROM t GROUP BY 1",
            json!(["2025-10-25", 1, "2025-10-26", 2]),
        ),
        ("SELECT local_time('soon', 'UTC'), local_time('now', NULL), instant(1)", json!([null, null, null])),
        ("SELECT abs(unixepoch(local_time('now', 'Asia/Tokyo')) - unixepoch('now', '+9 hours')) < 60", json!([1])),
    ] {
        db.answers(sql, values).await?;
    }
    let arms = Vec::from_iter((0..2500).map(|n| format!("WHEN size>={n} THEN 1"))).join(" ");
    let rows = "(SELECT made, length(id) AS size FROM t) WHERE made < datetime('2026-01-01')";
    db.answers(&format!("SELECT sum(CASE {arms} END) FROM {rows}"), json!([3])).await?;
    db.refuses("SELECT local_time(made, 'Berlin') FROM t", "no time zone").await
}

#[tokio::test]
async fn times_are_instants_and_ids_are_numbers() -> Result<()> {
    let properties = json!({
        "id": {"type": "integer"},
        "at": {"type": "string", "format": "date-time"},
        "day": {"type": "string", "format": "date"},
        "note": {"type": "string"},
    });
    let records = [
        json!({"id": 9, "at": "2021-02-01T00:00:00Z", "note": "2021-02-01T00:00:00Z", "day": "2021-02-01"}),
        json!({"id": 10, "at": "2021-01-31 19:00:00-05", "parent": 9}),
        json!({"id": 11, "at": "2021-02-01T01:00:00.000001+01:00", "parent": 10}),
    ];
    let table = json!({"schema": {"properties": properties}, "references": {"parent": "t"}});
    let db = Database::start(table, &records).await?;
    for (sql, values) in [
        ("SELECT max(id), max(parent), count(DISTINCT at), count(date(at)) FROM t", json!([11, 10, 2, 3])),
        ("SELECT id FROM t WHERE at IN ('2021-02-01T05:30+0530', '2000-01-01') AND at > '2021-02'", json!([9, 10])),
        ("SELECT b.id FROM t a JOIN t b ON a.day = b.at ORDER BY 1", json!([9, 10])),
        ("SELECT id FROM t ORDER BY coalesce(at, day) DESC, id", json!([11, 9, 10])),
        ("SELECT (SELECT min(at) FROM t)>='2021-02-01T01:00+01:00'", json!([1])),
        ("WITH l AS (SELECT max(at) AS last FROM t) SELECT last < datetime('2021-02-01 01:00') FROM l", json!([1])),
        ("SELECT '2021-02-01 01:00' NOT BETWEEN day AND coalesce(at, day) FROM t WHERE id = 9", json!([1])),
        ("SELECT id FROM t WHERE _record ->> 'at' /* < */ = '2021-02-01'", json!([9, 10])),
        ("SELECT iif(at > '2021-02-01', 'new', 'old'), count(*) FROM t GROUP BY 1", json!(["new", 1, "old", 2])),
        // Declared text, and the caller's own collations, are left alone.
        ("SELECT '2021-02-01' = note, at COLLATE BINARY = day FROM t WHERE id = 9", json!([0, 0])),
        ("SELECT upper('a') = 'a' COLLATE NOCASE, 'a < b'", json!([1, "a < b"])),
    ] {
        db.answers(sql, values).await?;
    }
    assert_eq!(db.ask("SELECT max(at) > '2021' FROM t").await?["columns"], json!(["max(at) > '2021'"]));
    db.refuses("SELECT id FROM t WHERE at > unixepoch()", "not a time").await?;
    db.refuses("SELECT id FROM t WHERE day BETWEEN '2021' AND '01/03/2021'", "01/03/2021").await
}

#[tokio::test]
async fn mathematical_functions_answer_as_those_of_sqlite_do() -> Result<()> {
    let records = [(1, Some(4)), (2, Some(1)), (3, None), (4, Some(2)), (5, Some(10))];
    let records = records.map(|(k, n)| json!({"k": k, "n": n}));
    let db = Database::start(json!({"schema": {"properties": {"k": {}, "n": {}}}}), &records).await?;
    for (sql, values) in [
        ("SELECT floor(-1.5), ceil('1.5'), trunc(-1.5), floor(3) / 2, floor(3.5) / 2", json!([-2, 2, -1, 1, 1.5])),
        ("SELECT ceiling(9223372036854775807), floor('x'), sqrt(-1), ln(0)", json!([i64::MAX, null, null, null])),
        ("SELECT log(100), log(2, 8), log(1, 8), mod(-7.5, 2), mod(1, 0)", json!([2, 3, null, -1.5, null])),
        ("SELECT pow(2, 10), degrees(pi()), degrees(atan2(1, 0)), acosh(1)", json!([1024, 180, 90, 0])),
        ("SELECT median(n), percentile(n, 25), percentile_disc(n, 0.5) FROM t", json!([3, 1.75, 2])),
        ("SELECT percentile_cont(n, 1) FROM t WHERE n IS NULL", json!([null])),
        ("SELECT median(n) OVER (ORDER BY k ROWS 2 PRECEDING) FROM t", json!([4, 2.5, 2.5, 1.5, 6])),
        ("SELECT unicode_lower('ÉMILE'), unicode_lower(NULL)", json!(["émile", null])),
    ] {
        db.answers(sql, values).await?;
    }
    db.refuses("SELECT percentile(n, 101) FROM t", "between 0.0 and 100.0").await?;
    db.refuses("SELECT percentile(n, k) FROM t", "not the same").await?;
    db.refuses("SELECT median(id) FROM t", "not numeric").await
}
