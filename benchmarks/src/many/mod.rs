//! Measures the CPU time of work on many records, at two sizes, beside SQLite and PocketBase with typed columns.
//!
//! All three load the same CSV file. One caller uses HTTP, and a signed-in user owns a tenth of the records. The time of
//! Commons includes its child processes, and after writes also the compaction that follows. SQLite has no requests to
//! parse and checks no rule. PocketBase searches with `LIKE`, and ranks nothing.

mod reads;

use crate::Bench;
use crate::machine::CpuTime;
use crate::report::{Figure, figure};
use crate::stores::call::{Call, Server};
use crate::stores::pocketbase::PocketBase;
use crate::stores::sqlite::{Sqlite, write_csv};
use crate::stores::{Commons, records};
use anyhow::{Context, Result};
use reads::{Read, TABLE};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const RECORDS_MAX: u64 = 1_000_000;
const OWNERS: u64 = 10;
const WORDS_PER_NOTE: u64 = 12;
const VOCABULARY: f64 = 5000.0;
const FIELDS: [&str; 5] = ["id", "owner", "folder", "score", "text"];
const PROJECT: &str = r#"[databases.app.tables.notes]
schema.properties = { owner.type = "string", folder.type = "string", score.type = "integer", text.type = "string" }
rules.read = "owner == $user"
indexes = [{ fields = ["owner"] }]
"#;
const SCHEMA: &str = "CREATE TABLE notes (id TEXT PRIMARY KEY, owner TEXT, folder TEXT, score INTEGER, text TEXT);
                      CREATE INDEX by_owner ON notes (owner);";
const FTS: &str = "CREATE VIRTUAL TABLE words USING fts5(text, content = notes);
                   INSERT INTO words (words) VALUES ('rebuild');";

/// Returns a text whose words follow Zipf's law. No word is part of another, so `LIKE` finds what a text index finds.
pub fn text() -> String {
    let word = |_| format!("word{}x", VOCABULARY.powf(rand::random()) as u64);
    Vec::from_iter((0..WORDS_PER_NOTE).map(word)).join(" ")
}

fn note(n: u64, user: &str) -> Value {
    let owner = if n.is_multiple_of(OWNERS) { user.into() } else { format!("user-{}", n % OWNERS) };
    let score = rand::random_range(0..10_000);
    json!({"id": format!("n{n}"), "owner": owner, "folder": format!("f{}", n / 100), "score": score, "text": text()})
}

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let (most, mut figures) = (bench.args.keys.min(RECORDS_MAX), vec![]);
    for count in [most / 10, most] {
        let mut sides = Sides::start(bench, binary, count).await?;
        sides.import().await?;
        let index = Call::post("/v1/db/CreateIndex", &json!({"table": TABLE, "field": "folder"}));
        sides.build("building an index", index, "CREATE INDEX by_folder ON notes (folder);").await?;
        let words = Call::post("/v1/db/ConfigureSearch", &json!({"table": TABLE, "fields": ["text"]}));
        sides.build("building a text index", words, FTS).await?;
        for read in reads::all(&sides.user) {
            let what = read.what;
            sides.read(read, bench.args.round).await.context(what)?;
        }
        sides.export().await?;
        figures.append(&mut sides.figures);
    }
    Ok(figures)
}

struct Sides {
    ours: Commons,
    sqlite: Sqlite,
    pocketbase: PocketBase,
    user: String,
    count: u64,
    /// The directory of the CSV file, the export and the backup.
    folder: PathBuf,
    figures: Vec<Figure>,
}

impl Sides {
    async fn start(bench: &Bench, binary: &Path, count: u64) -> Result<Sides> {
        let ours = Commons::start(bench, binary, 1).await?;
        ours.push(bench, PROJECT, &[]).await?;
        let (user, _) = records::sign_up(&ours).await?;
        let folder = bench.scratch.folder("many")?.canonicalize()?;
        let mut sqlite = Sqlite::open(&folder.join("app.db"))?;
        sqlite.run(SCHEMA)?;
        let pocketbase = PocketBase::start(bench, &user).await?;
        Ok(Sides { ours, sqlite, pocketbase, user, count, folder, figures: vec![] })
    }

    fn report(&mut self, what: String, value: f64) {
        self.figures.push(figure("many", format!("{what}, {} records", self.count), value));
    }

    /// Reports milliseconds of CPU time.
    fn compare(&mut self, what: &str, ours: f64, peers: &[(&str, f64)]) {
        self.report(format!("ms of CPU time for {what}"), ours);
        for (peer, theirs) in peers {
            self.report(format!("ms of {peer} for {what}"), *theirs);
            self.report(format!("× {peer}'s time for {what}"), ours / theirs);
        }
    }

