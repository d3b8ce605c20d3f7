//! The account of a connection's token.

use crate::api::calls::{Connection, Target, Writer};
use crate::api::endpoint::Nothing;
use crate::api::tokens::{self, Identity};
use crate::error::Result;
use crate::fetch::stored;
use crate::model::history::{LOCK_KEY, Release};
use crate::tools::Tools;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tokio::runtime::Runtime;

pub struct Account {
    pub(super) api: Writer,
    /// The number of the last release that was pushed through this value, or 0.
    pub(super) own_release: AtomicU64,
}

impl Account {
    pub fn new(tools: &'static Tools, runtime: &Arc<Runtime>, connection: Arc<dyn Connection>) -> Account {
        Account { api: Writer::new(tools, runtime, Target::Cluster, connection), own_release: AtomicU64::new(0) }
    }

    pub fn identity(&self) -> Result<Identity> {
        self.api.read(tokens::WHOAMI, Nothing {})
    }

    /// Returns the releases, newest first, without what only a push needs of them.
    pub fn releases(&self) -> Result<Vec<Release>> {
        let is_locked = || stored::note_text(&self.api, LOCK_KEY).map(|holder| holder.is_some());
        let (was_locked, mut history) = (is_locked()?, stored::history(&self.api)?);
        if !was_locked && !is_locked()? {
            history.mark_interrupted();
        }
        let shown = |it| Release { earlier: None, trials: vec![], ended_access: vec![], reservations: vec![], ..it };
        Ok(history.0.into_iter().map(shown).collect())
    }
}
