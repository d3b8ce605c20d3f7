//! An end user writes to a database's table and follows a live query, while the node that serves the stream and leads
//! the database's group is killed.

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Map, Value, json};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::http::{Http, Lines};
use tests::wait;

const TABLE: &str = "app/notes";
const TIMEOUT: Duration = Duration::from_secs(60);
/// There is only one data group, so its leader owns the database.
const THREE: Size = Size { nodes: 3, groups: 1 };

/// Calls `db` on the table under a request id, and repeats the call while the cluster is unavailable.
async fn db(http: &Http, endpoint: &str, mut body: Value, request_id: &str) -> Result<Value> {
    body["table"] = TABLE.into();
    let path = format!("/v1/db/{endpoint}");
    let poll = || async {
        let reply = http.call_with_id(&path, &body, request_id).await?;
        if matches!(reply.code, 429 | 503 | 504) { Ok(None) } else { reply.done().map(Some) }
    };
    wait::until(&path, TIMEOUT, poll).await
}

async fn leader(cluster: &Cluster) -> Result<Option<usize>> {
    for node in cluster.members() {
        if cluster.led_by(node).await?.contains(&1) {
            return Ok(Some(node));
        }
    }
    Ok(None)
}

/// The result of a live query: the field `title` of each record.
struct Titles {
    request: Value,
    by_id: Map<String, Value>,
}

impl Titles {
    /// Applies stream items until the query result equals `wanted`, and returns the operations of those items.
    async fn apply_until(&mut self, stream: &mut Lines, wanted: Value) -> Result<Vec<String>> {
        let mut ops = vec![];
        while self.by_id != *wanted.as_object().context("not an object")? || self.request["after"] == "0" {
            let item = stream.next().await?.context("the stream ended")?;
            let (op, id) = (item["op"].as_str().unwrap_or_default(), item["id"].as_str().unwrap_or_default());
            ensure!(id != "hidden", "another user's record was sent: {item}");
            match op {
                "create" | "update" => drop(self.by_id.insert(id.into(), item["record"]["title"].clone())),
                "delete" => drop(self.by_id.remove(id)),
                "truncate" => self.by_id.clear(),
                "sync" => {}
                _ => bail!("an unknown item: {item}"),
            }
            (self.request["after"], self.request["table_id"]) = (item["version"].clone(), item["table_id"].clone());
            ops.push(op.to_string());
        }
        Ok(ops)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_users_live_query_resumes_on_another_node() -> Result<()> {
    let mut cluster = Cluster::start(THREE, None).await?;
    cluster.settled(TIMEOUT).await?;
    let first = wait::until("a leader", TIMEOUT, || leader(&cluster)).await?;
    let second = (first + 1) % THREE.nodes;
    let owner = cluster.http(second);
    let token =
        owner.call_account("CreatePublishableToken", json!({"account": "local", "scopes": ["user", "db"]})).await?;
    let at = |node: usize, token: &Value| Http::new(cluster.nodes[node].http(), token.as_str().map(String::from));
    let sign_up = json!({"email": "ann@example.com", "password": "a long password"});
    let session = at(second, &token["secret"]).call("/v1/user/SignUp", &sign_up).await?.done()?;
    let (ann_at_first, ann) = (at(first, &session["access_token"]), at(second, &session["access_token"]));

    let rule = "owner == $user";
    let notes = json!({"rules": {"read": rule, "create": rule, "update": rule, "delete": rule}, "search": ["title"]});
    owner.call("/v1/db/SetSchema", &json!({"database": "app", "tables": {"notes": notes}})).await?.done()?;
    db(&owner, "Create", json!({"record": {"id": "hidden", "owner": "bob", "title": "new"}}), "hidden").await?;
    for id in ["a", "b"] {
        db(&ann, "Create", json!({"record": {"id": id, "owner": session["user"]["id"], "title": "old"}}), id).await?;
    }
    let mut titles = Titles { request: json!({"table": TABLE, "existing": true, "after": "0"}), by_id: Map::new() };
    let mut stream = ann_at_first.follow("/v1/db/Watch", &titles.request).await?;
    titles.apply_until(&mut stream, json!({"a": "old", "b": "old"})).await?;
    let update = json!({"id": "a", "record": {"title": "older"}});
    let updated = db(&ann_at_first, "Update", update.clone(), "update").await?;
    titles.apply_until(&mut stream, json!({"a": "older", "b": "old"})).await?;

    cluster.nodes[first].kill()?;
    db(&ann, "Update", json!({"id": "a", "record": {"title": "new"}}), "again").await?;
    db(&owner, "Update", json!({"id": "hidden", "record": {"n": 1}}), "other").await?;
    db(&ann, "Delete", json!({"id": "b"}), "delete").await?;
    assert_eq!(db(&ann, "Update", update, "update").await?, updated, "a retry must return the first reply");
    assert_eq!(db(&ann, "Search", json!({"text": "new"}), "find").await?["total"], 1);
    let mut stream = ann.follow("/v1/db/Watch", &titles.request).await?;
    assert_eq!(titles.apply_until(&mut stream, json!({"a": "new"})).await?, ["update", "delete"]);

    db(&owner, "SetRules", json!({"read": "false"}), "hide").await?;
    assert_eq!(titles.apply_until(&mut stream, json!({})).await?, ["truncate", "sync"]);

    let third = Http::new(cluster.nodes[(second + 1) % THREE.nodes].http(), ann.token.clone());
    let other = third.follow("/v1/db/Watch", &titles.request).await?;
    third.call("/v1/user/Logout", &json!({"session_id": session["session_id"]})).await?.done()?;
    for mut stream in [stream, other] {
        // A node that missed the change would look the session up only after a minute.
        let last = tokio::time::timeout(TIMEOUT / 2, stream.next()).await??.context("the stream ended early")?;
        assert_eq!(last["code"], 401, "signing out must end the streams on the leader and on a follower: {last}");
    }
    cluster.check_no_panic()
}
