//! Where an account shows in a shard's own rows.

use super::{idempotency, outbox, parked};
use crate::messaging::Message;
use sdk::Error;
use sdk::runtime::keys;

/// Prefix of all messages that wait in a group.
pub(crate) const MESSAGES: [u8; 1] = [outbox::MESSAGE];

/// Prefixes of the replies kept for the account's sessions, and of its parked messages.
pub(crate) fn prefixes(account: &str, service: &str) -> [Vec<u8>; 2] {
    let mut sessions = idempotency::session_prefix(service);
    keys::escape(account.as_bytes(), &mut sessions);
    [sessions, parked::within(service, account)]
}

/// Is this row of [`MESSAGES`] the account's, from or to `service`? Empty: any service.
pub(crate) fn is_message_of(account: &str, service: &str, key: &[u8], value: &[u8]) -> Result<bool, Error> {
    let mut ends = key[MESSAGES.len()..].split(|byte| *byte == 0).take(2);
    let concerns = service.is_empty() || ends.any(|end| end == service.as_bytes());
    Ok(concerns && outbox::decode::<Message>(value)?.account == account)
}
