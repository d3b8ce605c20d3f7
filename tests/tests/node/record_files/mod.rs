//! The commands `import` and `export` of `commons db` and `commons user`.

mod dumps;
mod file_fields;
mod pocketbase;
mod round_trip;
mod sqlite;
mod users;
mod values;
mod workbooks;

use anyhow::Result;
use serde_json::{Value, json};
use std::process::{Command, Stdio};
use std::time::Duration;
use tests::backups::run_cli;
use tests::cli::CommandOutput;
use tests::place::TempDir;
use tests::{Node, Setup, Verb, binary, wait};

/// The bcrypt hash of "a long password".
const HASH: &str = "$2a$04$abcdefghijklmnopqrstuunJ0u00SLiuoTA7qEltWZhxMUdJFZu5q";

struct Site {
    node: Node,
    temp_dir: TempDir,
}

impl Site {
    async fn start() -> Result<Site> {
        let site = Site { node: Setup::new(Verb::Start)?.start().await?, temp_dir: TempDir::new()? };
        let people = json!({
            "schema": {"required": ["name"], "properties": {
                "name": {"type": "string"}, "zip": {"type": "string"}, "n": {"type": "integer"}, "tags": {"type": "array"}}},
            "references": {"team": "teams restrict"},
            "indexes": [{"fields": ["n"], "unique": true}],
        });
        let tables = json!({"teams": {}, "people": people, "copy": people});
        site.call("db/SetSchema", json!({"database": "app", "tables": tables})).await?;
        site.call("db/Create", json!({"table": "app/teams", "record": {"id": "7"}})).await?;
        Ok(site)
    }

    async fn call(&self, endpoint: &str, body: Value) -> Result<Value> {
        self.node.caller().call(&format!("/v1/{endpoint}"), &body).await?.done()
    }

    fn path(&self, name: &str) -> String {
        self.temp_dir.path().join(name).display().to_string()
    }

    fn import(&self, table: &str, name: &str, content: &str, flags: &[&str]) -> Result<CommandOutput> {
        std::fs::write(self.path(name), content)?;
        run_cli(&self.node, &[&["db", "import", table, &self.path(name), "-o", "json"], flags].concat())
    }

    fn records(&self, table: &str) -> Result<Value> {
        run_cli(&self.node, &["db", "export", table, "--format", "json"])?.json()
    }
}

#[track_caller]
fn mentions(output: &CommandOutput, texts: &[&str]) {
    for text in texts {
        assert!(output.err.contains(text), "no {text:?} in {output:?}");
    }
}

