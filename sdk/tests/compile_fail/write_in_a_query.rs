//! A query cannot write, because its `View` has no methods for writing.
use sdk::prelude::*;

static ROW: Row<u64> = Row::new("row");

pub fn get(view: &View) -> Result<()> {
    view.put(&ROW, &1)
}

fn main() {}
