//! Calls `db` over HTTP, on a table of 100,000 tasks under the rule `owner == $user`. One user owns a twentieth of them.

use super::trio::{self, Role};
use super::{Commons, Http};
use crate::Bench;
use crate::load::{RecordCall, Writer};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::path::Path;

const RECORDS_MAX: u64 = 100_000;
/// A cluster gets few records, so that no compaction follows their load.
const RECORDS_IN_CLUSTER: u64 = 1000;
const REFERRING_MAX: u64 = 1_000_000;
const TASKS_PER_PROJECT: u64 = 50;
const OWNERS: u64 = 20;
const BATCH: u64 = 100;
const PAGE: usize = 25;

pub struct Records {
    pub commons: Commons,
    pub table: &'static str,
    token: String,
    owner: String,
    /// The number of records that the user owns.
    owned: u64,
    is_end_user: bool,
}

/// Signs a user up without rate limits, and returns their id and access token.
pub async fn sign_up(commons: &Commons) -> Result<(String, String)> {
    let unlimited = json!({"key": "end_users.calls_per_second", "value": "0"});
    commons.client(&commons.token).await?.call_json("_", "SetSetting", &unlimited).await?;
    authenticate(commons, "SignUp").await
}

/// Returns a new access token for the user of [`sign_up`].
pub async fn sign_in(commons: &Commons) -> Result<String> {
    Ok(authenticate(commons, "SignIn").await?.1)
}

async fn authenticate(commons: &Commons, endpoint: &str) -> Result<(String, String)> {
    let request = json!({"email": "ann@example.com", "password": "a long password"});
    let reply = commons.client(&commons.account_token).await?.call_json("user", endpoint, &request).await?;
    let text = |value: &Value| value.as_str().map(String::from).context("the reply lacks the user or the token");
    Ok((text(&reply["user"]["id"])?, text(&reply["access_token"])?))
}

impl Records {
    /// Starts a node and fills the table. If `is_end_user` is false, the calls use an ordinary token, and their queries
    /// filter by owner.
    pub async fn start(bench: &Bench, binary: &Path, is_end_user: bool) -> Result<Records> {
        let commons = Commons::start(bench, binary, 1).await?;
        Records::fill(commons, count(bench), is_end_user).await
    }

    /// Starts three nodes. The calls use an ordinary token, and go to a node with this role.
    pub async fn start_on(bench: &Bench, binary: &Path, role: Role) -> Result<Records> {
        Records::fill(trio::start(bench, binary, role, None).await?, RECORDS_IN_CLUSTER, false).await
    }

    async fn fill(commons: Commons, records: u64, is_end_user: bool) -> Result<Records> {
        let (owner, access_token) = sign_up(&commons).await?;
        let client = commons.client(&commons.account_token).await?;
        let call = async |endpoint: &str, request: Value| client.call_json("db", endpoint, &request).await;
        call("SetSchema", json!({"database": "app", "tables": {"tasks": {}}})).await?;
        let table = "app/tasks";
        call("SetRules", json!({"table": table, "read": "owner == $user", "create": "owner == $user"})).await?;
        call("CreateIndex", json!({"table": table, "field": "owner"})).await?;
        call("CreateIndex", json!({"table": table, "fields": ["owner", "status", "score"]})).await?;
        for first in (0..records / BATCH).map(|batch| batch * BATCH) {
            let write = |n: u64| json!({"id": format!("t{n}"), "record": task(&owner_of(n, &owner), n)});
            call("Batch", json!({"table": table, "writes": (first..first + BATCH).map(write).collect::<Value>()}))
                .await?;
        }
        let token = if is_end_user { access_token } else { commons.account_token.clone() };
        Ok(Records { commons, table, token, owner, owned: records / BATCH * BATCH / OWNERS, is_end_user })
    }

