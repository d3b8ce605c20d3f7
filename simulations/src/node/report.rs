//! The statistics of a successful run, which also show that the run did real work.

use super::counts::Counts;
use super::world::{MS, World};

#[derive(Clone, Debug)]
pub struct Report {
    pub trace_hash: u64,
    pub trace: Option<String>,
    pub counts: Counts,
    pub virtual_ms: u64,
}

impl World {
    pub fn report(&self) -> Report {
        Report {
            trace_hash: self.trace.hash(),
            trace: self.trace.text().map(str::to_owned),
            counts: self.counts.clone(),
            virtual_ms: self.now / MS,
        }
    }
}
