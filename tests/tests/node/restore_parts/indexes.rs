//! An export leaves out the rows of indexes, and an import rebuilds them.

use super::*;
use flate2::read::GzDecoder;
use std::collections::BTreeSet;
use std::fs::File;

/// This is more than one command of a rebuild handles.
const RECORDS: usize = 1200;
const DERIVED: [&str; 2] = ["entries", "indexed_words"];
const WORDS: [&str; 5] = ["running", "runs", "harbour", "Crème", "sea"];

/// Fills a database that has every kind of index, and a standalone table of several parts.
async fn fill(shop: &Http) -> Result<()> {
    let indexes = json!([
        {"fields": ["code"], "unique": true},
        {"fields": ["slot"], "unique": true, "where": "score == 0"},
        {"fields": ["score", "lower(text) desc"]},
        {"fields": ["items(tags)"]},
        {"fields": ["about.size"]},
        {"fields": ["instant(at)"]},
    ]);
    let references = json!({"owner": "owners"});
    let posts = json!({"indexes": indexes, "references": references, "search": ["text"], "language": "english"});
    call(shop, "db/SetSchema", json!({"database": "app", "tables": {"owners": {}, "posts": posts}})).await?;
    call(shop, "db/Create", json!({"table": "app/owners", "record": {"id": "ann"}})).await?;
    call(shop, "db/ConfigureTable", json!({"table": "log", "split_rows": 30})).await?;
    call(shop, "db/CreateIndex", json!({"table": "log", "field": "score"})).await?;
    let write = |n: usize| {
        let text = format!("{} {} {n}", WORDS[n % 5], WORDS[n / 7 % 5]);
        let about = if n.is_multiple_of(9) { json!([{"size": n % 4}]) } else { json!({"size": n % 4}) };
        json!({"record": {
            "id": format!("p{n}"), "code": n, "slot": n, "score": n % 11, "text": text, "tags": [n % 3, n % 13],
            "about": about, "at": format!("2025-04-{:02}T09:15:00Z", 1 + n % 28), "owner": "ann",
        }})
    };
    for (table, records) in [("app/posts", RECORDS), ("log", 100)] {
        for first in (0..records).step_by(50) {
            let writes: Value = (first..first + 50).map(write).collect();
            call(shop, "db/Batch", json!({"table": table, "writes": writes})).await?;
        }
    }
    Ok(())
}

/// Returns the rows of the records and their indexes.
async fn stored_rows(site: &Site, account: &str) -> Result<BTreeSet<String>> {
    let (mut request, mut rows) = (json!({"account": account, "service": "db"}), BTreeSet::new());
    loop {
        let mut page = call(&site.node.caller(), "_/Export", request.clone()).await?;
        let is_wanted = |row: &&Value| DERIVED.iter().chain(&["records", "part"]).any(|table| row["table"] == *table);
        rows.extend(page["rows"].as_array().context("no rows")?.iter().filter(is_wanted).map(Value::to_string));
        request["cursor"] = page["cursor"].take();
        if request["cursor"] == "" {
            return Ok(rows);
        }
    }
}

async fn answers(http: &Http) -> Result<Vec<Value>> {
    let mut answers = vec![];
    for query in ["id == 'p1100'", "code > 1150", "score == 3", "tags contains 12", "about.size == 2", "owner == 'ann'"]
    {
        for table in ["app/posts", "log"] {
            let request = json!({"table": table, "query": query, "limit": 1000});
            answers.push(call(http, "db/Read", request).await?["records"].take());
        }
    }
    for text in ["run", "creme harbour", "11*"] {
        answers.push(call(http, "db/Search", json!({"table": "app/posts", "text": text})).await?["records"].take());
    }
    Ok(answers)
}

#[tokio::test]
async fn an_import_rebuilds_every_index_before_the_account_serves() -> Result<()> {
    let site = Site::start().await?;
    fill(&site.shop).await?;
    let original = wait::until("all words to be indexed", TIMEOUT, || async {
        let rows = stored_rows(&site, "shop").await?;
        Ok((rows.iter().filter(|row| row.contains("indexed_words")).count() == RECORDS).then_some(rows))
    })
    .await?;
    let export = site.node.path("export").display().to_string();
    site.run(&["export", "--account", "shop", &export])?;
    let lines = std::io::read_to_string(GzDecoder::new(File::open(format!("{export}/db/rows.jsonl.gz"))?))?;
    let count = |table: &str| lines.matches(&format!(r#"{{"table":"{table}""#)).count();
    ensure!(count("records") == RECORDS + 101 && DERIVED.map(count) == [0, 0]);

    let copy = site.node.caller().new_account("copy").await?;
    let import = ["import", &export, "--account", "copy", "--replace"];
    site.kill_after(&import, "db.RebuildIndexes")?;
    let resume = || async {
        let output = run_cli(&site.node, &["account", "resume", "copy"])?;
        Ok((!output.err.contains("is being restored")).then_some(output))
    };
    let refused = wait::until("the end of the killed command's lease", TIMEOUT, resume).await?;
    ensure!(refused.code == Some(1) && refused.err.contains("not indexed"), "{refused:?}");
    site.run(&import)?;

    ensure!(stored_rows(&site, "copy").await? == original);
    ensure!(answers(&copy).await? == answers(&site.shop).await?);
    for (endpoint, request, reason) in [
        ("Create", json!({"table": "app/posts", "record": {"code": RECORDS - 1}}), "not_unique"),
        ("Create", json!({"table": "app/posts", "record": {"id": "p0"}}), "already_exists"),
        ("Delete", json!({"table": "app/owners", "id": "ann"}), "still_referenced"),
    ] {
        let reply = copy.call(&format!("/v1/db/{endpoint}"), &request).await?.json()?;
        ensure!(reply["reason"] == reason, "{request}: {reply}");
    }
    site.node.check_no_panic()
}
