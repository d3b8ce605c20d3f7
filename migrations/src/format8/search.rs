//! Search indexes of format 3, whose terms come from an analyzer that keeps accents. They are re-indexed in the
//! background, and can be searched meanwhile.

use sdk::migration::{Step, Visit};
use sdk::{Result, Tx};
use service_search::internals::reindex;

pub(super) const STEPS: &[Step] =
    &[Step { name: "search indexes", service: "search", table: "head", run: start_reindexing }];

fn start_reindexing(tx: &mut Tx, _: &mut Visit) -> Result<()> {
    reindex::prepare(tx).map(drop)
}
