//! Keeps a retry from giving new code a record in the form that it had before a release.
//!
//! The journal names the code that has made its reads. If other code is about to get one whose table has since been
//! migrated, or whose records lack the new name of a field, the pass is stopped and the code reads everything again.

use super::GuestHost;
use super::guard::json_of;
use crate::built_in::DB;
use crate::effects::Stop;
use crate::engine::StreamReply;
use crate::gateway::GuestCall;
use crate::journal::target::Target;
use crate::outdated::is_migrated;
use crate::resources::gateway;
use sdk::{Result, Time};
use serde_json::{Value, json};
use std::time::Duration;

/// The earlier names of a table's fields, each with a later one.
pub type Renames = Vec<(String, String)>;

impl GuestHost<'_, '_> {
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
        let request: Value = serde_json::from_str(&call.json).unwrap_or_default();
        let Some(Target { service, place, .. }) = Target::of_records(call, &request) else { return Ok(false) };
        let Some((database, table)) = place.split_once('/') else { return Ok(false) };
        let key = format!("{service} {place}");
        // The first read of a table is its oldest.
        let is_first = !self.counts().renames.contains_key(&key);
        if is_first {
            if is_migrated(self.cx, call, &place, sent, Duration::ZERO).await? {
                return Ok(true);
            }
            let renames = self.read_renames(call, database, table).await?;
            self.counts().renames.insert(key.clone(), renames);
        }
        let reply = json_of(reply);
        let counts = self.counts();
        let lacks_new_name = |record: &Value| {
            counts.renames[&key].iter().any(|(old, new)| record.get(old).is_some() && record.get(new).is_none())
        };
        Ok(reply["records"].as_array().into_iter().flatten().chain([&reply["record"]]).any(lacks_new_name))
    }

    /// Returns the description of a database, or null if it is missing or hidden.
    pub(super) async fn read_schema(&self, call: &GuestCall, database: &str) -> Result<Value> {
        // The schema of a host or of an installation is visible only to code that has that right itself.
        let is_own = !call.service.contains('.');
        let question = GuestCall {
            scopes: if is_own { vec![format!("{DB}:DescribeDatabase")] } else { call.scopes.clone() },
            endpoint: "DescribeDatabase".into(),
            json: json!({ "database": database }).to_string(),
            request_id: String::new(),
            ..call.clone()
        };
        match gateway(self.cx)?.call(question).await {
            Ok(reply) => Ok(serde_json::from_str(&reply).unwrap_or_default()),
            Err(error) if matches!(error.code, 400 | 404) || error.code == 403 && !is_own => Ok(Value::Null),
            Err(error) => Err(error),
        }
    }

    async fn read_renames(&self, call: &GuestCall, database: &str, table: &str) -> Result<Renames> {
        let reply = self.read_schema(call, database).await?;
        let lists = [&reply["tables"][table]["renamed"], &reply["retired"][table]];
        let names = lists.into_iter().filter_map(Value::as_object).flatten();
        Ok(names.filter_map(|(old, new)| Some((old.clone(), new.as_str()?.to_string()))).collect())
    }
}