    /// Starts a node with tasks that refer to projects, whose names are indexed. Both tables are under the rule.
    pub async fn start_referring(bench: &Bench, binary: &Path) -> Result<Records> {
        let commons = Commons::start(bench, binary, 1).await?;
        let (owner, token) = sign_up(&commons).await?;
        let client = commons.client(&commons.account_token).await?;
        let rules = json!({"read": "owner == $user"});
        let tables = json!({
            "projects": {"rules": rules, "indexes": [{"fields": ["name"]}]},
            "tasks": {"rules": rules, "indexes": [{"fields": ["owner"]}], "references": {"project": "projects cascade"}},
        });
        let schema = json!({"database": "app", "tables": tables});
        client.call_json("db", "SetSchema", &schema).await?;
        let owned_projects = bench.args.keys.min(REFERRING_MAX) / TASKS_PER_PROJECT / OWNERS;
        let projects = owned_projects * OWNERS;
        for (table, count) in [("app/projects", projects), ("app/tasks", projects * TASKS_PER_PROJECT)] {
            let write = |n: u64| {
                let of = owner_of(n, &owner);
                if table == "app/projects" {
                    return json!({"id": format!("p{n}"), "record": {"owner": of, "name": format!("Project {n}")}});
                }
                let mut record = task(&of, n);
                record["project"] = format!("p{}", n % projects).into();
                json!({"id": format!("t{n}"), "record": record})
            };
            for first in (0..count).step_by(BATCH as usize) {
                let writes: Value = (first..count.min(first + BATCH)).map(write).collect();
                client.call_json("db", "Batch", &json!({"table": table, "writes": writes})).await?;
            }
        }
        let owned = owned_projects * TASKS_PER_PROJECT;
        Ok(Records { commons, table: "app/tasks", token, owner, owned, is_end_user: true })
    }

    pub async fn writers(&self, count: usize) -> Result<Vec<RecordWriter>> {
        let own = if self.is_end_user { String::new() } else { format!("owner == '{}'", self.owner) };
        let writer = async |_| {
            let http = Http::connect(self.commons.called().http, &self.token).await?;
            anyhow::Ok(RecordWriter {
                http,
                table: self.table,
                owner: self.owner.clone(),
                owned: self.owned,
                own: own.clone(),
            })
        };
        try_join_all((0..count).map(writer)).await
    }
}

/// Returns the number of tasks on one node.
pub fn count(bench: &Bench) -> u64 {
    bench.args.keys.min(RECORDS_MAX)
}

/// Returns the owner of the task with the number `n`.
pub fn owner_of(n: u64, user: &str) -> String {
    if n.is_multiple_of(OWNERS) { user.into() } else { format!("user-{}", n % OWNERS) }
}

pub fn task(owner: &str, n: u64) -> Value {
    let status = if (n / OWNERS).is_multiple_of(2) { "done" } else { "open" };
    json!({"owner": owner, "status": status, "score": n.wrapping_mul(7919) % 10_007, "title": format!("Task number {n}")})
}

pub struct RecordWriter {
    http: Http,
    table: &'static str,
    owner: String,
    owned: u64,
    /// The query that selects the user's records. It is empty if the table's access rule already selects them.
    own: String,
}

impl Writer for RecordWriter {
    async fn call_records(&mut self, call: RecordCall, chance: u64) -> Result<()> {
        let (request, expected) = match call {
            RecordCall::Create => {
                let request = json!({"table": self.table, "record": task(&self.owner, chance)});
                let reply = self.http.post_once("/v1/db/Create", rand::random(), &request.to_string()).await?;
                ensure!(reply.starts_with(br#"{"id":"#), "db.Create answered {}", String::from_utf8_lossy(reply));
                return Ok(());
            }
            RecordCall::Get => (json!({"table": self.table, "id": format!("t{}", chance % self.owned * OWNERS)}), 1),
            RecordCall::Page => (json!({"table": self.table, "query": self.own}), PAGE),
            RecordCall::PageByReference => {
                let project = chance % (self.owned / TASKS_PER_PROJECT) * OWNERS;
                (json!({"table": self.table, "query": format!("project.name == 'Project {project}'")}), PAGE)
            }
            RecordCall::SortedPage => {
                let query = format!("{}{}status == 'done'", self.own, if self.own.is_empty() { "" } else { " and " });
                (json!({"table": self.table, "query": query, "orderBy": "score"}), PAGE)
            }
        };
        // Check the reply by counting the occurrences of the owner's id, which takes less CPU time than parsing it.
        let reply = std::str::from_utf8(self.http.post(format_args!("/v1/db/Read"), format_args!("{request}")).await?)?;
        ensure!(reply.matches(&self.owner).count() == expected, "db.Read answered {reply}");
        Ok(())
    }
}
