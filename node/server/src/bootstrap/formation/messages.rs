//! The messages that the listed nodes exchange before their cluster exists.

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// How do you stand? Asked over and over.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ask {
    pub list: BTreeSet<String>,
    /// Which of them asks.
    pub from: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// It belongs to a cluster: no other is founded.
    Member,
    /// It belongs to none, and waits with the same list.
    Forming {
        /// Which of the list it is.
        at: String,
        /// Random: this process, and no other.
        life: u64,
        /// The process it found at the first address of the list, when it last asked there.
        first: Option<u64>,
    },
    /// It belongs to none and has no list: it joins whoever lets it in.
    Joining,
    /// It is just being let into a cluster.
    Entering,
    /// Its list is another one.
    Refused(String),
}
