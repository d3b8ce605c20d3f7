//! Moves all rows of a cluster to other groups, either while it serves (P45) or during a restore (P24).
//!
//! Rows are copied from the *sources*, which are the groups of the old layout, to the *targets*. A source's
//! *successors* are the targets that own any of its slots. Messages are numbered for each pair of groups and cannot
//! move, so both ways first deliver those that are in flight.
//!
//! | module | job |
//! |---|---|
//! | `home`, `marks` | Say where each row goes, and what a target keeps of its sources' clocks. |
//! | `coordinator` | The steps of a live regrouping, which the meta leader takes. |
//! | `readiness` | What those steps wait for. |
//! | `tasks` | Takes each step to the node that must do it. |
//! | `source`, `changed_rows` | A source's leader reads its rows, and then those that have changed since. |
//! | `target` | A target's leader stores them. |
//! | `phases` | Changes the phase of a group. |
//! | `spread` | `_.SpreadGroups`, with which an operator begins a regrouping. |
//! | `offline`, `deliver` | The regrouping of a restore, while no node runs. |

mod changed_rows;
pub(crate) mod coordinator;
mod deliver;
mod home;
mod marks;
mod offline;
pub(crate) mod phases;
mod readiness;
pub(crate) mod source;
pub(super) mod spread;
mod target;
pub(crate) mod tasks;
#[cfg(test)]
mod tests;

pub use offline::{Groups, regroup};
pub use spread::{SpreadGroupsRequest, SpreadGroupsResponse};

use sdk::{Error, Service};
use std::collections::BTreeMap;
use std::sync::Arc;
use wire::error::reasons;

/// The services of this binary, by name.
type Services = BTreeMap<&'static str, Arc<Service>>;

/// Returns the error for a step that must not be taken, because the copy or the round that it belongs to has ended.
fn outdated(why: impl Into<String>) -> Error {
    reasons::NOT_RUN.refuse(why.into())
}

fn is_outdated(error: &Error) -> bool {
    error.is(&reasons::NOT_RUN)
}
