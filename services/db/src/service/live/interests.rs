//! The queries behind the [index](super::index) of watchers: what a watcher waits for, and what has changed.

use super::feed;
use crate::api::{inner::*, *};
use crate::service::query::fingerprint::{self, Clauses};
use crate::service::table::head::{self, HEAD};
use crate::service::table::history;
use crate::service::table::part::{self, Part};
use crate::service::table::rules::RULES;
use sdk::prelude::*;
use sha2::{Digest, Sha256};

/// Once a query has read this many bytes of records, it returns only one change of each further table.
const READ_BYTES: usize = 1 << 20;

/// Returns a [`LogPosition::context`].
pub fn digest(context: &impl Serialize) -> Result<String> {
    Ok(sdk::hex(&Sha256::digest(wire::endpoint::encode(context)?)[..16]))
}

/// Returns the interest in the next changes of the table in `section`. It fills in the version of `position`.
pub fn interest(section: &View, position: LogPosition, clauses: Clauses, needs_records: bool) -> Result<Interest> {
    let needs_history = (needs_records || !clauses.is_empty()) && section.get_or_default(&RULES)?.rules.read.is_empty();
    let position = position.version(section.get_or_default(&HEAD)?.version);
    Ok(Interest { position, clauses, is_source: false, needs_history })
}

/// A standalone table has no context, because only its changes affect its queries.
pub fn interests(view: &View, InterestsRequest { table, filter, id, .. }: InterestsRequest) -> Result<Interests> {
    Part::load(view)?;
    let clauses = fingerprint::of_query(&feed::condition(&id, &filter)?, None);
    let own = interest(view, LogPosition::default().table(table), clauses, feed::needs_records(&filter))?;
    Ok(Interests::default().own(own))
}

pub fn fingerprints(view: &View, req: FingerprintsRequest) -> Result<Fingerprints> {
    read_logs(view, &req.positions, |_| Part::load(view).map(|_| (String::new(), String::new())))
}

/// Reads the changes after each position. `locate` returns the section of its table, and its current context.
pub fn read_logs(
    view: &View,
    positions: &[LogPosition],
    locate: impl Fn(&LogPosition) -> Result<(String, String)>,
) -> Result<Fingerprints> {
    let (mut logs, mut bytes) = (vec![], 0);
    for position in positions {
        let changes = locate(position).and_then(|(section, context)| {
            let read = || read_log(&view.read_section(&section), position.version, &mut bytes);
            (context == position.context).then(read).transpose()
        });
        logs.push(match changes {
            // Each watcher then gets the error in the form that its caller may see.
            Err(error) if [NO_TABLE, NO_DATABASE, RESTORING, CHANGES_GONE].iter().any(|gone| error.is(gone)) => None,
            changes => changes?,
        });
    }
    Ok(Fingerprints { logs })
}

fn read_log(section: &View, after: i64, bytes: &mut usize) -> Result<Vec<Fingerprint>> {
    let (last, mut changes) = (section.get_or_default(&HEAD)?.version, vec![]);
    if last == after {
        return Ok(changes);
    }
    for change in head::logged(section, last, after)? {
        changes.push(of_change(section, &change, bytes)?);
        if *bytes >= READ_BYTES {
            break;
        }
    }
    Ok(changes)
}

fn of_change(section: &View, change: &Logged, bytes: &mut usize) -> Result<Fingerprint> {
    let (mut found, mut records) = (Fingerprint::default().version(change.version), vec![]);
    if matches!(change.op.as_str(), "create" | "update" | "delete") {
        found.id.clone_from(&change.id);
    }
    if matches!(change.op.as_str(), "update" | "delete") {
        let Some(old) = history::before(section, change.version)? else { return Ok(found) };
        *bytes += old.json.len();
        found.replaced_bytes = old.json.len() as u32;
        records.push(old);
    }
    if matches!(change.op.as_str(), "create" | "update") {
        let mut new = part::record(section, &change.id)?;
        *bytes += new.as_ref().map_or(0, |current| current.json.len());
        if new.as_ref().is_none_or(|current| current.version != change.version) {
            new = history::past(section, change.version)?;
            *bytes += new.as_ref().map_or(0, |past| past.json.len());
        }
        let Some(new) = new else { return Ok(found) };
        records.push(new);
    }
    let mut keys = vec![];
    for record in &records {
        fingerprint::add(&record.document()?, &mut keys);
    }
    Ok(found.keys((!records.is_empty()).then(|| fingerprint::sorted(keys))))
}
