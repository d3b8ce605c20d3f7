//! The simulated HTTP servers and other services around a sandbox.

use super::Sandbox;
use crate::Result;
use crate::fetch::{Fetch, Fetched, OUTBOUND_OFF};
use std::sync::Arc;

type Answer = Arc<dyn Fn(&Fetch) -> Result<Fetched> + Send + Sync>;

/// The simulated HTTP servers, the sandboxes of other services (neighbours), and the requests that the servers have
/// received.
#[derive(Default)]
pub(super) struct Outside {
    asked: Vec<Fetch>,
    answer: Option<Answer>,
    neighbours: Vec<Sandbox>,
}

impl Sandbox {
    /// Sets the function that answers every `cx.fetch`. Until it is set, fetches fail as they do with `--outbound off`.
    pub fn answer_fetches(&self, answer: impl Fn(&Fetch) -> Result<Fetched> + Send + Sync + 'static) {
        self.lock().outside.answer = Some(Arc::new(answer));
    }

    /// Connects the sandbox of another service. Calls to that service then run in `neighbour`, as the same account.
    pub fn beside(self, neighbour: &Sandbox) -> Sandbox {
        self.lock().outside.neighbours.push(neighbour.clone());
        self
    }

    pub(super) fn neighbours(&self) -> Vec<Sandbox> {
        self.lock().outside.neighbours.clone()
    }

    pub(super) fn neighbour(&self, service: &str) -> Option<Sandbox> {
        let all = self.neighbours();
        all.iter().find(|other| other.lock().service.name() == service).map(|other| other.account(&self.account))
    }

    /// Returns all outbound requests so far, in order, whether or not they were answered.
    pub fn fetches(&self) -> Vec<Fetch> {
        self.lock().outside.asked.clone()
    }

    pub(super) fn answer_fetch(&self, fetch: Fetch) -> Result<Fetched> {
        let mut inner = self.lock();
        inner.outside.asked.push(fetch.clone());
        let answer = inner.outside.answer.clone();
        // Release the lock, because the simulated server may call back into the sandbox.
        drop(inner);
        match answer {
            Some(answer) => answer(&fetch),
            None => Err(OUTBOUND_OFF.refuse("this sandbox cannot fetch: call Sandbox::answer_fetches first")),
        }
    }
}
