//! The shard alone: what it proposes, what it answers when, and what it forgets.

pub(crate) mod fixture;
mod idempotency;
mod messaging;
mod parked;
mod replies;
mod sensitive;
mod sweeps;
mod views;

pub(crate) use fixture::Committed;
mod timers;
