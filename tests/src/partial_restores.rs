//! Kills `commons restore --account` at chosen stages, on three nodes, and repeats it.
//!
//! The command connects through a proxy, which kills it when it sends a certain call. Afterwards every node must refuse
//! the target, or serve either all of its old data or all of the restored data.

use crate::backups::run_cli;
use crate::binary;
use crate::cluster::{Cluster, Size};
use crate::http::Http;
use crate::place::TempDir;
use anyhow::{Context, Result, bail, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(120);
const STAGES_AT_ONCE: usize = 4;

/// What a restore writes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Target {
    Account,
    /// A new account, without `--replace`.
    Copy,
    Database,
    Table,
}

/// The target, and texts that the command sends in this order. The call with the last one never arrives.
pub type Stage = (Target, &'static [&'static str]);

pub const STAGES: &[Stage] = &[
    (Target::Account, &["RecordRestore"]),
    (Target::Account, &["Update"]),
    (Target::Account, &["account.WriteNotes"]),
    (Target::Account, &["Erase"]),
    (Target::Account, &["Erase", "Import"]),
    (Target::Account, &["Erase", "sessions"]),
    (Target::Account, &["Erase", "RecordRestore"]),
    (Target::Account, &["Erase", "RecordRestore", "Update"]),
    (Target::Account, &["Erase", "RecordRestore", "RecordRestore"]),
    (Target::Copy, &["RecordRestore", "Create"]),
    (Target::Copy, &["Update"]),
    (Target::Copy, &["Erase", "sessions"]),
    (Target::Copy, &["url.Note"]),
    (Target::Copy, &["Erase", "RecordRestore", "RecordRestore"]),
    (Target::Database, &["db.BeginDatabaseRestore"]),
    (Target::Database, &["db.BeginDatabaseRestore", "Import"]),
    (Target::Database, &["ForgetReplies"]),
    (Target::Database, &["db.FinishDatabaseRestore"]),
    (Target::Database, &["db.FinishDatabaseRestore", "RecordRestore"]),
    (Target::Table, &["db.Open"]),
    (Target::Table, &["db.Open", "Import"]),
    (Target::Table, &["db.Advance"]),
    (Target::Table, &["db.Swap"]),
    (Target::Table, &["db.Swap", "RecordRestore"]),
];

/// One stage, with an account of its own.
struct Case {
    stage: Stage,
    account: String,
    http: Http,
    /// Two sessions. The second ends after the backup.
    sessions: Vec<Value>,
}

/// Runs the stages. With `kills_nodes`, a node is killed and restarted after the commands.
pub async fn killed_at(stages: &[Stage], kills_nodes: bool) -> Result<()> {
    let (mut cluster, dir) = (Cluster::start(Size { nodes: 3, groups: 3 }, None).await?, TempDir::new()?);
    cluster.settled(TIMEOUT).await?;
    let mut cases = vec![];
    for (number, stage) in stages.iter().enumerate() {
        cases.push(Case::create(&cluster, format!("shop{number}"), *stage).await?);
    }
    let backup =
        run_cli(&cluster.nodes[0], &["backup", "create", "--to", &dir.path().join("store").to_string_lossy()])?;
    ensure!(backup.code == Some(0), "{backup:?}");
    for (round, cases) in cases.chunks(STAGES_AT_ONCE).enumerate() {
        let interrupt = async |case: &Case| case.interrupt(&cluster, &dir).await.context(format!("{:?}", case.stage));
        try_join_all(cases.iter().map(|case| Box::pin(interrupt(case)))).await?;
        if kills_nodes {
            cluster.nodes[round % 3].kill()?;
            cluster.nodes[round % 3].restart().await?;
            cluster.settled(TIMEOUT).await?;
        }
        let repeat = async |case: &Case| case.repeat(&cluster, &dir).await.context(format!("{:?}", case.stage));
        try_join_all(cases.iter().map(|case| Box::pin(repeat(case)))).await?;
    }
    let restores = call(&cluster.http(0), "_/Restores", json!({})).await?;
    ensure!(restores["unfinished"] == json!([]), "{restores}");
    cluster.check_no_panic()
}

async fn call(http: &Http, endpoint: &str, body: Value) -> Result<Value> {
    http.call(&format!("/v1/{endpoint}"), &body).await?.done()
}

impl Case {
    async fn create(cluster: &Cluster, account: String, stage: Stage) -> Result<Case> {
        let mut case = Case { http: cluster.http(0).new_account(&account).await?, stage, account, sessions: vec![] };
        call(&case.http, "db/SetSchema", json!({"database": "main", "tables": {"a": {}, "b": {}}})).await?;
        call(&case.http, "url/Shorten", json!({"destinationURL": "https://example.com/"})).await?;
        let user = json!({"username": "ann", "email": "ann@example.com", "password": "correct horse battery"});
        call(&case.http, "user/Create", user.clone()).await?;
        for _ in 0..2 {
            let login = call(&case.http, "user/Login", user.clone()).await?;
            case.sessions.push(json!({"sessionId": login["session"]["id"]}));
        }
        case.write(&case.http, "before").await?;
        Ok(case)
    }

    fn is_account(&self) -> bool {
        matches!(self.stage.0, Target::Account | Target::Copy)
    }

    fn tables(&self) -> &[&str] {
        match self.stage.0 {
            Target::Database => &["main/a", "main/b"],
            Target::Table => &["orders"],
            Target::Account | Target::Copy => &["main/a", "orders"],
        }
    }

