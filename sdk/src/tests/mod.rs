//! Tests of the SDK. Many compare random operations with a model, and print the seed on failure.

mod builder;
mod compute;
mod delta;
mod due;
mod fetch;
mod index;
mod keys;
mod later;
mod listing;
mod names;
mod portable;
mod provider;
mod scan;
mod seal;
mod sections;
mod send;
mod streams;
mod tx;

use crate::runtime::{Declared, Delta, Rows, Scope};
use crate::sandbox::Memory;
use crate::{Tx, View};
use rand::{Rng, SeedableRng, rngs::SmallRng};
use std::sync::Arc;
use wire::Rfc3339;

fn random(seed: u64) -> SmallRng {
    SmallRng::seed_from_u64(seed)
}

fn pick<T: Copy>(random: &mut SmallRng, from: &[T]) -> T {
    from[random.random_range(0..from.len())]
}

fn scope(tables: &[&'static str], now_ns: i64) -> Scope {
    let (account, caller, entity, tables) = ("a".into(), "a".into(), "e".into(), declared(tables));
    Scope {
        account,
        caller,
        service: "demo",
        entity,
        now: Rfc3339(now_ns),
        public_url: "".into(),
        key: [0; 32],
        tables,
    }
}

fn declared(tables: &[&'static str]) -> Arc<[Declared]> {
    tables.iter().map(|table| (*table).into()).collect()
}

/// Runs a command on `rows` and applies its writes.
fn run<T>(rows: &mut Memory, scope: Scope, command: impl FnOnce(&mut Tx) -> T) -> T {
    let mut tx = Tx::new(scope, rows, [0; 32]);
    let answer = command(&mut tx);
    let ops = Delta::into_ops(tx.into_effects().delta);
    rows.apply(ops);
    answer
}

fn view<'a>(rows: &'a dyn Rows, scope: Scope) -> View<'a> {
    View::new(scope, rows)
}
