//! Polls every node for the groups that it leads, and checks that no group has two leaders in one term.

use crate::http::Http;
use crate::wait;
use anyhow::{Result, bail};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// The interval between two polls of a node.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The timeout of one poll. A paused node does not delay the others, and is polled again later.
const POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// Polls the nodes until this value is dropped.
pub struct Leaders {
    seen: Arc<Mutex<Seen>>,
    tasks: JoinSet<()>,
}

#[derive(Debug, Default)]
struct Seen {
    /// For each (group, term), the node that reported itself as the leader.
    led: BTreeMap<(u64, u64), u64>,
    violation: Option<String>,
}

impl Leaders {
    pub fn watch(listeners: Vec<Http>) -> Leaders {
        let mut leaders = Leaders { seen: Arc::default(), tasks: JoinSet::new() };
        listeners.into_iter().for_each(|listener| leaders.add(listener));
        leaders
    }

    /// Starts polling one more node.
    pub fn add(&mut self, listener: Http) {
        let seen = self.seen.clone();
        self.tasks.spawn(async move {
            loop {
                if let Ok(Ok(reply)) = timeout(POLL_TIMEOUT, listener.get("/status")).await
                    && let Ok(status) = reply.done()
                {
                    seen.lock().unwrap_or_else(PoisonError::into_inner).record(&status);
                }
                wait::pass(POLL_INTERVAL).await;
            }
        });
    }

    /// Returns the number of (group, term) pairs for which a leader was seen. Fails if any pair had two leaders.
    pub fn check(&self) -> Result<usize> {
        let seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        match &seen.violation {
            Some(violation) => bail!("{violation}"),
            None => Ok(seen.led.len()),
        }
    }
}

impl Seen {
    /// Records the leaderships in a node's status. A node reports a term only for the groups that it leads.
    fn record(&mut self, status: &serde_json::Value) {
        let Some(node) = status["node"].as_u64() else { return };
        for group in status["groups"].as_array().into_iter().flatten() {
            let (Some(id), Some(term)) = (group["id"].as_u64(), group["leads_in_term"].as_u64()) else { continue };
            let leader = *self.led.entry((id, term)).or_insert(node);
            if leader != node {
                let what = format!("group {id} was led in term {term} by node {leader} and by node {node}");
                self.violation.get_or_insert(what);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn two_leaders_in_one_term_are_an_error_but_leaders_of_different_terms_are_not() {
        let status_of =
            |node: u64, term| json!({"node": node, "groups": [{"id": 3, "leads_in_term": term}, {"id": 4}]});
        let mut seen = Seen::default();
        [status_of(1, 7), status_of(1, 7), status_of(2, 8), status_of(1, 9)]
            .iter()
            .for_each(|status| seen.record(status));
        assert_eq!((seen.led.len(), &seen.violation), (3, &None));
        seen.record(&status_of(1, 8));
        assert_eq!(seen.violation.as_deref(), Some("group 3 was led in term 8 by node 2 and by node 1"));
    }
}
