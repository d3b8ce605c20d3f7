//! PocketBase, with the collections and hooks in `benchmarks/pocketbase`, one user and one superuser.
//!
//! It has typed columns, syncs no commit and stores no request id. Its log of requests is off. It contacts other servers
//! only for updates, certificates, mail, OAuth and S3, and none of those is used here.

use super::call::Server;
use super::sqlite::{Sqlite, write_csv};
use super::{Http, records};
use crate::Bench;
use crate::load::{RecordCall, Writer};
use crate::processes::{Process, free_address};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// The user's id in the cases that share no data with Commons. It is as long as one of Commons.
pub const USER: &str = "00000000-0000-4000-8000-000000000000";
const FILES: [(&str, &str, &str); 2] = [
    ("pb_migrations", "1_schema.js", include_str!("../../pocketbase/schema.js")),
    ("pb_hooks", "main.pb.js", include_str!("../../pocketbase/hooks.js")),
];

pub struct PocketBase {
    pub process: Process,
    at: SocketAddr,
    user_token: String,
    superuser_token: String,
    database: PathBuf,
}

pub struct Caller(Http);

impl PocketBase {
    /// Starts a server whose user has the id `user`.
    pub async fn start(bench: &Bench, user: &str) -> Result<PocketBase> {
        let (folder, at) = (bench.scratch.folder("pocketbase")?, free_address()?);
        for (directory, name, code) in FILES {
            std::fs::create_dir(folder.join(directory))?;
            std::fs::write(folder.join(directory).join(name), code)?;
        }
        let words = format!("serve --http {at} --dir pb_data --hooksWatch=false --automigrate=false");
        let mut process = Process::start(&folder, "pocketbase", words.split(' '))?;
        process.listens(at).await?;
        let database = folder.join("pb_data/data.db");
        Sqlite::open(&database)?.run(&format!("UPDATE users SET id = '{user}';"))?;
        let user_token = sign_in(at, "users").await?;
        let superuser_token = sign_in(at, "_superusers").await?;
        Ok(PocketBase { process, at, user_token, superuser_token, database })
    }

    /// Starts a server with the tasks of [`records::Records`]. [`USER`] owns the task `t0`.
    pub async fn with_tasks(bench: &Bench, count: u64) -> Result<PocketBase> {
        let peer = PocketBase::start(bench, USER).await?;
        let file = bench.scratch.folder("tasks")?.join("tasks.csv");
        let fields = ["id", "owner", "status", "score", "title"];
        let task = |n| {
            let mut task = records::task(&records::owner_of(n, USER), n);
            task["id"] = format!("t{n}").into();
            task
        };
        write_csv(&file, &fields, (0..count).map(task))?;
        peer.import("tasks", &fields, &file)?;
        Ok(peer)
    }

    /// Loads a CSV file straight into the server's database, which is much faster than its API.
    pub fn import(&self, collection: &str, fields: &[&str], file: &Path) -> Result<()> {
        let (file, fields) = (file.display(), fields.join(", "));
        let script = format!(
            ".import --csv --schema temp '{file}' imported
             INSERT INTO {collection} ({fields}) SELECT {fields} FROM imported;
             PRAGMA wal_checkpoint(TRUNCATE);"
        );
        Sqlite::open(&self.database)?.run(&script).map(drop)
    }

    pub fn as_user(&self) -> Server<'_> {
        Server { process: &self.process, at: self.at, token: &self.user_token }
    }

    pub fn as_superuser(&self) -> Server<'_> {
        Server { token: &self.superuser_token, ..self.as_user() }
    }

    pub async fn caller(&self) -> Result<Caller> {
        self.as_user().connect().await.map(Caller)
    }
}

async fn sign_in(at: SocketAddr, collection: &str) -> Result<String> {
    let request = json!({"identity": "ann@example.com", "password": "a long password"});
    let mut http = Http::connect(at, "").await?;
    let path = format!("/api/collections/{collection}/auth-with-password");
    let reply: Value = serde_json::from_slice(http.post(format_args!("{path}"), format_args!("{request}")).await?)?;
    Ok(reply["token"].as_str().context("the reply has no token")?.into())
}

impl Writer for Caller {
    async fn call_records(&mut self, call: RecordCall, chance: u64) -> Result<()> {
        ensure!(matches!(call, RecordCall::Create), "PocketBase is compared only in creating records");
        let task = records::task(USER, chance);
        let reply = self.0.post(format_args!("/api/collections/tasks/records"), format_args!("{task}")).await?;
        let reply = str::from_utf8(reply)?;
        ensure!(reply.contains(USER), "PocketBase answered {reply}");
        Ok(())
    }
}
