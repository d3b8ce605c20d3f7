//! The groups of a topic whose events the node [delivers](super::delivery) itself.

use crate::delivery::DispatchRequest;
use sdk::prelude::*;

/// The stored names of the groups that have a target.
pub static TARGETED: Row<Vec<String>> = Row::new("hooked").large();

/// Makes a group look for events to deliver, in a command of its own.
pub fn wake(tx: &mut Tx, group: String) -> Result<()> {
    let (topic, timer) = (tx.key().to_string(), format!("dispatch/{group}"));
    if tx.timer(&timer)?.is_some() {
        return Ok(());
    }
    tx.set_timer(&timer, tx.now(), DispatchRequest { topic, group })
}
