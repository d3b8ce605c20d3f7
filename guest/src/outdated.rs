//! The errors of a write that a migration of its table has stopped.

use sdk::Error;
use wire::{Outcome, Reason};

/// The reason with which `db` refuses a write to a table that it holds.
pub const MIGRATING: Reason = Reason::unavailable("migrating");
/// The reason with which `db` refuses a write of a release that is older than a conversion of its table.
pub const OUTDATED_RELEASE: Reason = Reason::conflict("outdated_release");

/// Returns whether `db` has left a write undone because of a migration.
pub fn is_held(error: &Error) -> bool {
    (error.is(&MIGRATING) || error.is(&OUTDATED_RELEASE)) && error.outcome == Outcome::NotRun
}