    /// Adds one to each of [`Case::counts`], once for each `id`.
    async fn write(&self, http: &Http, id: &str) -> Result<()> {
        for table in self.tables() {
            let request = json!({"table": table, "record": {"made": id}});
            http.call_with_id("/v1/db/Create", &request, &format!("{id}-{table}")).await?.done()?;
        }
        http.call_with_id("/v1/wallet/Credit", &json!({"amount": 1, "reference": id}), id).await?.done().map(drop)
    }

    /// Returns the sizes of the target's tables, and an account's balance. What refuses calls is left out.
    async fn counts(&self, http: &Http) -> Result<Vec<String>> {
        let tables = self.tables().iter().map(|table| ("/v1/db/Count", json!({"table": table}), "count"));
        let mut counts = vec![];
        for (path, body, field) in tables.chain(self.is_account().then(|| ("/v1/wallet/Balance", json!({}), "balance")))
        {
            let reply = http.call(path, &body).await?;
            if !matches!(reply.json()?["reason"].as_str(), Some("account_suspended" | "restoring")) {
                counts.push(reply.done()?[field].to_string().replace('"', ""));
            }
        }
        Ok(counts)
    }

    fn command(&self, cluster: &Cluster, dir: &TempDir, node: SocketAddr) -> Result<Command> {
        let flags = match self.stage.0 {
            Target::Account => "--replace".into(),
            Target::Copy => format!("--as {}-copy", self.account),
            Target::Database => "--database main --replace".into(),
            Target::Table => "--table orders --replace".into(),
        };
        let (mut command, first) = (Command::new(binary::commons()?), &cluster.nodes[0]);
        command.args(["restore", "--account", &self.account]).args(flags.split(' '));
        command.args(["--node", &node.to_string(), "--token", &first.token().unwrap_or_default()]);
        command.arg("--from").arg(dir.path().join("store")).arg("--scratch").arg(dir.path());
        command.arg("--secret-file").arg(first.path("secret")).stdin(Stdio::null()).kill_on_drop(true);
        command.env("COMMONS_CONFIG", "/dev/null").env("COMMONS_TEST_LOOPBACK_ONLY", "1");
        Ok(command)
    }

    async fn interrupt(&self, cluster: &Cluster, dir: &TempDir) -> Result<()> {
        self.write(&self.http, "after").await?;
        call(&self.http, "user/Logout", self.sessions[1].clone()).await?;
        let proxy = TcpListener::bind("127.0.0.1:0").await?;
        let mut child = self.command(cluster, dir, proxy.local_addr()?)?.spawn()?;
        tokio::select! {
            biased;
            reached = tokio::time::timeout(TIMEOUT, forward_until(&proxy, cluster.nodes[0].listen(), self.stage.1)) => reached??,
            status = child.wait() => bail!("the command ended before the stage: {status:?}"),
        }
        child.kill().await?;
        for node in &cluster.nodes {
            let counts = self.counts(&Http::new(node.http(), self.http.token.clone())).await?;
            ensure!(["1", "2"].iter().any(|whole| counts.iter().all(|count| count == whole)), "mixed: {counts:?}");
        }
        Ok(())
    }

    async fn repeat(&self, cluster: &Cluster, dir: &TempDir) -> Result<()> {
        let mut command = self.command(cluster, dir, cluster.nodes[1].listen())?;
        let output = tokio::time::timeout(TIMEOUT, command.output()).await??;
        ensure!(output.status.success(), "{output:?}");
        let http = match self.stage.0 {
            Target::Copy => cluster.http(0).new_token(&format!("{}-copy", self.account), &["*"]).await?,
            _ => self.http.clone(),
        };
        let all = |count| vec![count; self.tables().len() + usize::from(self.is_account())];
        for node in &cluster.nodes {
            let counts = self.counts(&Http::new(node.http(), http.token.clone())).await?;
            ensure!(counts == all("1"), "after the restore: {counts:?}");
        }
        for (id, expected) in [("before", "1"), ("after", "2"), ("after", "2")] {
            self.write(&http, id).await?;
            let counts = self.counts(&http).await?;
            ensure!(counts == all(expected), "after a retry of the calls from {id} the backup: {counts:?}");
        }
        for (session, code) in self.sessions.iter().zip([200, 404]) {
            let reply = http.call("/v1/user/ReadSession", session).await?;
            ensure!(reply.code == code, "{}", reply.text());
        }
        let links = call(&http, "url/List", json!({})).await?;
        call(&http, "url/Resolve", json!({"id": links["urlPairs"][0]["id"]})).await.map(drop)
    }
}

/// Forwards one connection to `node` until the client has sent all `texts`.
async fn forward_until(proxy: &TcpListener, node: SocketAddr, mut texts: &[&str]) -> Result<()> {
    let (mut client, mut server) = (proxy.accept().await?.0, TcpStream::connect(node).await?);
    let (mut up, mut down) = (vec![0; 1 << 16], vec![0; 1 << 16]);
    let find = |bytes: &[u8], text: &str| bytes.windows(text.len()).position(|part| part == text.as_bytes());
    loop {
        tokio::select! {
            biased;
            read = server.read(&mut down) => {
                let reply = &down[..read?];
                ensure!(!reply.is_empty(), "the node has closed the connection");
                client.write_all(reply).await?;
            }
            read = client.read(&mut up) => {
                let sent = &mut up[..read?];
                ensure!(!sent.is_empty(), "the command ended before it sent {texts:?}");
                texts = &texts[usize::from(find(sent, texts[0]).is_some())..];
                if texts.is_empty() {
                    return Ok(());
                }
                // A client that knew the nodes' addresses would bypass the proxy, so that call is misspelt.
                if let Some(at) = find(sent, "Topology") {
                    sent[at] = b'X';
                }
                server.write_all(sent).await?;
            }
        }
    }
}
