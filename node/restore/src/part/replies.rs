//! Restores the request ids of one table or database with its data. A retry of a call from before the restore point
//! then gets its reply, and a later call runs again.

use super::{Backup, Restorer};
use crate::account_data::calls::{concurrently, read_rows};
use crate::account_data::{batches, installations, read_replies, send, sha256};
use actors::system::account_data::{ForgetRepliesRequest, ImportRequest, Portable, REPLIES};
use client::Client;
use node_command::failure::Failure;
use serde_json::json;
use std::collections::BTreeSet;

const SERVICE: &str = "db";
/// The services that keep journals of invocations.
const GUESTS: [&str; 2] = ["function", "app"];

/// Replaces the stored replies that `is_replaced` selects with those that `restored` makes of the backup's.
pub async fn replace(
    restorer: &Restorer<'_>,
    backup: &Backup,
    is_replaced: impl Fn(&Portable) -> bool,
    restored: impl Fn(Portable) -> Option<Portable>,
) -> Result<(), Failure> {
    let (lock, account) = (restorer.lock, restorer.lock.account.as_str());
    let (mut earlier, mut later) = (Vec::<Portable>::new(), vec![]);
    let keep_earlier = |row: Portable| {
        earlier.extend(restored(row).filter(|row| row.table == REPLIES));
        Ok(())
    };
    read_replies(&backup.client, &backup.source, SERVICE, keep_earlier).await?;
    let kept: BTreeSet<_> = earlier.iter().map(|row| (row.entity.clone(), row.key.clone())).collect();
    let keep_later = |row: Portable| {
        if row.table == REPLIES && is_replaced(&row) && !kept.contains(&(row.entity.clone(), row.key.clone())) {
            later.push(row);
        }
        Ok(())
    };
    read_replies(&restorer.live, account, SERVICE, keep_later).await?;
    for rows in batches(later.into_iter().map(Ok)) {
        lock.call(ForgetRepliesRequest::default().account(account.into()).service(SERVICE.into()).rows(rows?)).await?;
    }
    let template = ImportRequest { account: account.into(), service: SERVICE.into(), ..Default::default() };
    send(lock, &template, earlier.into_iter().map(Ok), false).await.map(drop)
}

/// Withdraws the stored responses of the functions and apps that have written to `part` since the restore point, and
/// returns the digests of the journals' rows that it has seen.
///
/// An invocation that had a journal at the point may have made writes that are restored, so its retries are refused.
/// One that had none had observed nothing, so a retry makes the same writes and gets their restored replies.
pub async fn undo_invocations(
    restorer: &Restorer<'_>,
    backup: &Backup,
    part: &str,
) -> Result<BTreeSet<String>, Failure> {
    let (mut seen, mut begun) = (BTreeSet::<String>::new(), BTreeSet::<String>::new());
    for (id, _, service) in writers(restorer, &backup.client).await? {
        let keep = |row: Portable| {
            if let Some(digest) = journal_digest(&row) {
                seen.insert(digest);
                begun.insert(row.entity);
            }
        };
        read_rows(&backup.client, &installations::account(restorer.account, &id), service, keep).await?;
    }
    withdraw(restorer, &mut seen, part, |invocation| begun.contains(invocation)).await?;
    Ok(seen)
}

/// Refuses the retries of the invocations that have written to `table` since [`undo_invocations`] returned `seen`.
/// Their writes may have reached the old table, the new one, or both.
pub async fn refuse_invocations(
    restorer: &Restorer<'_>,
    mut seen: BTreeSet<String>,
    table: &str,
) -> Result<(), Failure> {
    withdraw(restorer, &mut seen, table, |_| true).await
}

/// Withdraws the responses of the invocations that wrote to `part` and have rows that are not yet in `seen`.
async fn withdraw(
    restorer: &Restorer<'_>,
    seen: &mut BTreeSet<String>,
    part: &str,
    keeps_writes: impl Fn(&str) -> bool,
) -> Result<(), Failure> {
    // No code has written to a copy that gets a new name.
    let is_in_use = restorer.asked.rename.is_none() || restorer.asked.replace;
    for (id, prefix, service) in writers(restorer, &restorer.live).await? {
        let (lock, part) = (&restorer.lock.inside(&id), format!("{prefix}{part}"));
        let mut later = BTreeSet::new();
        let keep_later = |row: Portable| {
            if journal_digest(&row).is_some_and(|digest| seen.insert(digest)) {
                later.insert((row.entity, row.table == "visitor_journal"));
            }
        };
        read_rows(&restorer.live, &lock.account, service, keep_later).await?;
        let endpoint = &format!("{service}.~UndoWrites");
        let undo = |(invocation, is_visitor): (String, bool)| {
            let mut request = json!({ "invocation": invocation, "is_visitor": is_visitor, "part": part });
            request["keeps_writes"] = keeps_writes(&invocation).into();
            request["is_in_use"] = is_in_use.into();
            lock.step(endpoint, request)
        };
        concurrently(later.into_iter().map(undo)).await?;
    }
    Ok(())
}

/// Returns where the code runs that can write to the restored part: the id of an installation or the empty one of the
/// host, the prefix with which that code names the part's `db`, and the service that keeps its journals.
async fn writers(restorer: &Restorer<'_>, client: &Client) -> Result<Vec<(String, String, &'static str)>, Failure> {
    let target = restorer.asked.installation.as_ref();
    let from_host = target.map(|name| format!("{name}.")).unwrap_or_default();
    let mut all = GUESTS.map(|service| (String::new(), from_host.clone(), service)).to_vec();
    for (id, name) in installations::list(client, restorer.account).await? {
        match target {
            None => all.push((id, "host.".into(), "function")),
            Some(target) if *target == name => all.push((id, String::new(), "function")),
            // It reaches the part only by calling other code.
            Some(_) => all.push((id, from_host.clone(), "function")),
        }
    }
    Ok(all)
}

fn journal_digest(row: &Portable) -> Option<String> {
    row.table.ends_with("journal").then(|| sha256(&row.content.0))
}
