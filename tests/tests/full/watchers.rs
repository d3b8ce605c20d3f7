//! Ten thousand users watch their own records on three nodes, at 500 writes a second, and one node is killed.
//! `WATCHERS`, `WATCHERS_RATE` and `WATCHERS_SECONDS` change the scale. Run it with `--nocapture` to see the rates.

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use h2::RecvStream;
use h2::client::SendRequest;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::wait;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, sleep_until};

const TIMEOUT: Duration = Duration::from_secs(120);
/// There is only one data group, so its leader owns the table.
const THREE: Size = Size { nodes: 3, groups: 1 };
/// A node takes 4,096 connections, so the streams share those of HTTP/2, which carry up to 256.
const STREAMS_PER_CONNECTION: usize = 200;
const CONCURRENT_CALLS: usize = 64;

fn scale(name: &str, default: usize) -> Result<usize> {
    std::env::var(name).map_or(Ok(default), |text| Ok(text.parse()?))
}

/// One connection to each node.
#[derive(Clone)]
struct Connections(Vec<SendRequest<Bytes>>);

impl Connections {
    async fn to(nodes: &[SocketAddr]) -> Result<Connections> {
        let mut all = vec![];
        for node in nodes {
            let socket = TcpStream::connect(node).await?;
            socket.set_nodelay(true)?;
            let (client, connection) =
                h2::client::Builder::new().initial_connection_window_size(16 << 20).handshake(socket).await?;
            tokio::spawn(connection);
            all.push(client);
        }
        Ok(Connections(all))
    }

    /// Sends a request until a node accepts it. `number` chooses the order of the nodes, and is its request id.
    async fn send(&self, number: usize, path: &str, token: &str, body: &Value) -> Result<RecvStream> {
        let (began, mut node) = (Instant::now(), number);
        loop {
            let request = hyper::Request::post(format!("http://localhost/v1/{path}"))
                .header("authorization", format!("Bearer {token}"))
                .header("idempotency-key", format!("{}-{number}", path.replace('/', "-")))
                .body(())?;
            let client = self.0[node % THREE.nodes].clone();
            let attempt = async {
                let (response, mut out) = client.ready().await?.send_request(request, false)?;
                out.send_data(body.to_string().into(), true)?;
                response.await
            };
            if let Ok(response) = attempt.await {
                match response.status().as_u16() {
                    200 => return Ok(response.into_body()),
                    // tidy: sleep because the cluster is busy or is electing a leader
                    429 | 503 | 504 => sleep(Duration::from_millis(500)).await,
                    code => bail!("{path} answered {code}: {:?}", response.into_body().data().await),
                }
            }
            ensure!(began.elapsed() < TIMEOUT, "no node accepts {path}");
            node += 1 + number % 2;
        }
    }

    async fn call(&self, number: usize, path: &str, token: &str, body: Value) -> Result<Value> {
        loop {
            let (mut reply, mut text) = (self.send(number, path, token, &body).await?, vec![]);
            while read(&mut reply, &mut text).await {}
            // The reply is cut off if its node is killed.
            if let Ok(reply) = serde_json::from_slice(&text) {
                return Ok(reply);
            }
        }
    }
}

/// Appends the next bytes of a body, and returns whether there were any.
async fn read(body: &mut RecvStream, text: &mut Vec<u8>) -> bool {
    let Some(Ok(bytes)) = body.data().await else { return false };
    text.extend_from_slice(&bytes);
    body.flow_control().release_capacity(bytes.len()).is_ok()
}

/// What all watchers have received.
#[derive(Default)]
struct Received {
    live: usize,
    resumed: usize,
    /// The watcher, the number of the write, and when it arrived.
    changes: Vec<(usize, usize, Instant)>,
    failure: Option<anyhow::Error>,
}

/// Follows one user's records, and resumes whenever the stream breaks. It returns only if something is wrong.
async fn watch(nodes: Connections, user: usize, token: String, received: &Mutex<Received>) -> Result<()> {
    let (mut request, mut last) = (json!({"table": "app/tasks", "records": true}), 0);
    loop {
        let (mut body, mut text) = (nodes.send(user, "db/Watch", &token, &request).await?, vec![]);
        while read(&mut body, &mut text).await {
            let Some(end) = memchr::memrchr(b'\n', &text) else { continue };
            for item in serde_json::Deserializer::from_slice(&text[..end]).into_iter::<Value>() {
                let (mut item, mut received) = (item?, received.lock().unwrap());
                match (item["op"].as_str(), item["record"]["n"].as_u64()) {
                    (Some("sync"), _) => received.live += usize::from(last == 0),
                    (Some("create" | "update"), Some(n)) => received.changes.push((user, n as usize, Instant::now())),
                    _ if item["code"] == 503 || item["code"] == 504 => continue,
                    _ => bail!("user {user} got {item}"),
                }
                let version: u64 = item["version"].as_str().context("no version")?.parse()?;
                ensure!(version > last, "user {user} got {item} after version {last}");
                (last, request["after"], request["table_id"]) = (version, version.into(), item["table_id"].take());
            }
            text.drain(..=end);
        }
        received.lock().unwrap().resumed += 1;
    }
}

