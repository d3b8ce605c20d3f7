//! Measures the CPU time of work on many records, at two sizes, beside SQLite with typed columns in this process.
//!
//! One caller uses HTTP, and a signed-in user owns a tenth of the records. The time of Commons includes its child
//! processes, and for an index also the compaction that follows. SQLite has no requests to parse and checks no rule.

use crate::Bench;
use crate::machine::CpuTime;
use crate::processes::until;
use crate::report::{Figure, figure};
use crate::stores::{Commons, Http, records};
use anyhow::{Context, Result, ensure};
use client::Client;
use rusqlite::Connection;
use serde_json::{Value, json};
use std::path::Path;
use std::time::{Duration, Instant};

const RECORDS_MAX: u64 = 1_000_000;
const BATCH: u64 = 100;
const OWNERS: u64 = 10;
const TABLE: &str = "app/notes";
const WORDS_PER_NOTE: u64 = 12;
const VOCABULARY: f64 = 5000.0;

/// A read, and the SQL that gives the same answer. That is a number, which `answer` finds in the reply.
struct Read {
    what: &'static str,
    is_end_user: bool,
    endpoint: &'static str,
    request: Value,
    answer: &'static str,
    sql: String,
}

fn reads(user: &str) -> Vec<Read> {
    let read = |what, endpoint, mut request: Value, answer, sql: &str| {
        request["table"] = TABLE.into();
        Read { what, is_end_user: false, endpoint, request, answer, sql: sql.into() }
    };
    let in_sql = |what, sql: &str| Read {
        request: json!({"database": "app", "sql": sql}),
        ..read(what, "Sql", json!({}), "/rows/0/0", sql)
    };
    let of_user = |read| Read { is_end_user: true, ..read };
    let search = |condition: &str| {
        format!(
            "SELECT count(*) OVER () FROM words JOIN notes ON notes.rowid = words.rowid \
             WHERE words MATCH 'word3' {condition} ORDER BY rank LIMIT 25"
        )
    };
    let low = json!({"query": "score < 1000"});
    let best = "SELECT score FROM notes ORDER BY score DESC LIMIT 25";
    let sorted = json!({"orderBy": "score", "order": "desc"});
    let own = format!("owner = '{user}'");
    vec![
        in_sql("SQL for one record by its id", "SELECT score FROM notes WHERE id = 'n77'"),
        in_sql("SQL for one folder by an index", "SELECT sum(score) FROM notes WHERE folder = 'f3'"),
        read("a count without an index", "Count", low, "/count", "SELECT count(*) FROM notes WHERE score < 1000"),
        read("a sort without an index", "Read", sorted, "/records/0/score", best),
        of_user(read(
            "a user's count",
            "Count",
            json!({}),
            "/count",
            &format!("SELECT count(*) FROM notes WHERE {own}"),
        )),
        read("a search for a common word", "Search", json!({"text": "word3"}), "/total", &search("")),
        of_user(read("a user's search", "Search", json!({"text": "word3"}), "/total", &search(&format!("AND {own}")))),
    ]
}

/// The frequencies of the words follow Zipf's law.
fn note(n: u64, user: &str) -> Value {
    let word = |_| format!("word{}", VOCABULARY.powf(rand::random()) as u64);
    let owner = if n.is_multiple_of(OWNERS) { user.into() } else { format!("user-{}", n % OWNERS) };
    let text = Vec::from_iter((0..WORDS_PER_NOTE).map(word)).join(" ");
    json!({"owner": owner, "folder": format!("f{}", n / 100), "score": rand::random_range(0..10_000), "text": text})
}

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let (most, mut figures) = (bench.args.keys.min(RECORDS_MAX), vec![]);
    for count in [most / 10, most] {
        for (what, [ours, theirs]) in Sides::start(bench, binary, count).await?.measure(bench).await? {
            figures.push(figure("many", format!("ms of CPU time for {what}, {count} records"), ours));
            figures.push(figure("many", format!("× SQLite's time for {what}, {count} records"), ours / theirs));
        }
    }
    Ok(figures)
}

struct Sides {
    ours: Commons,
    client: Client,
    peer: Connection,
    user: String,
    access_token: String,
}

