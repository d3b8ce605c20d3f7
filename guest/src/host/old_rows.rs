//! Finds out whether the SQL results that a retry has got from its journal still hold.
//!
//! Rows have no versions and need not name a record, so the query runs again before a record of its database is overwritten.

use super::GuestHost;
use super::guard::json_of;
use crate::engine::StreamReply;
use crate::gateway::GuestCall;
use crate::journal::target::{Target, text};
use sdk::Result;
use serde_json::Value;
use std::sync::Arc;

/// A query whose result has been replayed.
pub struct ReplayedQuery {
    call: GuestCall,
    database: String,
    reply: Value,
}

impl GuestHost<'_, '_> {
    pub(super) fn note_replayed_query(&self, call: &GuestCall, reply: &StreamReply) {
        if call.is_to_db() && call.endpoint.eq_ignore_ascii_case("Sql") {
            let request: Value = serde_json::from_str(&call.json).unwrap_or_default();
            let database = text(&request["database"]).unwrap_or_default().replace('-', "_").to_ascii_lowercase();
            let query = ReplayedQuery { call: call.clone(), database, reply: json_of(reply) };
            self.counts().replayed_queries.push(Arc::new(query));
        }
    }

    /// Returns the replayed queries that may have read a record.
    pub(super) fn queries_of(&self, record: &Target) -> Vec<Arc<ReplayedQuery>> {
        let Some((database, _)) = record.place.split_once('/').filter(|_| !record.id.is_empty()) else { return vec![] };
        let mut queries = self.counts().replayed_queries.clone();
        queries.retain(|query| query.database == database && query.call.service.eq_ignore_ascii_case(&record.service));
        queries
    }

    /// Runs those queries again. All rows are compared, because a cell that equals the record's id may mean anything.
    pub(super) async fn has_other_rows(&self, record: &Target) -> Result<bool> {
        for query in self.queries_of(record) {
            let current = match self.send(self.call_of(&query.call.service, "Sql", query.call.json.clone())).await {
                Ok(reply) => json_of(&reply),
                Err(error) if matches!(error.code, 400 | 403 | 404 | 413) => return Ok(true),
                Err(error) => return Err(error),
            };
            if query.reply["rows"] != current["rows"] {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
