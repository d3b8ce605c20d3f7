//! What the registry remembers about the data that restores and imports erase.
//!
//! A repeated command finds the summary of that data here. A later restore also learns which users an earlier command
//! has removed or revived, so that it does not take that for the work of the application.

use super::Lock;
use super::later::{self, Access, Present};
use crate::failure::Failure;
use actors::env::{Env, SystemEnv};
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
    /// The latest commands that have replaced the account's data, with the newest first.
    replacements: Vec<Replacement>,
}

#[derive(Serialize, Deserialize)]
struct Replacement {
    ended_ns: i64,
    removed: Access,
    revived: BTreeSet<String>,
}

impl Notes {
    pub async fn load(lock: &Lock) -> Result<Notes, Failure> {
        let mut all = vec![];
        for page in (0_u32..).take_while(|_| lock.is_upgraded) {
            let mut notes = lock.step("account.ReadNotes", json!({ "account": lock.account, "page": page })).await?;
            let Bytes(content) = serde_json::from_value(notes["content"].take()).map_err(unreadable)?;
            if content.is_empty() {
                break;
            }
            all.extend(content);
        }
        // An interrupted `save` leaves only the first pages, which must not block the repeated command.
        Ok(serde_json::from_slice(&all).unwrap_or_default())
    }

    pub async fn save(&self, lock: &Lock) -> Result<(), Failure> {
        if !lock.is_upgraded {
            return Ok(());
        }
        for (page, content) in serde_json::to_vec(self).map_err(unreadable)?.chunks(PAGE_BYTES).enumerate() {
            let request = json!({ "account": lock.account, "page": page, "content": Bytes(content.into()) });
            lock.step("account.WriteNotes", request).await?;
        }
        Ok(())
    }

    /// Returns the summary, with the users as they would be without the restores and imports since `point`.
    pub fn into_present(self, point: Rfc3339) -> Option<Present> {
        let mut present = self.present?;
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
        for (entity, digests) in later::read_access(&lock.client, &lock.account).await? {
            let before = removed.remove(&entity).unwrap_or_default();
            // An export may be newer than the data that it replaces, or be of another account.
            revived.extend(digests.difference(&before).filter(|_| record.command != IMPORT).cloned());
        }
        notes.replacements.insert(0, Replacement { ended_ns: SystemEnv.wall_ns(), removed, revived });
        notes.replacements.truncate(REPLACEMENTS_MAX);
        notes.save(lock).await
    }
}

fn unreadable(why: serde_json::Error) -> Failure {
    Failure::Run(format!("the notes of the restore are damaged: {why}"))
}
