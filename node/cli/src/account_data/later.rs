//! What has happened in an account since the restore point, and must not be undone: sessions have ended, users have been
//! deleted or suspended, and steps with `once` have run.

use super::calls::{concurrently, items, read_rows, text, value_of};
use super::{Lock, installations, sha256};
use crate::failure::Failure;
use actors::system::account_data::Portable;
use client::Client;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// The tables of `user` whose rows let somebody in without a password.
const CREDENTIALS: [&str; 4] = ["sessions", "magic_links", "sign_in_links", "reset_code"];

/// The digests of the users who are not suspended, and of the sessions, links and codes that are still valid, by the
/// digest of their entity.
pub type Access = BTreeMap<String, BTreeSet<String>>;

/// A summary of an account as it is before the restore.
#[derive(Serialize, Deserialize)]
pub struct Present {
    pub access: Access,
    /// The runs of workflows, by the id of their installation and by entity. The account's own have the empty id.
    runs: BTreeMap<String, BTreeMap<String, Run>>,
}

#[derive(Default, PartialEq, Serialize, Deserialize)]
struct Run {
    /// The value that distinguishes the run from others with its id.
    seed: String,
    is_running: bool,
    attempts: u64,
    /// The steps with `once` that may have begun.
    steps: BTreeSet<String>,
    /// Whether an earlier restore has found that any step may have begun.
    any_step: bool,
    restarts: u64,
}

impl Present {
    pub async fn read(client: &Client, account: &str) -> Result<Present, Failure> {
        let mut runs = BTreeMap::new();
        for id in installations::ids(&installations::list(client, account).await?) {
            runs.insert(id.to_string(), read_runs(client, &installations::account(account, id)).await?);
        }
        Ok(Present { access: read_access(client, account).await?, runs })
    }

    fn has(&self, row: &Portable, digest: &str) -> bool {
        self.access.get(&short_digest(row.entity.as_bytes())).is_some_and(|digests| digests.contains(digest))
    }

    /// Returns whether a row of the backup is a session, link or code that has been ended or used since.
    pub fn has_ended(&self, service: &str, row: &Portable) -> bool {
        service == "user" && credential(row).is_some_and(|digest| !self.has(row, &digest))
    }

    /// Returns the ids of the users in `backup` who have been deleted or suspended since its point.
    pub async fn revived_users(&self, backup: &Client, source: &str) -> Result<Vec<String>, Failure> {
        let mut ids = Vec::<String>::new();
        let barred = |row: Portable| active_user(&row).filter(|(_, digest)| !self.has(&row, digest)).map(|(id, _)| id);
        read_rows(backup, source, "user", |row| ids.extend(barred(row))).await?;
        ids.sort();
        Ok(ids)
    }

    /// Marks the steps with `once` that may have begun since the point at which `backup` has the account `source`.
    pub async fn mark_steps(&self, lock: &Lock, backup: &Client, source: &str) -> Result<(), Failure> {
        for id in installations::ids(&installations::list(backup, source).await?) {
            let earlier = read_runs(backup, &installations::account(source, id)).await?;
            mark_steps(&lock.inside(id), &earlier, self.runs.get(id).unwrap_or(&BTreeMap::new())).await?;
        }
        Ok(())
    }
}

async fn mark_steps(
    lock: &Lock,
    earlier: &BTreeMap<String, Run>,
    later: &BTreeMap<String, Run>,
) -> Result<(), Failure> {
    let absent = Run::default();
    let entities: BTreeSet<&String> = earlier.keys().chain(later.keys()).collect();
    let marks = entities.into_iter().filter_map(|entity| {
        let (then, now) = (earlier.get(entity).unwrap_or(&absent), later.get(entity).unwrap_or(&absent));
        let any_step = now.any_step || then.is_running && then.seed != now.seed;
        let is_marked = (any_step || now.restarts > 0 || !now.steps.is_empty()) && (then.is_running || then != now);
        let mark = json!({ "entity": entity, "steps": now.steps, "any_step": any_step, "restarts": now.restarts });
        is_marked.then_some(mark)
    });
    concurrently(marks.map(|mark| lock.step("actor.MarkRestored", mark))).await?;
    Ok(())
}

pub async fn read_access(client: &Client, account: &str) -> Result<Access, Failure> {
    let mut access = Access::new();
    let visit = |row: Portable| {
        if let Some(digest) = credential(&row).or_else(|| Some(active_user(&row)?.1)) {
            access.entry(short_digest(row.entity.as_bytes())).or_default().insert(digest);
        }
    };
    read_rows(client, account, "user", visit).await?;
    Ok(access)
}

fn short_digest(bytes: &[u8]) -> String {
    sha256(bytes)[..24].into()
}

/// Returns the digest of a credential. That of a session ignores the content, which changes when it is extended.
fn credential(row: &Portable) -> Option<String> {
    let identity = if row.key.0.is_empty() { &row.content } else { &row.key };
    CREDENTIALS.contains(&row.table.as_str()).then(|| short_digest(&[row.entity.as_bytes(), &identity.0].concat()))
}

/// Returns the id and the digest of a user who is not suspended. The digest includes the time of sign-up, because a
/// deleted user's id can be given to somebody else.
fn active_user(row: &Portable) -> Option<(String, String)> {
    let user = (row.table == "account").then(|| value_of(row)).filter(|user| user["suspended"] != true)?;
    let digest = short_digest(json!([user["id"], user["created"]]).to_string().as_bytes());
    Some((text(&user["id"]).into(), digest))
}

async fn read_runs(client: &Client, account: &str) -> Result<BTreeMap<String, Run>, Failure> {
    let mut runs = BTreeMap::<String, Run>::new();
    let visit = |row: Portable| {
        if !row.entity.starts_with("workflow:") {
            return;
        }
        let (value, run) = (value_of(&row), runs.entry(row.entity).or_default());
        let attempts = value["attempts"].as_u64().unwrap_or_default();
        run.restarts = run.restarts.max(value["restarts"].as_u64().unwrap_or_default());
        match row.table.as_str() {
            "state" => {
                // A restart changes only what follows the tilde.
                let seed = text(&value["seed"]).split('~').next().unwrap_or_default();
                (run.seed, run.is_running, run.attempts) = (seed.into(), value["status"] == "running", attempts)
            }
            "rows" if value["policy"]["once"] == true && attempts > 0 => {
                _ = run.steps.insert(text(&value["name"]).into())
            }
            "restored" => {
                run.steps.extend(items(&value["steps"]).iter().map(|step| text(step).to_string()));
                run.any_step = value["any_step"] == true;
            }
            _ => {}
        }
    };
    read_rows(client, account, "actor", visit).await?;
    Ok(runs)
}
