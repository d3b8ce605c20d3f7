//! `commons db import DATABASE FILE` imports a whole SQLite file.

use super::*;

/// Python ends without closing the file, so the commits of a file in WAL mode stay in its log.
const RUN_SQL: &str =
    "import os, sqlite3, sys; db = sqlite3.connect(sys.argv[1]); db.executescript(sys.argv[2]); os._exit(0)";

impl Site {
    pub(super) fn sqlite(&self, sql: &str) -> Result<()> {
        let output = Command::new("python3").args(["-c", RUN_SQL, &self.path("data.db"), sql]).output()?;
        anyhow::ensure!(output.status.success(), "{output:?}");
        Ok(())
    }

    /// Runs a command in the project's folder, and expects an exit code.
    pub(super) fn run(&self, command: &str, code: i32) -> Result<CommandOutput> {
        let (node, token) = (self.node.listen().to_string(), self.node.token().unwrap_or_default());
        let args = ["--node", &node, "--token", &token, "-o", "json"].into_iter().chain(command.split(' '));
        let output = tests::cli::commons_at(self.temp_dir.path(), args)?;
        anyhow::ensure!(output.code == Some(code), "{command}: {output:?}");
        Ok(output)
    }

    pub(super) async fn tables(&self, database: &str) -> Result<Value> {
        Ok(self.call("db/DescribeDatabase", json!({"database": database})).await?["tables"].take())
    }
}

#[tokio::test]
async fn keys_and_cycles_are_kept_and_the_import_can_be_repeated() -> Result<()> {
    let site = Site::start().await?;
    site.sqlite(
        "pragma journal_mode = wal;
        create table store (store_id integer primary key, manager int not null references staff);
        create table staff (staff_id integer primary key, store int not null references STORE (store_id));
        create table ring (id integer primary key, next int not null references ring);
        create table [Order Details] (a text, [b c] text, staff references staff on delete cascade,
            primary key (a, [b c])) without rowid;
        create table log (line text);
        with recursive n(i) as (select 1 union select i + 1 from n where i < 120)
            insert into ring select i, i % 120 + 1 from n;
        insert into store select id, id from ring; insert into staff select id, id from ring;
        insert into [Order Details] values ('x:y', 'z', 1), ('x', 'y:z', null);
        insert into log values ('same'), ('same'), (null);",
    )?;
    let project = "# Mine.\r\n[databases.d.tables.own] # Not pushed yet.";
    std::fs::write(site.path("commons.toml"), project)?;
    assert_eq!(site.run("db import d data.db", 0)?.json()?["imported"], 365);
    let written = std::fs::read_to_string(site.path("commons.toml"))?;
    assert!(written.starts_with(project), "{written}");
    let details = json!([{"id": "x:y%3Az", "a": "x", "b c": "y:z", "staff": null}, {"id": "x%3Ay:z", "a": "x:y", "b c": "z", "staff": "1"}]);
    assert_eq!(site.records("d/order_details")?, details);
    let tables = site.tables("d").await?;
    assert_eq!(tables["order_details"]["indexes"], json!([{"fields": ["a", "`b c`"], "unique": true}]));
    assert_eq!(tables["store"]["references"], json!({"manager": "staff restrict"}));
    assert_eq!(tables["ring"]["references"], json!({"next": "ring restrict"}));
    assert_eq!(site.call("db/Count", json!({"table": "d/ring", "query": "id > 99"})).await?["count"], 21);

    // This is what an import leaves if it is killed before its last tables and its deferred reference.
    let mut interrupted = tables.clone();
    interrupted["ring"]["references"] = json!({});
    site.call("db/SetSchema", json!({"database": "d", "tables": interrupted})).await?;
    site.call("db/Truncate", json!({"table": "d/log"})).await?;
    site.call("db/Delete", json!({"table": "d/order_details", "id": "x:y%3Az"})).await?;
    let again = site.run("db import d data.db", 0)?.json()?;
    assert_eq!([&again["imported"], &again["existing"], &again["deleted"]], [3, 361, 1]);
    assert_eq!(site.tables("d").await?, tables);
    assert_eq!(std::fs::read_to_string(site.path("commons.toml"))?, written);

    // Another account gets the project first, and then the rows.
    site.call("db/DropDatabase", json!({"database": "d"})).await?;
    site.run("push", 0)?;
    assert_eq!(site.run("db import d data.db", 0)?.json()?["imported"], 365);
    mentions(&site.run("push --dry-run", 0)?, &["is up to date"]);
    site.node.check_no_panic()
}

