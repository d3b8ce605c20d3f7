//! Tests of the consensus rules that need no simulator. Each test drives a few cores, and delivers every message and
//! fsync itself.

mod absent;
mod archive;
mod copies;
mod harness;
mod incoming;
mod members;
mod order;
mod proposing;
mod reading;
mod restarting;
mod rollback;
mod short_rounds;
mod snapshots;
mod sole_voter;
mod stale_reads;
mod transfer;
mod windows;
