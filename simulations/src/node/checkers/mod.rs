//! The checkers of the node world, with one property in each file. They see every reply when the node produces it,
//! whether or not the client receives it.

pub use super::calls::digest;

mod counters;
mod histories;
mod once;
mod single_writer;
mod terms;
mod wallets;

use super::calls::{Call, Done, Kind, Reply};
use counters::Counters;
use histories::Histories;
use once::Once;
use single_writer::SingleWriter;
use std::sync::Arc;
use terms::Terms;
use wallets::Wallets;

/// An account and one of its entities. Checkers keep a history for each.
pub type EntityKey = (Arc<str>, Arc<str>);

#[derive(Default)]
pub struct Checkers {
    pub once: Once,
    pub lines: Histories,
    pub counters: Counters,
    pub own: SingleWriter,
    pub wallets: Wallets,
    pub terms: Terms,
}

impl Checkers {
    /// Returns the entity's newest position that any client has seen. A later call must not see an older one.
    pub fn floor(&self, account: &Arc<str>, entity: &Arc<str>, kind: &Kind) -> u64 {
        let key = (account.clone(), entity.clone());
        match kind {
            Kind::Count { .. } | Kind::CountBack { .. } | Kind::ReadCount => self.counters.floor(&key),
            _ => self.lines.floor(&key),
        }
    }

    /// Checks the first reply that shows that a call has run.
    pub fn ran(
        &mut self,
        number: usize,
        calls: &[Call],
        reply: &Reply,
        read_at: Option<i64>,
        clock_high: i64,
    ) -> Result<(), String> {
        let call = &calls[number];
        let checked = match call.kind {
            Kind::Append
            | Kind::Refuse
            | Kind::Explode
            | Kind::Fill { .. }
            | Kind::Lend { .. }
            | Kind::Alarm { .. } => self.lines.position(call, reply),
            Kind::Peek | Kind::Look => self.lines.seen(call, calls, reply),
            Kind::Count { .. } | Kind::CountBack { .. } | Kind::ReadCount => self.counters.ran(call, reply),
            Kind::Set { .. } | Kind::Delete | Kind::Get => self.own.ran(call, reply, read_at, clock_high),
            Kind::Create | Kind::Credit { .. } | Kind::Debit { .. } | Kind::Balance => self.wallets.ran(call, reply),
        };
        checked.map_err(|why| format!("{}: {why}", call.names()))
    }

    /// Records the final outcome that a call's client received.
    pub fn ended(&mut self, call: &Call, done: &Done) {
        if *done == Done::NotRun {
            self.once.never(call);
        }
    }

    /// Runs the final checks, once the node is idle and every call has ended.
    pub fn at_rest(&mut self, calls: &[Call]) -> Result<(), String> {
        self.lines.at_rest(calls)?;
        self.counters.at_rest(calls)?;
        self.wallets.at_rest(calls)
    }
}

/// Decodes an answer that was Ok.
fn decoded<T: serde::de::DeserializeOwned>(reply: &Reply) -> Result<T, String> {
    let bytes = reply.as_ref().map_err(|error| format!("was refused: {error}"))?;
    wire::endpoint::decode(bytes).map_err(|error| format!("a reply does not decode: {error}"))
}