#[tokio::test]
async fn values_win_over_declarations_and_all_that_is_left_out_is_listed() -> Result<()> {
    let site = Site::start().await?;
    site.sqlite(
        r#"create table t (k text primary key, id text, n int default '7', flag boolean, picture blob, day date,
            doc json, [a.b] real, code text unique collate nocase, lost references t, other references t (code),
            twice as (n * 2) check (1));
        insert into t values ('a', 'x', 9223372036854775807, 1, x'00ff', 'soon', '{"a":[1]}', 9e999, 'A', 'z', 'B'),
            ('b', ' y', 'many', 'f', null, '2024-01-31', '2', 0.1, 'B', 'a', null);
        create unique index live on t (id) where flag and day is not null;
        create unique index odd on t (n + 1);
        create view v as select 1; create trigger g after insert on t begin select 1; end;
        create virtual table words using fts5 (body); insert into words values ('hello');
        create table times (at datetime unique default (unixepoch()));
        insert into times values ('2024-01-31'), ('2024-01-31 00:00'), ('2024-01-31T00:00:00.000'), (1706659200),
            ('2024-01-31T00:00:00Z'), ('2024-01-31 01:00:00.000 +01:00'), ('2024-01-31 00:00:00 +0000 UTC');"#,
    )?;
    let output = site.run("db import d data.db", 0)?;
    mentions(
        &output,
        &["base64", "2^53", "\"soon\"", "Infinity", "such as \"z\"", "from other to t", "formula of twice"],
    );
    mentions(&output, &["CHECK", "odd on t", "view v", "trigger g", "virtual table", "instant(at) is unique"]);
    let expected = json!([
        {"id": "a", "k": "a", "original_id": "x", "n": i64::MAX, "flag": true, "picture": "AP8=", "day": "soon", "doc": {"a": [1]},
            "a_b": "Infinity", "code": "A", "lost": "z", "other": "B", "twice": 2.0 * i64::MAX as f64},
        {"id": "b", "k": "b", "original_id": " y", "n": "many", "flag": false, "picture": null, "day": "2024-01-31", "doc": 2,
            "a_b": 0.1, "code": "B", "lost": "a", "other": null, "twice": 0},
    ]);
    assert_eq!(site.records("d/t")?, expected);
    assert_eq!(site.records("d/words")?, json!([{"id": "1", "rowid": 1, "body": "hello"}]));
    let midnight = json!({"table": "d/times", "query": "at == '2024-01-31T00:00:00Z'"});
    assert_eq!(site.call("db/Count", midnight).await?["count"], 7);
    let indexes = site.tables("d").await?["t"]["indexes"].take();
    assert_eq!(indexes[0], json!({"fields": ["k"], "unique": true}));
    assert_eq!(indexes[1], json!({"fields": ["lower(code)"], "unique": true}));
    assert_eq!(indexes[2]["where"], "flag != false and day != null");
    assert_eq!(site.run("db import d data.db --update", 0)?.json()?["existing"], 10);
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_number_becomes_a_time_only_if_the_file_or_an_option_says_how_it_counts() -> Result<()> {
    let site = Site::start().await?;
    site.sqlite(
        "create table t (id integer primary key, a datetime, b timestamp, c int, d datetime default (julianday('now')),
            day date);
        insert into t values (1, 202401310915, 731237400, 5097600000, 2460340.5, '03/04/2024'),
            (2, null, null, null, null, '25/04/2024'), (3, null, null, null, null, '');",
    )?;
    mentions(
        &site.run("db import d data.db", 0)?,
        &["a: all values stay", "pass --times", "empty text is read as null"],
    );
    let mut first = json!({"id": "1", "a": 202_401_310_915_i64, "b": 731_237_400, "c": 5_097_600_000_i64,
        "d": "2024-01-31T00:00:00.000Z", "day": "2024-04-03"});
    assert_eq!(site.records("d/t")?[0], first);

    site.sqlite("create table Z_PRIMARYKEY (a); create table Z_METADATA (a);")?;
    site.run("db import e data.db --times t.a=digits --times T.C=milliseconds", 0)?;
    for (field, time) in [("a", "2024-01-31T09:15"), ("b", "2024-03-04T09:30"), ("c", "1970-03-01T00:00")] {
        first[field] = format!("{time}:00.000Z").into();
    }
    assert_eq!(site.records("e/t")?[0], first);
    site.node.check_no_panic()
}

