//! `db.Sql` copies only the records that a query needs, and still gives the answer that whole tables give.

use anyhow::{Result, ensure};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use serde_json::{Value, json};
use tests::{Node, Setup, Verb};

const COLUMNS: [&str; 9] = ["id", "size", "label", "name", "n", "x", "paid", "free", "parent"];
const CONSTANTS: [&str; 17] = [
    "-1", "1", "0", "2", "'1'", "'02'", "2.0", "1.5", "'it''s'", "'A'", "'a'", "'[1]'", "true", "$one", "$a", "$minus",
    "NULL",
];

async fn start() -> Result<Node> {
    let node = Setup::new(Verb::Start)?.arg("--groups=1").start().await?;
    let table = |id: &str| {
        let properties = json!({
            "id": {"type": id}, "name": {"type": "string"}, "n": {"type": "integer"}, "x": {"type": "number"},
            "paid": {"type": "boolean"}, "free": {}, "huge": {}, "never": {},
        });
        let indexes = ["name", "n", "x", "paid", "free", "size", "label"].map(|field| json!({"fields": [field]}));
        // These types hold for no record.
        let unenforced = json!({"properties": {"size": {"type": "integer"}, "label": {"type": "string"}}});
        let schema = json!({"properties": properties, "if": {"required": ["huge", "never"]}, "then": unenforced});
        json!({"schema": schema, "indexes": indexes, "references": {"parent": "a"}})
    };
    let schema = json!({"database": "app", "tables": {"a": table("integer"), "b": table("string")}});
    node.caller().call("/v1/db/SetSchema", &schema).await?.done()?;
    let random = &mut SmallRng::seed_from_u64(1);
    let mut pick = |values: Value| values.as_array().and_then(|all| all.choose(random)).cloned();
    let mut writes = vec![];
    for (table, ids) in [("a", ["1", "2", "0", "-1", "4", "5", "6"]), ("b", ["1", "02", "2", "a", "A", "it's", "[1]"])]
    {
        for id in ids {
            let record = json!({
                "name": pick(json!(["a", "A", "1", "02", "it's", "[1]", "1.5"])),
                "size": pick(json!([1, "1", "02", "2.0", true])),
                "label": pick(json!([1, "1", true, false, 1.5, 2.0])),
                "n": pick(json!([0, 1, 2, -1])),
                "x": pick(json!([1, 2.0, 1.5, -0.0])),
                "paid": pick(json!([true, false])),
                "free": pick(json!([1, "1", true, false, 2.0, "a", [1], null])),
                "parent": if table == "a" { Some(json!("1")) } else { pick(json!(["1", "2", "0"])) },
            });
            writes.push(json!({"table": table, "id": id, "record": record}));
        }
    }
    writes[13]["record"]["huge"] = u64::MAX.into();
    node.caller().call("/v1/db/Transact", &json!({"database": "app", "writes": writes})).await?.done()?;
    Ok(node)
}

async fn ask(node: &Node, sql: &str) -> Result<Value> {
    let mut params = json!({"one": 1, "a": "a", "minus": -1, "list": [1, "a", "2"], "empty": []});
    params.as_object_mut().unwrap().retain(|name, _| sql.contains(&format!("${name}")));
    let request = json!({"database": "app", "sql": sql, "params": params}).to_string();
    node.caller().send("POST", "/v1/db/Sql", &[("Commons-Timeout-Ms", "60000")], request.as_bytes()).await?.json()
}

fn condition(random: &mut SmallRng, alias: &str) -> String {
    let column = format!("{alias}.{}", COLUMNS.choose(random).unwrap());
    let [one, other] = [(); 2].map(|()| CONSTANTS.choose(random).unwrap());
    match random.random_range(0..12) {
        0 => format!("{one} = {column}"),
        1 => format!("{column} IN ({one}, {other})"),
        2 => format!("{column} IN (SELECT value FROM json_each($list))"),
        3 => format!("NOT {column} = {one}"),
        4 => format!("{column} = {one} COLLATE NOCASE"),
        5 => format!("0 -{one} = {column}"),
        6 => format!("({} OR {})", condition(random, alias), condition(random, alias)),
        7 => format!("{} AND {}", condition(random, alias), condition(random, alias)),
        _ => format!("{column} = {one}"),
    }
}