impl Sides {
    async fn start(bench: &Bench, binary: &Path, count: u64) -> Result<Sides> {
        let ours = Commons::start(bench, binary, 1).await?;
        let (user, access_token) = records::sign_up(&ours).await?;
        let client = ours.client(&ours.account_token).await?.with_deadline(Duration::from_secs(60));
        let text = json!({"type": "string"});
        let fields = json!({"owner": text, "folder": text, "score": {"type": "integer"}, "text": text});
        let indexes = json!([{"fields": ["owner"]}]);
        let notes = json!({"schema": {"properties": fields}, "rules": {"read": "owner == $user"}, "indexes": indexes});
        client.call_json("db", "SetSchema", &json!({"database": "app", "tables": {"notes": notes}})).await?;
        let peer = Connection::open(bench.scratch.folder("sqlite")?.join("app.db"))?;
        peer.execute_batch(
            "CREATE TABLE notes (id TEXT PRIMARY KEY, owner TEXT, folder TEXT, score INTEGER, text TEXT);
             CREATE INDEX by_owner ON notes (owner); BEGIN",
        )?;
        let insert = "INSERT INTO notes VALUES (?1, ?2 ->> 'owner', ?2 ->> 'folder', ?2 ->> 'score', ?2 ->> 'text')";
        for first in (0..count).step_by(BATCH as usize) {
            let mut writes = vec![];
            for n in first..count.min(first + BATCH) {
                let (id, record) = (format!("n{n}"), note(n, &user));
                peer.execute(insert, (&id, record.to_string()))?;
                writes.push(json!({"id": id, "record": record}));
            }
            client.call_json("db", "Batch", &json!({"table": TABLE, "writes": writes})).await?;
        }
        peer.execute_batch("COMMIT")?;
        until(async || ours.ensure_compacted().await).await?;
        Ok(Sides { ours, client, peer, user, access_token })
    }

    /// Returns the milliseconds that each kind of work takes in Commons and in SQLite.
    async fn measure(&self, bench: &Bench) -> Result<Vec<(&'static str, [f64; 2])>> {
        let index = ("CreateIndex", json!({"table": TABLE, "field": "folder"}));
        let words = ("ConfigureSearch", json!({"table": TABLE, "fields": ["text"]}));
        let fts = "CREATE VIRTUAL TABLE words USING fts5(text, content = notes); INSERT INTO words (words) VALUES ('rebuild')";
        let mut times = vec![
            ("building an index", self.build(index, "CREATE INDEX by_folder ON notes (folder)").await?),
            ("building a text index", self.build(words, fts).await?),
        ];
        for read in reads(&self.user) {
            times.push((read.what, self.read(&read, bench.args.round).await.context(read.what)?));
        }
        Ok(times)
    }

    async fn build(&self, (endpoint, request): (&str, Value), sql: &str) -> Result<[f64; 2]> {
        let before = self.cpu_time()?;
        self.client.call_json("db", endpoint, &request).await?;
        while self.ours.ensure_compacted().await.is_err() {}
        let (ours, began) = (self.cpu_time()? - before, Instant::now());
        self.peer.execute_batch(sql)?;
        Ok([ours, began.elapsed()].map(|time| time.as_secs_f64() * 1e3))
    }

    async fn read(&self, read: &Read, length: Duration) -> Result<[f64; 2]> {
        let (mut statement, mut expected) = (self.peer.prepare(&read.sql)?, vec![]);
        let (began, mut peer_calls) = (Instant::now(), 0);
        while began.elapsed() < length {
            expected = statement.query_map([], |row| row.get(0))?.collect::<rusqlite::Result<Vec<i64>>>()?;
            peer_calls += 1;
        }
        let (theirs, expected) = (began.elapsed() / peer_calls, json!(expected.first().unwrap_or(&0)));

        let token = if read.is_end_user { &self.access_token } else { &self.ours.account_token };
        let mut http = Http::connect(self.ours.called().http, token).await?;
        let mut call = async || {
            let reply = http.post(format_args!("/v1/db/{}", read.endpoint), format_args!("{}", read.request)).await?;
            let reply: Value = serde_json::from_slice(reply)?;
            ensure!(reply.pointer(read.answer) == Some(&expected), "SQLite answered {expected}, and Commons {reply}");
            Ok(())
        };
        call().await?;
        let (began, before, mut calls) = (Instant::now(), self.cpu_time()?, 0);
        while began.elapsed() < length {
            call().await?;
            calls += 1;
        }
        Ok([(self.cpu_time()? - before) / calls, theirs].map(|time| time.as_secs_f64() * 1e3))
    }

    fn cpu_time(&self) -> Result<Duration> {
        CpuTime::with_children(self.ours.called().process.pid())
    }
}
