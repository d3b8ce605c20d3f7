//! The last steps of `commons restore --table`, which has imported a table's rows under a new id and a temporary name.

use super::directory;
use super::head::{CHANGES, TableState};
use crate::api::{inner::*, *};
use crate::service::handlers::calls::if_there;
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

pub fn swap(tx: &mut Tx, SwapRequest { from, to }: SwapRequest) -> Result<Done> {
    if_there(directory::drop_table(tx, DropTableRequest { table: to.clone() }))?;
    directory::rename_table(tx, RenameTableRequest { from, to }).map(|_| Done {})
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_swapped_table_replaces_the_old_one_and_continues_above_its_versions() {
        let sandbox = sdk::Sandbox::new(crate::service::service());
        let create = |table: &str, id: &str| {
            let request = serde_json::from_value::<CreateRequest>(json!({"table": table, "record": {"id": id}}));
            sandbox.call(request.unwrap()).unwrap().version
        };
        let swap = |from: &str| sandbox.call(SwapRequest::default().from(from.into()).to("orders".into()));
        let count = || sandbox.call(CountRequest { table: "orders".into(), ..Default::default() }).unwrap().count;
        let (_, _, last) = (create("copy", "a"), create("orders", "b"), create("orders", "c"));
        assert!(swap("missing").unwrap_err().is(&NO_TABLE));
        assert_eq!(count(), 2, "a refused swap drops nothing");

        sandbox.advance(std::time::Duration::from_secs(3600));
        let table = sandbox.call(FindRequest { table: "copy".into() }).unwrap().table;
        sandbox.call(AdvanceRequest::default().table(table.clone())).unwrap();
        swap("copy").unwrap();
        assert_eq!((count(), sandbox.call(ListTablesRequest {}).unwrap().tables), (1, vec!["orders".into()]));
        let version = create("orders", "d");
        assert!(version > last + 1_000_000);
        let changes = |after| sandbox.call(ChangesRequest { table: table.clone(), after });
        assert_eq!(changes(version - 1).unwrap().changes.len(), 1);
        assert!(changes(last).unwrap_err().is(&CHANGES_GONE) && changes(version - 2).unwrap_err().is(&CHANGES_GONE));
    }
}