fn query(random: &mut SmallRng) -> String {
    let [s, t] = [(); 2].map(|()| ["a", "b"].choose(random).unwrap());
    let (of_s, of_t) = (condition(random, "s"), condition(random, "t"));
    let columns = COLUMNS.join(", ");
    let join = ["JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"].choose(random).unwrap();
    match random.random_range(0..9) {
        7 => format!("SELECT s.id, t.id FROM {s} s {join} ({t} t JOIN a u ON u.id = t.parent) ON {of_t} WHERE {of_s}"),
        0 => format!("SELECT s.id, t.id FROM {s} s {join} {t} t ON {of_t} WHERE {of_s}"),
        1 => format!("SELECT s.id, t.id FROM {s} s {join} {t} t ON {of_s} AND s.n = t.n WHERE {of_t}"),
        2 => format!("SELECT s.id, (SELECT count(*) FROM {t} t WHERE {of_t}) FROM {s} s WHERE {of_s}"),
        3 => format!("SELECT s.id, 0 FROM {s} s WHERE {of_s} UNION ALL SELECT t.id, 1 FROM {t} t WHERE {of_t}"),
        4 => {
            format!("SELECT id, rank FROM (SELECT {columns}, rank() OVER (ORDER BY n) AS rank FROM {s}) s WHERE {of_s}")
        }
        5 => format!(
            "SELECT s.id, 0 FROM {s} s WHERE {of_s} AND NOT EXISTS (SELECT 1 FROM {t} t WHERE {of_t} AND t.n > s.n)"
        ),
        6 => format!("SELECT s.id, {of_s} FROM {s} s"),
        _ => format!("SELECT s.id, s.name FROM {s} s WHERE {of_s}"),
    }
}

/// `SQL_QUERIES` sets the number of queries.
#[tokio::test]
async fn generated_queries_give_the_answers_of_whole_tables() -> Result<()> {
    let node = start().await?;
    for seed in 0..std::env::var("SQL_QUERIES").map_or(Ok(80), |count| count.parse())? {
        let sql = query(&mut SmallRng::seed_from_u64(seed));
        let everything = "(SELECT count(*) FROM a) + (SELECT count(*) FROM b) > 0";
        let own = ask(&node, &format!("SELECT * FROM ({sql}) ORDER BY 1, 2")).await?;
        let whole = ask(&node, &format!("SELECT * FROM ({sql}) WHERE {everything} ORDER BY 1, 2")).await?;
        ensure!(own["rows"].is_array() && own["rows"] == whole["rows"], "{sql}: {own} instead of {whole}");
    }
    node.check_no_panic()
}

/// A query that reads `huge` fails if the record `[1]` is copied.
#[tokio::test]
async fn other_records_are_not_copied() -> Result<()> {
    let node = start().await?;
    for (rest, is_copied) in [
        ("", true),
        ("WHERE id = 'a' OR x > 9", true),
        ("WHERE id = 'it''s'", false),
        ("WHERE $a == b.id AND x = 1", false),
        ("WHERE id IN (1, $a) ORDER BY name LIMIT 1", false),
        ("WHERE id IN (SELECT value FROM json_each($list))", false),
        ("WHERE id IN (SELECT value FROM json_each($empty))", false),
        ("WHERE name = 'nobody' OR n = -77", false),
        ("JOIN (SELECT id AS other FROM a) ON other = parent WHERE parent = 6", false),
        ("WHERE id = 'a' AND n > (SELECT n FROM b WHERE id = 'A')", false),
    ] {
        let answer = ask(&node, &format!("SELECT huge FROM b {rest}")).await?;
        ensure!(answer["rows"].is_array() != is_copied, "{rest}: {answer}");
    }
    node.check_no_panic()
}