#[tokio::test]
async fn bad_rows_are_reported_and_an_export_imports_as_the_same_records() -> Result<()> {
    let site = Site::start().await?;
    let huge = "x".repeat(300 << 10);
    let file = format!(
        "ID,Name,Zip,N,Team,Tags\na,=1+1,01234,1,7,\"[\"\"-x\"\"]\"\nb,\"two\nlines\",,2,,\nc,Cy,,1,,\nd,,,4,,\n\
         e,Ed,,5,8,\na,Al,,6,,\nf,{huge},,7,,\ng,'Tis,,25000000000000000001,,\n"
    );
    let output = site.import("app/people", "people.csv", &file, &[])?;
    assert_eq!(
        (output.code, output.json()?),
        (Some(1), json!({"imported": 3, "existing": 0, "failed": 5})),
        "{output:?}"
    );
    let lines: Vec<_> = output.err.lines().filter_map(|line| line.strip_prefix("line ")?.split_once(':')).collect();
    assert_eq!(lines.iter().map(|(line, _)| *line).collect::<Vec<_>>(), ["5", "6", "7", "8", "9"], "{output:?}");
    let people = site.records("app/people")?;
    assert_eq!(people[0], json!({"id": "a", "name": "=1+1", "zip": "01234", "n": 1, "team": "7", "tags": ["-x"]}));

    for name in ["out.csv", "out.json", "out.jsonl"] {
        assert_eq!(run_cli(&site.node, &["db", "export", "app/people", &site.path(name)])?.out, "exported: 3\n");
        let exported = std::fs::read_to_string(site.path(name))?;
        assert!(exported.contains("25000000000000000001"), "{exported}");
        assert_eq!(exported.contains("\"'=1+1\""), name == "out.csv", "{exported}");
        assert_eq!(site.import("app/copy", name, &exported, &[])?.code, Some(0));
        assert_eq!(site.records("app/copy")?, people, "{name}");
        site.call("db/Truncate", json!({"table": "app/copy"})).await?;
    }

    // A malformed file imports nothing, and a failed export leaves the existing output file unchanged.
    let broken = site.import("app/copy", "broken.csv", "id,name\nx,X\ny,\"Y\n", &[])?;
    assert!(broken.code == Some(2) && broken.err.contains("line 3: a quote is never closed"), "{broken:?}");
    let misspelt = site.import("app/copy", "map.csv", "id,name,zip\nx,X,1\n", &["--map", "zpi="])?;
    assert!(misspelt.code == Some(2) && misspelt.err.contains("no such column"), "{misspelt:?}");
    assert_eq!(site.records("app/copy")?, json!([]));
    assert_eq!(
        run_cli(&site.node, &["db", "export", "app/people", &site.path("out.json"), "--query", "=="])?.code,
        Some(1)
    );
    assert_eq!(serde_json::from_str::<Value>(&std::fs::read_to_string(site.path("out.json"))?)?, people);

    for (flags, name) in [(&[][..], "=1+1"), (&["--update"], "New")] {
        site.import("app/people", "change.csv", "id,name\na,New\n", flags)?;
        assert_eq!(site.records("app/people")?[0]["name"], name);
    }

    let users = json!([
        {"id": "u1", "email": "kim@example.com", "password": HASH, "verified": 1, "created": "2022-01-01 10:00:00.123Z"},
        {"id": "u2", "email": "no address", "password": "", "verified": 0, "tokenKey": "secret"},
    ]);
    std::fs::write(site.path("users.json"), users.to_string())?;
    for (imported, existing) in [(1, 0), (0, 1)] {
        let output = run_cli(&site.node, &["user", "import", &site.path("users.json"), "-o", "json"])?;
        assert_eq!(output.json()?, json!({"imported": imported, "existing": existing, "failed": 1}), "{output:?}");
    }
    site.call("user/Login", json!({"email": "kim@example.com", "password": "a long password"})).await?;
    let kim = site.call("user/Read", json!({"id": "u1"})).await?["account"].take();
    assert_eq!((&kim["verified"], &kim["created"]), (&json!(true), &json!("1641031200")), "{kim}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_killed_import_resumes_without_duplicates() -> Result<()> {
    let site = Site::start().await?;
    // The rows have no ids, and each occurs three times.
    let rows: String = (0..10_200).map(|n| format!("{}\n", n % 3400)).collect();
    std::fs::write(site.path("log.csv"), format!("n\n{rows}"))?;
    let (node, token) = (site.node.listen().to_string(), site.node.token().unwrap_or_default());
    let args = ["--node", &node, "--token", &token, "db", "import", "log", &site.path("log.csv")];
    let mut first = Command::new(binary::commons()?).args(args).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    let count = async || anyhow::Ok(site.call("db/Count", json!({"table": "log"})).await?["count"].as_u64());
    let began = wait::until("the first rows", Duration::from_secs(60), async || Ok(count().await?.filter(|n| *n > 0)));
    let began = began.await;
    first.kill()?;
    first.wait()?;
    began?;

    let second = site.import("log", "log.csv", &format!("n\r\n{rows}"), &[])?.json()?;
    assert!(second["existing"].as_u64() > Some(0) && second["failed"] == 0, "{second}");
    assert_eq!(count().await?, Some(10_200));
    assert_eq!(site.call("db/Count", json!({"table": "log", "query": "n == 17"})).await?["count"], 3);
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_second_import_brings_deleted_records_back_only_on_request() -> Result<()> {
    let site = Site::start().await?;
    let tables = json!({"t": {"fields": {"at": "created_at"}, "references": {"next": "t unset"}}});
    let file = "id,next,at\na,b,2001-01-01T00:00:00Z\nb,a,2001-01-01T00:00:00Z\nc,a,\n";
    for (flags, restored) in [(&[][..], 0), (&["--restore-deleted"], 1)] {
        site.call("db/SetSchema", json!({"database": "d", "tables": tables})).await?;
        assert_eq!(site.import("d/t", "t.csv", file, flags)?.json()?["imported"], 3);
        assert_eq!(site.records("d/t")?[0], json!({"id": "a", "next": "b", "at": "2001-01-01T00:00:00Z"}));
        site.call("db/Delete", json!({"table": "d/t", "id": "c"})).await?;
        let again = site.import("d/t", "t.csv", file, flags)?;
        assert!(again.code == Some(0) && again.json()?["imported"] == restored, "{flags:?}: {again:?}");
        site.call("db/DropDatabase", json!({"database": "d"})).await?;
    }
    site.node.check_no_panic()
}