    /// Runs a script at least once, and repeats it for `length`. Returns its output and its milliseconds of CPU time.
    fn time_sqlite(&mut self, script: &str, length: Duration) -> Result<(Vec<String>, f64)> {
        let (began, before) = (Instant::now(), self.sqlite.cpu_time()?);
        let (output, mut runs) = (self.sqlite.run(script)?, 1);
        while began.elapsed() < length {
            self.sqlite.run(script)?;
            runs += 1;
        }
        Ok((output, ((self.sqlite.cpu_time()? - before) / runs).as_secs_f64() * 1e3))
    }

    /// Runs a command of Commons that ends with a path. Returns the milliseconds of the node, and reports the command's.
    async fn time_command(&mut self, what: &str, token: &str, words: &[&str], path: &Path) -> Result<f64> {
        let (before, commands_before) = (self.ours.called().process.cpu_time(), CpuTime::of_own_children()?);
        self.ours.run(token, words, path)?;
        let command = CpuTime::of_own_children()?.since(commands_before).all();
        self.report(format!("ms of the command's own process for {what}"), command.as_secs_f64() * 1e3);
        self.ours.cpu_ms_until_compacted(before).await
    }

    async fn import(&mut self) -> Result<()> {
        let (what, file) = ("importing a CSV file", self.folder.join("notes.csv"));
        write_csv(&file, &FIELDS, (0..self.count).map(|n| note(n, &self.user)))?;
        self.pocketbase.import("notes", &FIELDS, &file)?;
        let token = self.ours.account_token.clone();
        let ours = self.time_command(what, &token, &["db", "import", TABLE], &file).await?;
        let count = Call::post("/v1/db/Count", &json!({"table": TABLE})).expecting("/count", self.count);
        count.send(&mut self.ours.http().await?).await?;
        let import = format!(".import --csv --skip 1 '{}' notes", file.display());
        let (_, theirs) = self.time_sqlite(&import, Duration::ZERO)?;
        self.compare(what, ours, &[("SQLite", theirs)]);
        Ok(())
    }

    async fn build(&mut self, what: &str, call: Call, sql: &str) -> Result<()> {
        let before = self.ours.called().process.cpu_time();
        call.send(&mut self.ours.http().await?).await?;
        let ours = self.ours.cpu_ms_until_compacted(before).await?;
        let (_, theirs) = self.time_sqlite(sql, Duration::ZERO)?;
        self.compare(what, ours, &[("SQLite", theirs)]);
        Ok(())
    }

    async fn read(&mut self, read: Read, length: Duration) -> Result<()> {
        let (output, sqlite) = self.time_sqlite(&read.sql, length)?;
        let expected: u64 = output.first().map_or(Ok(0), |line| line.parse())?;
        let mut peers = vec![("SQLite", sqlite)];
        if let Some((call, answer)) = read.pocketbase {
            let peer = if read.is_end_user { self.pocketbase.as_user() } else { self.pocketbase.as_superuser() };
            peers.push(("PocketBase", call.expecting(answer, expected).cpu_ms(peer, 1, length).await?));
        }
        // With a million records, a run takes longer than an access token lasts.
        let access_token = records::sign_in(&self.ours).await?;
        let token = if read.is_end_user { &access_token } else { &self.ours.account_token };
        let (call, answer) = read.ours;
        let ours = call.expecting(answer, expected).cpu_ms(Server::of(&self.ours, token), 1, length).await?;
        self.compare(read.what, ours, &peers);
        Ok(())
    }

    async fn export(&mut self) -> Result<()> {
        let commands = [("export", ["export", "--account", "bench"]), ("backup", ["backup", "create", "--to"])];
        let (token, mut sizes) = (self.ours.token.clone(), vec![]);
        for (name, words) in commands {
            let (what, folder) = (format!("the {name}"), self.folder.join(name));
            let ours = self.time_command(&what, &token, &words, &folder).await?;
            self.compare(&what, ours, &[]);
            let mib = bytes_in(&folder)? as f64 / f64::from(1 << 20);
            self.report(format!("MiB in {what}"), mib);
            sizes.push(mib);
            std::fs::remove_dir_all(folder)?;
        }
        self.report("× the backup's size for the export".into(), sizes[0] / sizes[1]);
        Ok(())
    }
}

/// Returns the length of a file, or that of all files below a directory.
fn bytes_in(path: &Path) -> Result<u64> {
    if !path.is_dir() {
        return Ok(path.metadata()?.len());
    }
    path.read_dir()?.map(|entry| bytes_in(&entry?.path())).sum()
}
