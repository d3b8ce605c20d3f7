//! Finds an account's data in the rows that a shard writes for itself: sessions, parked messages and the outbox.

use super::{idempotency, outbox, parked};
use crate::messaging::Message;
use sdk::Error;
use sdk::runtime::keys;

/// The key prefix of all outbox messages in a group.
pub(crate) const MESSAGES: [u8; 1] = [outbox::MESSAGE];

/// The key prefixes of the account's session records and of its parked messages.
pub(crate) fn prefixes(account: &str, service: &str) -> [Vec<u8>; 2] {
    let mut sessions = idempotency::session_prefix(service);
    keys::escape(account.as_bytes(), &mut sessions);
    [sessions, parked::within(service, account)]
}

/// Whether this row of [`MESSAGES`] belongs to the account and is from or to `service`. An empty `service` matches all.
pub(crate) fn is_message_of(account: &str, service: &str, key: &[u8], value: &[u8]) -> Result<bool, Error> {
    let mut ends = key[MESSAGES.len()..].split(|byte| *byte == 0).take(2);
    let concerns = service.is_empty() || ends.any(|end| end == service.as_bytes());
    Ok(concerns && outbox::decode::<Message>(value)?.account == account)
}