#[tokio::test]
async fn sqlite_decodes_its_values_and_finds_the_parents_and_keys_keep_their_names() -> Result<()> {
    let site = Site::start().await?;
    // The blobs are `jsonb('250')` and `jsonb('{"a":1}')`. The last statements give a table a collation that only its
    // own application has.
    site.sqlite(
        "create table country (code text primary key collate nocase, doc jsonb);
        create table city (n integer primary key, code references country on delete cascade);
        create table profile (city integer primary key references city);
        insert into country values ('DE', x'33323530'), ('FR', x'4c17611331');
        insert into city values (1, 'de'), (2, null); insert into profile values (1);
        create table tags (tag text primary key collate rtrim) without rowid; insert into tags values ('a');
        pragma writable_schema = on; update sqlite_schema set sql = replace(sql, 'rtrim', 'unicase');",
    )?;
    mentions(&site.run("db import d data.db", 0)?, &["de becomes the id DE"]);
    let countries = json!([{"id": "DE", "code": "DE", "doc": 250}, {"id": "FR", "code": "FR", "doc": {"a": 1}}]);
    assert_eq!(site.records("d/country")?, countries);
    assert_eq!(site.records("d/tags")?, json!([{"id": "a", "tag": "a"}]));
    let tables = site.tables("d").await?;
    assert_eq!(tables["city"]["references"], json!({"code": "country cascade"}));
    assert_eq!(tables["profile"]["indexes"], json!([{"fields": ["city"], "unique": true}]));
    let ask = async |sql: &str| site.call("db/Sql", json!({"database": "d", "sql": sql})).await;
    let inner = ask("select count(*) from city where code in (select code from country where code = 'de')").await?;
    assert_eq!(inner["rows"], json!([[1]]));
    assert!(ask("select oid from city").await.unwrap_err().to_string().contains("has no rowid"));
    let natural = ask("select count(*) from city natural join country").await.unwrap_err();
    assert!(natural.to_string().contains("USING"), "{natural}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_file_with_a_row_that_cannot_be_stored_changes_nothing() -> Result<()> {
    let site = Site::start().await?;
    site.sqlite(
        "create table people (id integer primary key, name text, scan blob);
        insert into people values (1, 'Al', null), (2, cast(x'4dfc' as text), null), (3, 'Cy', zeroblob(300000));",
    )?;
    mentions(&site.run("db import d data.db", 2)?, &["people, id 2: name", "--encoding", "id 3", "people.scan"]);
    let flags = "--encoding latin1 --map people.scan=";
    mentions(&site.run(&format!("db import app data.db {flags}"), 2)?, &["another table people"]);
    mentions(&site.run("db import app/people data.db", 2)?, &["commons db import DATABASE FILE"]);
    assert!(!std::fs::exists(site.path("commons.toml"))?);
    assert_eq!(site.call("db/ListDatabases", json!({})).await?["databases"], json!(["app"]));

    site.run(&format!("db import d data.db {flags}"), 0)?;
    assert_eq!(site.records("d/people")?[1], json!({"id": "2", "name": "Mü"}));
    site.node.check_no_panic()
}
