//! The work of the node that leads the meta group: it orders the certificates that are due, and removes the domains of
//! deleted accounts.

use super::directory::Directory;
use super::{ACME_URL, Domains, Node, ORDERS_PER_DAY, acme, deadline, now};
use crate::accounts::api::{NOT_FOUND, ReadRequest};
use crate::accounts::ask;
use crate::accounts::certificates::{BeginAttemptRequest, EndAttemptRequest};
use cluster::group::Group;
use sdk::settings::Settings;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{AbortHandle, JoinSet};
use wire::{Bytes, Error, Rfc3339 as Time};

const TICK: Duration = Duration::from_secs(1);
const SWEEP_EVERY: Duration = Duration::from_secs(20);
/// The most certificate orders that are worked on at once. Each account has at most one in progress. Orders for the
/// cluster's own host names start even if this limit is reached.
const ATTEMPTS_MAX: usize = 8;
const ERROR_CHARS_MAX: usize = 500;

/// Returns whether this node should order certificates and remove domains now. A restored cluster has the original
/// cluster's domains, so it does neither until it is resumed.
fn is_in_charge(node: &Node) -> bool {
    let meta = node.meta.borrow().clone();
    meta.is_migrated() && !meta.backups.paused && node.meta_group.leading().is_some()
}

/// Runs a loop that starts an attempt for each certificate that is due.
pub async fn run(domains: Arc<Domains>, node: Arc<Node>) {
    let settings = node.resources.get_or_default::<Settings>();
    let (mut attempts, mut by_account) = (JoinSet::new(), BTreeMap::<String, AbortHandle>::new());
    loop {
        // tidy: sleep because renewals are due by the clock
        tokio::time::sleep(TICK).await;
        while attempts.try_join_next().is_some() {}
        by_account.retain(|_, attempt| !attempt.is_finished());
        let snapshot = domains.latest();
        if snapshot.own.is_empty() || !is_in_charge(&node) {
            attempts.abort_all();
            continue;
        }
        let (Ok(authority), Ok(limit)) = (settings.require(&ACME_URL), settings.number(&ORDERS_PER_DAY)) else {
            continue;
        };
        let now = now().plus(node.router.clock_lead().map(|lead| lead.0).unwrap_or_default());
        let own = snapshot.own.iter().map(|name| (name, "", Time(0)));
        let of_apps = snapshot.apps.values().map(|app| (&app.domain, app.account.as_str(), app.verified));
        for (name, account, verified) in own.chain(of_apps) {
            let is_due = snapshot.summaries.get(name).is_none_or(|summary| summary.is_due(now, &authority, verified));
            let has_room = account.is_empty() || by_account.len() < ATTEMPTS_MAX;
            if is_due && has_room && !by_account.contains_key(account) {
                let begin =
                    BeginAttemptRequest::default().name(name.clone()).account(account.into()).verified(verified);
                let (node, begin) = (node.clone(), begin.authority(authority.clone()).orders_per_day(limit));
                let attempt = attempts.spawn(async move {
                    if let Err(error) = attempt(&node, begin).await {
                        tracing::warn!(%error, "cannot record a certificate order; it will be resumed later");
                    }
                });
                by_account.insert(account.into(), attempt);
            }
        }
    }
}

async fn attempt(node: &Node, begin: BeginAttemptRequest) -> Result<(), Error> {
    if !begin.account.is_empty() && is_deleted(node, &begin.account).await {
        return Ok(());
    }
    let begin = begin.account_key(Bytes(acme::new_key())).key(Bytes(acme::new_key()));
    let Some(attempt) = ask(&*node.router, &begin, deadline()).await?.attempt else { return Ok(()) };
    let (name, end) = (&begin.name, EndAttemptRequest::default().name(begin.name.clone()).attempt(attempt.id));
    tracing::info!(name, continues = !attempt.url.is_empty(), "ordering a certificate");
    let end = match acme::order(node, &begin.authority, name, &attempt).await {
        Ok((chain, validity)) => {
            let [not_before, not_after] = validity.times();
            tracing::info!(name, until = %not_after, "got a certificate");
            end.chain(chain).not_before(not_before).not_after(not_after)
        }
        Err(failure) => {
            // The text may quote the reply of a server that we do not trust.
            let error: String = failure.why.chars().filter(|c| !c.is_control()).take(ERROR_CHARS_MAX).collect();
            tracing::warn!(name, error, "a certificate order failed");
            end.error(error).keeps_order(!failure.is_final).retry_after_s(failure.retry_after.as_secs())
        }
    };
    ask(&*node.router, &end, deadline()).await.map(drop)
}

/// Periodically removes the domains of deleted accounts. Erasing an account does not delete its domains, because the
/// directory of domains belongs to the cluster.
pub async fn forget_deleted_accounts(node: Arc<Node>, directory: Arc<Directory>) {
    let (mut revision, mut accounts) = (String::new(), BTreeSet::new());
    loop {
        // tidy: sleep because the deletion of an account is not announced
        tokio::time::sleep(SWEEP_EVERY).await;
        if !is_in_charge(&node) {
            continue;
        }
        if let Ok(Some(all)) = directory.read(&revision).await {
            (revision, accounts) = (all.revision, all.attachments.into_iter().map(|one| one.account).collect());
        }
        for account in &accounts {
            if is_deleted(&node, account).await
                && let Err(error) = directory.detach(account).await
            {
                tracing::debug!(%error, account, "cannot remove the domains of a deleted account yet");
            }
        }
    }
}

async fn is_deleted(node: &Node, account: &str) -> bool {
    let found = ask(&*node.router, &ReadRequest { account: account.into() }, deadline()).await;
    found.is_err_and(|error| error.is(&NOT_FOUND))
}
