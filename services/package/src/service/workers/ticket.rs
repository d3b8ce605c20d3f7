//! A ticket has the form `NAME.NODE.WORKER.CALL`, so that any node can find the call that it stands for.

use crate::api::bad_ticket;
use sdk::Result;

/// The number of the call in a heartbeat's ticket.
pub const NO_CALL: u64 = 0;

#[derive(Clone, Copy)]
pub struct Ticket {
    pub node: u64,
    /// A random number, so that no ticket is valid after a restart.
    pub worker: u64,
    pub call: u64,
}

impl Ticket {
    pub fn print(&self, installation: &str) -> String {
        format!("{installation}.{:x}.{:x}.{:x}", self.node, self.worker, self.call)
    }

    pub fn parse(text: &str) -> Result<Ticket> {
        let mut numbers = text.splitn(4, '.').skip(1);
        let mut next = || numbers.next().and_then(|it| u64::from_str_radix(it, 16).ok()).ok_or_else(bad_ticket);
        Ok(Ticket { node: next()?, worker: next()?, call: next()? })
    }
}
