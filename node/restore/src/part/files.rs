//! Restores files of `space`. Each is written like an upload, so it appears whole or not at all.

use super::{Backup, Report, Restorer, found, step, text};
use futures::{StreamExt, TryStreamExt, stream};
use node_command::failure::Failure;
use node_command::spinner::Spinner;
use sdk::blob::PIECE_BYTES;
use serde_json::{Value, json};

/// How many files are copied at the same time.
pub const CONCURRENCY: usize = 8;

enum Outcome {
    Copied,
    Exists,
    Expired,
}

pub async fn restore(restorer: &Restorer<'_>, prefix: &str) -> Result<Report, Failure> {
    let (account, given) = (restorer.account, restorer.name(prefix));
    // `space` would take such names for those of the files of records.
    if given.starts_with('/') {
        let advice = "restore the files of records with --database";
        return Err(Failure::Usage(format!("{given:?}: the name of a file cannot begin with a slash; {advice}")));
    }
    // If the original prefix is a folder (it ends in a slash), the new prefix must be a folder too.
    let slash = if prefix.ends_with('/') && !given.ends_with('/') { "/" } else { "" };
    let new_prefix: &str = &format!("{given}{slash}");
    let owner = restorer.owner();
    restorer.need_account().await?;
    let is_file = |service: &str, row: &super::Parsed| {
        service == "space" && row.table == "object" && row.entity.starts_with(prefix)
    };
    let backup = restorer.open(None, Some(&is_file)).await?;
    let renamed = if new_prefix == prefix { String::new() } else { format!(" as {new_prefix:?}") };
    let mut report = backup.report(account, new_prefix, &format!("prefix {prefix:?} of {owner}{renamed}"));
    let (mut writing, mut cursor, spinner) = (None, String::new(), Spinner::start("copying"));
    loop {
        let request = json!({ "prefix": prefix, "limit": 1000, "cursor": cursor });
        let page = step(&backup.client, &backup.source, "space.Names", request).await?;
        let names: Vec<&str> =
            page["objects"].as_array().into_iter().flatten().map(|file| text(&file["name"])).collect();
        if writing.is_none() && !names.is_empty() {
            let warning = "only some of the files are restored".into();
            writing = Some(restorer.begin(backup.record(account, format!("prefix {new_prefix:?}")), warning).await?);
        }
        let copy = |name: &str| copy(restorer, &backup, name.into(), format!("{new_prefix}{}", &name[prefix.len()..]));
        let mut outcomes = stream::iter(names).map(copy).buffer_unordered(CONCURRENCY);
        while let Some(outcome) = outcomes.try_next().await? {
            match outcome {
                Outcome::Copied => report.copied += 1,
                Outcome::Exists => report.skipped += 1,
                Outcome::Expired => *report.expired.entry("space".into()).or_default() += 1,
            }
        }
        cursor = text(&page["cursor"]).into();
        if cursor.is_empty() {
            break;
        }
    }
    drop(spinner);
    let (expired, point) = (report.expired.values().sum::<u64>(), &report.point);
    let Some(writing) = writing else {
        let except = if expired > 0 { format!(", except {expired} that have expired since") } else { String::new() };
        return Err(Failure::Run(format!("{owner} had no files with the prefix {prefix:?} at {point}{except}")));
    };
    writing.finish(false).await?;
    report.lines.push(format!("files copied: {}", report.copied));
    if report.skipped > 0 {
        report.lines.push(format!("existing files skipped (--replace overwrites them): {}", report.skipped));
    }
    if expired > 0 {
        report.lines.push(format!("files that have expired since then, and are left out: {expired}"));
    }
    Ok(report)
}

async fn copy(restorer: &Restorer<'_>, backup: &Backup, source: String, name: String) -> Result<Outcome, Failure> {
    match try_copy(restorer, backup, &source, &name).await {
        Ok(outcome) => Ok(outcome),
        Err(client::Error::Answered(error)) if error.reason == "already_exists" => Ok(Outcome::Exists),
        Err(why) => Err(Failure::Run(format!("cannot restore the file {name:?}: {why}"))),
    }
}

async fn try_copy(
    restorer: &Restorer<'_>,
    backup: &Backup,
    source: &str,
    name: &str,
) -> Result<Outcome, client::Error> {
    let head = step(&backup.client, &backup.source, "space.Head", json!({ "name": source })).await;
    let Some(head) = found(head)? else { return Ok(Outcome::Expired) };
    let file = &head["object"];
    let terms = json!({
        "visibility": file["visibility"], "metadata": file["metadata"], "ttl": file["ttl"],
        "replaces": restorer.asked.replace,
    });
    Ok(if write(restorer, backup, source, name, terms).await? { Outcome::Copied } else { Outcome::Expired })
}

/// Writes the content and the media type of the backup's object `source` to the object `name`, with the other options in
/// `terms`. Returns false if the backup's object is gone.
pub async fn write(
    restorer: &Restorer<'_>,
    backup: &Backup,
    source: &str,
    name: &str,
    mut terms: Value,
) -> Result<bool, client::Error> {
    let read = async |at: u64| {
        found(step(&backup.client, &backup.source, "space.Piece", json!({ "name": source, "at": at })).await)
    };
    let live = async |endpoint, request| restorer.lock.step(endpoint, request).await;
    let Some(mut first) = read(0).await? else { return Ok(false) };
    let size = first["size"].as_u64().or_else(|| text(&first["size"]).parse().ok());
    let size = size.ok_or_else(|| client::Error::Unreadable(format!("invalid file size {}", first["size"])))?;
    let is_last = |at: u64| at + PIECE_BYTES as u64 >= size;
    terms["content_type"] = first["content_type"].take();
    let begin = json!({ "name": name, "terms": terms, "content": first["content"].take(), "last": is_last(0) });
    let begun = live("space.Begin", begin).await?;
    for at in (0..size).step_by(PIECE_BYTES).skip(1) {
        // `space` discards the pieces of a write that is never completed.
        let Some(mut piece) = read(at).await? else { return Ok(false) };
        let (etag, content) = (&begun["etag"], piece["content"].take());
        live("space.Part", json!({ "name": name, "etag": etag, "at": at, "content": content, "last": is_last(at) }))
            .await?;
    }
    Ok(true)
}
