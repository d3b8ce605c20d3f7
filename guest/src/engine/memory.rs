//! Connects an engine to the node's memory pool.

use super::Lane;
use sdk::memory::{Claim, Kind, Pool};

pub use sdk::memory::Reservation;

/// The pool from which a guest takes its memory.
pub struct GuestMemory {
    pub pool: Pool,
    /// How many guests are waiting for this one.
    pub depth: u32,
}

impl GuestMemory {
    /// Returns the guest's reservation, which holds nothing yet.
    pub fn open(&self, account: &str, lane: Lane) -> Reservation {
        let kind = match lane {
            Lane::Caller => Kind::Call,
            Lane::Background => Kind::Background,
            Lane::Step => Kind::Step,
        };
        self.pool.open(Claim::new(account, kind).at_depth(self.depth))
    }
}
