//! Copies the files of a database's records into the folder that its restore has chosen.

use super::files::{self, CONCURRENCY};
use super::{Backup, Restorer, step, text};
use crate::account_data::calls::items;
use futures::{StreamExt, TryStreamExt, stream};
use node_command::failure::Failure;
use node_command::spinner::Spinner;
use serde_json::json;

/// Copies every object of the backup's folder `from` to the folder `to`, and returns their number.
pub async fn copy(restorer: &Restorer<'_>, backup: &Backup, from: &str, to: &str) -> Result<u64, Failure> {
    if from.is_empty() {
        return Ok(0);
    }
    let _spinner = Spinner::start("copying the files");
    let (mut request, mut copied) = (json!({ "prefix": from, "limit": 1000 }), 0);
    while request["cursor"] != "" {
        let page = step(&backup.client, &backup.source, "space.RecordFileNames", request.clone()).await?;
        let names = items(&page["names"]);
        let copy = |source| copy_one(restorer, backup, source, str::replacen(source, from, to, 1));
        stream::iter(names).map(text).map(copy).buffer_unordered(CONCURRENCY).try_collect::<()>().await?;
        copied += names.len() as u64;
        request["cursor"] = text(&page["cursor"]).into();
    }
    Ok(copied)
}

async fn copy_one(restorer: &Restorer<'_>, backup: &Backup, source: &str, name: String) -> Result<(), Failure> {
    let failure = |why: &dyn std::fmt::Display| Failure::Run(format!("cannot restore the file {source:?}: {why}"));
    match files::write(restorer, backup, source, &name, json!({})).await {
        Ok(true) => Ok(()),
        Ok(false) => Err(failure(&"the backup lacks a part of it")),
        Err(why) => Err(failure(&why)),
    }
}
