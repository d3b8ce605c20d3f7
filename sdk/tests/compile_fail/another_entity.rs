//! A command can access only its own entity, so no read or write takes an entity id.
use sdk::prelude::*;

static ROW: Row<u64> = Row::new("row");

pub fn steal(tx: &mut Tx) -> Result<()> {
    tx.put(&ROW, "another entity", &1)
}

fn main() {}
