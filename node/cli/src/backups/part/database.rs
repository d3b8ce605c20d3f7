//! Restores one database of `db`. A database is a single entity, whose stored rows are copied unchanged.
//!
//! `db` refuses all calls to the database from the moment at which it is emptied until the last row has arrived.

use super::table::{check_copy, copy_rows, described, missing, normalized};
use super::{Report, Restorer, found, step, text};
use crate::failure::Failure;
use serde_json::json;

pub async fn restore(restorer: &Restorer<'_>, source: &str) -> Result<Report, Failure> {
    let (account, name, replace) = (restorer.account, restorer.name(source), restorer.asked.replace);
    let (_, normal) = (normalized(source)?, normalized(name)?);
    let live = async |endpoint, request| step(&restorer.live, account, endpoint, request).await;
    restorer.need_account().await?;
    let exists = match live("db.LocateDatabase", json!({ "database": name })).await {
        Err(client::Error::Answered(error)) if error.reason == "restoring" => false,
        located => found(located)?.is_some(),
    };
    if exists && !replace {
        let advice = "choose another name with --as, or add --replace to drop it";
        return Err(Failure::Run(format!("account {account} has a database {name}: {advice}")));
    }
    let backup = restorer.open(None).await?;
    let located = match step(&backup.client, account, "db.LocateDatabase", json!({ "database": source })).await {
        Err(client::Error::Answered(error)) if error.reason == "restoring" => {
            let advice = "choose an earlier time with --at; `commons doctor` shows the time of an unfinished restore";
            return Err(Failure::Run(format!("database {source} was being restored at {}: {advice}", backup.point)));
        }
        located => found(located)?,
    };
    let located = located.ok_or_else(|| missing(&backup, &format!("database {source}")))?;
    check_copy(restorer, &backup).await?;

    let warning = format!("database {name} may refuse all calls");
    let writing = restorer.begin(backup.record(account, format!("database {normal}")), warning).await?;
    let begun = match live("db.BeginDatabaseRestore", json!({ "database": name, "replace": replace })).await {
        // Someone has created the database since the check above.
        Err(client::Error::Answered(error)) if error.reason == "already_exists" => {
            writing.finish(false).await?;
            return Err(Failure::Run(error.detail));
        }
        begun => begun?,
    };
    let (from, to) = (text(&located["entity"]), text(&begun["entity"]));
    let copied = copy_rows(restorer, &backup, |entity| (entity == from).then(|| to.to_string())).await?;
    live("db.FinishDatabaseRestore", json!({ "database": name })).await?;
    writing.finish(false).await?;
    Ok(Report { copied, ..backup.report(account, name, &described("database", source, name, account)) })
}
