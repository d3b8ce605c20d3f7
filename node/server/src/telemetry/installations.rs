//! Translates between the names and the ids of installations in the request log.
//!
//! The spans of code and of background work are recorded by services, which know only their installation's id. A target
//! such as `ID.function:remind` gets the name when the log is read.

use super::{ANSWER_WITHIN, Observer};
use crate::accounts::api::RecentCallsRequest;
use crate::accounts::installations::Installations;
use std::time::Instant;

impl Observer {
    /// The log must stay readable without a quorum. It then shows ids.
    async fn installations(&self, account: &str) -> Installations {
        Installations::read(&self.router, account, Instant::now() + ANSWER_WITHIN).await.unwrap_or_default()
    }

    /// Replaces the id with which a target begins by the installation's name.
    pub(super) async fn name_targets(&self, account: &str, mut targets: Vec<&mut String>) {
        targets.retain(|target| split(target).1.starts_with('.'));
        if targets.is_empty() {
            return;
        }
        let all = self.installations(account).await;
        for target in targets {
            if let Some(installed) = all.with_id(split(target).0) {
                target.replace_range(..installed.id.len(), &installed.name);
            }
        }
    }

    /// Returns the same search with an id, if its filters name an installation.
    pub(super) async fn with_ids(&self, asked: &RecentCallsRequest) -> Option<RecentCallsRequest> {
        let name = split(if asked.service.is_empty() { &asked.target } else { &asked.service }).0;
        if !wire::installation::is_name(name) {
            return None;
        }
        let (all, mut search) = (self.installations(&asked.account).await, asked.clone());
        for filter in [&mut search.service, &mut search.target] {
            if split(filter).0 == name {
                filter.replace_range(..name.len(), &all.named(name)?.id);
            }
        }
        Some(search)
    }
}

/// Splits a service or a target after its first name.
fn split(text: &str) -> (&str, &str) {
    text.split_at(text.find(['.', ':']).unwrap_or(text.len()))
}
