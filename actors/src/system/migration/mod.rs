//! Runs a [migration](sdk::migration) of stored data, and keeps its report.
//!
//! A *run* applies every step either to the whole cluster, when its format has risen, or to one account, when an older
//! export has been imported. It takes all groups through one step before it begins the next. Each commit carries a mark
//! that keeps the step from running again, so a run can be repeated from its beginning after any failure.
//!
//! | module | job |
//! |---|---|
//! | `api` | `_.MigrateAccount`, `_.UpgradeReport`, `_.DismissUpgradeReport` and `_.ReviewUpgrade` |
//! | `run` | takes a run through its stages |
//! | `group` | what one group does for a stage |
//! | `seek` | finds entities and accounts without reading all of their rows |
//! | `rows` | the marks and the report |
//! | `report` | reads the report, and collects the services' predictions |

mod api;
mod group;
pub(crate) mod report;
pub(crate) mod rows;
pub(crate) mod run;
mod seek;

pub use api::*;
pub(crate) use group::serve;

use super::System;
use sdk::migration::Migration;
use sdk::{Error, Reason};

/// The error of a step that cannot read or write its rows.
pub const MIGRATION_FAILED: Reason = Reason::internal("migration_failed");

/// Returns the migration that this binary's services share.
fn declared(system: &System) -> Result<&'static Migration, Error> {
    let found = system.services.iter().find_map(|service| service.definition.migration());
    found.ok_or_else(|| MIGRATION_FAILED.refuse("this program has no migration: start the node with `commons`"))
}
