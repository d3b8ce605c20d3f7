//! Keeps code from acting on records in the form that they had before a migration, a rename or a backfill.
//!
//! | The code | What happens |
//! |---|---|
//! | has been running since before a migration | Its write to that table is refused |
//! | has got stored reads from before a migration | Its new write to that table is refused, and it reads everything again |
//! | has changed, and would get a stored record of an old form | It is stopped, and reads everything again |
//! | has got a record from the stored reply of a write | Its new write is refused for good, because no pass can renew that record |

use super::{GuestHost, json_of};
use crate::effects::Stop;
use crate::engine::StreamReply;
use crate::gateway::{GuestCall, MIGRATION_CHECK, NOT_GRANTED};
use crate::journal::entry::Entry;
use crate::journal::pass::{Begun, Fact};
use crate::outdated::{MIGRATING, OUTDATED_RELEASE};
use crate::resources::gateway;
use sdk::records::{Inspector, Question, Reading, Summary};
use sdk::{Result, Time};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wire::Outcome;

/// `commons push` tells `db` when it has switched the code, and ends its conversions somewhat more than this time later.
/// Until then `db` holds or converts every write.
const GRACE: Duration = Duration::from_secs(2);

/// When an earlier attempt got the records that the code now has.
#[derive(Clone, Default)]
pub struct Ages {
    /// The time of the first read that the journal has answered.
    pub read: Option<Time>,
    /// The time of the oldest write that has returned a record, by service and table.
    returned: BTreeMap<(String, String), Time>,
}

impl GuestHost<'_, '_> {
    /// Refuses a write if its table has been migrated since the attempt began.
    pub(super) async fn check_not_outdated(&self, call: &GuestCall) -> Result<()> {
        if self.began.until(self.cx.node_context().now()) < GRACE {
            return Ok(());
        }
        Box::pin(self.check_since(call, self.began, GRACE)).await
    }

    /// Refuses a new write of a retry if its table has been migrated since an earlier attempt got records.
    pub(super) async fn check_ages(&self, call: &GuestCall, ages: &Ages) -> Result<()> {
        if ages.read.is_none() && ages.returned.is_empty() {
            return Ok(());
        }
        Box::pin(self.check_known_ages(call, ages)).await
    }

    async fn check_known_ages(&self, call: &GuestCall, ages: &Ages) -> Result<()> {
        for table in self.stored_tables(call) {
            if let Some(sent) = ages.returned.get(&(call.service.to_ascii_lowercase(), table.clone()))
                && self.is_migrated(call, &table, *sent, Duration::ZERO).await?
            {
                return Err(OUTDATED_RELEASE.refuse(format!(
                    "table {table} has been migrated since it returned a record to an earlier attempt, so no retry can \
                     write to it"
                )));
            }
        }
        let Some(read) = ages.read else { return Ok(()) };
        let checked = self.check_since(call, read, Duration::ZERO).await;
        if checked.as_ref().is_err_and(|error| error.is(&MIGRATING)) {
            self.effects.lock().pass.note(Fact::MigratedTable);
        }
        checked
    }

    async fn check_since(&self, call: &GuestCall, since: Time, grace: Duration) -> Result<()> {
        for table in self.stored_tables(call) {
            if self.is_migrated(call, &table, since, grace).await? {
                let detail = format!("table {table} has been migrated since this code began to run");
                return Err(MIGRATING.because(detail).with_outcome(Outcome::NotRun));
            }
        }
        Ok(())
    }

    fn stored_tables(&self, call: &GuestCall) -> Vec<String> {
        self.summary(call).filter(|write| write.stores_values).into_iter().flat_map(|write| write.tables).collect()
    }

    /// Returns when a repeated write first asked for records. If a new write does so, its time is added to the journal.
    pub(super) fn time_of_returning(&self, write: &Summary, begun: &Begun) -> Option<Time> {
        if !write.returns_records || !self.effects.has_journal() {
            return None;
        }
        let pass = &mut self.effects.lock().pass;
        let sent = pass.entries.iter().find_map(|entry| match entry {
            Entry::Returning(body, sent) if *body == begun.write.body => Some(*sent),
            _ => None,
        });
        if sent.is_none() && !begun.is_repeated {
            pass.add_due(vec![Entry::Returning(begun.write.body, self.cx.node_context().now())]);
        }
        sent.filter(|_| begun.is_repeated)
    }

