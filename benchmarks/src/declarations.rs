//! Measures what a history, a number and a reference with `same` add to the CPU time of a write over HTTP.
//!
//! The tables take turns, so that a change of the machine's speed affects all of them.

use crate::Bench;
use crate::report::{Figure, figure};
use crate::stores::call::{Call, Server};
use crate::stores::{Commons, records};
use anyhow::Result;
use serde_json::json;
use std::path::Path;

const CALLERS: usize = 8;
const TURNS: usize = 5;
/// The first table has no declaration, and the others are compared with it.
const TABLES: [&str; 4] = ["plain", "history", "number", "same"];
const HISTORY_RATIO_MAX: f64 = 1.3;

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    let number = json!({"format": "WO-{year}-{n:04}", "per": ["owner", "year"], "zone": "Europe/Berlin"});
    let schema = json!({"database": "app", "tables": {
        "firms": {},
        "plain": {},
        "history": {"history": {"keep": "7y"}},
        "number": {"numbers": {"number": number}},
        "same": {"references": {"firm": {"table": "firms", "same": ["owner"]}}},
    }});
    ours.client(&ours.account_token).await?.call_json("db", "SetSchema", &schema).await?;
    ours.create_records("app/firms", 1, |_| json!({"id": "f", "record": {"owner": "ann"}})).await?;
    let (node, mut figures) = (Server::of(&ours, &ours.account_token), vec![]);
    for endpoint in ["Create", "Update"] {
        let mut times = TABLES.map(|_| vec![]);
        for _ in 0..TURNS {
            for (table, times) in TABLES.iter().zip(&mut times) {
                times.push(1000.0 * write(endpoint, table).cpu_ms(node, CALLERS, bench.args.round).await?);
            }
        }
        let medians = times.map(|mut times| *times.select_nth_unstable_by(TURNS / 2, f64::total_cmp).1);
        figures.push(figure("declarations", format!("µs of CPU time for a plain db.{endpoint}"), medians[0]));
        for (table, median) in TABLES.iter().zip(medians).skip(1) {
            let ratio = figure("declarations", format!("× that time with {table}"), median / medians[0]);
            let target = (*table == "history").then_some((HISTORY_RATIO_MAX, HISTORY_RATIO_MAX));
            figures.push(Figure { target, ..ratio });
        }
    }
    Ok(figures)
}

fn write(endpoint: &str, table: &str) -> Call {
    let (table, mut record) = (format!("app/{table}"), records::task("ann", 0));
    record["firm"] = "f".into();
    let request = match endpoint {
        "Create" => json!({"table": table, "record": record}),
        _ => json!({"table": table, "id": "t", "upsert": true, "record": record, "increment": {"edits": 1}}),
    };
    Call::post(format!("/v1/db/{endpoint}"), &request).with_request_id()
}
