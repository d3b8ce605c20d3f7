//! Expired data is removed (P15). Once everything has expired and been swept, no row, index entry, idempotency record,
//! session, message, saga or timer remains.

use sdk::runtime::value::Value;
use std::ops::ControlFlow;
use storage::replica::ReplicaStore;

/// Tags of a group's rows: see `sdk::runtime::keys` and `actors::shard`.
const ROW: u8 = 1;
const DUE: u8 = 2;
const SESSION: u8 = 3;
const MESSAGE: u8 = 5;
const SAGA: u8 = 9;
const TIMER: u8 = 10;

/// Returns the keys of all remaining rows that should have expired or been cleaned up.
pub fn leftovers(store: &ReplicaStore) -> Result<Vec<String>, String> {
    let mut left = Vec::new();
    let visited = store.view(|rows| {
        rows.visit_all(&mut |key, value| {
            let is_temporary = match key.first() {
                Some(&(DUE | SESSION | MESSAGE | SAGA | TIMER)) => true,
                Some(&ROW) => Value::decode("any", value.to_vec().into()).is_ok_and(|value| value.due_ns != 0),
                _ => false,
            };
            if is_temporary {
                left.push(key.escape_ascii().to_string());
            }
            ControlFlow::Continue(())
        })?;
        Ok(())
    });
    visited.map(|()| left).map_err(|error| format!("rows cannot be read: {error}"))
}
