//! Keeps a retry from writing to a migrated table after `returning` has given it a record of the old form.
//!
//! Such a record comes from the stored reply of its write. Unlike a [replayed read](crate::outdated), it is the same in
//! every pass, so the refusal is final.

use crate::effects::Effects;
use crate::engine::StreamReply;
use crate::gateway::GuestCall;
use crate::journal::entry::Entry;
use crate::journal::pass::Begun;
use crate::outdated::{OUTDATED_RELEASE, is_migrated, tables, writes_records};
use sdk::{Cx, Result, Time};
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// The tables whose records come from the replies to an earlier attempt, each with the time of the oldest.
#[derive(Clone, Default)]
pub struct Returned(BTreeMap<String, Time>);

impl Returned {
    /// Returns what a repeated write asks for. If a new write asks for records, its time is added to the journal.
    pub fn by(cx: &Cx, effects: &Effects, call: &GuestCall, begun: &Begun) -> Returned {
        if !call.is_to_db() || !call.json.contains("returning") || !effects.has_journal() {
            return Returned::default();
        }
        let request: Value = serde_json::from_str(&call.json).unwrap_or_default();
        let pass = &mut effects.lock().pass;
        let sent = pass.entries.iter().find_map(|entry| match entry {
            Entry::Returning(body, sent) if *body == begun.write.body => Some(*sent),
            _ => None,
        });
        if sent.is_none() && !begun.is_repeated && !request["returning"].is_null() {
            pass.entries.push(Entry::Returning(begun.write.body, cx.node_context().now()));
            pass.due = pass.entries.len();
        }
        let Some(sent) = sent.filter(|_| begun.is_repeated) else { return Returned::default() };
        Returned(tables(&request).iter().map(|table| (key(call, table), sent)).collect())
    }

    /// Adds what a write asked for, if its reply has records.
    pub fn add(&mut self, asked: Returned, reply: &Result<StreamReply>) {
        let Some(reply) = reply.as_ref().ok().filter(|_| !asked.0.is_empty()) else { return };
        let reply: Value = serde_json::from_slice(&reply.response.body.0).unwrap_or_default();
        if reply["record"].is_object() || reply["records"].is_array() {
            for (table, sent) in asked.0 {
                self.0.entry(table).and_modify(|oldest| *oldest = sent.min(*oldest)).or_insert(sent);
            }
        }
    }

    /// Refuses a write to a table that has been migrated since it returned a record.
    pub async fn check(&self, cx: &Cx, call: &GuestCall) -> Result<()> {
        if self.0.is_empty() || !writes_records(call) {
            return Ok(());
        }
        for table in tables(&serde_json::from_str(&call.json).unwrap_or_default()) {
            if let Some(sent) = self.0.get(&key(call, &table))
                && Box::pin(is_migrated(cx, call, &table, *sent, Duration::ZERO)).await?
            {
                return Err(OUTDATED_RELEASE.refuse(format!(
                    "table {table} has been migrated since it returned a record to an earlier attempt, so no retry can \
                     write to it"
                )));
            }
        }
        Ok(())
    }
}

/// Names a table in the same way for all its spellings.
fn key(call: &GuestCall, table: &str) -> String {
    format!("{} {}", call.service, table.replace('-', "_")).to_ascii_lowercase()
}
