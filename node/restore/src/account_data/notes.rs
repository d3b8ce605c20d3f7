//! What the registry remembers about the data that restores and imports erase.
//!
//! A repeated command finds the summary of that data here. A later restore also learns which users an earlier command
//! has removed or revived, so that it does not take that for the work of the application.

use super::Lock;
use super::present::{self, Access, Present};
use node_command::failure::Failure;
use node_command::output;
use node_server::accounts::restores::api::{IMPORT, RecordRestoreRequest};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeSet;
use wire::{Bytes, Rfc3339};

const PAGE_BYTES: usize = 32 << 10;
const REPLACEMENTS_MAX: usize = 5;

#[derive(Default, Serialize, Deserialize)]
pub struct Notes {
    /// The account as it was before the command that has not finished.
    pub present: Option<Present>,
    /// The latest commands that have removed or revived users, with the newest first.
    replacements: Vec<Replacement>,
    /// When the newest command ended that no longer fits into that list.
    forgotten_ns: Option<i64>,
}

#[derive(Serialize, Deserialize)]
struct Replacement {
    ended_ns: i64,
    removed: Access,
    revived: BTreeSet<String>,
}

#[derive(Deserialize)]
struct Page {
    content: Bytes,
    now: Rfc3339,
}

impl Page {
    async fn read(lock: &Lock, page: u32) -> Result<Page, Failure> {
        let page = lock.step("account.ReadNotes", json!({ "account": lock.account, "page": page })).await?;
        serde_json::from_value(page).map_err(unreadable)
    }
}

impl Notes {
    pub async fn load(lock: &Lock) -> Result<Notes, Failure> {
        let mut all = vec![];
        for page in 0_u32.. {
            let Bytes(content) = Page::read(lock, page).await?.content;
            if content.is_empty() {
                break;
            }
            all.extend(content);
        }
        if all.is_empty() { Ok(Notes::default()) } else { serde_json::from_slice(&all).map_err(unreadable) }
    }

    pub async fn save(&self, lock: &Lock) -> Result<(), Failure> {
        let (all, end) = (serde_json::to_vec(self).map_err(unreadable)?, [].as_slice());
        for (page, content) in all.chunks(PAGE_BYTES).chain([end]).enumerate() {
            let request = json!({ "account": lock.account, "page": page, "content": Bytes(content.into()) });
            lock.step("account.WriteNotes", request).await?;
        }
        Ok(())
    }

    /// Returns the summary, with the users as they would be without the restores and imports since `point`.
    pub fn into_present(self, point: Rfc3339) -> Option<Present> {
        let mut present = self.present?;
        if self.forgotten_ns.is_some_and(|ended_ns| ended_ns > point.0) {
            output::remark(&format!(
                "warning: more than {REPLACEMENTS_MAX} restores and imports have changed the users since that point. \
                 Users whom the earlier ones removed count as deleted, and those whom they revived are not named"
            ));
        }
        for Replacement { removed, revived, .. } in self.replacements.into_iter().filter(|it| it.ended_ns > point.0) {
            present.access.values_mut().for_each(|digests| digests.retain(|digest| !revived.contains(digest)));
            present.access.retain(|_, digests| !digests.is_empty());
            removed.into_iter().for_each(|(entity, digests)| _ = present.access.entry(entity).or_insert(digests));
        }
        Some(present)
    }

    /// Replaces the stored summary by its difference from the data that has been written.
    pub async fn conclude(lock: &Lock, record: &RecordRestoreRequest) -> Result<(), Failure> {
        let mut notes = Notes::load(lock).await?;
        let Some(Present { access: mut removed, .. }) = notes.present.take() else { return Ok(()) };
        let mut revived = BTreeSet::new();
        for (entity, digests) in present::read_access(&lock.client, &lock.account).await? {
            let before = removed.remove(&entity).unwrap_or_default();
            // An export may be newer than the data that it replaces, or be of another account.
            revived.extend(digests.difference(&before).filter(|_| record.command != IMPORT).cloned());
        }
        if !removed.is_empty() || !revived.is_empty() {
            // Restore points are dated by the cluster, and this machine's clock may differ.
            let Rfc3339(ended_ns) = Page::read(lock, 0).await?.now;
            notes.replacements.insert(0, Replacement { ended_ns, removed, revived });
        }
        if notes.replacements.len() > REPLACEMENTS_MAX {
            notes.forgotten_ns = notes.replacements.pop().map(|oldest| oldest.ended_ns);
        }
        notes.save(lock).await
    }
}

fn unreadable(why: serde_json::Error) -> Failure {
    Failure::Run(format!("the notes of the restore are damaged: {why}"))
}