    /// Notes the age of the records in the reply to a write that was first `sent` in an earlier attempt.
    pub(super) fn note_returned(&self, service: &str, write: Summary, sent: Time, reply: &StreamReply) {
        if self.inspector(service).is_some_and(|inspector| inspector.has_records(&json_of(reply))) {
            let returned = &mut self.counts().ages.returned;
            for table in write.tables {
                let oldest = returned.entry((service.to_ascii_lowercase(), table)).or_insert(sent);
                *oldest = sent.min(*oldest);
            }
        }
    }

    /// Returns only if the code may get this stored reply to a read that was made at `sent`.
    pub(super) async fn check_form(&self, call: &GuestCall, sent: Time, reply: &Result<StreamReply>) {
        let Some(reply) = reply.as_ref().ok().filter(|_| self.effects.lock().has_other_code) else { return };
        match Box::pin(self.has_old_form(call, sent, reply)).await {
            Ok(false) => {}
            Ok(true) => self.effects.stop(Stop::Outdated).await,
            Err(error) => self.interrupt(error).await,
        }
    }

    async fn has_old_form(&self, call: &GuestCall, sent: Time, reply: &StreamReply) -> Result<bool> {
        let Some(inspector) = self.inspector(&call.service) else { return Ok(false) };
        let Reading::Records { mut asked, is_whole, .. } = inspector.reading(call.spelling()) else { return Ok(false) };
        asked.id.clear();
        let Some(database) = asked.database() else { return Ok(false) };
        // The first read of a table is its oldest.
        if !self.counts().unmigrated.contains(&asked) {
            if self.is_migrated(call, &asked.place, sent, Duration::ZERO).await? {
                return Ok(true);
            }
            self.counts().unmigrated.insert(asked.clone());
        }
        let schema = self.schema(call, inspector, database).await?;
        Ok(inspector.has_old_form(&asked, &json_of(reply), is_whole, &schema))
    }

    /// Returns the description of a database, or null if it is missing or hidden.
    pub(super) async fn schema(
        &self,
        call: &GuestCall,
        inspector: &dyn Inspector,
        database: &str,
    ) -> Result<Arc<Value>> {
        let key = (call.service.to_ascii_lowercase(), database.to_string());
        if let Some(schema) = self.counts().schemas.get(&key) {
            return Ok(schema.clone());
        }
        let schema = match self.ask(call, inspector.ask_schema(database), None).await {
            Err(error) if matches!(error.code, 400 | 404) || error.code == 403 && !call.is_own() => Value::Null,
            schema => schema?,
        };
        Ok(self.counts().schemas.entry(key).or_insert(Arc::new(schema)).clone())
    }

    /// Returns whether a table was switched after `since`, and at least `grace` ago.
    async fn is_migrated(&self, call: &GuestCall, table: &str, since: Time, grace: Duration) -> Result<bool> {
        let Some(inspector) = self.inspector(&call.service) else { return Ok(false) };
        let reply = match self.ask(call, inspector.ask_migration(table), Some(MIGRATION_CHECK)).await {
            // The write itself reports that its table is invalid or missing, or that it lacks a grant.
            Err(error) if matches!(error.code, 400 | 404) || error.is(&NOT_GRANTED) => return Ok(false),
            reply => reply?,
        };
        let period = grace..since.until(self.cx.node_context().now());
        Ok(inspector.migrated_ago(&reply).is_some_and(|ago| period.contains(&ago)))
    }

    /// Asks the service of `call` a question. The service of a host or of an installation answers only if the code has that
    /// right itself, or `extra_scope` gives it.
    async fn ask(&self, call: &GuestCall, question: Question, extra_scope: Option<&str>) -> Result<Value> {
        let scopes = match call.is_own() {
            true => vec![format!("{}:{}", call.service.to_ascii_lowercase(), question.endpoint)],
            false => call.scopes.iter().cloned().chain(extra_scope.map(String::from)).collect(),
        };
        let (endpoint, json) = (question.endpoint.into(), question.json);
        let question = GuestCall { scopes, endpoint, json, request_id: String::new(), ..call.clone() };
        let asking = gateway(self.cx)?.call(question);
        Ok(serde_json::from_str(&asking.await?).unwrap_or_default())
    }
}
