//! What has happened in an account since the restore point, and must not be undone: sessions have ended, users have been
//! deleted or suspended, and steps with `once` have run.
//!
//! The restore erases the rows that show this. It therefore stores a summary in the registry first, where a repeated
//! command finds it.

use crate::account_data::calls::{concurrently, items, read_rows, text, value_of};
use crate::account_data::{Lock, installations, sha256};
use crate::failure::Failure;
use actors::system::account_data::Portable;
use client::Client;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use wire::Bytes;

/// The tables of `user` whose rows let somebody in without a password.
const CREDENTIALS: [&str; 4] = ["sessions", "magic_links", "sign_in_links", "reset_code"];
const PAGE_BYTES: usize = 32 << 10;

/// A summary of an account as it is before the restore.
#[derive(Serialize, Deserialize)]
pub struct Present {
    /// The digests of the sessions, links and codes that are still valid.
    credentials: BTreeSet<String>,
    /// The digests of the users who are not suspended.
    users: BTreeSet<String>,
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
        let (mut credentials, mut users) = (BTreeSet::new(), BTreeSet::new());
        let visit = |row: Portable| {
            credentials.extend(credential(&row));
            users.extend(active_user(&row).map(|(_, digest)| digest));
        };
        read_rows(client, account, "user", visit).await?;
        let mut runs = BTreeMap::new();
        for id in installations::ids(&installations::list(client, account).await?) {
            runs.insert(id.to_string(), read_runs(client, &installations::account(account, id)).await?);
        }
        Ok(Present { credentials, users, runs })
    }

    /// Returns whether a row of the backup is a session, link or code that has been ended or used since.
    pub fn has_ended(&self, service: &str, row: &Portable) -> bool {
        service == "user" && credential(row).is_some_and(|digest| !self.credentials.contains(&digest))
    }

    /// Returns the ids of the users in `backup` who have been deleted or suspended since its point.
    pub async fn revived_users(&self, backup: &Client, source: &str) -> Result<Vec<String>, Failure> {
        let mut ids = Vec::<String>::new();
        let barred = |(id, digest): (String, String)| (!self.users.contains(&digest)).then_some(id);
        read_rows(backup, source, "user", |row| ids.extend(active_user(&row).and_then(barred))).await?;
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

/// Stores the summary in the registry, or deletes the stored one.
pub async fn save(lock: &Lock, present: Option<&Present>) -> Result<(), Failure> {
    if !lock.is_upgraded {
        return Ok(());
    }
    let all = present.map(serde_json::to_vec).transpose().map_err(unreadable)?.unwrap_or_default();
    for (page, content) in all.chunks(PAGE_BYTES).chain(all.is_empty().then_some(&all[..])).enumerate() {
        let request = json!({ "account": lock.account, "page": page, "content": Bytes(content.into()) });
        lock.step("account.WriteNotes", request).await?;
    }
    Ok(())
}

/// Returns the summary that an interrupted restore has stored.
pub async fn load(lock: &Lock) -> Result<Option<Present>, Failure> {
    let mut all = vec![];
    for page in 0_u32.. {
        let mut notes = lock.step("account.ReadNotes", json!({ "account": lock.account, "page": page })).await?;
        let Bytes(content) = serde_json::from_value(notes["content"].take()).map_err(unreadable)?;
        if content.is_empty() {
            break;
        }
        all.extend(content);
    }
    (!all.is_empty()).then(|| serde_json::from_slice(&all)).transpose().map_err(unreadable)
}

fn unreadable(why: serde_json::Error) -> Failure {
    Failure::Run(format!("the notes of the restore are damaged: {why}"))
}

/// Returns the digest of a credential. That of a session ignores the content, which changes when it is extended.
fn credential(row: &Portable) -> Option<String> {
    let identity = if row.key.0.is_empty() { &row.content } else { &row.key };
    let digest = || sha256(&[row.entity.as_bytes(), &identity.0].concat())[..24].to_string();
    CREDENTIALS.contains(&row.table.as_str()).then(digest)
}

/// Returns the id and the digest of a user who is not suspended. The digest includes the time of sign-up, because a
/// deleted user's id can be given to somebody else.
fn active_user(row: &Portable) -> Option<(String, String)> {
    let user = (row.table == "account").then(|| value_of(row)).filter(|user| user["suspended"] != true)?;
    let digest = sha256(json!([user["id"], user["created"]]).to_string().as_bytes());
    Some((text(&user["id"]).into(), digest[..24].into()))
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
