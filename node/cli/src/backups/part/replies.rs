//! Restores the request ids of one table or database with its data. A retry of a call from before the restore point
//! then gets its reply, and a later call runs again.

use super::{Backup, Restorer};
use crate::account_data::calls::{concurrently, read_rows};
use crate::account_data::{batches, read_replies, send, sha256};
use crate::failure::Failure;
use actors::system::account_data::{ForgetRepliesRequest, ImportRequest, Portable, REPLIES};
use serde_json::json;
use std::collections::BTreeSet;

const SERVICE: &str = "db";

/// Replaces the stored replies that `is_replaced` selects with those that `restored` makes of the backup's.
pub async fn replace(
    restorer: &Restorer<'_>,
    backup: &Backup,
    is_replaced: impl Fn(&Portable) -> bool,
    restored: impl Fn(Portable) -> Option<Portable>,
) -> Result<(), Failure> {
    let (lock, account) = (restorer.lock, restorer.account);
    if !lock.is_upgraded {
        return Ok(());
    }
    let (mut earlier, mut later) = (Vec::<Portable>::new(), vec![]);
    let keep_earlier = |row: Portable| {
        earlier.extend(restored(row).filter(|row| row.table == REPLIES));
        Ok(())
    };
    read_replies(&backup.client, account, SERVICE, keep_earlier).await?;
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

/// Withdraws the stored responses of the functions and apps that have written to `part` since the restore point.
pub async fn undo_invocations(restorer: &Restorer<'_>, backup: &Backup, part: &str) -> Result<(), Failure> {
    let (lock, account) = (restorer.lock, restorer.account);
    if !lock.is_upgraded {
        return Ok(());
    }
    let digest = |row: &Portable| row.table.ends_with("journal").then(|| sha256(&row.content.0));
    for service in ["function", "app"] {
        let (mut earlier, mut later) = (BTreeSet::<String>::new(), BTreeSet::new());
        read_rows(&backup.client, account, service, |row| earlier.extend(digest(&row))).await?;
        let keep_later = |row: Portable| {
            if digest(&row).is_some_and(|digest| !earlier.contains(&digest)) {
                later.insert((row.entity, row.table == "visitor_journal"));
            }
        };
        read_rows(&restorer.live, account, service, keep_later).await?;
        let endpoint = &format!("{service}.~UndoWrites");
        let undo = |(invocation, is_visitor): (String, bool)| {
            lock.step(endpoint, json!({ "invocation": invocation, "is_visitor": is_visitor, "part": part }))
        };
        concurrently(later.into_iter().map(undo)).await?;
    }
    Ok(())
}
