//! A thousand signed-in users who each watch their own records over HTTP, on the table of [`Records`].
//!
//! A write creates a record as one of the users. It counts as done once it is the next item of that user's stream.

use super::Http;
use super::records::{Records, task};
use crate::Bench;
use crate::load::{RecordCall, Writer};
use anyhow::{Context, Result, bail, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::TcpStream;

pub const USERS: usize = 1000;
const DELIVERED_WITHIN: Duration = Duration::from_secs(60);

pub struct Watchers {
    pub records: Records,
    users: Vec<User>,
}

#[derive(Clone)]
struct User {
    id: String,
    token: String,
}

/// Writes for some of the users, and holds their streams.
pub struct WatchedWriter {
    http: Http,
    table: &'static str,
    users: Vec<(User, Stream)>,
}

/// The items of one `db.Watch`.
pub struct Stream(Lines<BufReader<TcpStream>>);

impl Watchers {
    pub async fn start(bench: &Bench, binary: &Path) -> Result<Watchers> {
        let (records, mut users) = (Records::start(bench, binary, true).await?, Vec::new());
        let client = records.commons.client(&records.commons.account_token).await?;
        client.call_json("user", "SetSignInOptions", &json!({"options": {"guests": true}})).await?;
        for _ in 0..USERS {
            let reply = client.call_json("user", "SignInAsGuest", &json!({})).await?;
            let text = |value: &Value| value.as_str().map(String::from).context("the guest's session is incomplete");
            users.push(User { id: text(&reply["user"]["id"])?, token: text(&reply["access_token"])? });
        }
        Ok(Watchers { records, users })
    }

    /// Opens the streams of all users, and divides them among `count` writers.
    pub async fn writers(&self, count: usize) -> Result<Vec<WatchedWriter>> {
        ensure!(count <= USERS, "there are more writers than users");
        let writer = async |first: usize| {
            let mut users = Vec::new();
            for user in self.users.iter().skip(first).step_by(count) {
                users.push((user.clone(), self.watch(user).await?));
            }
            anyhow::Ok(WatchedWriter { http: self.records.commons.http().await?, table: self.records.table, users })
        };
        try_join_all((0..count).map(writer)).await
    }

    async fn watch(&self, user: &User) -> Result<Stream> {
        let request = json!({"table": self.records.table, "records": true});
        Stream::open(self.records.commons.nodes[0].http, &user.token, &request).await
    }
}

impl Stream {
    pub async fn open(at: SocketAddr, token: &str, request: &Value) -> Result<Stream> {
        let body = request.to_string();
        // The response to HTTP/1.0 has no chunks, so each line of its body is an item.
        let request = format!(
            "POST /v1/db/Watch HTTP/1.0\r\nHost: {at}\r\nAuthorization: Bearer {token}\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let mut socket = TcpStream::connect(at).await?;
        socket.write_all(request.as_bytes()).await?;
        let mut lines = BufReader::new(socket).lines();
        let status = lines.next_line().await?.unwrap_or_default();
        ensure!(status.ends_with("200 OK"), "db.Watch answered {status}");
        Ok(Stream(lines))
    }

    /// Returns the next item that is not a `sync`.
    pub async fn next_change(&mut self) -> Result<Value> {
        tokio::time::timeout(DELIVERED_WITHIN, self.read_change()).await.context("LOST: a change")?
    }

    async fn read_change(&mut self) -> Result<Value> {
        while let Some(line) = self.0.next_line().await? {
            if line.starts_with('{') && !line.contains(r#""op":"sync""#) {
                return Ok(serde_json::from_str(&line)?);
            }
        }
        bail!("a stream has ended")
    }
}

impl Writer for WatchedWriter {
    async fn call_records(&mut self, _: RecordCall, chance: u64) -> Result<()> {
        let chosen = chance as usize % self.users.len();
        let (user, stream) = &mut self.users[chosen];
        let request = json!({"table": self.table, "record": task(&user.id, chance)}).to_string();
        self.http.use_token(&user.token);
        let created: Value =
            serde_json::from_slice(self.http.post_once("/v1/db/Create", rand::random(), &request).await?)?;
        let item = stream.next_change().await?;
        ensure!(item["id"] == created["id"] && item["record"]["owner"] == user.id, "{created} arrived as {item}");
        Ok(())
    }
}
