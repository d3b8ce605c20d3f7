//! An export in JSON imports as the same records, on random schemas whose references form cycles.

use super::*;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

const TABLES: [&str; 2] = ["a", "b"];
const IDS: [&str; 6] = ["1", "null", " ", "1.23457E+11", "=é\"", "01"];

/// Returns schemas of a field, each with values that fit it.
fn kinds() -> Value {
    let big = wire::exact::integer("25000000000000000001");
    json!([
        [{"type": "string"}, ["", " a ", "NULL", "6.02E+23", "'=1", "1.50", "[1]", "two\r\nlines"]],
        [{"type": "integer"}, [0, -7, i64::MIN, u64::MAX, big]],
        [{"type": "number"}, [0.1, 1e300, 5e-324, 12.0, -3, 0.300_000_000_000_000_04]],
        [{"type": "boolean"}, [true, false]],
        [{"type": "string", "format": "date"}, ["2024-01-31", "0001-01-01"]],
        [{"type": "string", "format": "date-time"}, ["2024-01-31T09:15:00Z", "2024-01-31T09:15:00.5+01:00", "9999-12-31T23:59:59Z"]],
        [{"type": "array"}, [[], [null, "{a}", {"n": big}]]],
        [{"type": "object"}, [{}, {"id": 1, "": null}]],
        [{"enum": ["", "a", 1]}, ["", "a", 1]],
        [{}, [null, "1", 1, "true", "{}", [{"a": 1}]]],
    ])
}

fn pick(rng: &mut StdRng, list: &Value) -> Value {
    list[rng.random_range(0..list.as_array().map_or(1, Vec::len))].clone()
}

/// Returns the definition of a table, and a record for each of [`IDS`].
fn table(rng: &mut StdRng, own: &str) -> (Value, Vec<Value>) {
    let mut records: Vec<Value> = IDS.iter().map(|id| json!({"id": id})).collect();
    let mut table = json!({"fields": {"changed": "updated_at"}, "schema": {"properties": {"changed": {}}}});
    let mut required = vec![];
    for name in ["to_a", "name", "Name", "to_b", "full name", "x", "y", "z"] {
        let target = name.strip_prefix("to_");
        let mut kind = if target.is_some() { json!([{"type": "string"}, IDS]) } else { pick(rng, &kinds()) };
        let is_required = rng.random_bool(0.5);
        // Two tables that both require an id of the other can have no first record.
        let is_nullable = rng.random_bool(0.5) || (is_required && (own, target) == ("b", Some("a")));
        let may_be_null = is_nullable && kind[0]["type"].is_string();
        if may_be_null {
            kind[0]["type"] = json!([kind[0]["type"], "null"]);
        }
        if let Some(target) = target {
            table["references"][name] = format!("{target} restrict").into();
        }
        if is_required && target.is_none() && rng.random_bool(0.5) {
            kind[0]["default"] = kind[1][0].clone();
        }
        table["schema"]["properties"][name] = kind[0].take();
        required.extend(is_required.then_some(name));
        for record in &mut records {
            if is_required || rng.random_bool(0.8) {
                record[name] = if may_be_null && rng.random_bool(0.3) { Value::Null } else { pick(rng, &kind[1]) };
            }
        }
    }
    table["schema"]["required"] = required.into();
    table["schema"]["additionalProperties"] = rng.random_bool(0.5).into();
    (table, records)
}

#[tokio::test]
async fn an_export_imports_as_the_same_text_on_random_schemas() -> Result<()> {
    let site = Site::start().await?;
    for seed in 0..6 {
        let mut rng = StdRng::seed_from_u64(seed);
        let (from, to, format) = (format!("from{seed}"), format!("to{seed}"), ["json", "jsonl"][seed as usize % 2]);
        let [(a, in_a), (b, in_b)] = TABLES.map(|name| table(&mut rng, name));
        // The originals are written without their references, so that their order does not matter.
        let plain = |table: &Value| json!({"schema": table["schema"], "fields": table["fields"]});
        site.call("db/SetSchema", json!({"database": from, "tables": {"a": plain(&a), "b": plain(&b)}})).await?;
        site.call("db/SetSchema", json!({"database": to, "tables": {"a": a, "b": b}})).await?;
        let export = |database: &str, name: &str| {
            let table = format!("{database}/{name}");
            anyhow::Ok(run_cli(&site.node, &["db", "export", &table, "--format", format])?.out)
        };
        let mut files = vec![];
        for (name, records) in TABLES.into_iter().zip([in_a, in_b]) {
            let writes: Value = records.iter().map(|record| json!({"record": record})).collect();
            site.call("db/Batch", json!({"table": format!("{from}/{name}"), "writes": writes})).await?;
            files.push(export(&from, name)?);
        }
        let import = |at: usize| site.import(&format!("{to}/{}", TABLES[at]), "rows.txt", &files[at], &[]);
        import(1)?;
        for at in [0, 1] {
            let output = import(at)?;
            assert_eq!(output.code, Some(0), "seed {seed}: {output:?}");
            assert_eq!(export(&to, TABLES[at])?, files[at], "seed {seed}");
        }
    }
    site.node.check_no_panic()
}
