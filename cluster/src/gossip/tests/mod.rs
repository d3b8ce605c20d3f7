//! Tests of gossip.

mod liveness;
mod loopback;
mod sessions;
