//! The last steps of `commons restore --table`, which has imported a table's rows under a new id and a temporary name,
//! and of `commons import`, which has imported a table without its index entries.

use super::directory;
use super::head::{CHANGES, TableState};
use super::kind::Kind;
use super::part::Part;
use crate::api::{inner::*, *};
use crate::service::index::rebuild;
use sdk::prelude::*;

/// Raises the table's version to the current time in microseconds. If the original table has been dropped, the versions
/// that it issued after the backup are unknown. No table changes a million times a second, so all of them are below
/// that time.
pub fn advance(tx: &mut Tx, _: AdvanceRequest) -> Result<Done> {
    let mut state = TableState::load(tx)?;
    state.head.version = state.head.version.max(tx.now().0 / 1000);
    tx.delete_table(&CHANGES);
    state.save(tx)
}

pub fn rebuild_indexes(tx: &mut Tx, req: RebuildIndexesRequest) -> Result<Rebuilt> {
    let indexes = Part::load(tx)?.indexes;
    rebuild::batch(tx, &indexes, req.after).map(|next| Rebuilt { next })
}

pub fn swap(tx: &mut Tx, SwapRequest { from, to }: SwapRequest) -> Result<Done> {
    Kind::Standalone.if_there(directory::drop_table(tx, DropTableRequest { table: to.clone() }))?;
    directory::rename_table(tx, RenameTableRequest { from, to }).map(|_| Done {})
}
