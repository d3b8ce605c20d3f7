//! The runtime chooses a call's account, so a service cannot get a view of another account.
use sdk::prelude::*;

pub fn look(view: &View) -> Result<()> {
    view.account("another").get(&Row::<u64>::new("row")).map(drop)
}

fn main() {}
