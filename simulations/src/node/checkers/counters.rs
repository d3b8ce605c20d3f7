//! Checks the counters of `cache`. When sorted by their replies, the increments must follow each other without a gap or
//! an overlap.

use super::{EntityKey, decoded};
use crate::node::calls::{Call, Done, Kind, Reply};
use crate::oracle::Counter;
use services::cache::{DecrementResponse, GetResponse, IncrementResponse};
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Counters(BTreeMap<EntityKey, Counter>);

impl Counters {
    pub fn floor(&self, key: &EntityKey) -> u64 {
        self.0.get(key).map_or(0, |counter| counter.floor() as u64)
    }

    pub fn ran(&mut self, call: &Call, reply: &Reply) -> Result<(), String> {
        let (value, by) = value_of(call, reply)?;
        self.0.entry((call.account.clone(), call.entity.clone())).or_default().told(value, by, call.floor as i64)
    }

    pub fn at_rest(&self, calls: &[Call]) -> Result<(), String> {
        let counts = |call: &&Call| matches!(call.kind, Kind::Count { by } | Kind::CountBack { by } if by > 0);
        let is_unreported = |call: &&Call| call.reply.is_some() && !matches!(call.done, Some(Done::Ran(_)));
        if let Some(call) = calls.iter().filter(counts).find(is_unreported) {
            return Err(format!("{} changed the counter, but its client was not told that it ran", call.names()));
        }
        self.0.iter().try_for_each(|(key, counter)| counter.at_rest().map_err(|why| format!("{key:?}: {why}")))
    }
}

fn value_of(call: &Call, reply: &Reply) -> Result<(i64, i64), String> {
    Ok(match call.kind {
        Kind::Count { by } => (decoded::<IncrementResponse>(reply)?.value, by),
        Kind::CountBack { by } => (decoded::<DecrementResponse>(reply)?.value, by),
        _ => {
            let GetResponse { value, .. } = decoded(reply)?;
            let value = if value.is_empty() { Ok(0) } else { value.parse() };
            (value.map_err(|_| "the counter's value is not a number")?, 0)
        }
    })
}
