//! Pauses a step with `once` before its first use of a table that a migration has closed.
//!
//! The code cannot wait in memory, because it may be replaced before the table opens. So its requests are allowed to end,
//! their replies are stored in the journal, and the pass is stopped. The *resumed* attempt replays that journal, and
//! sends nothing new until it has caught up. Code whose replies do not all fit the journal is not paused.

use serde::{Deserialize, Serialize};
use std::sync::OnceLock;

/// The closed tables of one attempt.
#[derive(Default)]
pub struct Pause {
    /// Their full names. A resumed attempt has those that were closed when it was paused.
    pub(crate) tables: Vec<String>,
    is_resumed: bool,
    pub(crate) paused: OnceLock<Paused>,
}

/// What the step's job must store before it lets a paused attempt wait. It exists since format 7.
#[derive(Clone, Serialize, Deserialize)]
pub struct Paused {
    pub(crate) tables: Vec<String>,
    /// Whether the code has made a fetch or a write. Otherwise it can simply start again.
    pub has_acted: bool,
}

impl Pause {
    /// Pauses an attempt if it needs one of these tables.
    pub fn before(tables: Vec<String>) -> Pause {
        Pause { tables, ..Pause::default() }
    }

    /// Resumes an attempt that has acted.
    pub fn after(paused: Paused) -> Pause {
        Pause { tables: paused.tables, is_resumed: true, ..Pause::default() }
    }

    pub fn is_resumed(&self) -> bool {
        self.is_resumed
    }

    pub fn paused(&self) -> Option<&Paused> {
        self.paused.get()
    }
}
