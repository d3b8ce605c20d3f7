//! Tests of the pure shard: what it proposes, when it replies, and what it deletes.

pub(crate) mod fixture;
mod idempotency;
mod local;
mod lost_writes;
mod messaging;
mod moved_records;
mod parked;
mod replies;
mod retention;
mod sensitive;
mod sessions;
mod sweeps;
mod views;

pub(crate) use fixture::Committed;
mod timers;
