//! The content of file fields travels in a folder beside the records.

use super::*;
use std::fs;

#[tokio::test]
async fn an_export_and_an_import_bring_files_and_keep_numbers() -> Result<()> {
    let site = Site::start().await?;
    let jobs = json!({"files": {"photos": {"max": 3}}, "numbers": {"number": {"format": "{n:03}"}},
        "schema": {"properties": {"title": {"type": "string"}}}});
    for database in ["from", "to"] {
        site.call("db/SetSchema", json!({"database": database, "tables": {"jobs": jobs}})).await?;
    }
    // The second file is too large for `db.StoreFile`.
    let large = Vec::from_iter((0..(10 << 20) + 1).map(|at: u32| (at % 251) as u8));
    for (path, content) in [("a/small.txt", &b"hi"[..]), ("b/large.bin", &large)] {
        fs::create_dir_all(site.path(&format!("in.jsonl.files/{}", &path[..1])))?;
        fs::write(site.path(&format!("in.jsonl.files/{path}")), content)?;
    }
    let rows = |title: Value| {
        let small = json!({"id": "1", "number": "007", "title": title, "photos": [{"id": "a", "name": "small.txt"}]});
        format!("{small}\n{}\n", json!({"id": "2", "photos": [{"id": "b", "name": "large.bin"}]}))
    };
    // The first row fails after its upload, as the rows of an interrupted import do.
    assert_eq!(site.import("from/jobs", "in.jsonl", &rows(json!([])), &[])?.json()?["failed"], 1);
    assert_eq!(site.import("from/jobs", "in.jsonl", &rows(json!("a")), &[])?.json()?["imported"], 1);
    assert_eq!(site.run("db export from/jobs out.csv", 0)?.json()?, json!({"exported": 2, "files": 2}));
    let records = site.records("from/jobs")?;
    let exported = |at: usize| {
        let [id, name] = ["id", "name"].map(|key| records[at]["photos"][0][key].as_str().unwrap_or_default());
        site.path(&format!("out.csv.files/{id}/{name}"))
    };
    assert!(fs::read(exported(0))? == large && fs::read(exported(1))? == b"hi", "{records}");
    mentions(&site.run("db export from/jobs", 0)?, &["the content is left out (2 in all)"]);

    fs::remove_file(exported(0))?;
    mentions(
        &site.run("db import to/jobs out.csv", 1)?,
        &["line 2: photos: the database does not have the file large.bin"],
    );
    let copy = site.records("to/jobs")?[0].take();
    assert_eq!(copy["number"], "007");
    let read = json!({"table": "to/jobs", "id": "1", "file": copy["photos"][0]["id"]});
    assert_eq!(site.call("db/ReadFile", read).await?["content"], "aGk=");

    // The files of the earlier run have gone with their database.
    site.call("db/DropDatabase", json!({"database": "to"})).await?;
    site.call("db/SetSchema", json!({"database": "to", "tables": {"jobs": jobs}})).await?;
    assert_eq!(site.run("db import to/jobs out.csv", 1)?.json()?["imported"], 1);

    site.call("db/Delete", json!({"table": "from/jobs", "id": "2"})).await?;
    site.run("db export from/jobs out.csv", 0)?;
    assert_eq!(fs::read_dir(site.path("out.csv.files"))?.count(), 1);
    fs::write(site.path("out.csv.files/mine.txt"), "")?;
    mentions(&site.run("db export from/jobs out.csv", 2)?, &["holds something else"]);
    site.node.check_no_panic()
}