async fn wait_for(what: &str, received: &Mutex<Received>, is_done: impl Fn(&Received) -> bool) -> Result<()> {
    let has_ended = || async {
        let received = received.lock().unwrap();
        Ok((received.failure.is_some() || is_done(&received)).then_some(()))
    };
    wait::until(what, TIMEOUT, has_ended).await?;
    received.lock().unwrap().failure.take().map_or(Ok(()), Err)
}

#[tokio::test]
async fn ten_thousand_watchers_get_exactly_their_own_changes_when_a_node_is_killed() -> Result<()> {
    let (watchers, rate) = (scale("WATCHERS", 10_000)?, scale("WATCHERS_RATE", 500)?);
    // By default, more changes precede the kill than the table's log keeps.
    let half = rate * scale("WATCHERS_SECONDS", 50)? / 2;
    let mut cluster = Cluster::start(THREE, None).await?;
    cluster.settled(TIMEOUT).await?;
    let addresses: Vec<_> = cluster.nodes.iter().map(|node| node.http()).collect();
    let (nodes, operator) = (Connections::to(&addresses).await?, cluster.http(0).token.context("no token")?);
    let account = json!({"account": "shop", "quotas": [{"in_flight": 16_000}]});
    nodes.call(0, "account/Create", &operator, account).await?;
    let token = nodes.call(0, "account/CreateToken", &operator, json!({"account": "shop", "scopes": ["*"]})).await?;
    let token = token["secret"].as_str().context("no secret")?;
    let tables = json!({"tasks": {"rules": {"read": "owner == $user"}}});
    nodes.call(0, "db/SetSchema", token, json!({"database": "app", "tables": tables})).await?;
    nodes.call(0, "db/Create", token, json!({"table": "app/tasks", "record": {"owner": "nobody"}})).await?;
    nodes.call(0, "user/SetSignInOptions", token, json!({"options": {"guests": true}})).await?;

    // Guests have no password to hash.
    let sign_ins = stream::iter(0..watchers).map(|user| nodes.call(user, "user/SignInAsGuest", token, json!({})));
    let users: Vec<Value> = sign_ins.buffered(CONCURRENT_CALLS).try_collect().await?;
    let received = Arc::new(Mutex::new(Received::default()));
    for (batch, users) in users.chunks(STREAMS_PER_CONNECTION).enumerate() {
        let (nodes, first) = (Connections::to(&addresses).await?, batch * STREAMS_PER_CONNECTION);
        for (user, guest) in (first..).zip(users) {
            let token = guest["access_token"].as_str().context("no access token")?.to_string();
            let (nodes, received) = (nodes.clone(), received.clone());
            tokio::spawn(async move {
                let failure = watch(nodes, user, token, &received).await.err();
                received.lock().unwrap().failure = failure;
            });
        }
        wait_for("live streams", &received, |received| received.live == first + users.len()).await?;
    }

    // A fifth of the users get nothing before the kill, so that they resume from a `sync`.
    let owner = |n: usize| n % if n < half { watchers * 4 / 5 } else { watchers };
    let began = Instant::now();
    let due = |n: usize| began + Duration::from_secs(n as u64) / rate as u32;
    let write = async |n: usize| {
        // tidy: sleep because the writes are paced
        sleep_until(due(n)).await;
        let id = &users[owner(n)]["user"]["id"];
        let request = json!({"table": "app/tasks", "id": id, "record": {"owner": id, "n": n}, "upsert": true});
        nodes.call(n, "db/Update", token, request).await.map(|_| Instant::now())
    };
    let writes = stream::iter(0..2 * half).map(&write).buffered(CONCURRENT_CALLS).try_collect::<Vec<_>>();
    let kill = async {
        wait_for("half of the changes", &received, |received| received.changes.len() >= half).await?;
        let mut leader = 0;
        for node in cluster.members() {
            leader = if cluster.led_by(node).await?.contains(&1) { node } else { leader };
        }
        cluster.nodes[leader].kill()
    };
    let (written, _) = futures::future::try_join(writes, kill).await?;
    wait_for("all changes", &received, |received| received.changes.len() >= 2 * half).await?;

    let Received { mut changes, resumed, .. } = std::mem::take(&mut *received.lock().unwrap());
    changes.sort_by_key(|(_, n, _)| *n);
    for (expected, (user, n, _)) in changes.iter().enumerate() {
        assert_eq!((*n, *user), (expected, owner(expected)), "a change was lost, repeated or sent to another user");
    }
    assert!(resumed >= watchers / THREE.nodes, "only {resumed} streams were resumed");
    for (name, first, start) in [("before the kill", 0, began), ("from the kill on", half, written[half - 1])] {
        let mut delays: Vec<_> = changes[first..first + half].iter().map(|(_, n, at)| *at - written[*n]).collect();
        delays.sort();
        let reached = half as f64 / (written[first + half - 1] - start).as_secs_f64();
        let (median, slow) = (delays[half / 2], delays[half * 99 / 100]);
        println!("{watchers} watchers, {name}: {reached:.0} writes/s, delivered after {median:.1?} (p99 {slow:.1?})");
    }
    println!("{resumed} streams were resumed");
    cluster.check_no_panic()
}
