//! The stored counts, and the decision whether a usage fits its limits.

use super::syntax::{LIMITS, Limit, Per};
use core::net::{IpAddr, Ipv6Addr};
use sdk::EndUser;
use sdk::prelude::*;
use std::time::Duration;
use wire::Outcome;
use wire::endpoint::encode;
use wire::error::reasons::STORAGE;

/// A declared rate limit is used up. The error says when its period ends.
pub const LIMIT_REACHED: Reason = Reason::too_many("limit_reached");

/// The usage in each current period, and the retries of each call. The keys are keyed digests, so that no row names a
/// user or an address.
pub static COUNTS: Table<Bytes, u64> = Table::new("limit_counts").expiring();

const FREE_RETRIES_MAX: u64 = 3;
/// This is how long a caller's request id lasts.
const RETRIES_FREE_FOR: Duration = Duration::from_secs(24 * 3600);

api_types! {
    /// An end user or a visitor.
    pub struct Client {
        /// The user's id, or empty if they are not signed in.
        pub user: String,
        /// The IP address. All clients whose address is unknown count as one.
        pub ip: String,
    }

    /// Work that counts against limits.
    pub struct Usage {
        /// What has the limits.
        pub subject: String,
        /// The limits, as they were written.
        #[schemars(transform = LIMITS.on())]
        pub limits: Vec<String>,
        /// Who asks for the work. The account's own tokens and code are no clients, and count only against totals.
        pub client: Option<Client>,
        /// The number of calls or records.
        pub amount: u32,
        /// What all attempts of the call have in common, or empty if each attempt counts.
        pub call: Bytes,
        /// When it was counted. The command gives such a usage back instead of counting it.
        pub counted_at: Option<Time>,
    }
}

impl From<&EndUser> for Client {
    fn from(user: &EndUser) -> Client {
        Client { user: user.id.clone(), ip: user.ip.clone() }
    }
}

impl Usage {
    /// Describes one call.
    pub fn one(subject: String, limits: &[String], client: Option<Client>) -> Usage {
        Usage { subject, limits: limits.into(), client, amount: 1, call: Bytes::default(), counted_at: None }
    }

    /// Names the count that this usage adds to, or returns `None` if such a limit does not apply to it.
    pub(super) fn counter(&self, per: Per) -> Option<String> {
        let address = |client: &Client| client.ip.parse().map(|ip| network(ip).to_string()).unwrap_or_default();
        match (per, &self.client) {
            (Per::Total, _) => Some("total".into()),
            (_, None) => None,
            (Per::User, Some(client)) if client.user.is_empty() => Some(format!("visitor {}", address(client))),
            (Per::User, Some(client)) => Some(format!("user {}", client.user)),
            (Per::Address, Some(client)) => Some(format!("address {}", address(client))),
        }
    }

    fn row_key(&self, tx: &Tx, name: impl Serialize) -> Result<Bytes> {
        Ok(Bytes(tx.keyed_digest(&encode(&(&self.subject, name))?)[..16].into()))
    }
}

/// Returns the /64 network of an IPv6 address, because one subscriber has all addresses in it.
pub fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address => address,
    }
}

/// One count, as it would be after a usage.
struct Count<'a> {
    text: &'a str,
    most: u64,
    key: Bytes,
    used: u64,
    period: Duration,
    ends: Time,
}

/// Counts a usage in the command's entity, or fails with [`LIMIT_REACHED`], which the command must return.
pub fn spend(tx: &mut Tx, usage: &Usage) -> Result<()> {
    if take_free_retry(tx, usage)? {
        return Ok(());
    }
    let counts = counts_after(tx, usage)?;
    match counts.iter().filter(|count| count.used > count.most).max_by_key(|count| count.ends) {
        Some(exceeded) => Err(refusal(exceeded, usage.amount, tx.now())),
        None => counts.iter().try_for_each(|count| tx.put_at_until(&COUNTS, &count.key, &count.used, count.ends)),
    }
}

/// Undoes [`spend`]. A period that has begun since then keeps its count.
pub(super) fn undo(tx: &mut Tx, usage: &Usage, counted_at: Time) -> Result<()> {
    if !usage.call.0.is_empty() {
        let key = usage.row_key(tx, ("call", &usage.call))?;
        if (1..=FREE_RETRIES_MAX).contains(&subtract(tx, &key, 1)?) {
            return Ok(());
        }
    }
    // Limits that differ only in their number share a row.
    let mut lowered: Vec<Bytes> = vec![];
    for count in counts_after(tx, usage)? {
        if count.ends <= counted_at.plus(count.period) && !lowered.contains(&count.key) {
            subtract(tx, &count.key, usage.amount.into())?;
            lowered.push(count.key);
        }
    }
    Ok(())
}

/// Lowers a count, and returns what is left of it.
fn subtract(tx: &mut Tx, key: &Bytes, amount: u64) -> Result<u64> {
    let left = tx.get_at(&COUNTS, key)?.unwrap_or(0).saturating_sub(amount);
    match tx.due_at(&COUNTS, key)? {
        Some(due) if left > 0 => tx.put_at_until(&COUNTS, key, &left, due)?,
        _ => tx.delete_at(&COUNTS, key)?,
    }
    Ok(left)
}

fn counts_after<'a>(tx: &Tx, usage: &'a Usage) -> Result<Vec<Count<'a>>> {
    let mut counts = vec![];
    for text in &usage.limits {
        let Limit { most, period, per } = Limit::parse(text).map_err(|why| STORAGE.refuse(why))?;
        let Some(counter) = usage.counter(per) else { continue };
        let key = usage.row_key(tx, ("period", period.as_secs(), counter))?;
        let used = tx.get_at(&COUNTS, &key)?.unwrap_or(0) + u64::from(usage.amount);
        let ends = tx.due_at(&COUNTS, &key)?.unwrap_or(tx.now().plus(period));
        counts.push(Count { text, most, key, used, period, ends });
    }
    Ok(counts)
}

/// Records an attempt, and returns whether an earlier one has paid for it.
fn take_free_retry(tx: &mut Tx, usage: &Usage) -> Result<bool> {
    if usage.call.0.is_empty() {
        return Ok(false);
    }
    let key = usage.row_key(tx, ("call", &usage.call))?;
    let earlier = tx.get_at(&COUNTS, &key)?.unwrap_or(0);
    let due = tx.due_at(&COUNTS, &key)?.unwrap_or(tx.now().plus(RETRIES_FREE_FOR));
    tx.put_at_until(&COUNTS, &key, &(earlier + 1), due)?;
    Ok((1..=FREE_RETRIES_MAX).contains(&earlier))
}

/// The error's source is the service, so clients report it at once instead of waiting. Its outcome is `not_run`, so
/// nothing is committed, and the same request id can succeed later.
fn refusal(Count { text, most, ends, .. }: &Count, amount: u32, now: Time) -> Error {
    let wait_ms = u32::try_from(now.until(*ends).as_nanos().div_ceil(1_000_000)).unwrap_or(u32::MAX);
    let detail = match u64::from(amount) > *most {
        true => format!("{amount} at once are more than the limit of {text}"),
        false => format!("the limit of {text} is reached: try again in {} s", wait_ms.div_ceil(1000)),
    };
    LIMIT_REACHED.because(detail).with_outcome(Outcome::NotRun).retry_after_ms(wait_ms)
}
