//! Runs the services' [hooks](sdk::restore), which tell what has happened since the restore point and must not be undone.

use super::calls::concurrently;
use super::carry_over::{self, LaterStates};
use super::source::Source;
use super::{Lock, abridged, installations, sha256};
use actors::system::account_data::Portable;
use client::Client;
use node_command::failure::Failure;
use node_command::linked;
use sdk::restore::{self, EffectsHook};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The digests of the users who may sign in and of the valid credentials, by the digest of their entity.
pub type Access = BTreeMap<String, BTreeSet<String>>;
/// The summaries of one hook, by entity.
type Summaries = BTreeMap<String, Value>;

/// A summary of an account as it is before the restore. Commands of other releases read its JSON.
#[derive(Serialize, Deserialize)]
pub struct Present {
    pub access: Access,
    #[serde(default)]
    pub databases: LaterStates,
    /// The effects by the name of their hook and the id of their installation. The account's own have the empty id.
    #[serde(flatten)]
    effects: BTreeMap<String, BTreeMap<String, Summaries>>,
}

/// The access in a backup that has ended since its point.
#[derive(Default)]
pub struct Ended {
    /// The ids of the users who have been deleted or suspended.
    pub users: BTreeSet<String>,
    /// The service, table, entity and key of each credential that has been ended or used.
    credentials: BTreeSet<RowId>,
}

type RowId = (String, String, String, Vec<u8>);

fn row_id(service: &str, row: &Portable) -> RowId {
    (service.into(), row.table.clone(), row.entity.clone(), row.key.0.clone())
}

impl Ended {
    pub fn has_credential(&self, service: &str, row: &Portable) -> bool {
        self.credentials.contains(&row_id(service, row))
    }

    /// Suspends the users, unless they are to be revived. Returns a line that names them, if there are any.
    pub async fn settle_users(&self, lock: &Lock, revives: bool) -> Result<Option<String>, Failure> {
        if self.users.is_empty() {
            return Ok(None);
        }
        let ids = Vec::from_iter(self.users.iter().cloned());
        let users = format!("the users who were deleted or suspended since then: {}", abridged(&ids));
        if revives {
            return Ok(Some(format!("revived {users}. They can sign in with their old passwords")));
        }
        concurrently(ids.iter().map(|id| lock.step("user.Suspend", json!({ "user_id": id })))).await?;
        Ok(Some(format!("suspended {users}")))
    }
}

impl Present {
    pub async fn read(client: &Client, account: &str) -> Result<Present, Failure> {
        let access = read_access(client, account).await?;
        let databases = carry_over::read_account(client, account).await?;
        let mut present = Present { access, databases, effects: BTreeMap::new() };
        for id in installations::ids(&installations::list(client, account).await?) {
            for (service, hook) in effects_hooks() {
                let summaries = summarise(Source::Node { client, account }, id, service, hook).await?;
                present.effects.entry(hook.name.into()).or_default().insert(id.into(), summaries);
            }
        }
        Ok(present)
    }

    /// Returns the access that the account has in `backup`, but not at present.
    pub async fn ended(&self, backup: Source<'_>) -> Result<Ended, Failure> {
        let mut ended = Ended::default();
        let visit = |service: &str, row: &Portable, access: restore::Access| {
            let (entity, digest) = digests(row, &access);
            if self.access.get(&entity).is_some_and(|digests| digests.contains(&digest)) {
                return;
            }
            match access {
                restore::Access::Credential(_) => ended.credentials.insert(row_id(service, row)),
                restore::Access::User { id, .. } => ended.users.insert(id),
            };
        };
        visit_access(backup, visit).await?;
        Ok(ended)
    }

    /// Tells the restored entities what they have done since the point of `backup`.
    pub async fn mark_effects(&self, lock: &Lock, backup: Source<'_>) -> Result<(), Failure> {
        let none = Summaries::new();
        for id in installations::ids(&backup.installations().await?) {
            let lock = lock.inside(id);
            for (service, hook) in effects_hooks() {
                let restored = summarise(backup, id, service, hook).await?;
                let replaced = self.effects.get(hook.name).and_then(|all| all.get(id)).unwrap_or(&none);
                let marks = marks(hook, &restored, replaced).map_err(unreadable)?;
                let endpoint = format!("{service}.{}", hook.endpoint);
                concurrently(marks.into_iter().map(|mark| lock.step(&endpoint, mark))).await?;
            }
        }
        Ok(())
    }
}

fn effects_hooks() -> impl Iterator<Item = (&'static str, EffectsHook)> {
    linked::services().iter().filter_map(|service| Some((service.name(), service.restore_hooks().effects?)))
}

async fn summarise(
    source: Source<'_>,
    installation: &str,
    service: &str,
    hook: EffectsHook,
) -> Result<Summaries, Failure> {
    let mut summaries = Summaries::new();
    let visit = |row: Portable| {
        let summary = (hook.add)(&summaries.remove(&row.entity).unwrap_or_default(), &row).map_err(unreadable)?;
        if !summary.is_null() {
            summaries.insert(row.entity, summary);
        }
        Ok(())
    };
    source.read(installation, service, visit).await?;
    Ok(summaries)
}

fn marks(hook: EffectsHook, restored: &Summaries, replaced: &Summaries) -> sdk::Result<Vec<Value>> {
    let entities: BTreeSet<&String> = restored.keys().chain(replaced.keys()).collect();
    let mut marks = vec![];
    for entity in entities {
        let [then, now] = [restored, replaced].map(|all| all.get(entity).unwrap_or(&Value::Null));
        marks.extend((hook.mark)(entity, then, now)?);
    }
    Ok(marks)
}

pub async fn read_access(client: &Client, account: &str) -> Result<Access, Failure> {
    let mut all = Access::new();
    let visit = |_: &str, row: &Portable, access: restore::Access| {
        let (entity, digest) = digests(row, &access);
        all.entry(entity).or_default().insert(digest);
    };
    visit_access(Source::Node { client, account }, visit).await?;
    Ok(all)
}

async fn visit_access(
    source: Source<'_>,
    mut visit: impl FnMut(&str, &Portable, restore::Access),
) -> Result<(), Failure> {
    for service in linked::services() {
        let Some(hook) = service.restore_hooks().access else { continue };
        let visit_row = |row: Portable| {
            if let Some(access) = hook(&row).map_err(unreadable)? {
                visit(service.name(), &row, access);
            }
            Ok(())
        };
        source.read("", service.name(), visit_row).await?;
    }
    Ok(())
}

/// Returns the digests of a row's entity and of the access that the row gives.
fn digests(row: &Portable, access: &restore::Access) -> (String, String) {
    let short = |bytes: &[u8]| sha256(bytes)[..24].to_string();
    let digest = match access {
        restore::Access::Credential(identity) => short(&[row.entity.as_bytes(), identity].concat()),
        restore::Access::User { identity, .. } => short(identity.as_bytes()),
    };
    (short(row.entity.as_bytes()), digest)
}

fn unreadable(error: sdk::Error) -> Failure {
    Failure::Run(error.detail)
}
