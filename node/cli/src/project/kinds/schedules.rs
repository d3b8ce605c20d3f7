//! `[schedules.ID]`, the recurring jobs of `cron`. One-off jobs are data, and are never read or changed.

use super::{BASE, Context, Entry, Kind, Live, among, fields_of, mistake};
use crate::function::text;
use crate::project::Result;
use crate::project::api::Api;
use serde_json::{Value, json};

const CONTENT: [&str; 3] = ["method", "headers", "body"];
/// This key is set in the entry's stored note while a paused job is being replaced. If the push fails halfway, the next
/// push then still knows that the job must be paused.
const PAUSED: &str = "paused";

pub static SCHEDULES: Kind = Kind {
    id: "schedule",
    path: &["schedules", "*"],
    endpoints: &["cron.Create", "cron.Schedule", "cron.Delete"],
    keys: || fields_of("cron.Create", &["id", "at"], &[]),
    unreadable: &CONTENT,
    private: &["callback", "headers", "body"],
    list: |api| Ok(jobs(api)?.iter().map(|job| vec![text(job, "id")]).collect()),
    read: |api, names| Ok(among(names, &jobs(api)?, "id", |job| Live::of(job, &(SCHEDULES.keys)()))),
    prepare: |entry, _| {
        entry.value.entry("name").or_insert(entry.name[0].as_str().into());
        if entry.live.is_some() {
            entry.note.memo.shift_remove(PAUSED);
        }
        Ok(())
    },
    check_change,
    apply,
    remove: Some(|api, entry| api.call("cron.Delete", json!({ "id": entry.name[0] })).map(drop)),
    pull: |_, entry, _| {
        entry.value.retain(|key, value| key != "name" || *value != entry.name[0]);
        entry.warn_of_unreadable();
        Ok(())
    },
    ..BASE
};

fn jobs(api: &Api) -> Result<Vec<Value>> {
    let all = api.list("cron.Jobs", json!({ "limit": 1000 }), "jobs")?;
    Ok(all.into_iter().filter(|job| !text(job, "interval").starts_with("@at ")).collect())
}

/// Refuses or warns about a change to an existing job, because `cron` can only replace a job and cannot update it.
fn check_change(entry: &mut Entry, context: &Context) -> Result<()> {
    let Some(live) = &entry.live else { return Ok(()) };
    if !(context.prune || (entry.note.is_applied && entry.note.seen == live.digest())) {
        return mistake(
            "the job was not created by a push, and may have a method, headers or a body that cannot be read. Put \
             them in the file, and pass --prune to replace the job",
        );
    }
    let has_content =
        CONTENT.iter().any(|key| entry.value.contains_key(*key) || entry.note.declared.contains_key(*key));
    let key = if has_content || !entry.note.is_applied {
        "and changes its signing key"
    } else {
        "and undoes any rotation of its key"
    };
    entry.warnings.push(format!("the job is replaced, which clears its list of runs {key}"));
    Ok(())
}

fn apply(api: &Api, entry: &mut Entry) -> Result<()> {
    let id = json!({ "id": entry.name[0] });
    if let Some(live) = &entry.live {
        if live.reply["paused"] == true {
            entry.note.memo.insert(PAUSED.into(), true.into());
            entry.note.save(api)?;
        }
        api.call("cron.Delete", id.clone())?;
    }
    // `Schedule` derives the signing key from the id, so the key survives a replacement.
    let has_content = CONTENT.iter().any(|key| entry.value.contains_key(*key));
    api.call(if has_content { "cron.Create" } else { "cron.Schedule" }, entry.request("id"))?;
    if entry.note.memo.shift_remove(PAUSED).is_some() {
        api.call("cron.Pause", id)?;
        entry.warnings.push("the job stays paused until you call cron.Resume".into());
    }
    Ok(())
}
