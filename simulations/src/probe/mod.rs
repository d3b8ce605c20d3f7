//! The probe is a service for testing. Every reply summarises the whole history of its entity as a length and a chained
//! hash.

mod api;
mod commands;

pub use api::*;
pub use commands::chain;

use commands::*;
use sdk::Service;

pub fn service() -> Service {
    Service::new("probe", "Reports the history of each entity, for testing shards")
        .row(&HEAD)
        .table(&ITEMS)
        .table(&FILLING)
        .table(&LENT)
        .table(&RUNG)
        .command(append)
        .command(refuse)
        .command(explode)
        .command(fill)
        .command(lend)
        .command(alarm)
        .command(ring)
        .command(peek)
        .query(look)
        .query(rung)
}
