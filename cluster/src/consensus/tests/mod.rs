//! Rules that need no world: a few cores on a bench, every message and every fsync by hand.

mod harness;
mod incoming;
mod members;
mod order;
mod proposing;
mod reading;
mod restarting;
mod rollback;
mod snapshots;
mod sole_voter;
mod transfer;
