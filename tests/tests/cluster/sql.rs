//! `db.Sql` sees one state of a database through every node, while transactions keep changing it.

use anyhow::Result;
use serde_json::{Value, json};
use std::cell::Cell;
use std::time::Duration;
use tests::cluster::{Cluster, Size};

/// With their padding, these records take several steps to copy.
const RECORDS: usize = 100;

#[tokio::test]
async fn totals_stay_constant_under_steady_transfers() -> Result<()> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 1 }, None).await?;
    cluster.settled(Duration::from_secs(120)).await?;
    let client = cluster.client(0).await?;
    let table = json!({"schema": {"properties": {"n": {"type": "integer"}, "padding": {}}}});
    client.call_json("db", "SetSchema", &json!({"database": "bank", "tables": {"a": table, "b": table}})).await?;
    let transact =
        async |writes: Value| client.call_json("db", "Transact", &json!({"database": "bank", "writes": writes})).await;
    let create = |table: &str, id: usize, n: i64| json!({"op": "create", "table": table, "id": id.to_string(), "record": {"n": n, "padding": "x".repeat(15_000)}});
    for first in (0..RECORDS).step_by(10) {
        transact((first..first + 10).flat_map(|id| [create("a", id, 0), create("b", id, 0)]).collect()).await?;
    }

    let is_done = Cell::new(false);
    let transfers = async {
        // Each transfer replaces the oldest record of `b` by one that holds 1 more, and takes that from `a`.
        for id in (0..usize::MAX).take_while(|_| !is_done.get()) {
            let debit =
                json!({"op": "update", "table": "a", "id": (id * 37 % RECORDS).to_string(), "increment": {"n": -1}});
            let delete = json!({"op": "delete", "table": "b", "id": id.to_string()});
            transact(json!([debit, delete, create("b", id + RECORDS, (id / RECORDS + 1) as i64)])).await?;
        }
        anyhow::Ok(())
    };
    let queries = async {
        let sql = "SELECT count(*), sum(n), sum(max(n, 0)) FROM (SELECT n FROM a UNION ALL SELECT n FROM b)";
        let (request, mut moved) = (json!({"database": "bank", "sql": sql}), 0);
        while moved < 30 {
            for node in cluster.members() {
                let answer = cluster.http(node).call("/v1/db/Sql", &request).await?.done()?;
                let [[count, total, credited]]: [[i64; 3]; 1] = serde_json::from_value(answer["rows"].clone())?;
                assert_eq!((count, total), (2 * RECORDS as i64, 0));
                assert!(credited >= moved, "a query saw an earlier state than the previous one");
                moved = credited;
            }
        }
        is_done.set(true);
        anyhow::Ok(())
    };
    futures::try_join!(transfers, queries)?;
    cluster.check_no_panic()
}
