//! Checks `cache` keys that only one client changes, one call at a time. Every reply, including expiry, can then be
//! predicted.

use super::{EntityKey, decoded};
use crate::node::calls::{Call, Kind, Reply};
use services::cache::GetResponse;
use std::collections::BTreeMap;

#[derive(Default)]
pub struct SingleWriter {
    keys: BTreeMap<EntityKey, ExpectedValue>,
}

struct ExpectedValue {
    value: String,
    /// The earliest and the latest time at which the value may expire.
    due: Option<(i64, i64)>,
}

const SECOND_NS: i64 = 1_000_000_000;

impl SingleWriter {
    pub fn ran(&mut self, call: &Call, reply: &Reply, read_at: Option<i64>, clock_high: i64) -> Result<(), String> {
        if call.done.is_some() {
            return Ok(());
        }
        let key = (call.account.clone(), call.entity.clone());
        match call.kind {
            Kind::Set { ttl } => {
                let end = |clock: i64| clock.saturating_add(ttl * SECOND_NS);
                let due = (ttl > 0).then(|| (end(call.clock_low), end(clock_high)));
                self.keys.insert(key, ExpectedValue { value: format!("r{}", call.token), due });
                reply.as_ref().map(drop).map_err(|error| format!("refused: {error}"))
            }
            Kind::Delete => {
                self.keys.remove(&key);
                Ok(())
            }
            _ => {
                let GetResponse { value, .. } = decoded(reply)?;
                let (held, at) = (self.keys.get(&key), read_at.unwrap_or_default());
                let must = held.filter(|held| held.due.is_none_or(|(low, _)| at < low));
                let may = held.filter(|held| held.due.is_none_or(|(_, high)| at < high));
                match (must, may) {
                    (Some(held), _) if value != held.value => Err(format!("reads {value:?}, not {:?}", held.value)),
                    (_, None) if !value.is_empty() => Err(format!("reads {value:?}, but the key is absent at {at}")),
                    (_, Some(held)) if !value.is_empty() && value != held.value => Err(format!("unexpected {value:?}")),
                    _ => Ok(()),
                }
            }
        }
    }
}
