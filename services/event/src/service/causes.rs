//! Remembers which request has published an event, so that its trace includes the event's triggers and webhooks.

use super::log::id_of;
use sdk::prelude::*;
use sdk::trace::{self, Trace};
use std::time::Duration;

/// The nodes keep a request for no longer.
const KEPT_FOR: Duration = Duration::from_secs(86_400);

/// The trace contexts by event id. Only a topic with a trigger or a webhook has them.
pub static CAUSES: Table<u128, String> = Table::new("causes").expiring();

pub fn remember(tx: &mut Tx, ids: &[String]) -> Result<()> {
    let (context, until) = (trace::save(), tx.now().plus(KEPT_FOR));
    if context.is_empty() {
        return Ok(());
    }
    ids.iter().try_for_each(|id| tx.put_at_until(&CAUSES, &id_of(id)?, &context, until))
}

pub fn of(rows: &impl Read, id: &str) -> Result<Trace> {
    Ok(trace::parse(&saved(rows, id)?))
}

pub fn saved(rows: &impl Read, id: &str) -> Result<String> {
    Ok(rows.get_at(&CAUSES, &id_of(id)?)?.unwrap_or_default())
}
