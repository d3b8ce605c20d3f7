//! Notes which records a retry has got from its journal, because they may have been edited since.

use super::{GuestHost, json_of};
use crate::effects::Stop;
use crate::engine::StreamReply;
use crate::gateway::GuestCall;
use crate::journal::target;
use crate::reasons::unsafe_retry;
use crate::resources::gateway;
use sdk::Result;
use sdk::records::{Inspector, Reading, Record, Target};
use serde_json::Value;
use std::sync::Arc;

const HIDES_WRITE: &str = "the retry has taken another path and written a record, which it would now read as an earlier \
    attempt saw it. Retry it afresh, or give it the option retry: \"afresh\"";

/// A query whose result has been replayed. Its rows have no versions and need not name a record, so it runs again before
/// a record of its database is overwritten.
pub struct ReplayedQuery {
    call: GuestCall,
    database: String,
    reply: Value,
}

impl GuestHost<'_, '_> {
    /// Notes a new reply, whose records are as current as in a first attempt.
    pub(super) fn note_new_reply(&self, call: &GuestCall, reply: &Result<StreamReply>) {
        let Some(inspector) = self.inspector(&call.service) else { return };
        for (record, _) in records_of(inspector, &inspector.reading(call.spelling()), reply) {
            self.counts().replayed_records.remove(&record);
        }
    }

    /// Gives the code a stored reply, unless that would hide one of its own writes from it.
    pub(super) async fn replay_read(
        &self,
        call: &GuestCall,
        hidden: Vec<Target>,
        reply: Result<StreamReply>,
    ) -> Result<StreamReply> {
        let (asked, records) = match self.inspector(&call.service) {
            Some(inspector) => Box::pin(self.inspect_replayed(call, inspector, &reply)).await,
            None => {
                let endpoint = gateway(self.cx)?.endpoint(&call.service, &call.endpoint);
                (endpoint.map(|endpoint| target::entity(call.spelling(), &endpoint)), vec![])
            }
        };
        let asked = asked.filter(|asked| !asked.id.is_empty());
        let is_read =
            |written| asked.iter().chain(records.iter().map(|(record, _)| record)).any(|read| read == written);
        if hidden.iter().any(is_read) {
            return self.effects.stop(Stop::Blocked(unsafe_retry(HIDES_WRITE.into()))).await;
        }
        for (record, known) in records {
            self.note_replayed(record, known);
        }
        reply
    }

    /// Returns what a read has asked for, and the records of its stored reply.
    async fn inspect_replayed(
        &self,
        call: &GuestCall,
        inspector: &dyn Inspector,
        reply: &Result<StreamReply>,
    ) -> (Option<Target>, Vec<(Target, Record)>) {
        let reading = inspector.reading(call.spelling());
        let mut records = records_of(inspector, &reading, reply);
        match (reading, reply) {
            (Reading::Records { asked, has_links, .. }, reply) => {
                if let (true, Some(database), Ok(reply)) = (has_links, asked.database(), reply) {
                    match self.schema(call, inspector, database).await {
                        Ok(schema) => records.extend(inspector.linked_records(&asked, &json_of(reply), &schema)),
                        Err(error) => self.interrupt(error).await,
                    }
                }
                return (Some(asked), records);
            }
            (Reading::Query { database }, Ok(reply)) => {
                let query = ReplayedQuery { call: call.clone(), database, reply: json_of(reply) };
                self.counts().replayed_queries.push(Arc::new(query));
            }
            _ => {}
        }
        (None, records)
    }

    pub(super) fn note_replayed(&self, record: Target, known: Record) {
        self.effects.findings().records.learn(&record, known);
        self.counts().replayed_records.insert(record);
    }

    /// Returns the replayed queries that may have read a record.
    pub(super) fn queries_of(&self, record: &Target) -> Vec<Arc<ReplayedQuery>> {
        let Some(database) = record.database().filter(|_| !record.id.is_empty()) else { return vec![] };
        let mut queries = self.counts().replayed_queries.clone();
        queries.retain(|query| query.database == database && query.call.service.eq_ignore_ascii_case(&record.service));
        queries
    }

    /// Runs those queries again, and returns whether any has another result.
    pub(super) async fn has_other_rows(&self, inspector: &dyn Inspector, record: &Target) -> Result<bool> {
        for query in self.queries_of(record) {
            let GuestCall { service, endpoint, json, .. } = &query.call;
            match self.send(self.call_of(service, endpoint, json.clone())).await {
                Ok(reply) if inspector.is_same_result(&query.reply, &json_of(&reply)) => {}
                Err(error) if !matches!(error.code, 400 | 403 | 404 | 413) => return Err(error),
                _ => return Ok(true),
            }
        }
        Ok(false)
    }
}

/// Returns the records of a reply, or the one that it shows to be missing.
fn records_of(inspector: &dyn Inspector, reading: &Reading, reply: &Result<StreamReply>) -> Vec<(Target, Record)> {
    let Reading::Records { asked, has_filter, .. } = reading else { return vec![] };
    let mut records = match reply {
        Ok(reply) => inspector.records(asked, &json_of(reply)),
        Err(error) if error.code == 404 => vec![],
        Err(_) => return vec![],
    };
    if records.is_empty() && !asked.id.is_empty() && !has_filter {
        records.push((asked.clone(), Record::default()));
    }
    records
}
